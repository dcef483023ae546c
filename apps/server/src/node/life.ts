import type { DleError, Logger } from '@dle/common';
import { assert, Listeners } from '@dle/common/internal';
import type { OpenedReplica } from '../cluster/data/open-replica.js';
import type { Formation } from '../cluster/formation/formation.js';
import type { Consensus, MemberState } from '../cluster/raft/raft-runner.js';
import type { RepairWait } from '../cluster/repair/await-repair.js';
import type { ClusterMember } from './cluster-member.js';

/** The states in the life of a node, with what exists in each. Requests get `refusal`, if any. */
export type LifeState =
  /** The node opens its data. */
  | { readonly name: 'opening' }
  /** The node's data is damaged, and the node waits for the leader's permit to replace it. */
  | {
      readonly name: 'waitingForRepair';
      readonly wait: RepairWait;
      readonly refusal: DleError;
      /** Set if Raft has run on the data before. */
      readonly member?: ClusterMember;
    }
  /** The node looks for its cluster in its data. */
  | { readonly name: 'opened'; readonly opened: OpenedReplica }
  /** The node asks the other members whether it may take part in its cluster. */
  | {
      readonly name: 'returning';
      readonly opened: OpenedReplica;
      readonly cluster: string;
      readonly refusal?: DleError;
    }
  /** The node belongs to no cluster, and looks for one. */
  | { readonly name: 'forming'; readonly opened: OpenedReplica; readonly formation: Formation }
  /** The node starts Raft. `formation` has found its cluster. */
  | { readonly name: 'starting'; readonly member: ClusterMember; readonly formation?: Formation }
  /** The node takes part in its cluster. */
  | (MemberState & { readonly member: ClusterMember })
  /** The node was removed from its cluster, or the cluster was replaced. */
  | { readonly name: 'removed'; readonly refusal: DleError }
  /** The node closes its parts step by step. Until it is closed, each part works as in `last`. */
  | { readonly name: 'stopping'; readonly step: ClosingStep; readonly last: LifeState };

export type StateName = LifeState['name'];

/** What a node does when it stops, in this order. */
export const CLOSING_STEPS = [
  'answerRedisClients',
  'handOverLeadership',
  'endWaitingRequests',
  'finishWrites',
  'stopRaft',
  'closeServer',
  'endSnapshotsAndRepairs',
  'closeData',
  'closeIdentityFile',
  'closeServices',
] as const;

export type ClosingStep = (typeof CLOSING_STEPS)[number];

const START = { following: 'Raft has started', leading: 'Raft has started with one voter' };
const FAILURE = { failed: 'its data cannot be used' };
const REMOVAL = { removed: 'it has been removed or replaced' };
const HALT = { halted: 'its log or its state machine has failed' };
const REPLACEMENT = {
  installingSnapshot: 'it lacks log entries, and the leader has sent a snapshot',
  repairing: 'it has found damage or lacks space, and the leader permits it to replace its data',
  reopening: 'its disk has failed, and may work again',
};
const REPLACED = { ...START, ...FAILURE, ...REMOVAL, waitingForRepair: 'its data is damaged' };

/** The states that may follow each state, and when. A node can stop in every state. */
export const NEXT_STATES: Readonly<
  Record<StateName, Readonly<Partial<Record<StateName, string>>>>
> = {
  opening: { opened: 'its data is intact', waitingForRepair: 'its data is damaged' },
  waitingForRepair: { opened: 'its data is repaired', ...START, ...FAILURE, ...REMOVAL },
  opened: { returning: 'its data belongs to a cluster', forming: 'its data is empty' },
  returning: { starting: 'it may take part', ...REMOVAL },
  forming: { starting: 'it has found or formed its cluster' },
  starting: { ...START, ...FAILURE, ...REPLACEMENT, ...REMOVAL },
  following: { leading: 'it has won an election', ...HALT, ...REPLACEMENT, ...REMOVAL },
  leading: { following: 'it does not lead any more', ...HALT, ...REPLACEMENT, ...REMOVAL },
  halted: { ...REPLACEMENT, ...REMOVAL },
  failed: { ...REPLACEMENT, ...REMOVAL },
  installingSnapshot: REPLACED,
  repairing: REPLACED,
  reopening: REPLACED,
  removed: {},
  stopping: {},
};

/** All parts that a node can have in any state. */
export interface Parts {
  readonly name?: StateName;
  readonly wait?: RepairWait;
  readonly opened?: OpenedReplica;
  readonly cluster?: string;
  readonly formation?: Formation;
  readonly member?: ClusterMember;
  readonly consensus?: Consensus;
  readonly error?: DleError;
  readonly refusal?: DleError;
}

/** The present state of a node. */
export class Life {
  /** Is notified when this node has become the leader. Only `DleNode.internals` offers it. */
  readonly onLeading: Listeners<void> = new Listeners();
  readonly #logger: Logger;
  #state: LifeState = { name: 'opening' };
  /** What exists in the present state. A removed or stopping node keeps what it had before. */
  parts: Parts = {};

  constructor(components: { readonly logger: Logger }) {
    this.#logger = components.logger;
  }

  get state(): LifeState {
    return this.#state;
  }

  /** The state, or the last one before the node began to stop. */
  get last(): LifeState {
    return this.#state.name === 'stopping' ? this.#state.last : this.#state;
  }

  /** Enters a state. A removed or stopping node ignores all states but the next closing step. */
  enter(next: LifeState): void {
    const { name } = this.#state;
    const isStep = next.name === 'stopping';
    if (!isStep && (name === 'removed' || name === 'stopping')) return;
    const why = isStep ? next.step : NEXT_STATES[name][next.name];
    assert(why !== undefined || name === next.name, `a node goes from "${name}" to "${next.name}"`);
    if (why !== undefined)
      this.#logger.debug({ from: name, to: next.name }, `${next.name}: ${why}`);
    const isEnd = isStep || next.name === 'removed';
    this.parts = isEnd ? { ...this.parts, ...next } : next;
    this.#state = next;
    if (next.name === 'leading' && name !== 'leading') this.onLeading.notify();
  }
}
