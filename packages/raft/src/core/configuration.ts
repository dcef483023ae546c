import type { Configuration, MembershipChange, NodeId } from './types.js';

/** Maximum number of members, including learners. It bounds the memory and work per leader. */
export const MAX_MEMBERS = 64;

/** The members of a log without a configuration. */
export const NO_MEMBERS: Configuration = { voters: [] };

/** Whether decisions need a majority of both the old and the new voters. */
export function isJoint({ outgoing }: Configuration): boolean {
  return outgoing !== undefined && outgoing.length > 0;
}

/** Returns all voters in rising order, including the outgoing voters of a joint configuration. */
export function votersOf({ voters, outgoing = [] }: Configuration): readonly NodeId[] {
  return outgoing.length === 0 ? voters : sortedIds([...voters, ...outgoing]);
}

/** Whether `id` needs no other node for a majority. */
export function isOnlyVoter(configuration: Configuration, id: NodeId): boolean {
  const voters = votersOf(configuration);
  return voters.length === 1 && voters[0] === id;
}

/** Returns the ids of all members in rising order: voters, outgoing voters and learners. */
export function membersOf({ voters, outgoing = [], learners = [] }: Configuration): NodeId[] {
  return sortedIds([...voters, ...outgoing, ...learners]);
}

/**
 * Whether there is a voter, no voter is a learner, the ids in each list are rising, and there are
 * not too many members.
 */
export function isValidConfiguration(configuration: Configuration): boolean {
  const { voters, outgoing = [], learners = [] } = configuration;
  return (
    voters.length > 0 &&
    [voters, outgoing, learners].every(isSorted) &&
    !learners.some((learner) => voters.includes(learner)) &&
    membersOf(configuration).length <= MAX_MEMBERS
  );
}

export type ChangeResult =
  | { readonly target: Configuration }
  /** Why the change is invalid, as a phrase for an error message. */
  | { readonly problem: string };

/** Applies `change` to the configuration `current`, which is not joint. */
export function applyChange(current: Configuration, change: MembershipChange): ChangeResult {
  const { add = [], promote = [], demote = [], remove = [] } = change;
  const named = [...add, ...promote, ...demote, ...remove];
  const voters = new Set(current.voters);
  const learners = new Set(current.learners);
  const problem =
    problemOf(named, (id) => !isId(id), 'is not a valid node id') ??
    problemOf(named, (id, at) => named.indexOf(id) !== at, 'appears more than once') ??
    problemOf(add, (id) => voters.has(id) || learners.has(id), 'is already a member') ??
    problemOf(promote, (id) => voters.has(id), 'is already a voter') ??
    problemOf(promote, (id) => !learners.has(id), 'is not a learner; add it first') ??
    problemOf(demote, (id) => !voters.has(id), 'is not a voter') ??
    problemOf(remove, (id) => !voters.has(id) && !learners.has(id), 'is not a member');
  if (problem !== undefined) return { problem };
  for (const id of [...promote, ...remove]) learners.delete(id);
  for (const id of [...demote, ...remove]) voters.delete(id);
  for (const id of promote) voters.add(id);
  for (const id of [...add, ...demote]) learners.add(id);
  if (voters.size === 0) return { problem: 'the cluster would have no voters' };
  if (named.length === 0 && change.members === undefined) return { problem: 'the change is empty' };
  const members = change.members ?? current.members;
  const target = withMembers({ voters: sortedIds(voters), ...optionalLearners(learners) }, members);
  // Removed members still count as members during the joint phase.
  const count = membersOf(enterJoint(current, target)).length;
  if (count > MAX_MEMBERS)
    return { problem: `the cluster would have ${count} members; the maximum is ${MAX_MEMBERS}` };
  return { target };
}

/**
 * Returns the first configuration on the way from `current` to `target`: a joint one if the voters
 * change (paper section 6), otherwise `target` itself.
 */
export function enterJoint(current: Configuration, target: Configuration): Configuration {
  const isSame =
    target.voters.length === current.voters.length &&
    target.voters.every((voter) => current.voters.includes(voter));
  if (isSame) return target;
  const { voters, learners, members } = target;
  const { voters: outgoing } = current;
  return withMembers({ voters, outgoing, ...optionalLearners(new Set(learners)) }, members);
}

/** Returns the configuration that follows the joint one. Only the incoming voters remain. */
export function leaveJoint({ voters, learners, members }: Configuration): Configuration {
  return withMembers({ voters, ...optionalLearners(new Set(learners)) }, members);
}

function optionalLearners(learners: ReadonlySet<NodeId>): { learners?: readonly NodeId[] } {
  return learners.size === 0 ? {} : { learners: sortedIds(learners) };
}

function withMembers(configuration: Configuration, members: unknown): Configuration {
  return members === undefined ? configuration : { ...configuration, members };
}

function problemOf(
  ids: readonly NodeId[],
  isWrong: (id: NodeId, at: number) => boolean,
  problem: string,
): string | undefined {
  const id = ids.find(isWrong);
  return id === undefined ? undefined : `node ${id} ${problem}`;
}

function isId(id: NodeId): boolean {
  return Number.isSafeInteger(id) && id > 0;
}

/** Returns the ids in rising order, without duplicates. */
function sortedIds(ids: Iterable<NodeId>): NodeId[] {
  return [...new Set(ids)].sort((a, b) => a - b);
}

function isSorted(ids: readonly NodeId[]): boolean {
  return ids.every((id, at) => Number.isSafeInteger(id) && id > (ids[at - 1] ?? 0));
}
