import type { Configuration, NodeId } from './types.js';

/** One set of voters, or two in a joint configuration. */
export type VoterSets = Pick<Configuration, 'voters' | 'outgoing'>;

/** Returns the size of a majority of `count` voters. */
export function majority(count: number): number {
  return Math.floor(count / 2) + 1;
}

/**
 * Returns the largest value that a quorum has reached: a majority of the voters and, in a joint
 * configuration, also a majority of the outgoing voters (paper section 6). The leader uses it for
 * everything that it counts: acknowledged indexes, confirmed read rounds and contact times.
 */
export function reachedByQuorum(sets: VoterSets, getValue: (voter: NodeId) => number): number {
  const { voters, outgoing } = sets;
  const reached = reachedByMajority(voters, getValue);
  if (outgoing === undefined) return reached;
  return Math.min(reached, reachedByMajority(outgoing, getValue));
}

/**
 * An empty set returns `Infinity`, so that it does not affect the minimum of the two sets.
 * Comparing each voter with all others is faster than sorting for so few voters.
 */
function reachedByMajority(voters: readonly NodeId[], getValue: (voter: NodeId) => number): number {
  if (voters.length === 0) return Number.POSITIVE_INFINITY;
  const values = new Array<number>(voters.length);
  for (let at = 0; at < voters.length; at++) values[at] = getValue(voters[at]!);
  const needed = majority(voters.length);
  let reached = Number.NEGATIVE_INFINITY;
  for (const value of values) {
    if (value <= reached) continue;
    let count = 0;
    for (const other of values) if (other >= value) count++;
    if (count >= needed) reached = value;
  }
  return reached;
}

export type VoteResult = 'won' | 'lost' | 'pending';

/**
 * Returns how many undamaged voters an election needs. Every majority of `count` voters then
 * contains one of them, so one of them has every committed entry.
 */
export function undamagedQuorum(count: number): number {
  return count - majority(count) + 1;
}

const NONE: ReadonlySet<NodeId> = new Set();

/**
 * Returns the result of a vote. `votes` holds the answers so far; answers of other nodes than
 * voters do not count. A joint configuration needs both sets to win.
 *
 * The votes of voters that have lost data count for the majority. They do not show that the
 * candidate has all committed entries, so enough other votes are needed too.
 */
export function voteResult(
  sets: VoterSets,
  votes: ReadonlyMap<NodeId, boolean>,
  lostData: ReadonlySet<NodeId> = NONE,
): VoteResult {
  const { voters, outgoing = [] } = sets;
  const results = [resultIn(voters, votes, lostData), resultIn(outgoing, votes, lostData)];
  if (results.includes('lost')) return 'lost';
  return results.includes('pending') ? 'pending' : 'won';
}

function resultIn(
  voters: readonly NodeId[],
  votes: ReadonlyMap<NodeId, boolean>,
  lostData: ReadonlySet<NodeId>,
): VoteResult {
  const { length } = voters;
  if (length === 0) return 'won';
  let granted = 0;
  let refused = 0;
  let damaged = 0;
  for (const voter of voters) {
    const vote = votes.get(voter);
    if (vote === false) refused++;
    else if (vote === true) granted++;
    if (vote === true && lostData.has(voter)) damaged++;
  }
  if (granted >= majority(length) && granted - damaged >= undamagedQuorum(length)) return 'won';
  const possible = length - refused;
  const isLost = possible < majority(length) || possible - damaged < undamagedQuorum(length);
  return isLost ? 'lost' : 'pending';
}
