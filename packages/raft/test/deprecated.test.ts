import { systemRandom } from '@dle/common';
import { expect, it } from 'vitest';
import { HardState, State } from '../src/index.js';
import { Coverage, TestLog, TestNode } from '../src/testing/index.js';
import { Invariants } from '../src/testing/invariants.js';
import { electedCluster } from './core/elected-cluster.js';
import { MANUAL_OPTIONS } from './core/manual-cluster.js';

it('deprecated names still work', () => {
  const cluster = electedCluster(1);
  const { core } = cluster.node(1);
  expect(State).toBe(HardState);
  expect(core.status().peers[0]!.isParting).toBe(false);
  expect(core.canSpare(2)).toBe(core.canRebuild(2));
  expect(core.wants({ index: 9, term: 2 })).toBe(true);
  core.step({ type: 'room', now: cluster.now, isFull: true });
  expect(core.isFull).toBe(true);
});

it('deprecated names of the test helpers still work', () => {
  const cluster = electedCluster(1);
  const node = cluster.node(1);
  const invariants = new Invariants([node], MANUAL_OPTIONS, () => cluster.now);
  expect(invariants.committed).toBe(invariants.log.committed);
  expect(invariants.possibleConfigurations).toHaveLength(1);
  expect(invariants.openReads).toBe(0);
  invariants.forgot(node);
  expect(invariants.log.hasLostEntries(node)).toBe(true);
  const coverage = new Coverage();
  coverage.look(node);
  coverage.crashing(node, 0);
  coverage.note('log purged');
  expect(coverage.counts.get('log purged')).toBe(1);

  const log = new TestLog({ term: 1, vote: 0, entries: node.log.entries });
  const other = new TestNode(
    { world: cluster, log, random: systemRandom },
    { ...MANUAL_OPTIONS, id: 1 },
  );
  log.forget(1);
  expect(log.entries).toEqual([]);
  expect(other.life).toBe(0);
});
