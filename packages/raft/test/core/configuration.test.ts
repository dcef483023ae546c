import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  applyChange,
  enterJoint,
  isJoint,
  isValidConfiguration,
  leaveJoint,
  MAX_MEMBERS,
  membersOf,
  votersOf,
} from '../../src/core/configuration.js';
import type { Configuration, MembershipChange } from '../../src/core/types.js';

const id = fc.integer({ min: 1, max: 8 });
const ids = fc.option(fc.array(id, { maxLength: 3 }), { nil: undefined });
const change: fc.Arbitrary<MembershipChange> = fc
  .record({ add: ids, promote: ids, demote: ids, remove: ids })
  .map((lists) => Object.fromEntries(Object.entries(lists).filter(([, list]) => list)));

/** The role of each member. */
type Roles = Map<number, 'voter' | 'learner'>;

const roles: fc.Arbitrary<Roles> = fc
  .dictionary(id.map(String), fc.constantFrom('voter' as const, 'learner' as const))
  .map((made) => new Map(Object.entries(made).map(([key, role]) => [Number(key), role])))
  .filter((made) => [...made.values()].includes('voter'));

function configurationOf(made: Roles): Configuration {
  const having = (role: string): number[] =>
    [...made]
      .filter(([, its]) => its === role)
      .map(([node]) => node)
      .sort((a, b) => a - b);
  const learners = having('learner');
  return { voters: having('voter'), ...(learners.length > 0 && { learners }) };
}

/** A simple model that changes one node after the other. Returns undefined for an invalid change. */
function changedRoles(before: Roles, made: MembershipChange): Roles | undefined {
  const after = new Map(before);
  const seen = new Set<number>();
  for (const [verb, list] of Object.entries(made) as [string, number[]][]) {
    for (const node of list) {
      if (seen.has(node)) return undefined;
      seen.add(node);
      const role = before.get(node);
      const wanted = { add: undefined, promote: 'learner', demote: 'voter', remove: role }[verb];
      if (role !== wanted || (verb === 'remove' && role === undefined)) return undefined;
      if (verb === 'remove') after.delete(node);
      else after.set(node, verb === 'promote' ? 'voter' : 'learner');
    }
  }
  return seen.size === 0 || ![...after.values()].includes('voter') ? undefined : after;
}

describe('applyChange', () => {
  it('gives the same result as changing node by node', async () => {
    await fc.assert(
      fc.property(roles, change, (before, made) => {
        const result = applyChange(configurationOf(before), made);
        const expected = changedRoles(before, made);
        if (expected === undefined) expect(result).toHaveProperty('problem');
        else expect(result).toEqual({ target: configurationOf(expected) });
      }),
      { numRuns: 2_000 },
    );
  });

  it('uses a joint configuration exactly when the voters change, and ends at the target', async () => {
    await fc.assert(
      fc.property(roles, roles, (before, after) => {
        const [current, target] = [configurationOf(before), configurationOf(after)];
        const first = enterJoint(current, target);
        expect(isValidConfiguration(first)).toBe(true);
        expect(isJoint(first)).toBe(current.voters.join() !== target.voters.join());
        expect(votersOf(first)).toEqual(
          votersOf({ voters: current.voters, outgoing: target.voters }),
        );
        if (isJoint(first)) expect(first.outgoing).toEqual(current.voters);
        expect(isJoint(first) ? leaveJoint(first) : first).toEqual(target);
      }),
    );
  });

  it('keeps the data of the members, or replaces it', () => {
    const current = { voters: [1], learners: [2], members: 'old' };
    expect(applyChange(current, { promote: [2] })).toEqual({
      target: { voters: [1, 2], members: 'old' },
    });
    const result = applyChange(current, { promote: [2], members: 'new' });
    expect(result).toEqual({ target: { voters: [1, 2], members: 'new' } });
    const joint = enterJoint(current, { voters: [1, 2], members: 'new' });
    expect(joint).toEqual({ voters: [1, 2], outgoing: [1], members: 'new' });
    expect(applyChange(current, { members: 'new' })).toEqual({
      target: { ...current, members: 'new' },
    });
  });

  it('limits the number of members', () => {
    const many = Array.from({ length: MAX_MEMBERS }, (_, at) => at + 2);
    expect(applyChange({ voters: [1] }, { add: many })).toHaveProperty('problem');
    expect(applyChange({ voters: [1] }, { add: many.slice(1) })).toHaveProperty('target');
    // A removed voter is still a member during the joint phase.
    const full = { voters: [1, 2, 3], learners: many.slice(2, -1) };
    expect(applyChange(full, { add: [99], remove: [many[5]!] })).toHaveProperty('target');
    expect(applyChange(full, { add: [99], remove: [3] })).toHaveProperty('problem');
  });

  it.each([0, -1, 1.5, Number.NaN, 2 ** 53])('refuses the node id %d', (node) => {
    expect(applyChange({ voters: [1] }, { add: [node] })).toHaveProperty('problem');
  });
});

describe('isValidConfiguration', () => {
  it.each<[string, Configuration]>([
    ['no voters', { voters: [] }],
    ['a duplicate voter', { voters: [1, 1] }],
    ['voters out of order', { voters: [2, 1] }],
    ['an invalid id', { voters: [0, 1] }],
    ['a learner that is also a voter', { voters: [1, 2], learners: [2] }],
    ['too many members', { voters: Array.from({ length: MAX_MEMBERS + 1 }, (_, at) => at + 1) }],
  ])('is false for %s', (_, configuration) => {
    expect(isValidConfiguration(configuration)).toBe(false);
  });

  it('is true for a learner that is still an outgoing voter', () => {
    const configuration = { voters: [1], outgoing: [1, 2], learners: [2] };
    expect(isValidConfiguration(configuration)).toBe(true);
    expect(membersOf(configuration)).toEqual([1, 2]);
  });
});
