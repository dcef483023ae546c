import { switchOption, UsageError } from '@dle/cli-kit';
import { ADMIN_ROLE } from '@dle/protocol';
import type { CommandModule } from 'yargs';
import { type ClusterArguments, withClient } from '../cluster-options.js';
import { type JsonArguments, printResult, withJson } from '../common-options.js';
import { table } from '../table.js';

interface CreateArguments extends ClusterArguments, JsonArguments {
  readonly role: string;
  readonly note: string;
}

const createCommand: CommandModule<ClusterArguments, CreateArguments> = {
  command: 'create',
  describe: 'Create a token and print it; it cannot be shown again',
  builder: (yargs) =>
    withJson(
      yargs
        .option('role', {
          describe: 'What the token may do; "dle role list" shows the roles',
          type: 'string',
          requiresArg: true,
          default: ADMIN_ROLE,
        })
        .option('note', {
          describe: 'A description of the token',
          type: 'string',
          requiresArg: true,
          default: '',
        }),
      '{"token":…,"id":…}',
    ).example([
      ['$0 token create > admin.token', 'the first one: from then on, every client needs a token'],
      ['$0 token create --role app --note "shop, blue" > shop.token', ''],
    ]),
  async handler(options) {
    const { role, note, json } = options;
    const made = await withClient(options, (client) => client.access.createToken({ role, note }));
    printResult(json, made, made.token);
    if (!json) process.stderr.write(`token ${made.id} of the role ${role}\n`);
  },
};

const listCommand: CommandModule<ClusterArguments, ClusterArguments & JsonArguments> = {
  command: 'list',
  describe: 'Show the tokens: their ids, not the secrets',
  builder: (yargs) => withJson(yargs, 'roles and tokens as JSON'),
  async handler(options) {
    const known = await withClient(options, (client) => client.access.list());
    const rows = known.tokens.map(({ id, role, createdAt, usedAt, note }) => {
      return [id, role, minuteOf(createdAt), usedAt ? minuteOf(usedAt) : '-', note || '-'];
    });
    const state = known.isOn ? 'clients need a token' : 'clients need no token';
    printResult(
      options.json,
      known,
      `${table(['id', 'role', 'created', 'used', 'note'], rows)}${state}`,
    );
  },
};

function minuteOf(time: number): string {
  return new Date(time).toISOString().slice(0, 16);
}

interface RevokeArguments extends ClusterArguments, JsonArguments {
  readonly id: string | undefined;
  readonly all: boolean;
}

const revokeCommand: CommandModule<ClusterArguments, RevokeArguments> = {
  command: 'revoke [id]',
  describe: 'Revoke a token at once',
  builder: (yargs) =>
    withJson(
      yargs
        .positional('id', { describe: 'As "dle token list" shows it', type: 'string' })
        .option('all', switchOption('Revoke all tokens; clients then need none')),
      '{"revoked":…}',
    ),
  async handler(options) {
    const { id, all, json } = options;
    if ((id === undefined) !== all) throw new UsageError('name one token, or use --all');
    const isOn = await withClient(options, async ({ access }) => {
      if (id === undefined) return access.turnOff();
      await access.revokeToken(id);
      return true;
    });
    const rest = isOn
      ? 'clients need the token with which the nodes were started'
      : 'clients need none';
    const sentence = all ? `all tokens are revoked; ${rest}` : `token ${id} is revoked`;
    printResult(json, { revoked: id ?? 'all' }, sentence);
  },
};

export const tokenCommand: CommandModule<ClusterArguments, ClusterArguments> = {
  command: 'token <command>',
  describe: 'Create, list and revoke the tokens of clients',
  builder: (yargs) =>
    yargs
      .command(createCommand)
      .command(listCommand)
      .command(revokeCommand)
      .demandCommand(1)
      .epilogue(
        'Give a token to a command with --token-file or DLE_TOKEN. Without TLS, the token can ' +
          'be read on the network.',
      ),
  handler: () => {},
};
