import type { LogProposal, RaftNode, ReadLevel } from '@dle/raft';
import type { Replica } from '../../state/replica/replica.js';
import type { Coordinator } from '../../state/writes/coordinator.js';

/**
 * The consistency levels that any member can serve. At the leader, they mean `linearizable` and
 * `lease`.
 */
export type AnyMemberLevel = 'follower' | 'followerLease';

/** Returns the level on which any member can confirm a read of `level`. */
export function atAnyMember(level: string): AnyMemberLevel {
  return level === 'lease' ? 'followerLease' : 'follower';
}

/** Whether this node is the only voter, and has applied the read index. A read need not wait then. */
export function isCurrentAlone({
  raft,
  replica,
  coordinator,
}: {
  readonly raft: RaftNode<LogProposal>;
  readonly replica: Replica;
  readonly coordinator: Coordinator;
}): boolean {
  const { configuration, commit } = raft.core;
  const { voters, outgoing } = configuration?.configuration ?? {};
  if (voters?.length !== 1 || outgoing !== undefined || configuration!.index > commit) return false;
  return (
    coordinator.isLeading && raft.stopped === undefined && replica.store.appliedIndex >= commit
  );
}

/** Resolves to the read index when this node has applied the log up to it. */
export function waitForReadIndex(raft: RaftNode<LogProposal>, level: ReadLevel): Promise<number> {
  return new Promise((resolve, reject) => {
    raft.read((error, index) => (error === undefined ? resolve(index) : reject(error)), level);
  });
}
