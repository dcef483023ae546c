import {
  type Clock,
  DleError,
  type DleErrorCode,
  silentLogger,
  systemClock,
  systemRandom,
} from '@dle/common';
import { LEADER_HINT, NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';
import type { Configuration, MembershipChange } from '@dle/raft';
import { describe, expect, it } from 'vitest';
import { OLDEST_SERVED } from '../../src/base/shared/cluster-version.js';
import type { Member } from '../../src/base/shared/member.js';
import {
  MemberChanges,
  type MemberChangesComponents,
} from '../../src/cluster/membership/member-changes.js';

type Settle = (error: DleError | undefined, index: number) => void;

const TERM = 3;

const member = (id: number): Member => ({ id, instance: `i${id}`, address: `127.0.0.1:900${id}` });

/** The parts of a leader that membership changes use: Raft and the connections. */
class Leader {
  readonly self: Member = member(1);
  readonly asked: MembershipChange[] = [];
  configuration: Configuration;
  commit = 10;
  /** Time since the last answer of each member, in milliseconds. */
  silentMs = new Map([
    [2, 5],
    [3, 5],
  ]);
  unreachable = new Set<number>();
  /** The highest level that each other member supports. */
  levels = new Map<number, number>();
  /** Completes a change. */
  change: (settle: Settle) => void = (settle) => settle(undefined, 11);
  transfer: (settle: Settle) => void = (settle) => settle(undefined, 2);

  constructor(
    voters: readonly number[],
    more: { learners?: number[]; outgoing?: number[]; retired?: number[]; level?: number } = {},
  ) {
    const { retired = [], level = 1, ...lists } = more;
    const ids = [...voters, ...(more.learners ?? []), ...(more.outgoing ?? [])];
    const members = { cluster: 'c', members: ids.map(member), retired, level };
    this.configuration = { voters, ...lists, members };
  }

  changes(): MemberChanges {
    const leader = this;
    const core = {
      term: TERM,
      get configuration() {
        return { index: 7, configuration: leader.configuration };
      },
      get commit() {
        return leader.commit;
      },
      status: () => ({ peers: [...leader.silentMs].map(([id, silentMs]) => ({ id, silentMs })) }),
    };
    const raft = {
      core,
      changeMembers: (change: MembershipChange, settle: Settle) => {
        leader.asked.push(change);
        leader.change(settle);
      },
      transfer: (_: number | undefined, settle: Settle) => leader.transfer(settle),
    };
    const peer = (id: number) => {
      const reachable = !leader.unreachable.has(id);
      return {
        reachable,
        newestVersion: reachable ? (leader.levels.get(id) ?? NEWEST_CLUSTER_VERSION) : undefined,
      };
    };
    const parts = { transport: { peer } };
    const components = { raft, ...parts, clock: instantClock(), random: systemRandom };
    return new MemberChanges(
      { ...components, logger: silentLogger } as unknown as MemberChangesComponents,
      { self: this.self, retryMs: 500, silentMs: 250, maxBacklogMs: 4_000 },
    );
  }
}

/** A clock whose timers fire at once and advance the time. */
function instantClock(): Clock {
  let now = 0;
  const setTimer: Clock['setTimer'] = (callback, delayMs) => {
    queueMicrotask(() => {
      now += delayMs;
      callback();
    });
    return () => {};
  };
  return { now: () => now, setTimer, defer: systemClock.defer };
}

const promote = (id: number) => ({ op: 'promoteMember', id, forwarded: false }) as const;
const remove = (id: number) => ({ op: 'removeMember', id, forwarded: false }) as const;
const replace = (id: number, by: number) =>
  ({ op: 'replaceMember', id, by, forwarded: false }) as const;

async function refusalOf(change: Promise<unknown>): Promise<DleError> {
  const outcome = await change.then(
    (value) => value,
    (error: unknown) => error,
  );
  expect(outcome).toBeInstanceOf(DleError);
  return outcome as DleError;
}

describe('a membership change', () => {
  it('is one change of the configuration, and keeps the level and the ids of removed members', async () => {
    const leader = new Leader([1, 2, 3], { learners: [4], retired: [9], level: 2 });
    const changes = leader.changes();
    expect(await changes.run(promote(4))).toBe(11);
    expect(await changes.run(remove(3))).toBe(11);
    expect(await changes.run(replace(2, 4))).toBe(11);
    expect(leader.asked).toMatchObject([
      { promote: [4] },
      { remove: [3], members: { retired: [9, 3], level: 2 } },
      { remove: [2], promote: [4], members: { retired: [9, 2] } },
    ]);
  });

  it('replaces a learner by a learner', async () => {
    const leader = new Leader([1, 2, 3], { learners: [4, 5] });
    await leader.changes().run(replace(4, 5));
    expect(leader.asked).toMatchObject([{ remove: [4] }]);
    expect(leader.asked[0]).not.toHaveProperty('promote');
  });

  it('succeeds without effect if it is already made and committed', async () => {
    const leader = new Leader([1, 2, 4], { retired: [3] });
    const done = [promote(4), remove(3), replace(3, 4)];
    for (const change of done) expect(await leader.changes().run(change)).toBe(7);
    leader.commit = 6;
    for (const change of done) {
      expect(await refusalOf(leader.changes().run(change))).toMatchObject({
        retryable: true,
        details: { reason: 'changeUnderWay' },
      });
    }
    expect(leader.asked).toEqual([]);
  });

  it('is not complete while joint consensus lasts', async () => {
    const leader = new Leader([1, 2, 4], { outgoing: [1, 2, 3] });
    expect(await refusalOf(leader.changes().run(promote(4)))).toMatchObject({
      details: { reason: 'changeUnderWay' },
    });
  });

  it('does not count voters that are silent or disconnected', async () => {
    for (const [silentMs, gone] of [
      [400, false],
      [5, true],
    ] as const) {
      const leader = new Leader([1, 2, 3]);
      leader.silentMs.set(3, silentMs);
      if (gone) leader.unreachable.add(3);
      const refusal = await refusalOf(leader.changes().run(remove(2)));
      expect(refusal).toMatchObject({
        code: 'DLE_CHANGE_REFUSED',
        retryable: false,
        details: { reason: 'wouldLoseQuorum' },
      });
      expect(refusal.message).toContain('of the new voters 1, 3');
      expect(leader.asked).toEqual([]);
      // The silent voter itself can be removed.
      expect(await leader.changes().run(remove(3))).toBe(11);
    }
  });

  it('lets the client wait for the node that replaces the only voter', async () => {
    const leader = new Leader([1], { learners: [4] });
    const request = { op: 'replaceMember', id: 1, by: 4, forwarded: false } as const;
    expect(await refusalOf(leader.changes().run(request))).toMatchObject({
      message: expect.stringContaining('node 4 does not answer the leader yet'),
      retryable: true,
      details: { reason: 'notCaughtUp' },
    });
    leader.silentMs.set(4, 5);
    expect(await leader.changes().run(request)).toBe(11);
  });

  it('waits a moment for voters that seem to be down', async () => {
    const leader = new Leader([1, 2, 3]);
    let looks = 0;
    const answers = leader.silentMs;
    Object.defineProperty(leader, 'silentMs', {
      get: () => (++looks < 4 ? new Map() : answers),
    });
    expect(await leader.changes().run(remove(2))).toBe(11);
    expect(looks).toBe(4);
  });

  it('that removes the leader first transfers leadership, and names the new leader', async () => {
    const leader = new Leader([1, 2, 3]);
    const handedOver = await refusalOf(leader.changes().run(remove(1)));
    expect(handedOver).toMatchObject({
      code: 'DLE_NOT_LEADER',
      retryable: true,
      details: { [LEADER_HINT]: member(2).address },
    });
    expect(leader.asked).toEqual([]);
  });

  it('that removes the only voter is refused by Raft', async () => {
    const leader = new Leader([1], { learners: [2] });
    leader.change = (settle) => settle(new DleError('DLE_CHANGE_REFUSED', 'nobody'), 0);
    expect((await refusalOf(leader.changes().run(remove(1)))).message).toBe('nobody');
  });

  it.each([
    ['a removed one that is to vote', promote(9), 'retired'],
    ['a replacement of an unknown member', replace(9, 5), 'invalid'],
    ['a voter in place of another', replace(2, 3), 'invalid'],
  ])('refuses %s', async (_, change, reason) => {
    const leader = new Leader([1, 2, 3], { retired: [9] });
    const refusal = await refusalOf(leader.changes().run(change));
    expect(refusal).toMatchObject({ code: 'DLE_CHANGE_REFUSED', details: { reason } });
    expect(leader.asked).toEqual([]);
  });

  it('of unknown outcome says how to check the result', async () => {
    const leader = new Leader([1, 2, 3]);
    leader.change = (settle) => {
      settle(new DleError('DLE_OUTCOME_UNKNOWN', 'the leader changed', { effect: 'unknown' }), 0);
    };
    const unsure = await refusalOf(leader.changes().run(remove(2)));
    expect(unsure).toMatchObject({ code: 'DLE_OUTCOME_UNKNOWN', effect: 'unknown' });
    expect(unsure.message).toContain('dle member list');
  });
});

describe('the end of an upgrade', () => {
  it('raises the level of the configuration once', async () => {
    const leader = new Leader([1, 2], { learners: [3], retired: [9] });
    expect(await leader.changes().finishUpgrade()).toBe(11);
    const { members } = leader.configuration;
    expect(leader.asked).toEqual([
      { members: { ...(members as object), level: NEWEST_CLUSTER_VERSION } },
    ]);
    leader.configuration = { ...leader.configuration, members: leader.asked[0]!.members };
    leader.unreachable.add(2);
    expect(await leader.changes().finishUpgrade()).toBe(7);
    expect(leader.asked).toHaveLength(1);
  });

  it('needs all members, including learners, to run the new release', async () => {
    const leader = new Leader([1, 2], { learners: [3] });
    leader.levels.set(3, 1);
    leader.unreachable.add(2);
    const refusal = await refusalOf(leader.changes().finishUpgrade());
    expect(refusal).toMatchObject({
      code: 'DLE_CHANGE_REFUSED',
      retryable: false,
      details: { reason: 'outdated' },
    });
    expect(refusal.message).toContain('node 3 at 127.0.0.1:9003 runs an old release');
    expect(refusal.message).toContain('node 2 at 127.0.0.1:9002 cannot be reached');
    leader.levels.clear();
    const { details } = await refusalOf(leader.changes().finishUpgrade());
    expect(details).toEqual({ reason: 'unreachable' });
    expect(leader.asked).toEqual([]);
  });

  it('of old data needs no member that is down, and goes no higher than it must', async () => {
    const leader = new Leader([1, 2, 3]);
    leader.unreachable.add(2);
    await refusalOf(leader.changes().raiseOldVersion(TERM - 1));
    await leader.changes().raiseOldVersion(TERM);
    expect(leader.asked).toMatchObject([{ members: { level: OLDEST_SERVED.version } }]);
  });
});

describe('a transfer of leadership', () => {
  it('to the leader itself succeeds without effect', async () => {
    const leader = new Leader([1, 2, 3]);
    expect(await leader.changes().transfer(1)).toEqual(member(1));
  });

  it.each<[DleErrorCode, boolean]>([
    ['DLE_TRANSFER_FAILED', false],
    ['DLE_UNAVAILABLE', true],
  ])('that ends in %s may be tried again by itself: %s', async (code, retryable) => {
    const leader = new Leader([1, 2, 3]);
    const details = { reason: 'timeout' };
    leader.transfer = (settle) => settle(new DleError(code, 'no', { retryable: true, details }), 0);
    const failure = await refusalOf(leader.changes().transfer(2));
    expect(failure).toMatchObject({ code, retryable, details });
  });
});
