import { UsageError } from '@dle/cli-kit';
import { switchOption } from '@dle/cli-kit/internal';
import { isDleError } from '@dle/common';
import { ADMIN_ROLE } from '@dle/protocol/internal';
import type { CommandModule } from 'yargs';
import { type Access, idOfToken, type KnownAccess, type KnownToken } from '../../admin/access.js';
import { type ClusterArguments, withClient } from '../cluster-options.js';
import { type JsonArguments, printResult, withJson } from '../common-options.js';
import { credentialsOf } from '../credentials.js';
import { table } from '../table.js';

interface CreateArguments extends ClusterArguments, JsonArguments {
  readonly role: string | undefined;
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
          defaultDescription: 'admin, while clients need no token',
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
    const { role = ADMIN_ROLE, note, json } = options;
    const made = await withClient(options, async ({ access }) => {
      if (options.role === undefined && (await access.list()).isOn) {
        throw new UsageError(
          'say what the token may do: --role NAME, or --role admin for everything',
        );
      }
      return access.createToken({ role, note });
    });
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
        .option('all', switchOption('Revoke all tokens, except the one that this command uses')),
      '{"revoked":…}',
    ),
  async handler(options) {
    const { id, all, json } = options;
    if ((id === undefined) !== all) throw new UsageError('name one token, or use --all');
    if (id !== undefined) {
      await withClient(options, ({ access }) => access.revokeToken(id));
      printResult(json, { revoked: id }, `token ${id} is revoked`);
      return;
    }
    const { token } = credentialsOf(options);
    const own = token === undefined ? undefined : idOfToken(token);
    const { isOn, tokens } = await withClient(options, ({ access }) => revokeOthers(access, own));
    const kept = tokens[0]?.id;
    const except = kept === undefined ? '' : ` except ${kept}, which this command has used`;
    const state = isOn ? 'clients still need a token' : 'clients need no token';
    printResult(json, { revoked: 'all', kept }, `all tokens are revoked${except}; ${state}`);
  },
};

/**
 * Revokes all tokens but `own`, so that the administrator is not locked out. It repeats that,
 * because another administrator may create tokens meanwhile. Returns what is left.
 */
async function revokeOthers(access: Access, own: string | undefined): Promise<KnownAccess> {
  const failed = new Set<string>();
  for (;;) {
    const known = await access.list();
    const others = known.tokens.filter(({ id }) => id !== own);
    if (others.length === 0) return known;
    // Administrators go first, because they can create further tokens.
    const isAdmin = ({ role }: KnownToken): number => Number(role === ADMIN_ROLE);
    for (const { id } of others.sort((one, other) => isAdmin(other) - isAdmin(one))) {
      await access.revokeToken(id).catch((thrown: unknown) => {
        // The token may be gone already, which the next list shows.
        const mayBeGone = isDleError(thrown, 'DLE_INVALID_ARGUMENT', 'DLE_OUTCOME_UNKNOWN');
        if (!mayBeGone || failed.has(id)) throw thrown;
        failed.add(id);
      });
    }
  }
}

const offCommand: CommandModule<ClusterArguments, ClusterArguments & JsonArguments> = {
  command: 'off',
  describe: 'Delete all tokens, so that only nodes with an admin token ask for one',
  builder: (yargs) => withJson(yargs, '{"isOn":…}'),
  async handler(options) {
    const isOn = await withClient(options, ({ access }) => access.turnOff());
    const rest = isOn
      ? 'clients need the token with which the nodes were started'
      : 'clients need none';
    printResult(options.json, { isOn }, `all tokens are deleted; ${rest}`);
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
      .command(offCommand)
      .demandCommand(1)
      .epilogue(
        'Give a token to a command with --token-file or DLE_TOKEN. Without TLS, the token can ' +
          'be read on the network.',
      ),
  handler: () => {},
};
