import { UsageError } from '@dle/cli-kit';
import { operand } from '@dle/cli-kit/internal';
import { isAddress } from '@dle/net/internal';
import type { NodeStatus } from '@dle/protocol';
import { MAX_NODE_ID } from '@dle/protocol/internal';
import type { CommandModule } from 'yargs';
import type { Client } from '../../client.js';
import { statusOf } from '../../survey/survey.js';
import {
  type ClusterArguments,
  failWithoutLeader,
  surveyFor,
  withClient,
} from '../cluster-options.js';
import { type JsonArguments, printResult, withJson } from '../common-options.js';
import { table } from '../table.js';

/** The default timeout for adding a member. It is long, because a new node has to catch up. */
const CATCH_UP_TIMEOUT_MS = 60_000;

const CATCH_UP_TIMEOUT = 'How long to wait until the node has caught up [default: 60s]';

const listCommand: CommandModule<ClusterArguments, ClusterArguments & JsonArguments> = {
  command: 'list',
  describe: 'Show the members as the leader sees them: voters, learners, and how far they lag',
  builder: (yargs) =>
    withJson(
      yargs.describe('timeout', 'How long to wait for each node [default: 2s]'),
      'leader and members as JSON',
    ),
  async handler(options) {
    const survey = await surveyFor(options);
    const source = statusOf(survey.findings, survey.leader);
    if (source === undefined) return failWithoutLeader(survey);
    const { members, node } = source;
    if (options.json) process.stdout.write(`${JSON.stringify({ leader: node, members })}\n`);
    else process.stdout.write(table(['id', 'address', 'member', 'lag', 'reachable'], rows(source)));
  },
};

function rows({ members, node }: NodeStatus): string[][] {
  return members.map(({ id, address, kind, lag, reachable }) => {
    const standing = id === node ? `${kind ?? '-'}, leads` : (kind ?? '-');
    return [`${id}`, address, standing, `${lag ?? '-'}`, reachable === false ? 'no' : 'yes'];
  });
}

interface AddArguments extends ClusterArguments, JsonArguments {
  readonly id: string;
  readonly address: string;
  readonly promote: boolean | undefined;
}

const addCommand: CommandModule<ClusterArguments, AddArguments> = {
  command: 'add <id> <address>',
  describe: 'Add a new, empty node, or change the address of a member',
  builder: (yargs) =>
    withJson(
      yargs
        .positional('id', operand('The --id of the new node, which was never used in this cluster'))
        .positional('address', operand('host:port of the new node; start it first, with --join'))
        .option('promote', {
          describe: 'Make the node a voter, once it has caught up',
          type: 'boolean',
        })
        .describe('timeout', 'How long to retry [default: 10s, with --promote 60s]')
        .epilogue(
          'The new node becomes a learner, which receives all data but does not vote. With ' +
            '--promote, retry the command to continue after a timeout.',
        ),
      '{"index":…}',
    ).example([
      ['dle-server --id 4 --port 9004 --join', 'start it'],
      ['$0 member add 4 127.0.0.1:9004 --promote', 'add it as a voter'],
    ]),
  async handler(options) {
    const { json, promote } = options;
    const id = parseMemberId(options.id);
    const address = parseMemberAddress(options.address);
    if (promote) return promoteMember(options, id, (client) => client.addMember(id, address));
    const { result, isVoter } = await withClient(options, async (client) => {
      const { members } = await client.status();
      const isVoter = members.some((member) => member.id === id && member.kind === 'voter');
      return { result: await client.addMember(id, address), isVoter };
    });
    const sentence = isVoter
      ? `node ${id} is at ${address}, as of index ${result.index}`
      : `node ${id} is a learner, as of index ${result.index}; make it a voter with "dle member promote ${id}"`;
    printResult(json, result, sentence);
  },
};

interface PromoteArguments extends ClusterArguments, JsonArguments {
  readonly id: string;
}

const promoteCommand: CommandModule<ClusterArguments, PromoteArguments> = {
  command: 'promote <id>',
  describe: 'Make a learner a voter, once it has caught up',
  builder: (yargs) =>
    withJson(
      yargs
        .describe('timeout', CATCH_UP_TIMEOUT)
        .positional('id', operand('Id of the learner'))
        .epilogue(
          'Three voters survive the loss of one, and five the loss of two. Four survive only ' +
            'one loss, like three: add voters in pairs.',
        ),
      '{"index":…}',
    ).example('$0 member promote 4 --timeout 10m', 'wait longer'),
  async handler(options) {
    await promoteMember(options, parseMemberId(options.id));
  },
};

/** Runs `prepare`, waits until the node has caught up, and makes it a voter. */
async function promoteMember(
  options: ClusterArguments & JsonArguments,
  id: number,
  prepare?: (client: Client) => Promise<unknown>,
): Promise<void> {
  const { json, timeout = CATCH_UP_TIMEOUT_MS } = options;
  const result = await withClient({ ...options, timeout }, async (client) => {
    await prepare?.(client);
    return client.promoteMember(id);
  });
  printResult(json, result, `node ${id} is a voter, as of index ${result.index}`);
}

