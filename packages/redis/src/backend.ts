/** A command with its arguments, as the client has sent them. */
export type Command = readonly Uint8Array[];

/** The version of the protocol that a client has chosen: RESP2 or RESP3. */
export type Protocol = 2 | 3;

/** The number of databases. */
export const DATABASES = 16;

/** The unit that runs atomically: one command, or the commands between `MULTI` and `EXEC`. */
export interface Step {
  readonly commands: readonly Command[];
  readonly isTransaction: boolean;
  /** The step is aborted if a watched key has changed. */
  readonly watches: readonly Watch[];
  /** The database in which the step begins. Default: 0. */
  readonly database?: number | undefined;
  /** Set when a blocking command is tried again after a change of one of its keys has woken it. */
  readonly isWoken?: boolean | undefined;
  /**
   * Set for a blocking command in a pipeline. If its reply is null, the command has to wait, and
   * the backend does not run the steps behind it. Only `Backend.enqueue` gets such steps.
   */
  readonly mayBlock?: boolean | undefined;
  /** The notes that the backend must attach to the reply: a sum of `REPORTS_` constants. */
  reports?: number | undefined;
  /**
   * The expiry that the key of a pop had. The port copies it here from the `REPORTS_EXPIRY` note.
   */
  expiresAt?: Uint8Array | undefined;
  /**
   * The port numbers the pops of a connection, so that it can put them back in their order. Another
   * write has the number of the last pop in front of it.
   */
  popNumber?: number | undefined;
  /** Set for a step that puts a popped element back. `RunOptions.late` treats it as a pop. */
  readonly isReturn?: boolean | undefined;
  /** Set when full disks have refused such a step. It may then take the space that its pop freed. */
  readonly usesReserve?: boolean | undefined;
  /** The receipt of a pop, or of the pop that this step undoes. See `Backend.receipts`. */
  receipt?: Receipt | undefined;
  /** The execution time of the step in milliseconds, without waits. The backend sets it. */
  runMs?: number | undefined;
}

/** Names the record in which a backend keeps what a pop has taken, until its client has it. */
export interface Receipt {
  readonly id: string;
  /** There is a record only if this covers the key that the pop takes from. */
  cover: Cover | undefined;
  /** Set for a script or transaction. There is a record only if the step turns out to be a pop. */
  readonly isConditional?: boolean | undefined;
  /** The port sets this if a note of the reply says that such a step was a pop. */
  isWritten?: boolean | undefined;
  /** The port sets this if the reply counts as delivered only when the client has gone on. */
  awaitsClient?: boolean | undefined;
  /** The port also sets this if the client drops the job unless it gets its next reply. */
  needsReply?: boolean | undefined;
  /** When the port began to write the reply, on its clock. Undefined if the pop has to stay. */
  sentAt?: number | undefined;
}

/** Says which pops get receipts, by the prefixes of their keys. See `covers`. */
export interface Cover {
  readonly redeliver: readonly Uint8Array[];
  /** If this is set, pops from all other lists and sorted sets get receipts too. */
  readonly atMostOnce: readonly Uint8Array[] | undefined;
}

/** A prefix of `Cover.redeliver`. */
export interface CoveredPops {
  readonly prefix: string;
  /** The prefix in UTF-8. */
  readonly bytes: Uint8Array;
  /** The pops that have taken elements from such keys, for clients of this port. It counts them. */
  pops: number;
}

/** A handle for a call of `Backend.enqueue`. Each backend defines what it contains. */
export type QueuedCall = object;

/** Asks for a note of the keys that the step has read and written. See `StepMessages.note`. */
export const REPORTS_KEYS = 1;
/** Asks for a note of the commands that the scripts of the step have called. */
export const REPORTS_CALLS = 2;
/**
 * Asks a pop for a note of the expiry of its key. A pop runs no script, so it can share its bit
 * with `REPORTS_CALLS`.
 */
export const REPORTS_EXPIRY = 2;

export interface ChangedKey {
  readonly key: Uint8Array;
  readonly database: number;
}

/** A subscription to the changes of all keys. See `Backend.follow`. */
export interface Following extends Watch {
  /** Resolves when all writes that were acknowledged before the call are reported. */
  caughtUp(): Promise<void>;
}

/** A watch on keys, as `WATCH` creates it. The backend notes whether they change. */
export interface Watch {
  close(): void;
}

