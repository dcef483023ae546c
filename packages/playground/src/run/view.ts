import type { NodeId, Role } from '@dle/raft';

/** What the page shows of a run at one moment: plain data. */
export interface View {
  /** Virtual time in milliseconds. */
  readonly now: number;
  /** The number of events so far. */
  readonly event: number;
  /** The node that leads in the highest term, or 0. */
  readonly leader: NodeId;
  /** Whether the leader reaches a majority. */
  readonly hasMajority: boolean;
  readonly nodes: readonly NodeView[];
  readonly messages: readonly MessageView[];
  /** Pairs of nodes without a link, the lower id first. */
  readonly cuts: readonly (readonly [NodeId, NodeId])[];
  readonly writes: readonly WriteView[];
}

export interface NodeView {
  readonly id: NodeId;
  readonly isUp: boolean;
  readonly hasSlowDisk: boolean;
  /** Whether the node is a voter in the configuration of the leader, if there is one. */
  readonly votes: boolean;
  readonly role: Role;
  readonly term: number;
  /** The leader that this node follows, or 0. */
  readonly leader: NodeId;
  /** When the timer of the node expires. */
  readonly deadline: number;
  readonly entries: readonly EntryView[];
}

interface EntryView {
  readonly term: number;
  readonly label: string;
  /** Whether the entry is committed. It can then no longer be replaced. */
  readonly isSafe: boolean;
  /** Whether the entry is no longer in the log, because the state of the node contains it. */
  readonly isPurged: boolean;
}

export interface MessageView {
  readonly id: number;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: number;
  readonly kind: 'vote' | 'entries' | 'state' | 'other';
  readonly sentAt: number;
  readonly arrivesAt: number;
}

/** A write of a client, and what the client was told. */
export interface WriteView {
  readonly name: string;
  readonly answer: 'waits' | 'saved' | 'unknown' | 'refused';
}
