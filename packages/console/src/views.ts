/** What a node tells the console, as JSON. */

export interface MemberView {
  readonly id: number | undefined;
  /** `host:port` for members and clients. */
  readonly address: string;
  /** What the node does, in a few words. */
  readonly state: string;
  readonly isLeader: boolean;
  readonly hasProblem: boolean;
  /** Number of log entries that the node lacks. Undefined if unknown. */
  readonly lag: number | undefined;
}

export interface ChangeView {
  /** Milliseconds since 1970. */
  readonly at: number;
  readonly text: string;
}

export interface ClusterView {
  /** Id of the cluster. Undefined while it is being formed. */
  readonly cluster: string | undefined;
  /** Id of the node that answers. */
  readonly node: number;
  readonly isWritable: boolean;
  /** The lines of `dle status`. The first one says whether clients can read and write. */
  readonly health: readonly string[];
  readonly members: readonly MemberView[];
  /** What has changed while the node was running. The newest comes first. */
  readonly changes: readonly ChangeView[];
  /**
   * Addresses (`http://host:port`) of the consoles of the other members. Empty if the page was
   * opened through a tunnel or a proxy.
   */
  readonly consoles: readonly string[];
  /** Undefined if the cluster needs no token. `ticket` proves the login to the other consoles. */
  readonly login?: { readonly ticket: string | undefined };
}

export interface ProblemView {
  /** Code of the error, such as `DLE_FORBIDDEN`. */
  readonly code: string;
  readonly message: string;
  /** Whether a write may have been stored all the same. */
  readonly mayHaveEffect?: boolean;
}

/** Keys and other bytes are sent as hexadecimal text, because they may be no text. */
export type Hex = string;

export interface KeyView {
  readonly key: Hex;
  readonly revision: number;
}

export interface KeysView {
  readonly keys: readonly KeyView[];
  /** Whether there are further keys. */
  readonly hasMore: boolean;
}

export interface ValueView {
  /** The revision of the write that stored the value, or 0 if the key does not exist. */
  readonly revision: number;
  /** Undefined if the console already has this revision, or if the key does not exist. */
  readonly value?: {
    readonly bytes: number;
    /** The first part of the value, in base64. */
    readonly start: string;
    /** The remaining time in milliseconds. Undefined if the key does not expire. */
    readonly ttlMs?: number | undefined;
    /** The same as a time of day, in milliseconds since 1970, for pages of earlier releases. */
    readonly expiresAt: number | undefined;
  };
}

export interface WrittenView {
  readonly revision: number;
}

export interface KeyChangeView {
  readonly key: Hex;
  readonly revision: number;
  /** The start of the new value. Undefined if the key was deleted. */
  readonly start: Hex | undefined;
}

export interface KeyChangesView {
  /** The next request asks for the changes after this revision. */
  readonly revision: number;
  readonly changes: readonly KeyChangeView[];
  /** Some changes are missing: there were too many, or the cluster has forgotten them. */
  readonly hasGap: boolean;
}

/** Durations of one minute, in milliseconds. */
export interface LatencyMinuteView {
  /** When the minute began, in milliseconds since 1970. */
  readonly at: number;
  readonly count: number;
  /** Half of the durations were not longer. Undefined if there were none. */
  readonly p50?: number | undefined;
  /** 99 % of the durations were not longer. */
  readonly p99?: number | undefined;
}

/** The last hour of one node. The last minute is not over yet. */
export interface LatencyView {
  /** Id of the node. Behind a load balancer, each answer can come from another one. */
  readonly node?: number;
  readonly requests: readonly LatencyMinuteView[];
  readonly commits: readonly LatencyMinuteView[];
  readonly flushes: readonly LatencyMinuteView[];
}