/** The client that sends the commands. Backends define what it contains. */
export type Caller = object;

export interface RunOptions {
  readonly protocol: Protocol;
  readonly caller: Caller;
  /** Once this is true, steps that have not taken effect should fail instead of being retried. */
  readonly isGone?: (() => boolean) | undefined;
  /**
   * Called when steps that include a pop fail with an unknown outcome, so that the port can put the
   * popped elements back. `outcome` resolves with the replies of the steps that have taken effect,
   * or with undefined if the backend cannot find that out.
   */
  readonly late?:
    | ((
        steps: readonly Step[],
        caller: Caller,
        outcome: Promise<readonly Uint8Array[] | undefined>,
      ) => void)
    | undefined;
}

/**
 * The kinds of subscriptions. Shard channels have a separate namespace, which no pattern matches.
 */
export type TopicKind = 'channels' | 'patterns' | 'shardChannels';

/** A node whose Redis port clients can use. */
export interface Endpoint {
  readonly host: string;
  readonly port: number;
  /** The `Backend.node` of that node. The sentinels never name a node without it as the master. */
  readonly node?: number;
  /** Whether the node stops or cannot apply writes, so that its clients should leave it. */
  readonly isFailing?: boolean;
  /** The sentinels prefer a node with a higher priority as the master. */
  readonly priority?: number | undefined;
}

/** The node to which the sentinels send clients. */
export interface Master extends Endpoint {
  readonly node: number;
  /** Rises with each change of the master. */
  readonly epoch: number;
  /** The names under which clients have asked any node for the master. */
  readonly names: readonly string[];
}

/** A change of a key, with the name that Redis gives it, such as `incrby`. */
export interface KeyChange {
  readonly name: string;
  readonly key: Uint8Array;
  /** Default: 0. */
  readonly database?: number | undefined;
  /** The revision of the change. It can be compared with the result of `Backend.catchUp`. */
  readonly revision: number;
}

/** The remaining bytes of a reply that is too large to build at once. */
export interface ReplyRest {
  /**
   * Returns the next piece of the reply, or undefined at its end. Each call does a bounded amount
   * of work, so a piece may be empty.
   *
   * @throws DleError if the reply cannot be finished
   */
  next(): Uint8Array | undefined;
  /** Returns a promise if `next` would wait for a disk. Ask again when it has resolved. */
  ready?(): Promise<void> | undefined;
  /** Releases the reply. Call it exactly once, also if the reply was not read to its end. */
  close(): void;
}

/** The approximate number of keys in a database. */
export interface DatabaseSize {
  readonly keyCount: number;
  /** How many of the keys expire, and their average remaining time. */
  readonly expiring?: { readonly keys: number; readonly averageTtlMs: number };
}

/**
 * The store behind the port, and the other nodes of its cluster. Users of this package implement
 * `MinimalBackend`, and the port adds the other members.
 */
