import { SeededRandom, systemClock, toBytes, toText } from '@dle/common';
import { newPut, type PutRequest, parseRequest, putRequest } from '@dle/protocol';
import { type LogProposal, RaftLog } from '@dle/raft';
import { type StateMachineUnderTest, stateMachineComplianceSuite } from '@dle/raft/testing';
import { LogStore } from '@dle/storage';
import { recordBytes } from '@dle/storage/internal';
import { MemVfs } from '@dle/storage/testing';
import { describe, it } from 'vitest';
import { writePuts } from '../../src/state/records/put-entries.js';
import { StoreMachine } from '../../src/state/replica/replica.js';

const TERM = 2;
const KEYS = ['a', 'b', 'c'];
const OPTIONS = { replicated: true, segmentSize: 4 * 1024, tailCacheBytes: 1_024 };

/** Encodes and parses the puts, as in a request of a client. */
const puts = (...pairs: readonly (readonly [string, string])[]): LogProposal => {
  const { control, raw } = putRequest(
    pairs.map(([key, value]) => newPut(toBytes(key), toBytes(value))),
  );
  const { puts } = parseRequest(control, Buffer.concat(raw)) as PutRequest;
  const sizes = Array.from(puts, ({ key, value }) => recordBytes(key.length, value.length));
  return {
    sizes,
    bytes: sizes.reduce((sum, size) => sum + size),
    write: (builder) => writePuts(builder, { puts, slot: undefined }),
  };
};

const del = (key: string): LogProposal => ({
  bytes: recordBytes(key.length, 0),
  write: (builder) => builder.delete(toBytes(key)),
});

/** Fills several segments. This is more than the cache holds, so applying also reads files. */
async function write(log: RaftLog): Promise<{ lastIndex: number; neutral: number[] }> {
  await log.bootstrap({ voters: [1] });
  log.saveVote(TERM, 1, false);
  log.appendNoop(2, TERM);
  const first = [puts(['a', '1'], ['b', 'x'.repeat(1_500)], ['a', '2']), del('b'), puts(['b', ''])];
  log.appendProposed(first, 3, TERM);
  log.appendConfiguration({ voters: [1], learners: [2] }, 8, TERM);
  const second = Array.from({ length: 12 }, (_, i) => puts(['c', `${i} `.repeat(400)]));
  log.appendProposed([...second, del('c'), del('a')], 9, TERM);
  return { lastIndex: 22, neutral: [1, 2, 8] };
}

async function underTest(): Promise<StateMachineUnderTest> {
  const components = { random: new SeededRandom(1), clock: systemClock };
  const vfs = new MemVfs(components);
  const open = () => LogStore.open('/node', OPTIONS, { ...components, vfs });
  let store = await open();
  const written = await write(new RaftLog(store));
  await store.flush();
  let stateMachine = new StoreMachine({ store, feed: store, clock: systemClock }, () => {});
  return {
    ...written,
    get stateMachine() {
      return stateMachine;
    },
    state: () =>
      KEYS.map((key) => {
        const value = store.getSync(key);
        return value && toText(value);
      }),
    restart: async () => {
      // Sets the commit index, as the Raft driver does before it applies entries.
      store.log.setCommit(store.appliedIndex);
      await store.close();
      store = await open();
      stateMachine = new StoreMachine({ store, feed: store, clock: systemClock }, () => {});
    },
    dispose: () => store.close(),
  };
}

describe('StoreMachine', () => {
  stateMachineComplianceSuite(it, underTest);
});
