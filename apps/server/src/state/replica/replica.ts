import { type Clock, DleError, type Logger, type Random } from '@dle/common';
import type { NodeStatus } from '@dle/protocol';
import { RaftLog, type StateMachine } from '@dle/raft';
import {
  type Floor,
  type FoundDamage,
  LogStore,
  type LogStoreComponents,
  type LogStoreOptions,
} from '@dle/storage';
import { backlogOf, longReadsOf } from '@dle/storage/internal';
import type { Busy } from '../../base/shared/busy.js';
import type { ReadableState } from '../access/access.js';
import type { ChangeFeed } from '../feed/change-feed.js';
import { KeyCounts } from '../records/key-counts.js';
import { Tally } from '../records/tally.js';
import { BackupExports } from './backup-exports.js';
import { LogRetention } from './log-retention.js';
import { RangeCursors } from './range-cursors.js';

/** Shorter waits for compaction are not worth a line in the log. */
const LOGGED_WAIT_MS = 1_000;

export interface ReplicaComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly busy: Busy;
  readonly feed: ChangeFeed;
  readonly logger?: Logger;
  readonly vfs?: NonNullable<LogStoreComponents['vfs']>;
}

export interface ReplicaOptions {
  readonly directory: string;
  readonly store: LogStoreOptions;
  /** Asked before each compaction whether to compress. Default: never. */
  readonly compresses?: (floor: Floor) => boolean;
  /** Id of a segment that the log is known to have started, as reported by `rolled`. */
  readonly reachesSegment?: number;
  /** See `LogStoreOptions`. */
  readonly isOnlyCopy?: boolean;
  /** Whether the user has said how much of the log to keep. Otherwise `LogRetention` decides. */
  readonly isRetentionFixed?: boolean;
  /** Called with the applied index after entries have been applied. */
  readonly applied: (index: number) => void;
  /** Called after each flush with its duration in milliseconds. */
  readonly flushed?: (ms: number) => void;
  /** Called with the last index of the log whenever entries were appended. */
  readonly appended?: (index: number) => void;
  /**
   * Called with damage that the scrub has found, or with entries that cannot be read for a
   * follower.
   */
  readonly damaged: (error: DleError, foundBy: 'log' | 'scrub') => void;
  /**
   * Called when the log has started a segment. The id may be lower than the real one, but is higher
   * than the previous one.
   */
  readonly rolled: (segment: number) => void;
}

/**
 * Reports entries that cannot be read. Raft does not report them, and a follower that lacks them
 * would never catch up.
 */
class ReportingLog extends RaftLog {
  readonly #unreadable: (error: DleError) => void;

  constructor(store: LogStore, unreadable: (error: DleError) => void) {
    super(store);
    this.#unreadable = unreadable;
  }

  override read(fromIndex: number, toIndex: number): Uint8Array | Promise<Uint8Array> {
    const bytes = super.read(fromIndex, toIndex);
    if (bytes instanceof Promise) {
      bytes.catch((thrown: unknown) => this.#unreadable(DleError.from(thrown)));
    }
    return bytes;
  }
}

export interface StoreMachineComponents {
  readonly store: LogStore;
  /** The feed, whose source must be `store`. */
  readonly feed: Pick<ChangeFeed, 'apply'> & { readonly isAwaited?: boolean };
  readonly retention?: LogRetention | undefined;
  readonly catchUp?: Pick<LogRetention, 'bytesForData'>;
  readonly busy?: Busy;
  readonly clock: Pick<Clock, 'defer'>;
}

/** The state machine of Raft: applies entries to the store. */
export class StoreMachine implements StateMachine {
  /** The leader evaluates each write before it proposes the entries. */
  readonly knowsResults = true;
  readonly #components: StoreMachineComponents;
  readonly #applied: (index: number) => void;
  readonly #entries: LogStore['log']['entries'];

  /** `applied` is called with the applied index after entries have been applied. */
  constructor(components: StoreMachineComponents, applied: (index: number) => void) {
    this.#components = components;
    this.#applied = applied;
    this.#entries = components.store.log.entries;
  }

  get appliedIndex(): number {
    return this.#components.store.appliedIndex;
  }

  get usefulLogBytes(): number | undefined {
    return this.#components.retention?.bytes;
  }

  get catchUpLogBytes(): number | undefined {
    return this.#components.catchUp?.bytesForData();
  }

  get isAwaited(): boolean | undefined {
    return this.#components.feed.isAwaited;
  }

