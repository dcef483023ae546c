import { systemClock as clock, SeededRandom, silentLogger, toText } from '@dle/common';
import { LogStore } from '@dle/storage';
import { MemVfs } from '@dle/storage/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  CommandMachine,
  type CommandMachineOptions,
  commandProposal,
  DEFAULT_RAFT_CONFIG,
  RaftLog,
  RaftNode,
} from '../../src/index.js';
import { stateMachineComplianceSuite } from '../../src/testing/index.js';

/** They have the indexes from 3 on, after a configuration and an empty entry. */
const COMMANDS = ['a', '', 'ü', 'a', 'x'.repeat(5_000), 'b'];
const LAST_INDEX = 2 + COMMANDS.length;

/** Returns a function that opens a store with these commands, and closes the one before. */
async function stored(commit: number = LAST_INDEX): Promise<() => Promise<LogStore>> {
  const random = new SeededRandom(1);
  const vfs = new MemVfs({ random, clock });
  const open = () => LogStore.open('/node', { replicated: true }, { vfs, clock, random });
  let store = await open();
  onTestFinished(() => store.close());
  const log = new RaftLog(store);
  await log.bootstrap({ voters: [1] });
  log.saveVote(2, 1, false);
  log.appendNoop(2, 2);
  const proposals = COMMANDS.map(commandProposal);
  log.appendProposed(proposals, 3, 2);
  expect(proposals.map((_, at) => store.log.bytesAt(3 + at))).toEqual(
    proposals.map(({ bytes }) => bytes),
  );
  await store.log.whenFlushed(store.log.accepted);
  log.setCommit(commit);
  return async () => {
    await store.close();
    store = await open();
    return store;
  };
}

function collecting(store: LogStore, seen: string[], appliedIndex: number = 0): CommandMachine {
  const apply = (command: Uint8Array, index: number) => seen.push(`${index} ${toText(command)}`);
  return new CommandMachine(store, { apply, appliedIndex });
}

describe('a machine for commands whose state is on disk', () => {
  stateMachineComplianceSuite(it, async () => {
    const open = await stored();
    const seen: string[] = [];
    let machine = collecting(await open(), seen);
    return {
      get stateMachine() {
        return machine;
      },
      lastIndex: LAST_INDEX,
      neutral: [1, 2],
      state: () => [...seen],
      restart: async () => {
        machine = collecting(await open(), seen, machine.appliedIndex);
      },
      dispose: async () => {},
    };
  });
});

it('a state in memory gets all commands again after a restart', async () => {
  const open = await stored();
  collecting(await open(), []).apply(LAST_INDEX);
  const seen: string[] = [];
  collecting(await open(), seen).apply(LAST_INDEX);
  expect(seen).toEqual(COMMANDS.map((command, at) => `${3 + at} ${command}`));
});

it('a state on disk gets no command twice if the log has lost its newest commit index', async () => {
  const store = await (await stored(3))();
  const seen: string[] = [];
  const machine = collecting(store, seen, 7);
  expect(machine.appliedIndex).toBe(3);
  store.log.setCommit(LAST_INDEX);
  for (const index of [5, LAST_INDEX]) machine.apply(index);
  expect(seen).toEqual(['8 b']);
});

it('refuses a state that is older than the log, and a command above 8 MiB', async () => {
  const store = await (await stored())();
  collecting(store, []).apply(LAST_INDEX);
  await store.setFloor(new RaftLog(store).floorOf({ index: 4, term: 2, configuration: undefined }));
  expect(() => collecting(store, [], 3)).toThrow('the log begins at index 5');
  expect(() => commandProposal(new Uint8Array(8 * 1024 * 1024 + 1))).toThrow('at most 8388608');
});

/** Starts the only voter, with a port for snapshots and a log that retains nothing. */
async function leading(apply: CommandMachineOptions['apply']) {
  const store = await (await stored())();
  const stateMachine = new CommandMachine(store, { apply });
  const logger = { ...silentLogger, error: vi.fn() };
  const ports = {
    log: new RaftLog(store),
    transport: { send() {} },
    snapshots: { async send() {} },
  };
  const raft = await RaftNode.start(
    { ...ports, stateMachine, clock, logger, random: new SeededRandom(1) },
    { ...DEFAULT_RAFT_CONFIG, id: 1, logRetentionBytes: 0 },
  );
  onTestFinished(() => raft.stop());
  await vi.waitFor(() => raft.readAsync(), { timeout: 60_000 });
  return { raft, stateMachine, logger };
}

it('the log keeps the commands that the application has not saved', async () => {
  const { raft, stateMachine } = await leading(() => {});
  const index = await raft.proposeAsync(commandProposal('c'));
  expect(raft.core.baseIndex).toBe(0);
  expect(() => stateMachine.saved(index + 1)).toThrow('not the index of an applied command');
  stateMachine.saved(index);
  await raft.proposeAsync(commandProposal('d'));
  expect(raft.core.baseIndex).toBe(index);
});

it('a node whose apply has thrown logs that, and no longer claims to lead', async () => {
  const { raft, logger } = await leading((_, index) => index > LAST_INDEX && JSON.parse('{'));
  const roles: string[] = [];
  raft.onRole(({ role }) => roles.push(role));
  await expect(raft.proposeAsync(commandProposal('c'))).rejects.toThrow('the node stopped');
  expect([raft.isLeader, raft.core.role, roles]).toEqual([false, 'follower', ['follower']]);
  expect(logger.error).toHaveBeenCalledOnce();
});
