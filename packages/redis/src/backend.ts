/** A command with its arguments, as the client has sent them. */
export type Command = readonly Uint8Array[];

/** The version of the protocol that a client has chosen: RESP2 or RESP3. */
export type Protocol = 2 | 3;

/** The number of databases. */
export const DATABASES = 16;

/** What takes effect as a whole: one command, or the commands between `MULTI` and `EXEC`. */
export interface Step {
  readonly commands: readonly Command[];
  readonly isTransaction: boolean;
  /** The step is aborted if a watched key has changed. */
  readonly watches: readonly Watch[];
  /** The database in which the step begins. Default: 0. */
  readonly database?: number | undefined;
  /** Set for the attempts of a blocking command after the first. */
  readonly isWoken?: boolean | undefined;
  /**
   * Set for a blocking command in a pipeline. If its reply is null, the backend leaves the steps
   * behind it. Only `Backend.enqueue` gets such steps.
   */
  readonly mayBlock?: boolean | undefined;
  /** What the reply has to bring along: the sum of some `REPORTS_` constants. */
  reports?: number | undefined;
  /** The port sets it to what a pop has reported for `REPORTS_EXPIRY`. */
  expiresAt?: Uint8Array | undefined;
  /** The port numbers the pops of a connection, so that it can put them back in their order. */
  popNumber?: number | undefined;
  /** Set for a step that puts back what a pop has taken. `RunOptions.late` treats it as a pop. */
  readonly isReturn?: boolean | undefined;
  /** The backend sets it to the milliseconds for which the step has run, without waiting. */
  runMs?: number | undefined;
}

/** Stands for a call of `Backend.enqueue`. Backends define what it contains. */
export type QueuedCall = object;

/** The keys that the step has read and written. See `StepMessages.note`. */
export const REPORTS_KEYS = 1;
/** The commands that its scripts have called. */
export const REPORTS_CALLS = 2;
/** For a pop: when its key was to expire. A pop calls no commands, so the two share a bit. */
export const REPORTS_EXPIRY = 2;

export interface ChangedKey {
  readonly key: Uint8Array;
  readonly database: number;
}

/** See `Backend.follow`. */
export interface Following extends Watch {
  /** Resolves when all writes that were acknowledged before the call are reported. */
  caughtUp(): Promise<void>;
}

/** Notes whether keys change after `WATCH`. */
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
   * Called when steps with a pop get an error of unknown outcome. `outcome` resolves with the
   * replies of those that have taken effect, or with undefined if that stays unknown.
   */
  readonly late?:
    | ((
        steps: readonly Step[],
        caller: Caller,
        outcome: Promise<readonly Uint8Array[] | undefined>,
      ) => void)
    | undefined;
}

/** Shard channels are channels with names of their own, which no pattern matches. */
export type TopicKind = 'channels' | 'patterns' | 'shardChannels';

/** A node whose Redis port clients can use. */
export interface Endpoint {
  readonly host: string;
  readonly port: number;
  /** Its `Backend.node`. Without it, the node is never named as the master. */
  readonly node?: number;
  readonly isLeader?: boolean;
  /** A node with a higher one is preferred as the master. */
  readonly priority?: number | undefined;
  /** Whether its release names itself as the master. */
  readonly isOutdated?: boolean;
}

/** A change of a key, with the name that Redis gives it, such as `incrby`. */
export interface KeyChange {
  readonly name: string;
  readonly key: Uint8Array;
  /** Default: 0. */
  readonly database?: number | undefined;
  /** See `Backend.catchUp`. */
  readonly revision: number;
}

/** The further bytes of a reply that is too large to make at once. */
export interface ReplyRest {
  /**
   * Returns the next bytes after little work, or undefined at the end. They may be empty.
   *
   * @throws DleError if the reply cannot be finished
   */
  next(): Uint8Array | undefined;
  /** Returns a promise if `next` would wait for a disk. Ask again when it has resolved. */
  ready?(): Promise<void> | undefined;
  /** To be called once, at the end or before it. */
  close(): void;
}

