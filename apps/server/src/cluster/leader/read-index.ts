import type { LogProposal, RaftNode, ReadLevel } from '@dle/raft';

/**
 * The consistency levels that any member can serve. At the leader, they mean `linearizable` and
 * `lease`.
 */
export type AnyMemberLevel = 'follower' | 'followerLease';

/** Returns the level on which any member can confirm a read of `level`. */
export function atAnyMember(level: string): AnyMemberLevel {
  return level === 'lease' ? 'followerLease' : 'follower';
}

/** Resolves to the read index when this node has applied the log up to it. */
export function waitForReadIndex(raft: RaftNode<LogProposal>, level: ReadLevel): Promise<number> {
  return new Promise((resolve, reject) => {
    raft.read((error, index) => (error === undefined ? resolve(index) : reject(error)), level);
  });
}
