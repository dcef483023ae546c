import { type Clock, DleError, type Logger, type Random } from '@dle/common';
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
import type { LogProposal, RaftNode, Role } from '@dle/raft';
import type { SlowLog } from '@dle/redis';
import type { LogStore } from '@dle/storage';
import { backlogOf } from '@dle/storage/internal';
import type { HeardReading } from '../../base/shared/clock-reading.js';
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
import type { EntryDraft, Settle, Write } from '../records/batch.js';
import type { KeyCounts } from '../records/key-counts.js';
import { LatestState, prefetchKeys } from '../records/latest-state.js';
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
import { Sessions } from '../sessions/sessions.js';
import { sessionEnded } from '../sessions/slots.js';
import { ClockFollower } from '../time/clock-follower.js';
import { ClusterClock } from '../time/cluster-clock.js';
import type { DayClock } from '../time/day-clock.js';
import { Expiry, type SettledTime } from '../time/expiry.js';
import { KeyStats } from '../time/key-stats.js';
import { Lifetimes } from '../time/lifetimes.js';
import type { LeaderMoment } from '../time/read-index-time.js';
import { EncodedTransactions, settingWrite, TransactionsRequest } from './client-writes.js';
import { Evaluator } from './evaluator.js';
import { Leadership } from './leadership.js';
import { DeleteWrite, PutsWrite } from './plain-writes.js';
import { type WaitingCall, WaitingTransactions } from './waiting-transactions.js';
import { WriteQueue } from './write-queue.js';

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
 * The entry points of requests into the state of the cluster. The leader evaluates each write once
 * and writes the result into the log as plain records. `Leadership` has what it does by itself.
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
  readonly #evaluator: Evaluator;
  readonly #waiting: WaitingTransactions;
  readonly #leadership: Leadership;
  readonly #clockFollower: ClockFollower;

  /** `maxDriftPercent`: how much the clocks of members may differ in speed. */
  constructor(components: CoordinatorComponents, maxDriftPercent: number) {
    const { clock, store, counts, polls, random, failed, slowLog } = components;
    this.#components = components;
    this.#state = new LatestState(store, counts);
    this.#applied = new AppliedState(store, counts);
    const isReady = (): boolean => this.#leadership.isReady();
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
    const sweeper = new PageSweeper({ clock, raft: components.raft, store, disk, counts, push });
    this.#locks = new Locks({ ...parts, polls });
    const appliedKeys = (): RequestKeys => this.appliedKeys(this.#timeNow(true));
    const scheduler = new JobScheduler({ ...parts, store, counts, appliedKeys });
    const jobs = new Jobs({ clock, counts, appliedKeys });
    const locks = this.#locks;
    this.#evaluator = new Evaluator({ ...parts, locks, jobs, slowLog });
    const { observed } = components;
    const evaluator = this.#evaluator;
    this.#waiting = new WaitingTransactions({ clock, random, polls, push, observed, evaluator });
    const state = this.#state;
    this.#leadership = new Leadership({
      ...components,
      clusterClock: this.clock,
      state,
      writes: this.#writes,
      sessions,
      locks,
      expiry: this.#expiry,
      rehearse,
      reviewers: [this.#expiry, sweeper, scheduler],
    });
    const leadership = this.#leadership;
    this.#clockFollower = new ClockFollower({
      ...components,
      clusterClock: this.clock,
      leadership,
    });
    this.#clockFollower.applied();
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
      prefetchKeys(this.#components.store, transactions.flatMap(rangesOf)).then(
        push,
        (thrown: unknown) => settle(DleError.from(thrown), undefined),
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
    return this.#leadership.isReady() && this.#leadership.signal !== undefined;
  }

  /** The time for a read at the leader, which has waited for a read index. */
  leaderTime(): KnownTime {
    this.#leadership.isReady();
    return this.#timeNow(false);
  }

  /**
   * Returns the leader's time for a read index. Undefined until it has taken over the deadlines.
   */
  leaderMoment(): LeaderMoment | undefined {
    if (this.#leadership.signal === undefined) return undefined;
    const now = this.clock.now();
    const cleanAt = this.#expiry.isIdle(now) ? this.#components.store.appliedIndex : undefined;
    return { ...now, cleanAt };
  }

  /** See `ClockFollower.hear`. */
  hearClock(member: number, heard: HeardReading): void {
    this.#clockFollower.hear(member, heard);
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
    return this.#expiry.settle(this.#leadership.signal!);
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

  /** See `Leadership.endSessionsOf`. */
  endSessionsOf(mark: number): boolean {
    return this.#leadership.endSessionsOf(mark);
  }

  /** To be called when more entries have been applied. */
  applied(): void {
    this.#clockFollower.applied();
    this.#writes.applied();
    this.#writes.schedule();
  }

  /** To be called when the role of this node changes. */
  roleChanged(role: Role): void {
    if (role === 'leader') return;
    this.#leadership.end(unavailable('the leader has changed; try again'));
  }

  /** Fails all waiting calls and all later writes. Idempotent. */
  close(): void {
    const error = unavailable('this node has left the cluster or is restarting; try again');
    this.#writes.close(error);
    this.#leadership.close(error);
  }

  #timeNow(isSettled: boolean): KnownTime {
    const now = this.clock.now();
    return { now, latest: now, isSettled };
  }

  #rehearse(state: KeyState, round: number, request: (keys: RequestKeys) => void): void {
    const components = { ...this.#requestKeysParts, cold: this.disk.cold };
    rehearse(components, { state, time: this.ownTime() }, round, request);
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
