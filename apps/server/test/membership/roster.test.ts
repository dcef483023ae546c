import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Member } from '../../src/base/shared/member.js';
import { Roster } from '../../src/cluster/peers/roster.js';

const member = (id: number): Member => ({ id, instance: `i${id}`, address: `127.0.0.1:${id}` });

/** A configuration with these voters and these removed members. */
const configuration = (index: number, ids: readonly number[], retired: readonly number[] = []) => ({
  index,
  configuration: { voters: ids, members: { cluster: 'c', members: ids.map(member), retired } },
});

describe('a roster', () => {
  it('is empty at first', () => {
    const roster = new Roster();
    roster.update(undefined, 0);
    expect(roster.membership).toBeUndefined();
    expect(roster.member(1)).toBeUndefined();
    expect(roster.isRemoved(1, 100)).toBe(false);
  });

  it('uses the initial members until it knows a configuration', () => {
    const roster = new Roster();
    roster.setInitial([1, 2].map(member));
    expect(roster.membership).toBeUndefined();
    expect([roster.member(2), roster.ownerOf('i1')]).toEqual([member(2), member(1)]);
    roster.update(configuration(8, [1, 3], [2]), 8);
    expect([roster.member(2), roster.ownerOf('i2')]).toEqual([undefined, undefined]);
    expect(roster.members).toEqual([1, 3].map(member));
    // The same applies while the replica is being replaced and the commit index is 0.
    expect(roster.isRemoved(2, 0)).toBe(true);
  });

  it('keeps a removed member until the removal is committed', () => {
    const roster = new Roster();
    roster.update(configuration(1, [1, 2, 3]), 1);
    roster.update(configuration(8, [1, 2], [3]), 7);
    expect(roster.membership?.members.map(({ id }) => id)).toEqual([1, 2]);
    expect(roster.member(3)).toEqual(member(3));
    expect(roster.isRemoved(3, 7)).toBe(false);
    expect(roster.isRemoved(3, 8)).toBe(true);
    expect(roster.member(3)).toBeUndefined();
  });

  it('uses the level of the newest committed configuration', () => {
    const roster = new Roster();
    expect(roster.clusterVersion(100)).toBe(1);
    roster.update(configuration(1, [1, 2]), 1);
    const { index, configuration: raised } = configuration(8, [1, 2]);
    roster.update(
      { index, configuration: { ...raised, members: { ...raised.members, level: 2 } } },
      7,
    );
    expect([roster.clusterVersion(7), roster.membership?.level]).toEqual([1, 2]);
    expect(roster.clusterVersion(8)).toBe(2);
  });

  it('forgets a configuration that another leader has replaced', () => {
    const roster = new Roster();
    roster.update(configuration(1, [1, 2, 3]), 1);
    roster.update(configuration(8, [1, 2], [3]), 7);
    roster.update(configuration(1, [1, 2, 3]), 7);
    expect(roster.isRemoved(3, 9)).toBe(false);
    expect(roster.member(3)).toEqual(member(3));
  });

  it('forgets a replaced configuration even if the commit index is already higher, as after a snapshot', () => {
    const roster = new Roster();
    roster.update(configuration(1, [1, 2, 3]), 1);
    roster.update(configuration(8, [1, 2], [3]), 7);
    roster.update(configuration(1, [1, 2, 3]), 57);
    expect(roster.isRemoved(3, 57)).toBe(false);
    expect(roster.member(3)).toEqual(member(3));
  });

  it('does not treat a new member as removed while it reads older entries of its log', () => {
    const roster = new Roster();
    roster.update(configuration(1, [1, 2, 3]), 1);
    expect(roster.isRemoved(4, 1)).toBe(false);
  });

  it('keeps the committed configuration while a replaced log catches up', () => {
    const roster = new Roster();
    roster.update(configuration(1, [1, 2]), 1);
    roster.update(configuration(8, [2, 3]), 8);
    roster.update(undefined, 0);
    roster.update(configuration(1, [1, 2]), 0);
    expect(roster.membership?.members.map(({ id }) => id)).toEqual([2, 3]);
    roster.update(configuration(8, [2, 3]), 8);
    roster.update(configuration(12, [2, 3, 4]), 8);
    expect(roster.member(4)).toEqual(member(4));
  });

  it('never reports a possible member as removed', async () => {
    // Each configuration removes one id. Some configurations are committed, others are replaced.
    const step = fc.record({ leaves: fc.nat(6), back: fc.boolean(), commits: fc.boolean() });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 20 }), (steps) => {
        const roster = new Roster();
        const log = [{ ids: [1, 2, 3, 4, 5, 6, 7], retired: [] as number[] }];
        let commit = 1;
        roster.update(configuration(1, log[0]!.ids), commit);
        for (const { leaves, back, commits } of steps) {
          if (back && log.length > commit) log.pop();
          else {
            const { ids, retired } = log.at(-1)!;
            const id = leaves + 1;
            if (!ids.includes(id) || ids.length === 1) continue;
            log.push({ ids: ids.filter((other) => other !== id), retired: [...retired, id] });
          }
          const { ids, retired } = log.at(-1)!;
          roster.update(configuration(log.length, ids, retired), commit);
          if (commits) commit = log.length;
          const may = new Set(log.slice(commit - 1).flatMap((entry) => entry.ids));
          for (let id = 1; id <= 7; id++) {
            expect(roster.isRemoved(id, commit)).toBe(!may.has(id));
            expect(roster.member(id) !== undefined).toBe(may.has(id));
          }
        }
      }),
    );
  });
});
