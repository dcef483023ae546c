import { type Clock, DleError, type Logger, type Random } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { FairTurns } from '@dle/net';
import type {
  DelRequest,
  EventFlagsRequest,
  KeyBounds,
  LockCall,
  NoteBackupRequest,
  Operation,
  PutRequest,
  Transaction,
} from '@dle/protocol';
import { MAX_CALL_KEYS } from '@dle/protocol/internal';
import type { LogProposal, RaftNode, Role } from '@dle/raft';
import type { SlowLog } from '@dle/redis';
import type { LogStore } from '@dle/storage';
import { backlogOf } from '@dle/storage/internal';
import type { HeardReading } from '../../base/shared/clock-reading.js';
import { isServed } from '../../base/shared/cluster-version.js';
import { type DiskRead, DiskWaits } from '../../base/shared/disk-waits.js';
import { unavailable } from '../../base/shared/errors.js';
import type { LongPolls } from '../../base/shared/long-polls.js';
import type { SessionMirror } from '../../base/shared/session-mirror.js';
import type { Waits } from '../../base/shared/waits.js';
import type { WorkComponents } from '../../base/shared/work-meter.js';
import type { Caller } from '../access/access.js';
import { AccessWrite, type AccessWriteOptions } from '../access/access-write.js';
import type { ObservedKeys } from '../feed/observed-keys.js';
import { JobScheduler } from '../jobs/job-scheduler.js';
import { Jobs } from '../jobs/jobs.js';
import type { KeyState, KnownTime } from '../keyspace/key-state.js';
import { type RehearseOnKeys, rehearse } from '../keyspace/rehearsal.js';
import { RequestKeys, type RequestKeysOf } from '../keyspace/request-keys.js';
import type { StoredKeysComponents } from '../keyspace/stored-keys.js';
import { AppliedState } from '../records/applied-state.js';
import { type Batch, EntryDraft, type Settle, type Write } from '../records/batch.js';
import type { KeyCounts } from '../records/key-counts.js';
import { LatestState } from '../records/latest-state.js';
import { systemKeyAmong } from '../records/put-entries.js';
import {
  clientKeysIn,
  decodeNumber,
  ownedBy,
  refuseSystemKey,
  sessionKey,
  slotsOf,
} from '../records/system-keys.js';
import { PageSweeper } from '../redis-values/page-sweeper.js';
import { Locks } from '../sessions/locks.js';
import { endSession, expectSessionEnd } from '../sessions/session-end.js';
import { Sessions } from '../sessions/sessions.js';
import { sessionEnded } from '../sessions/slots.js';
import { ClusterClock } from '../time/cluster-clock.js';
import type { DayClock } from '../time/day-clock.js';
import { Expiry, type SettledTime } from '../time/expiry.js';
import { KeyStats } from '../time/key-stats.js';
import { Lifetimes } from '../time/lifetimes.js';
import type { LeaderMoment } from '../time/read-index-time.js';
import { EncodedTransactions, settingWrite, TransactionsRequest } from './client-writes.js';
import { Evaluator } from './evaluator.js';
import { DeleteWrite, PutsWrite } from './plain-writes.js';
import { type WaitingCall, WaitingTransactions } from './waiting-transactions.js';
import { WriteQueue } from './write-queue.js';

/** Interval at which the leader looks for expired keys and sessions, in milliseconds. */
const REVIEW_MS = 500;