  /** Returns how far entries can be applied without waiting for the old records of their keys. */
  readyUpTo(index: number, retry: () => void): number {
    const { store, clock } = this.#components;
    const ready = store.cold.readyUpTo(this.#entries, store.appliedIndex, index);
    if (ready.loaded !== undefined) void ready.loaded.then(retry);
    else if (ready.index < index) clock.defer(retry);
    return ready.index;
  }

  apply(index: number): void {
    const { store, feed } = this.#components;
    const hasMarks = (this.#entries.opaqueIndexes.at(-1) ?? 0) > store.appliedIndex;
    if (hasMarks) this.#applyMarked(index);
    else feed.apply(index);
    this.#applied(index);
  }

  /**
   * Applies entries that may be an atomic entry group. All are applied within one call, so that no
   * reader sees a part of the group, but one by one, so that only one is in memory at a time.
   */
  #applyMarked(index: number): void {
    const { store, feed, busy } = this.#components;
    busy?.begin();
    try {
      for (const marked of this.#entries.opaqueIndexes) {
        if (marked <= store.appliedIndex || marked >= index) continue;
        busy?.renew();
        feed.apply(marked);
      }
      feed.apply(index);
    } finally {
      busy?.end();
    }
  }
}

/** The part of the status that is about the replica. */
export type ReplicaFigures = Pick<
  NodeStatus,
  'applied' | 'firstIndex' | 'lastIndex' | 'logBytes' | 'keys' | 'segments' | 'bytes'
>;

/** The figures of a node without a replica. */
export const NO_FIGURES: ReplicaFigures = {
  applied: 0,
  firstIndex: 0,
  lastIndex: 0,
  logBytes: 0,
  keys: 0,
  segments: 0,
  bytes: 0,
};

/**
 * The data of one node: the store with its log, and the state machine. A running node replaces its
 * replica when it installs a snapshot or repairs damage.
 */
export class Replica {
  readonly store: LogStore;
  readonly log: RaftLog;
  /** The applied state. */
  readonly state: ReadableState;
  readonly counts: KeyCounts;
  /** Undefined if the retention is fixed. */
  readonly retention: LogRetention | undefined;
  readonly machine: StoreMachine;
  readonly ranges: RangeCursors;
  readonly backups: BackupExports;
  readonly #feed: ChangeFeed;
  /** The figures at the time when the replica was closed. */
  #last: ReplicaFigures | undefined;

  /** Rejects as `LogStore.open` does. */
  static async open(components: ReplicaComponents, options: ReplicaOptions): Promise<Replica> {
    const { directory, store, reachesSegment = 0, isOnlyCopy = false } = options;
    let opened: LogStore | undefined;
    const compression = (): boolean =>
      opened !== undefined && options.compresses?.(opened.floor) === true;
    const storeOptions = { ...store, reachesSegment, isOnlyCopy, compression, replicated: true };
    const counter = new Tally();
    opened = await LogStore.open(directory, storeOptions, { ...components, counter });
    opened.log.onSealed(({ id }) => options.rolled(id + 1));
    opened.onDamage((damage) => {
      if (needsRepair(damage)) options.damaged(errorOf(damage), 'scrub');
    });
    return new Replica(components, options, opened, counter);
  }

  private constructor(
    components: ReplicaComponents,
    options: ReplicaOptions,
    store: LogStore,
    tally: Tally,
  ) {
    this.store = store;
    this.state = { read: (key) => store.getEntry(key) };
    // Raft passes what it reads straight to the `Outbox` of a connection, which holds it.
    store.log.entries.reuseMemory();
    this.log = new ReportingLog(store, (error) => options.damaged(error, 'log'));
    this.counts = new KeyCounts({ ...components, store, tally });
    const catchUp = new LogRetention({ ...components, store });
    this.retention = options.isRetentionFixed ? undefined : catchUp;
    const { retention } = this;
    this.machine = new StoreMachine({ ...components, store, retention, catchUp }, options.applied);
    this.#feed = components.feed;
    this.#feed.source = this;
    this.ranges = new RangeCursors({ ...components, store });
    this.backups = new BackupExports({ ...components, store, counts: this.counts });
    longReadsOf(store).onEnded = ({ code, message }) => components.logger?.warn({ code }, message);
    backlogOf(store).onWaited = (ms) => {
      const message = 'writes have waited for compaction: give this node more CPU or a faster disk';
      if (ms >= LOGGED_WAIT_MS) components.logger?.warn({ ms: Math.round(ms) }, message);
    };
    // A read that still blocks this thread on the disk counts as a long step.
    store.cold.onWait = () => components.busy.renew();
    const { log } = store;
    log.onSubmitted(() => options.appended?.(log.entries.lastIndex));
    log.onFlushed(() => options.flushed?.(log.flushMs));
  }

  get figures(): ReplicaFigures {
    if (this.#last !== undefined) return this.#last;
    const { log, appliedIndex } = this.store;
    const { segments, bytes } = this.store.stats();
    return {
      applied: appliedIndex,
      firstIndex: log.firstIndex,
      lastIndex: log.lastIndex,
      logBytes: log.bytesFrom(log.firstIndex),
      keys: this.counts.keys + this.counts.otherKeys,
      segments,
      bytes,
    };
  }

  /** The damage that the store has found so far, and cannot repair by itself. */
  get damage(): DleError[] {
    return this.isClosed ? [] : this.store.stats().damage.filter(needsRepair).map(errorOf);
  }

  get isClosed(): boolean {
    return this.#last !== undefined;
  }

  /** Closes a replica that has failed. Logs errors instead of throwing them. */
  async abandon(logger: Logger): Promise<void> {
    try {
      await this.close();
    } catch (thrown) {
      const { code, message } = DleError.from(thrown);
      logger.warn({ code }, `the data could not be closed properly: ${message}`);
    }
  }

  /** Ends all range reads and backups, flushes the store and unlocks the directory. Idempotent. */
  async close(): Promise<void> {
    this.#last ??= this.figures;
    if (this.#feed.source === this) this.#feed.source = undefined;
    this.counts.close();
    this.ranges.closeAll();
    this.backups.closeAll();
    await this.store.close();
  }
}

/**
 * Whether other members must repair the damage. The store rebuilds hint files and manifests by
 * itself. A damaged frame may hold nothing that is needed, but the scrub would report its file for
 * as long as it exists.
 */
function needsRepair({ kind }: FoundDamage): boolean {
  return kind === 'segment' || kind === 'sorted';
}

function errorOf({ file, offset, message, indexes }: FoundDamage): DleError {
  const isHarmless = indexes !== undefined && indexes.first > indexes.last;
  return new DleError('DLE_CORRUPT', message, {
    details: { file, offset, isHarmless },
  });
}
