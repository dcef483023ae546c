/** What a node tells the console, as JSON. */

export interface MemberView {
  readonly id: number | undefined;
  /** `host:port` for members and clients. */
  readonly address: string;
  /** The state of the node, in a few words. */
  readonly state: string;
  readonly isLeader: boolean;
  readonly hasProblem: boolean;
  /** Number of log entries that the node lacks. Undefined if unknown. */
  readonly lag: number | undefined;
  /**
   * This field and the following ones are undefined if the node does not report them, or if the
   * user's role may not read metrics.
   */
  readonly version?: string | undefined;
  /** Whether another member runs a later version. */
  readonly isOutdated?: boolean;
  readonly uptimeMs?: number | undefined;
  readonly dataBytes?: number | undefined;
  readonly memoryBytes?: number | undefined;
  readonly connections?: number | undefined;
  readonly diskFreeBytes?: number | undefined;
}

/** The requests of all nodes in one minute. */
export interface LoadView {
  readonly perSecond: number;
  /** The highest p99 latency of any node, in milliseconds. Undefined without requests. */
  readonly p99?: number | undefined;
  /** How many requests have failed or timed out, if any have. */
  readonly failures?: number | undefined;
}

/** The disk with the least free space. */
export interface DiskView {
  readonly node: number;
  readonly freeBytes: number;
  /** The free space in each minute of the last hour, and now. */
  readonly history: readonly number[];
  /** The time that `history` covers. */
  readonly historyMs: number;
}

export interface FiguresView {
  readonly keys: number | undefined;
  readonly dataBytes: number | undefined;
  /** Time since a backup was last verified. Undefined if none ever was. */
  readonly backupAgeMs: number | undefined;
  /** The load of the last minute in `minutes`. */
  readonly load: LoadView | undefined;
  /** See `WaitsView`. */
  readonly commitWaitMs?: number | undefined;
  /** The last hour, the oldest minute first. */
  readonly minutes: readonly LoadView[];
  readonly disk: DiskView | undefined;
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
  /** Whether this is the directory of an application, as `dle console` shows it. */
  readonly isDirectory?: boolean;
  readonly isWritable: boolean;
  /** The lines of `dle status`. The first one says whether clients can read and write. */
  readonly health: readonly string[];
  readonly members: readonly MemberView[];
  readonly figures?: FiguresView;
  /** The changes of the cluster that this node has seen since its start, newest first. */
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
  /** Whether a write may have taken effect despite the error. */
  readonly mayHaveEffect?: boolean;
}

/** Keys and other bytes are sent as hexadecimal text, because they may not be valid UTF-8. */
export type Hex = string;

export type CollectionType = 'hash' | 'list' | 'set' | 'zset' | 'stream';

export interface KeyView {
  readonly key: Hex;
  readonly revision: number;
  /** Type, size and remaining time are left out if it would take too long to read them. */
  readonly type?: CollectionType | 'string' | undefined;
  readonly bytes?: number | undefined;
  readonly ttlMs?: number | undefined;
}

export interface KeysView {
  readonly keys: readonly KeyView[];
  /** Whether there are further keys. */
  readonly hasMore: boolean;
  /** In the tree view: the prefixes that have further keys, each up to the next `/` or `:`. */
  readonly folders?: readonly Hex[];
  /** The next page begins after this key. Default: the last one of `keys`. */
  readonly last?: Hex | undefined;
  /** Whether the role may not read all. Without a pattern, `folders` are then its prefixes. */
  readonly isLimited?: boolean;
}

/** One step in the count of the keys with a prefix. */
export interface SizeView {
  readonly keys: number;
  /** The size of these keys and their values. */
  readonly bytes: number;
  /** The next step begins after this key. Undefined if all keys are counted. */
  readonly last: Hex | undefined;
}

/** A step for one prefix, and the first steps for as many further ones as the node had time for. */
export interface SizesView extends SizeView {
  readonly also?: readonly SizeView[];
}

/** The first bytes of a value in a table cell, and its full length. */
export interface CellView {
  readonly start: Hex;
  readonly bytes: number;
}

/** A page of a Redis collection. */
export interface MembersView {
  readonly length: number;
  readonly rows: readonly (readonly CellView[])[];
  /** Where the next page begins. Undefined at the end. */
  readonly next: string | undefined;
}

export type JobState = 'ready' | 'later' | 'running' | 'failed';

export interface QueueView extends Readonly<Record<JobState, number>> {
  readonly name: string;
  readonly workers: number;
  readonly paused: boolean;
}

export interface QueuesView {
  readonly queues: readonly QueueView[];
}

export interface JobView {
  readonly id: string;
  readonly state: JobState;
  readonly tries: number;
  readonly error: string | undefined;
  /** The stack trace of the error, or the error output of a command. */
  readonly stack?: string | undefined;
  /** When the last attempt has failed, in milliseconds since 1970. */
  readonly failedAt?: number | undefined;
  /** Milliseconds since 1970. */
  readonly dueAt: number | undefined;
  readonly job: CellView;
}

export interface JobsView {
  readonly jobs: readonly JobView[];
  readonly hasMore: boolean;
  /** The next page begins after this position. */
  readonly last?: string | undefined;
}

export interface QueueChange {
  readonly queue: string;
  readonly action: 'retry' | 'retryAll' | 'remove' | 'pause' | 'resume';
  /** The job to retry or to remove. */
  readonly id?: string;
}

export interface QueueChangedView {
  /** Number of jobs that were retried or removed. */
  readonly jobs: number;
}

export interface LockView {
  readonly key: Hex;
  readonly token: number;
  readonly session: string;
  readonly holder: string | undefined;
  /** For how long the lock has been held, by the wall clocks of the nodes. */
  readonly heldMs: number | undefined;
  readonly waiting: number;
}

export interface LocksView {
  readonly locks: readonly LockView[];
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
    /** The expiry in milliseconds since 1970. */
    readonly expiresAt: number | undefined;
    /** Set if the key is a Redis collection. `start` is then only its label. */
    readonly collection?: CollectionType | undefined;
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
  /** The full length of the new value. */
  readonly bytes?: number | undefined;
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
  /** How many of the requests have failed or timed out. */
  readonly failures?: number | undefined;
  /** The median. Undefined if there were no durations. */
  readonly p50?: number | undefined;
  /** The 99th percentile. */
  readonly p99?: number | undefined;
}

/** For how many milliseconds a flush and a commit have been under way, if they hang. */
export interface WaitsView {
  readonly flushWaitMs?: number | undefined;
  readonly commitWaitMs?: number | undefined;
}

/** The last hour of one node. The last minute is not over yet. */
export interface LatencyView extends WaitsView {
  /** Id of the node. Behind a load balancer, each answer can come from another one. */
  readonly node?: number;
  readonly requests: readonly LatencyMinuteView[];
  readonly commits: readonly LatencyMinuteView[];
  readonly flushes: readonly LatencyMinuteView[];
  /** The other members. */
  readonly others?: readonly NodeLatencyView[];
}

export interface NodeLatencyView {
  readonly node: number;
  /** Undefined if the node does not answer, or keeps no history. */
  readonly latency: LatencyView | undefined;
}

/** The newest entries of the slow log. */
export interface SlowCallsView {
  /** The number of entries that are left out. */
  readonly older?: number;
  readonly calls: readonly {
    /** Milliseconds since 1970. */
    readonly at: number;
    readonly ms: number;
    readonly call: string;
    /** Set if the call has waited too long, and not run too long. */
    readonly waitedFor?: string | undefined;
    readonly node: number;
    readonly address: string;
    readonly name: string;
    readonly token?: string | undefined;
  }[];
}