export interface CoordinatorComponents extends WorkComponents {
  readonly random: Random;
  /** The logger to which Lua scripts write with `redis.log`. */
  readonly logger?: Logger | undefined;
  readonly redisVersion?: string | undefined;
  readonly counts: KeyCounts;
  readonly turns: FairTurns;
  /** See `PatientClock`. */
  readonly patientClock: Clock;
  readonly waits: Pick<Waits, 'commitMs'>;
  readonly mirror: SessionMirror;
  readonly polls: LongPolls;
  readonly raft: RaftNode<LogProposal>;
  readonly store: LogStore;
  /** See `WriteQueueComponents`. */
  readonly freeBytesAt?: (node: number) => number | undefined;
  /** Asks a member at once for the reading that `hearClock` gets. */
  readonly probe?: (node: number) => void;
  /** Called when the store could not be read. */
  readonly failed: (error: DleError) => void;
  readonly observed: Pick<ObservedKeys, 'observe' | 'announcerOf'>;
  readonly slowLog: SlowLog;
  readonly metrics: { returnedElements: number };
  /** The work of other modules that a leader does at each review. */
  readonly leaderTasks: readonly (() => Promise<void>)[];
}

interface TransactionsOrigin {
  /** Whether the client may have sent the request before. */
  readonly isRetry: boolean;
  readonly caller: Caller;
  /** The bytes from which the transactions were read. */
  readonly encoded?: Uint8Array;
}

/** The parts of the coordinator that writes of other modules, such as Redis steps, need. */
export interface WriteParts {
  readonly clock: Clock;
  readonly sessions: Sessions;
  readonly random: Random;
  /** The logger to which Lua scripts write with `redis.log`. */
  readonly logger?: Logger | undefined;
  readonly redisVersion?: string | undefined;
  readonly requestKeysOf: RequestKeysOf;
  readonly rehearse: RehearseOnKeys;
  readonly disk: Pick<DiskWaits, 'lookAhead'>;
  readonly dayClock: DayClock;
  readonly keyStats: KeyStats;
  readonly metrics: CoordinatorComponents['metrics'];
  readonly observed: Pick<ObservedKeys, 'announcerOf'>;
  /** Queues a write, to be evaluated after the writes that are already waiting. */
  readonly push: (write: Write) => void;
}

/**
 * Executes conditional writes, sessions, locks and times to live. The leader evaluates each request
 * once and writes the result into the log as plain records. Followers only update their clock.
 */
export class Coordinator {
  readonly clock: ClusterClock;
  readonly writeParts: WriteParts;
  readonly disk: DiskWaits;
  readonly keyStats: KeyStats = new KeyStats();
  readonly #components: CoordinatorComponents;
  readonly #state: LatestState;
  readonly #applied: AppliedState;
  readonly #writes: WriteQueue;
  readonly #sessions: Sessions;
  readonly #requestKeysParts: StoredKeysComponents;
  readonly #locks: Locks;
  readonly #expiry: Expiry;
  readonly #sweeper: PageSweeper;
  readonly #scheduler: JobScheduler;
  readonly #evaluator: Evaluator;
  readonly #waiting: WaitingTransactions;
  /**
   * Aborts the work of the leader when this node stops leading. Undefined on followers, and until
   * `VersionRaise` is done.
   */
  #leadership: AbortController | undefined;
  #cancelReview: () => void = () => {};
  #isEndingSessions = false;
  /** The last term in which `#shareClock` has run. */
  #sharedTerm = 0;