export interface Backend {
  /**
   * Whether the backend implements this method itself. The defaults of these methods lack features.
   */
  provides(method: 'enqueue' | 'observe' | 'follow' | 'catchUp' | 'findMaster'): boolean;
  /**
   * Runs the steps in this order, each with `runStep` on the newest state. Other steps may run in
   * between. Calls `done` once, with the reply of each step, when all that they have written and
   * read is durable. A step that fails is answered with `errorReply`. When the replies reach
   * `MAX_RUN_BYTES`, the other steps do not run and get no reply: the port sends them again. With
   * `rest`, the last reply is only the beginning of one.
   */
  run(
    steps: readonly Step[],
    options: RunOptions,
    done: (replies: readonly Uint8Array[], rest?: ReplyRest) => void,
  ): void;
  /**
   * Does the same as `run`, but orders the steps behind the call `after`, which may still be in
   * flight. `done` is called after the `done` of that call. If that call has not run all its steps,
   * has a `rest`, has blocked or has failed with a retryable error, none of these steps run.
   * Returns a handle for the next call, or undefined if no call can be queued behind this one.
   * Without this method, a connection has one call in flight at a time.
   */
  enqueue(
    steps: readonly Step[],
    options: RunOptions,
    done: (replies: readonly Uint8Array[], rest?: ReplyRest) => void,
    after: QueuedCall | undefined,
  ): QueuedCall | undefined;
  /**
   * Set if the backend delivers some pops at least once. The port closes each receipt once, and the
   * backend puts back what was not delivered. A step that undoes a pop with a receipt must change
   * nothing if the elements are back already.
   */
  readonly receipts:
    | {
        readonly covered?: readonly CoveredPops[];
        open(pop: Step, isConditional: boolean): Receipt | undefined;
        close(receipt: Receipt, isDelivered: boolean): void;
        /** Called as soon as the receipts of the replies that were written together are closed. */
        announce?(): void;
        /** Returns when the event loop last went on after standing still, on the port's clock. */
        stalledAt?(): number;
        /** Does the same for a stall that was so long that clients give up. */
        hungAt?(): number;
      }
    | undefined;
  /** Watches keys from now on. Later steps of the caller see a state that is at least as new. */
  watch(keys: readonly Uint8Array[], caller: Caller, database?: number): Promise<Watch>;
  /**
   * Observes a key for a blocking command. Calls `changed` after each change of `key` that a later
   * `run` could miss, and whenever the backend cannot tell whether the key has changed. `mayExist`
   * is false after a delete.
   *
   * A backend may also call `pending` for a write that leaves a value in the key and is not durable
   * yet. Steps that the port passes to the backend during that call see the write, and share its
   * commit.
   */
  observe(
    key: Uint8Array,
    database: number,
    changed: (mayExist: boolean) => void,
    pending?: () => void,
  ): Watch;
  /**
   * Reports the keys that change from now on, in all databases and at any node, for
   * `CLIENT TRACKING`. An undefined key means that any key may have changed: after a `FLUSHDB` or
   * `FLUSHALL`, or if the backend has missed changes. If `changed` returns a promise, the backend
   * awaits it before the next call.
   */
  follow(changed: (keys: Iterable<ChangedKey | undefined>) => void | Promise<void>): Following;
  /**
   * Sends a request of this port to the ports of the other nodes, or to that of `node` alone.
   * Resolves with what `RedisPort.answer` returns there. Nodes that do not answer are left out.
   */
  ask(request: Command, node?: number): Promise<readonly Command[]>;
  /**
   * Does the same as `ask` for a published message. It may leave out the nodes that have no
   * confirmed subscription that matches the channel. Default: `ask`.
   */
  publish(request: Command, channel: Uint8Array, isSharded: boolean): Promise<readonly Command[]>;
  /** Sends a request to all other nodes now, and does not wait for answers. Default: `ask`. */
  tell(request: Command): void;
  /**
   * Resolves when this node has all writes that were acknowledged before the call. The result is a
   * revision, and all later writes have a higher one. Rejects if that takes too long. A backend
   * without other nodes does not need this method.
   */
  catchUp(): Promise<number>;
  /** The version of Redis that the port reports, such as `7.4.0`. Default: 7.2.4. */
  readonly redisVersion: string;
  /**
   * Whether the keyspace has `publish`. The messages of a transaction are then a part of its step.
   * Default: the port publishes them afterwards.
   */
  readonly publishesInSteps: boolean;
  /** Whether the node has yet to catch up with its cluster for the first time. */
  readonly isStarting: boolean;
  /** Counts a new subscription (1) or an ended one (-1), for the reply of `Keyspace.publish`. */
  countSubscriber(kind: TopicKind, name: string, by: number): void;
  /**
   * Resolves when the subscriptions made so far are counted, so that later steps and messages take
   * them into account. Returns undefined if they are counted already.
   */
  whenCounted(): Promise<void> | undefined;
  /** Returns the caller that this password identifies. @throws DleError if the password is wrong */
  authenticate(user: string, password: string): Promise<Caller>;
  /**
   * Whether the password of the caller is still valid, and allows it to read `key` and to use
   * `database`. If `database` is undefined, the database is not checked.
   */
  mayRead(caller: Caller, key?: Uint8Array, database?: number): boolean;
  /**
   * Returns the prefixes of the channels on which the caller may get messages (`read`) or publish
   * them (`write`). Default: the empty prefix, as long as `mayRead` accepts the caller.
   */
  channelsOf(caller: Caller, access: 'read' | 'write'): readonly Uint8Array[];
  /** @throws DleError if the caller may not end the connections and waits of other clients */
  requireAdmin(caller: Caller): void;
  /** Whether `requireAdmin` would accept the caller. Default: true. */
  isAdmin(caller: Caller): boolean;
  /**
   * Returns a name for the caller's password that may be shown in logs, such as the id of a token.
   */
  tokenOf(caller: Caller): string | undefined;
  /** Kills the scripts that are running at other nodes. Resolves with whether there was one. */
  killScripts(): Promise<boolean>;
  /** The caller of a connection without a password. Undefined if a password is needed. */
  readonly anonymous: Caller | undefined;
  /**
   * The identity under which the port puts a popped element back if its client has lost the right
   * to write the key.
   */
  readonly ownCaller: Caller | undefined;
  /**
   * The number of this node in its cluster. Cursors of `SCAN` contain it. If it is 2^21 or more,
   * other nodes do not know the cursors of this one.
   */
  readonly node: number;
  /** The approximate number of keys, for `INFO`. Clients send that whenever they connect. */
  readonly keyCount: number;
  /** Counts the keys of one database. Default: all keys are in database 0. */
  countsIn(database: number): DatabaseSize;
  /**
   * The least number of nodes, besides the leader, that have each acknowledged write. Default: 0.
   */
  readonly replicas: number;
  /**
   * Returns the other nodes, also those that are down. `WAIT` asks them if a client wants more
   * replicas than `replicas`.
   */
  otherNodes(): readonly { readonly node: number; readonly isAnswering: boolean }[];
  /**
   * The maximum number of client connections of this node, and the memory that they may use
   * together.
   */
  readonly limits: { readonly clients: number; readonly clientBytes: number } | undefined;
  /** The time after which a script is stopped, in milliseconds. Undefined if there is no limit. */
  readonly stepTimeoutMs: number | undefined;
  /** What this node has counted, for `INFO`. */
  readonly stats:
    | {
        /** `hits` and `misses` count the keys that reads have found, and have not found. */
        readonly hits: number;
        readonly misses: number;
        readonly expiredKeys: number;
        readonly rejectedConnections: number;
        /** The number of stored scripts. */
        readonly scripts: number | undefined;
        /** The memory that all clients use. */
        readonly clientBytes: number;
      }
    | undefined;
  /** Resets the counters in `stats` to 0. The gauges keep their values. */
  resetStats(): void;
  /** The flags of `notify-keyspace-events`, which all nodes share. Reading them can throw a DleError. */
  readonly eventFlags: string;
  setEventFlags(flags: string, caller: Caller): Promise<void>;
  /** Whether this node can serve nothing, so that clients have to go to another one. */
  readonly isCutOff: boolean;
  /** The master, as far as this node knows. Call `RedisPort.reviewNodes` after it has changed. */
  readonly master: Master | undefined;
  /**
   * Brings `master` up to date for a client that calls it `name`. Resolves with whether that has
   * worked. Without this method, the master is the endpoint with the highest priority, and then
   * with the lowest number.
   */
  findMaster(name: string): Promise<boolean>;
  /** The names that `SENTINEL MASTERS` lists even before a client has used them. Default: none. */
  readonly masterNames: readonly string[];
  /** Makes another node the master. @throws DleError `DLE_TRANSFER_FAILED` if none can take over */
  failOver(): Promise<void>;
  /**
   * Returns why this node cannot serve, for `PING` and `INFO`. An ongoing election is not a
   * problem. `isCheck` is true for an inline command, which is taken for the health check of a load
   * balancer that can choose a better node.
   */
  problem(isCheck?: boolean): string | undefined | Promise<string | undefined>;
  /**
   * Whether this node knows a leader. It turns false during an election, earlier than `isCutOff`
   * turns true.
   */
  readonly hasLeader: boolean;
  /**
   * The term of the leader, or 0 while this node knows none. If it changes after a client has ended
   * its side, the port begins no more commands of that client.
   */
  readonly leaderTerm: number;
  /** Whether the leader is another node, and is blocked by a long step. */
  readonly isLeaderBusy: boolean;
  /** Returns the addresses for clients of this node, and of the other nodes that answer. */
  endpoints(): {
    readonly own: Endpoint;
    readonly others: readonly Endpoint[];
    /** The nodes that neither answer nor refuse connections, so that their clients notice nothing. */
    readonly silent?: readonly number[];
  };
}