/** About how many keys a database has. */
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
  /** Whether the store has its own version of a method whose default cannot do the whole job. */
  provides(method: 'enqueue' | 'observe' | 'follow' | 'catchUp'): boolean;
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
   * Does the same as `run`, behind the call `after`, which may still be in flight. `done` is called
   * after that of `after`. If that call leaves steps, has a `rest` or has blocked, none of these
   * steps run. Returns undefined if no call can follow this one. Without this method, a connection
   * has one call at a time.
   */
  enqueue(
    steps: readonly Step[],
    options: RunOptions,
    done: (replies: readonly Uint8Array[], rest?: ReplyRest) => void,
    after: QueuedCall | undefined,
  ): QueuedCall | undefined;
  /** Watches keys from now on. Later steps of the caller see a state that is at least as new. */
  watch(keys: readonly Uint8Array[], caller: Caller, database?: number): Promise<Watch>;
  /**
   * Calls `changed` after each change of `key` that a later `run` could miss, and whenever the
   * backend is in doubt. `mayExist` is false after a delete. Blocking commands need this method.
   * A backend may also call `pending` for a write that is not durable yet, and leaves a value in
   * the key. Steps that the port passes to it within that call see the write, and share its commit.
   */
  observe(
    key: Uint8Array,
    database: number,
    changed: (mayExist: boolean) => void,
    pending?: () => void,
  ): Watch;
  /**
   * Reports the keys that change from now on, in all databases and at any node. Undefined stands
   * for all keys: after a flush, and whenever the backend is in doubt. The next call waits for the
   * result. `CLIENT TRACKING` needs this method.
   */
  follow(changed: (keys: Iterable<ChangedKey | undefined>) => void | Promise<void>): Following;
  /**
   * Sends a request of this port to the ports of the other nodes, or to that of `node` alone.
   * Resolves with what `RedisPort.answer` returns there. Nodes that do not answer are left out.
   */
  ask(request: Command, node?: number): Promise<readonly Command[]>;
  /**
   * Does the same as `ask` for a message. It may leave out nodes that have confirmed no
   * subscription to which the message would go. Default: `ask`.
   */
  publish(request: Command, channel: Uint8Array, isSharded: boolean): Promise<readonly Command[]>;
  /**
   * For a node whose ids of clients begin at 1 again after each restart: stands for the present
   * connection to it. Its ids are valid only as long as this stays the same.
   */
  scopeOfIds(node: number): object | undefined;
  /** Sends a request to all other nodes now, and does not wait for answers. Default: `ask`. */
  tell(request: Command): void;
  /**
   * Resolves when this node has all writes that were acknowledged before the call, with a
   * revision that later writes exceed. Rejects if that takes too long. A single store needs none.
   */
  catchUp(): Promise<number>;
  /** The version of Redis that the port reports, such as `7.4.0`. Default: 7.2.4. */
  readonly redisVersion: string;
  /**
   * Whether every node that may run a step supports cluster version 5. Steps can then have `TIME`,
   * `PUBLISH` and `reports`, which `CLIENT TRACKING` and `MONITOR` need.
   */
  readonly supportsLevel5: boolean;
  /** Whether `supportsLevel5` may be false only because the node has not caught up since its start. */
  readonly isStarting: boolean;
  /** Notes a subscription (1) or its end (-1), for `Keyspace.publish`. */
  countSubscriber(kind: TopicKind, name: string, by: number): void;
  /** Whether a node has subscribers of both this channel and key-space events. Default: true. */
  isHeardWithEvents(channel: Uint8Array, isSharded: boolean): boolean;
  /** Resolves when later steps and messages count the subscriptions so far. Undefined if they do already. */
  whenCounted(): Promise<void> | undefined;
  /** Returns the caller with this password. @throws DleError if there is none */
  authenticate(user: string, password: string): Promise<Caller>;
  /**
   * Whether the password of the caller is still valid, and allows it to read `key` and to use
   * `database`. Without that, any database will do.
   */
  mayRead(caller: Caller, key?: Uint8Array, database?: number): boolean;
  /** @throws DleError if the caller may not end the connections and waits of other clients */
  requireAdmin(caller: Caller): void;
  /** Whether `requireAdmin` would accept it. Default: true. */
  isAdmin(caller: Caller): boolean;
  /** Returns a name for its password that is no secret. */
  tokenOf(caller: Caller): string | undefined;
  /** Ends the scripts that block other nodes. Resolves with whether there was one. */
  killScripts(): Promise<boolean>;
  /** The caller of a connection without a password. Undefined if a password is needed. */
  readonly anonymous: Caller | undefined;
  /** The caller that puts back a pop whose own caller has lost the right to it. */
  readonly ownCaller: Caller | undefined;
  /**
   * The number of this node in its cluster. Cursors of `SCAN` contain it. If it is 2^21 or more,
   * other nodes do not know the cursors of this one.
   */
  readonly node: number;
  /** About how many keys there are, for `INFO`, which clients ask for whenever they connect. */
  readonly keyCount: number;
  /** @throws DleError if clients cannot select other databases than 0 at present */
  requireDatabases(): void;
  /** Counts the keys of one database. Default: all keys are in database 0. */
  countsIn(database: number): DatabaseSize;
  /** How many nodes beside the leader have each acknowledged write, at least. Default: 0. */
  readonly replicas: number;
  /** The other nodes, also those that are down. `WAIT` asks them for more replicas. */
  otherNodes(): readonly { readonly node: number; readonly isAnswering: boolean }[];
  /** How many connections all clients of this node may have, and how much memory. */
  readonly limits: { readonly clients: number; readonly clientBytes: number } | undefined;
  /** What this node has counted, for `INFO`. */
  readonly stats:
    | {
        /** Keys that reads have found, and not found. */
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
  /** Lets those of `stats` that only rise begin at 0. */
  resetStats(): void;
  /** The flags of `notify-keyspace-events`, which all nodes share. Reading them can throw a DleError. */
  readonly eventFlags: string;
  setEventFlags(flags: string, caller: Caller): Promise<void>;
  /** Whether this node can serve nothing, so that clients have to go to another one. */
  readonly isCutOff: boolean;
  /** Whether this node serves, but so much worse than another one that it must not be the master. */
  readonly isDegraded: boolean;
  /**
   * Says why this node cannot serve, for `PING` and `INFO`. An election is no reason. `isCheck`:
   * the command is inline, as from a load balancer, which can choose a better node.
   */
  problem(isCheck?: boolean): string | undefined | Promise<string | undefined>;
  /** False during an election, and before the node is cut off. */
  readonly hasLeader: boolean;
  /** Whether a long step blocks the leader, which is another node. */
  readonly isLeaderBusy: boolean;
  /** Whether another node has ended or was removed, and is not merely silent. */
  isDown(node: number): boolean;
  /** This node, and the others that answer, as clients reach them. */
  endpoints(): { readonly own: Endpoint; readonly others: readonly Endpoint[] };
}
