import type { Clock } from '@dle/common';
import { describe, expect, it } from 'vitest';
import type { Consensus } from '../../src/cluster/raft/raft-runner.js';
import { RepairPermits } from '../../src/cluster/repair/repair-permits.js';

/** A leader that can permit a reset to the members in `spares`, and a clock that the test sets. */
function setUp(electionTimeoutMs = 500) {
  const state = { now: 0, isLeader: true, isDamaged: false, spares: [2, 3] as number[] };
  const clock: Clock = { now: () => state.now, setTimer: () => () => {}, defer: () => {} };
  const raft = {
    get isLeader() {
      return state.isLeader;
    },
    core: { canRebuild: (id: number) => state.spares.includes(id) },
  };
  const repairPermits = new RepairPermits(
    {
      clock,
      consensus: () => ({ raft }) as unknown as Consensus,
      isDamaged: () => state.isDamaged,
      member: (id) => (id > 3 ? undefined : { id, instance: `i${id}`, address: '' }),
    },
    { cluster: 'c', electionTimeoutMs },
  );
  const ask = (node: number, instance = `i${node}`, cluster = 'c'): unknown => {
    const { control } = repairPermits.answer({ op: 'spare', node, instance, cluster });
    return control.spared;
  };
  return { state, repairPermits, ask };
}

describe('a leader that is asked for a repair permit', () => {
  it('grants it if the cluster does not need the data of the member', () => {
    const { state, repairPermits, ask } = setUp();
    repairPermits.updateRole();
    state.now += 10_000;
    expect(ask(2)).toBe(true);
    state.spares = [];
    state.now += 10_000;
    expect(ask(2)).toBe(false);
  });

  it('refuses it until the previous permit has expired or was used', () => {
    const { state, repairPermits, ask } = setUp();
    repairPermits.updateRole();
    // Another leader may have given node 3 a permit just before.
    expect(ask(2)).toBe(false);
    state.now += 10_000;
    expect(ask(2)).toBe(true);
    expect(ask(3)).toBe(false);
    // The member with the permit may ask again.
    expect(ask(2)).toBe(true);
    state.now += 10_000;
    expect(ask(3)).toBe(true);
  });

  it('waits longer if the election timeout is longer', () => {
    const { state, repairPermits, ask } = setUp(8_000);
    repairPermits.updateRole();
    state.now += 16_000;
    expect(ask(2)).toBe(true);
    state.now += 15_000;
    expect(ask(3)).toBe(false);
    state.now += 1_000;
    expect(ask(3)).toBe(true);
  });

  it('refuses it while its own data is damaged, because the member may have the only intact copy', () => {
    const { state, repairPermits, ask } = setUp();
    repairPermits.updateRole();
    state.now += 10_000;
    state.isDamaged = true;
    expect(ask(2)).toBe(false);
    state.isDamaged = false;
    expect(ask(2)).toBe(true);
  });

  it('refuses it if it is not the leader or does not know the member', () => {
    const { state, repairPermits, ask } = setUp();
    repairPermits.updateRole();
    state.now += 10_000;
    expect([ask(4), ask(2, 'another'), ask(2, 'i2', 'another')]).toEqual([false, false, false]);
    state.isLeader = false;
    repairPermits.updateRole();
    expect(ask(2)).toBe(false);
    // After its next election, it behaves like any new leader.
    state.isLeader = true;
    repairPermits.updateRole();
    expect(ask(2)).toBe(false);
  });
});