  /** `maxDriftPercent`: how much the clocks of members may differ in speed. */
  constructor(components: CoordinatorComponents, maxDriftPercent: number) {
    const { clock, store, counts, polls, random, failed, slowLog } = components;
    this.#components = components;
    this.#state = new LatestState(store, counts);
    this.#applied = new AppliedState(store, counts);
    const isReady = (): boolean => this.#isReady();
    const disk = new DiskWaits(components, store.cold);
    this.disk = disk;
    const added = (draft: EntryDraft): void => this.#waiting.wakeFor(draft);
    this.#writes = new WriteQueue({
      ...components,
      state: this.#state,
      disk,
      backlog: backlogOf(store),
      isReady,
      added,
    });
    const push = this.#writes.push.bind(this.#writes);
    this.clock = new ClusterClock(components, maxDriftPercent);
    const sessions = new Sessions(components, maxDriftPercent);
    this.#sessions = sessions;
    const lifetimes = new Lifetimes({
      keyStats: this.keyStats,
      clock: this.clock,
      sessions,
      deadlineSet: (deadline) => this.#expiry.deadlineSet(deadline),
    });
    this.#expiry = new Expiry({ ...components, disk, clock: this.clock, lifetimes, push });
    this.#requestKeysParts = { ...components, lifetimes };
    const time = (): KnownTime => this.#timeNow(false);
    const requestKeysOf: RequestKeysOf = (state) =>
      new RequestKeys(this.#requestKeysParts, state, time);
    const rehearse: RehearseOnKeys = (round, request) =>
      this.#rehearse(this.#state, round, request);
    const parts = { clock, sessions, lifetimes, requestKeysOf, rehearse, push, failed };
    const { keyStats } = this;
    this.writeParts = {
      ...parts,
      disk,
      random,
      logger: components.logger,
      redisVersion: components.redisVersion,
      dayClock: this.clock.day,
      keyStats,
      metrics: components.metrics,
      observed: components.observed,
    };
    this.#sweeper = new PageSweeper({ clock, raft: components.raft, store, disk, counts, push });
    this.#locks = new Locks({ ...parts, polls });
    const appliedKeys = (): RequestKeys => this.appliedKeys(this.#timeNow(true));
    this.#scheduler = new JobScheduler({ ...parts, store, counts, appliedKeys });
    const jobs = new Jobs({ clock, counts, appliedKeys });
    const locks = this.#locks;
    this.#evaluator = new Evaluator({ ...parts, locks, jobs, slowLog });
    const { observed } = components;
    const evaluator = this.#evaluator;
    this.#waiting = new WaitingTransactions({ clock, random, polls, push, observed, evaluator });
    this.#reviewLater();
    this.#readStamp();
  }

  /** @throws DleError `DLE_INVALID_ARGUMENT` if a key belongs to the cluster itself */
  put(request: PutRequest, caller: Caller, settle: Settle): void {
    const reserved = systemKeyAmong(request.puts);
    if (reserved !== undefined) refuseSystemKey(reserved);
    this.#writes.push(new PutsWrite(request, caller, this.writeParts, settle));
  }

  /** @throws DleError `DLE_INVALID_ARGUMENT` if the key belongs to the cluster itself */
  delete(request: DelRequest, caller: Caller, settle: Settle): void {
    refuseSystemKey(request.key);
    this.#writes.push(new DeleteWrite(request, caller, this.writeParts, settle));
  }

  /** Queues the transactions of a request. Behind a long queue, they wait in their encoded form. */
  transact(transactions: readonly Transaction[], origin: TransactionsOrigin, settle: Settle): void {
    const { isRetry, caller, encoded } = origin;
    const mustPrefetch = transactions.some(needsPrefetch);
    if (encoded !== undefined && this.#writes.isLong && !mustPrefetch) {
      const request = { encoded, isRetry, caller };
      this.#writes.push(new EncodedTransactions(request, this.#evaluator, settle));
      return;
    }
    const request = { transactions, isRetry, caller };
    const { writes } = new TransactionsRequest(request, this.#evaluator, settle);
    const push = (): void => {
      for (const write of writes) this.#writes.push(write);
    };
    if (!mustPrefetch) push();
    else {
      this.#prefetch(transactions.flatMap(rangesOf)).then(push, (thrown: unknown) =>
        settle(DleError.from(thrown), undefined),
      );
    }
  }

  /** Like `transact`, but waits until the conditions are met or the call's `waitMs` has passed. */
  wait(call: WaitingCall, settle: Settle): void {
    this.#waiting.add(call, settle);
  }

  /** Returns the applied keys for a request that only reads. */
  appliedKeys(time: KnownTime, state: KeyState = this.#applied): RequestKeys {
    return new RequestKeys(this.#requestKeysParts, state, time);
  }

  /** See `DiskWaits.read`. `request` is the rehearsal of the read, on the applied keys. */
  read<T>(
    request: (keys: RequestKeys) => void,
    run: (read: DiskRead) => T | Promise<T>,
  ): T | Promise<T> {
    return this.disk.read(run, this.#rehearseRead, request);
  }

  /** See `DiskWaits.lookAhead`. `request` runs on the applied keys. */
  lookAhead(request: (keys: RequestKeys) => void): void {
    this.disk.lookAhead(() => this.#rehearseRead(0, request));
  }

  readonly #rehearseRead: RehearseOnKeys = (round, request) =>
    this.#rehearse(this.#applied, round, request);

  /** Whether this node leads, and has taken over the sessions and deadlines. */
  get isLeading(): boolean {
    return this.#isReady() && this.#leadership !== undefined;
  }

  /** The time for a read at the leader, which has waited for a read index. */
  leaderTime(): KnownTime {
    this.#isReady();
    return this.#timeNow(false);
  }

  /**
   * Returns the leader's time for a read index. Undefined until it has taken over the deadlines.
   */
  leaderMoment(): LeaderMoment | undefined {
    if (this.#leadership === undefined) return undefined;
    const now = this.clock.now();
    const cleanAt = this.#expiry.isIdle(now) ? this.#components.store.appliedIndex : undefined;
    return { ...now, cleanAt };
  }

  /** Compares the clock with that of `member`, unless this node already sets deadlines by it. */
  hearClock(member: number, heard: HeardReading): void {
    if (this.#leadership !== undefined) return;
    const { leader, term } = this.#components.raft.core;
    if (member === leader) this.clock.hear(heard, term);
    else if (leader === 0 || this.clock.reading === undefined) this.clock.hear(heard);
  }

  /** The time for a read that does not ask the leader. */
  ownTime(): KnownTime {
    return this.#timeNow(true);
  }

  /** False if this node leads and knows that no stored key has expired. */
  get mayHaveExpired(): boolean {
    return !(this.isLeading && this.#expiry.isIdle(this.clock.now()));
  }

  /** See `Expiry.settle`. Rejects with `DLE_UNAVAILABLE` if this node does not lead. */
  async settleTime(): Promise<SettledTime> {
    if (!this.isLeading) throw unavailable('the leader has changed; try again');
    return this.#expiry.settle(this.#leadership!.signal);
  }

  lock(call: LockCall, caller: Caller, settle: Settle): void {
    this.#locks.acquire(call, caller, settle);
  }

  /** Returns the number of calls that wait for a lock. */
  countWaiting(name: Uint8Array): number {
    return this.#locks.countWaiting(name);
  }

  changeAccess(options: AccessWriteOptions, settle: Settle): void {
    this.#writes.push(new AccessWrite(options, settle));
  }

  store(request: NoteBackupRequest | EventFlagsRequest, caller: Caller, settle: Settle): void {
    this.#writes.push(settingWrite(request, caller, settle));
  }

  /**
   * Gives the session its full time to live again. The caller must have confirmed that this node
   * leads.
   *
   * @throws DleError `DLE_SESSION_ENDED`, `DLE_UNAVAILABLE`
   */
  keepAlive(session: Uint8Array): void {
    // The role is checked again, because the call may have waited for the disk since.
    if (!this.#components.raft.isLeader) throw unavailable('the leader has changed; try again');
    const key = sessionKey(session);
    const found = this.#state.read(key);
    if (found !== undefined) {
      this.#sessions.opened(session, decodeNumber(found.value));
      return;
    }
    if (this.#components.store.getEntry(key) === undefined) throw sessionEnded();
    // The entry that ends the session is not applied yet, and may be lost if the leader changes.
    throw unavailable('the session is about to end; try again');
  }

  /**
   * Begins to end the sessions of a client that is gone, which has opened them with the number
   * `mark`. Returns whether this node leads, and knows that none is left.
   */
  endSessionsOf(mark: number): boolean {
    const signal = this.#leadership?.signal;
    if (signal === undefined) return false;
    const ids = this.#sessions.abandon(mark);
    if (ids.length === 0) return true;
    this.#endSessions(ids, signal).catch((thrown: unknown) => this.#failed(thrown, signal));
    return false;
  }

  /** To be called when more entries have been applied. */
  applied(): void {
    this.#readStamp();
    this.#writes.applied();
    this.#writes.schedule();
  }

  /** To be called when the role of this node changes. */
  roleChanged(role: Role): void {
    if (role === 'leader') return;
    this.#stopLeading(unavailable('the leader has changed; try again'));
  }

  /** Fails all waiting calls and all later writes. Idempotent. */
  close(): void {
    const error = unavailable('this node has left the cluster or is restarting; try again');
    this.#cancelReview();
    this.#writes.close(error);
    this.#stopLeading(error);
  }

  /**
   * Whether this node leads and has applied an entry of its own term. Its state then contains all
   * entries that earlier leaders have committed.
   *
   * @throws DleError `DLE_CORRUPT` if the time of the cluster cannot be read
   */
  #isReady(): boolean {
    if (this.#leadership !== undefined) return true;
    const { raft, store } = this.#components;
    if (raft.stopped !== undefined || !raft.isLeader) return false;
    const { appliedIndex, log } = store;
    if (appliedIndex === 0 || log.termAt(appliedIndex) !== raft.core.term) return false;
    // Only `VersionRaise` writes then.
    if (!this.#isServed()) return true;
    this.clock.startLeading(raft.core.term);
    this.#expiry.startLeading();
    this.#leadership = new AbortController();
    // The first range scan sorts the keys of the active segment. That would delay the clients
    // that are reconnecting now, so the tasks of a leader begin after a whole interval.
    this.#loadSessions(this.#leadership.signal, REVIEW_MS);
    this.#reviewLater();
    return true;
  }

  #loadSessions(signal: AbortSignal, delayMs?: number): void {
    this.#sessions.load(signal, delayMs).then(
      () => this.#locks.grantStalled(),
      (thrown: unknown) => this.#failed(thrown, signal),
    );
  }

  /** Stops the work of a leader and fails all waiting calls with `error`. */
  #stopLeading(error: DleError): void {
    this.#leadership?.abort();
    this.#leadership = undefined;
    this.#writes.fail(error);
    this.#components.polls.stopLeading(error);
    this.#sessions.clear();
  }

  #reviewLater(): void {
    this.#cancelReview();
    this.#cancelReview = this.#components.clock.setTimer(() => this.#review(), REVIEW_MS);
  }

  #review(): void {
    const { patientClock } = this.#components;
    this.#reviewLater();
    try {
      this.#writes.expire(patientClock.now() - this.#components.waits.commitMs);
      if (!this.#isServed()) return;
      if (this.clock.mayHaveNewStamp()) this.clock.update();
      if (this.#isReady()) this.#runLeaderTasks(this.#leadership!.signal);
    } catch (thrown) {
      this.#components.failed(DleError.from(thrown));
    }
  }

  #runLeaderTasks(signal: AbortSignal): void {
    this.#locks.grantStalled();
    if (this.#sessions.hasLoadFailed) this.#loadSessions(signal);
    const overdue = this.#sessions.advance();
    const failed = (thrown: unknown): void => this.#failed(thrown, signal);
    if (!this.#isEndingSessions) this.#endSessions(overdue, signal).catch(failed);
    this.#state.review();
    this.#expiry.review(signal).catch(failed);
    this.#sweeper.review(signal).catch(failed);
    this.#scheduler.review(signal).catch(failed);
    for (const task of this.#components.leaderTasks) task().catch(failed);
  }

  /** Ends sessions whose time to live is over. */
  async #endSessions(overdue: readonly Uint8Array[], signal: AbortSignal): Promise<void> {
    this.#isEndingSessions = true;
    try {
      for (const id of overdue) {
        await this.#prefetch([ownedBy(id), slotsOf(id)]);
        if (signal.aborted) return;
        this.#writes.push({
          evaluate: (batch) => this.#endSession(batch, id),
          rehearse: (round) =>
            this.#rehearse(this.#state, round, (keys) => expectSessionEnd(keys, id)),
          lane: `session ${latin1(id)}`,
          // If this fails, the session is still overdue in the next review.
          settle: () => {},
        });
      }
    } finally {
      this.#isEndingSessions = false;
    }
  }

  #endSession(batch: Batch, id: Uint8Array): void {
    if (!this.#sessions.isOverdue(id)) return;
    if (batch.state.read(sessionKey(id)) === undefined) {
      this.#sessions.ended(id);
      return;
    }
    const draft = new EntryDraft(false);
    endSession({ sessions: this.#sessions, locks: this.#locks }, batch, draft, id);
    draft.requireOldRecords(batch.state);
    batch.add(draft);
  }

  #timeNow(isSettled: boolean): KnownTime {
    const now = this.clock.now();
    return { now, latest: now, isSettled };
  }

  /** Until then, the keys of the cluster's own records may hold values of clients. */
  #isServed(): boolean {
    return isServed(this.#components.raft.core.configuration?.configuration);
  }

  #rehearse(state: KeyState, round: number, request: (keys: RequestKeys) => void): void {
    const components = { ...this.#requestKeysParts, cold: this.disk.cold };
    rehearse(components, { state, time: this.ownTime() }, round, request);
  }

  /**
   * Reads a new time stamp of the leader at once, so that this follower's cluster clock does not
   * lag.
   */
  #readStamp(): void {
    const { counts } = this.#components;
    if (this.#leadership !== undefined || !counts.mayHaveDeadlines || !this.#isServed()) return;
    try {
      this.clock.update();
      this.#shareClock();
    } catch {
      // The error is ignored here. The next review reports it.
    }
  }

  /**
   * Once the first entry of a term is applied, its leader takes over the clock, and the followers
   * ask for it. The leader may be gone before the next regular probe.
   */
  #shareClock(): void {
    const { raft, store, probe } = this.#components;
    const { term, leader } = raft.core;
    if (term === this.#sharedTerm || leader === 0) return;
    if (store.log.termAt(store.appliedIndex) !== term) return;
    this.#sharedTerm = term;
    if (!this.#isReady()) probe?.(leader);
  }

  /** Reads the keys of ranges in slices. Listing them again in one step is then fast. */
  async #prefetch(ranges: readonly KeyBounds[]): Promise<void> {
    for (const { gte, lt } of ranges) {
      const bounds = { ...(lt === undefined ? { gte } : { gte, lt }), limit: MAX_CALL_KEYS + 1 };
      for await (const _ of this.#components.store.keys(bounds));
    }
  }

  /** Reports a failed review. The next review tries again. */
  #failed(thrown: unknown, signal: AbortSignal): void {
    if (!signal.aborted) this.#components.failed(DleError.from(thrown));
  }
}

function needsPrefetch({ whenMet, otherwise }: Transaction): boolean {
  return whenMet.some(needsKeyList) || otherwise.some(needsKeyList);
}

function needsKeyList({ type }: Operation): boolean {
  return type === 'deleteRange' || type === 'closeSession';
}

/** Returns the ranges whose keys the transaction has to list. */
function rangesOf({ call, whenMet, otherwise }: Transaction): KeyBounds[] {
  return [...whenMet, ...otherwise].flatMap((operation) => {
    if (operation.type === 'deleteRange') return clientKeysIn(operation.range);
    if (operation.type !== 'closeSession' || call === undefined) return [];
    return [ownedBy(call.session), slotsOf(call.session)];
  });
}