interface RemoveArguments extends ClusterArguments, JsonArguments {
  readonly id: string;
}

const removeCommand: CommandModule<ClusterArguments, RemoveArguments> = {
  command: 'remove <id>',
  describe: 'Remove a member for good; a leader hands over first',
  builder: (yargs) =>
    withJson(
      yargs
        .positional('id', operand('Id of the member'))
        .epilogue(
          'The leader refuses if too few of the remaining voters are up and up to date. Stop ' +
            'the removed node afterwards, and never use its id again. To replace a member by a ' +
            'new node, use "dle member replace", which is safer than removing and adding.',
        ),
      '{"index":…}',
    ).example('$0 member remove 4', ''),
  async handler(options) {
    const { json } = options;
    const id = parseMemberId(options.id);
    const result = await withClient(options, (client) => client.removeMember(id));
    printResult(json, result, `node ${id} is removed, as of index ${result.index}; stop it now`);
  },
};

interface ReplaceArguments extends ClusterArguments, JsonArguments {
  readonly old: string;
  readonly new: string;
}

const replaceCommand: CommandModule<ClusterArguments, ReplaceArguments> = {
  command: 'replace <old> <new>',
  describe: 'Replace a member, lost or not, by a new, empty node',
  builder: (yargs) =>
    withJson(
      yargs
        .describe('timeout', CATCH_UP_TIMEOUT)
        .positional('old', operand('Id of the member'))
        .positional(
          'new',
          operand('id@host:port of the new node; start it there first, with --join'),
        )
        .epilogue(
          'The new node becomes a learner. Once it has caught up, it becomes a voter and the old ' +
            'one is removed, in one step, so the number of voters stays the same. Retry the ' +
            'command to continue after a timeout. Use it after a disk was lost: ' +
            'start the node empty, under a new id.',
        ),
      '{"index":…}',
    ).example([
      ['dle-server --id 4 --port 9004 --join', 'start the new node'],
      ['$0 member replace 2 4@127.0.0.1:9004', 'node 4 for node 2'],
    ]),
  async handler(options) {
    const { json, timeout = CATCH_UP_TIMEOUT_MS } = options;
    const old = parseMemberId(options.old);
    const { id, address } = parseNewMember(options.new);
    const result = await withClient({ ...options, timeout }, (client) =>
      client.replaceMember(old, id, address),
    );
    const sentence = `node ${id} has replaced node ${old}, as of index ${result.index}; do not start node ${old} again`;
    printResult(json, result, sentence);
  },
};

function parseNewMember(text: string): { id: number; address: string } {
  const [id, address] = text.split('@');
  if (id === undefined || address === undefined) {
    throw new UsageError(`the new node is id@host:port, such as 4@127.0.0.1:9004, not "${text}"`);
  }
  return { id: parseMemberId(id), address: parseMemberAddress(address) };
}

interface TransferArguments extends ClusterArguments, JsonArguments {
  readonly id: string | undefined;
}

export const transferCommand: CommandModule<ClusterArguments, TransferArguments> = {
  command: 'transfer [id]',
  describe: 'Make another voter the leader, for example before the leader is stopped',
  builder: (yargs) =>
    withJson(
      yargs
        .positional('id', {
          describe: 'The new leader [default: the next voter by id that is up to date]',
          type: 'string',
        })
        .epilogue(
          'This is safe at any time: writes wait for a few milliseconds. If the other node ' +
            'does not take over in time, the leader stays and the command fails.',
        ),
      '{"node":…}, the new leader',
    ).example([
      ['$0 transfer', ''],
      ['$0 transfer 2', ''],
    ]),
  async handler(options) {
    const { id, json } = options;
    const target = id === undefined ? undefined : parseMemberId(id);
    const result = await withClient(options, (client) => client.transferLeadership(target));
    printResult(json, result, `node ${result.node} leads`);
  },
};

export const memberCommand: CommandModule<ClusterArguments, ClusterArguments> = {
  command: 'member <command>',
  describe: 'Show and change the members of the cluster',
  builder: (yargs) =>
    yargs
      .command(listCommand)
      .command(addCommand)
      .command(promoteCommand)
      .command(removeCommand)
      .command(replaceCommand)
      .demandCommand(1)
      .epilogue(
        'One change runs at a time. A change is refused, with the reason, if too few voters would ' +
          'be up and up to date after it. A change is idempotent, so it can be retried: it does ' +
          'nothing if it is already done. Any node accepts these commands.',
      ),
  handler: () => {},
};

/** @throws UsageError */
function parseMemberId(text: string): number {
  const id = Number(text);
  if (/^\d+$/.test(text) && id >= 1 && id <= MAX_NODE_ID) return id;
  throw new UsageError(`the id of a node is a number from 1 to ${MAX_NODE_ID}, not "${text}"`);
}

/** @throws UsageError */
function parseMemberAddress(text: string): string {
  if (isAddress(text)) return text;
  throw new UsageError(`the address of a node is host:port, such as 127.0.0.1:9004, not "${text}"`);
}
