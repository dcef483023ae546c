import { listOption } from '@dle/cli-kit';
import { operand, switchOption } from '@dle/cli-kit/internal';
import { DleError } from '@dle/common';
import type { Grants } from '@dle/protocol';
import { ADMIN_ROLE } from '@dle/protocol/internal';
import type { CommandModule } from 'yargs';
import { type ClusterArguments, withClient } from '../cluster-options.js';
import { type JsonArguments, printResult, withJson } from '../common-options.js';
import { table } from '../table.js';

interface RoleArguments extends ClusterArguments, JsonArguments {
  readonly name: string;
}

interface SetArguments extends RoleArguments {
  readonly read: readonly string[];
  readonly write: readonly string[];
  readonly backup: boolean;
  readonly metrics: boolean;
  readonly database: readonly string[];
  readonly 'deny-flush': boolean;
}

function grantOption(describe: string, byDefault = 'none') {
  return { ...listOption(describe), default: [] as string[], defaultDescription: byDefault };
}

const setCommand: CommandModule<ClusterArguments, SetArguments> = {
  command: 'set <name>',
  describe: 'Create a role, or replace its permissions',
  builder: (yargs) =>
    withJson(
      yargs
        .positional('name', operand('Letters, digits, . - _'))
        .option('read', grantOption('Read keys and channels that begin with this text; "" for all'))
        .option(
          'write',
          grantOption('Put, delete, lock and publish where names begin with this text'),
        )
        .option(
          'database',
          grantOption('Use only this Redis database; clients of dle use 0', 'all'),
        )
        .option('deny-flush', switchOption('Refuse FLUSHDB, FLUSHALL, SWAPDB and SCRIPT FLUSH'))
        .option('backup', switchOption('Back up all data'))
        .option('metrics', switchOption('Read metrics and status over HTTP')),
      'the role as JSON',
    ).example([
      ['$0 role set shop --read config/ --write jobs/ --read jobs/', ''],
      ['$0 role set sidekiq --read "" --write "" --database 1 --deny-flush', ''],
      ['$0 role set monitor --metrics', ''],
    ]),
  async handler(options) {
    const { name, read, write, backup, metrics, json } = options;
    const databases = options.database.map((text) => (/^\d+$/.test(text) ? Number(text) : -1));
    const grants = {
      read,
      write,
      backup,
      metrics,
      ...(databases.length > 0 && { databases }),
      ...(options['deny-flush'] && { noFlush: true }),
    };
    await withClient(options, (client) => client.access.setRole(name, grants));
    printResult(json, { name, grants }, `the role ${name} may: ${describeGrants(grants)}`);
  },
};

const listCommand: CommandModule<ClusterArguments, ClusterArguments & JsonArguments> = {
  command: 'list',
  describe: 'Show the roles and what they allow',
  builder: (yargs) => withJson(yargs, 'the roles as JSON'),
  async handler(options) {
    const { roles } = await withClient(options, (client) => client.access.list());
    const rows = roles.map(({ name, grants }) => [name, describeGrants(grants)]);
    const all = table(['name', 'may'], [['admin', 'everything'], ...rows]);
    printResult(options.json, roles, all.trimEnd());
  },
};

const deleteCommand: CommandModule<ClusterArguments, RoleArguments> = {
  command: 'delete <name>',
  describe: 'Delete a role that no token has',
  builder: (yargs) =>
    withJson(yargs.positional('name', { type: 'string', demandOption: true }), '{"deleted":…}'),
  async handler(options) {
    const { name, json } = options;
    await withClient(options, async ({ access }) => {
      // The cluster reports success also if there is no such role. After a typing error, the role
      // that was meant would still have its permissions.
      const { roles } = await access.list();
      if (!roles.some((role) => role.name === name)) throw noSuchRole(name);
      await access.deleteRole(name);
    });
    printResult(json, { deleted: name }, `the role ${name} is deleted`);
  },
};

export const roleCommand: CommandModule<ClusterArguments, ClusterArguments> = {
  command: 'role <command>',
  describe: 'Manage the permissions of tokens',
  builder: (yargs) =>
    yargs.command(setCommand).command(listCommand).command(deleteCommand).demandCommand(1),
  handler: () => {},
};

function noSuchRole(name: string): DleError {
  const message =
    name === ADMIN_ROLE
      ? 'the role admin cannot be deleted; "dle token revoke" revokes its tokens'
      : `there is no role ${name}; "dle role list" shows the roles`;
  return new DleError('DLE_INVALID_ARGUMENT', message);
}

function describeGrants(grants: Grants): string {
  const { read = [], write = [], admin, backup, metrics, databases, noFlush } = grants;
  const list = (prefixes: readonly string[]): string =>
    prefixes.map((prefix) => (prefix === '' ? 'all keys' : `${prefix}*`)).join(' ');
  const parts = [
    read.length > 0 && `read ${list(read)}`,
    write.length > 0 && `write ${list(write)}`,
    databases !== undefined && `only in database ${databases.join(' ')}`,
    noFlush === true && 'not flush',
    admin === true && 'everything',
    backup === true && 'back up',
    metrics === true && 'read metrics',
  ];
  return parts.filter((part) => part !== false).join(', ') || 'nothing';
}
