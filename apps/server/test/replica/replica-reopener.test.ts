import { type Clock, DleError, silentLogger, systemClock } from '@dle/common';
import { describe, expect, it } from 'vitest';
import type { RaftRunner } from '../../src/cluster/raft/raft-runner.js';
import { ReplicaReopener } from '../../src/cluster/repair/replica-reopener.js';
import type { Replica } from '../../src/state/replica/replica.js';

const MINUTE = 60_000;
const POISONED = new DleError('DLE_STORAGE_POISONED', 'a flush has failed');
const UNREADABLE = new DleError('DLE_IO', 'read: EIO', {
  cause: Object.assign(new Error('EIO'), { code: 'EIO' }),
  details: { operation: 'read' },
});

/** A node whose data cannot be opened because of `failing`, with a clock that the test advances. */
function setUp(failing: DleError | undefined) {
  const opened: number[] = [];
  const timers: { readonly at: number; readonly call: () => void }[] = [];
  let now = 0;
  const clock: Clock = {
    ...systemClock,
    now: () => now,
    setTimer: (call, delayMs) => {
      timers.push({ at: now + delayMs, call });
      return () => {};
    },
  };
  const replica = { abandon: async () => {}, close: async () => {} } as unknown as Replica;
  let isOut = false;
  const recover = (): void => {
    isOut = false;
  };
  const raftRunner = {
    replace: async (_: string, make: (old: Replica) => Promise<Replica>) => {
      await make(replica).then(recover, (error: DleError) => reopener.report(error));
    },
  } as unknown as RaftRunner;
  const reopener: ReplicaReopener = new ReplicaReopener({
    clock,
    logger: silentLogger,
    raftRunner,
    freeBytes: () => 0,
    hasFailed: () => isOut,
    open: async () => {
      opened.push(now);
      if (failing !== undefined) throw failing;
      return replica;
    },
  });
  /** Reports a failure of the node at the time `at`. */
  const fail = async (at: number, error: DleError): Promise<boolean> => {
    now = at;
    isOut = true;
    const isNoticed = reopener.report(error);
    await settled();
    return isNoticed;
  };
  /** Advances the clock to the next timer. */
  const elapse = async (): Promise<void> => {
    const next = timers.shift()!;
    now = next.at;
    next.call();
    await settled();
  };
  return { opened, timers, reopener, fail, elapse, recover };
}

async function settled(): Promise<void> {
  for (let turn = 0; turn < 20; turn++) await Promise.resolve();
}

describe('a node whose replica has failed', () => {
  it('opens its data again at once, then after pauses that grow up to an hour', async () => {
    const { opened, fail, elapse } = setUp(new DleError('DLE_DISK_FULL', 'no room'));
    await fail(0, POISONED);
    while (opened.length < 10) await elapse();
    const minutes = opened.map((at) => at / MINUTE);
    const rests = minutes.slice(1).map((at, index) => at - minutes[index]!);
    expect(rests).toEqual([1, 2, 4, 8, 16, 32, 60, 60, 60]);
  });

  it('opens its data at once if it has worked for longer than the last pause', async () => {
    const { opened, fail, elapse } = setUp(undefined);
    await fail(0, POISONED);
    await fail(1_000, POISONED);
    await elapse();
    expect(opened).toEqual([0, MINUTE]);
    // The pause has grown to two minutes.
    await fail(4 * MINUTE, POISONED);
    expect(opened).toEqual([0, MINUTE, 4 * MINUTE]);
    await fail(4 * MINUTE + 1, POISONED);
    await elapse();
    expect(opened.at(-1)).toBe(5 * MINUTE);
  });

  it('leaves damage to the repair at first, and does nothing if that succeeds', async () => {
    const { opened, fail, elapse, recover, reopener } = setUp(undefined);
    await fail(0, UNREADABLE);
    expect(reopener.retryTime).toBe('it opens its data again in 60 s');
    recover();
    await elapse();
    expect(opened).toEqual([]);
    await fail(5 * MINUTE, UNREADABLE);
    await elapse();
    expect(opened).toEqual([6 * MINUTE]);
    expect(reopener.retryTime).toBeUndefined();
  });

  it('does not open its data again after a bug', async () => {
    const { opened, fail, timers } = setUp(undefined);
    expect(await fail(0, new DleError('DLE_INTERNAL', 'a bug'))).toBe(false);
    expect([opened, timers]).toEqual([[], []]);
  });
});
