import { type Clock, DleError, type Logger } from '@dle/common';
import { FaultLog } from '@dle/common/internal';
import type { Hello } from '@dle/net';
import type { RaftCore } from '@dle/raft';
import type { Step } from '@dle/redis';
import { isShort } from '@dle/redis/internal';
import type { MemberTls } from '../../../base/security/credentials.js';
import type { BusySections } from '../../../base/shared/busy.js';
import type { SessionMirror } from '../../../base/shared/session-mirror.js';
import type { Waits } from '../../../base/shared/waits.js';
import type { Peer } from '../peer.js';
import type {
  BusyHeartbeatNews,
  BusyHeartbeatState,
  BusyHeartbeatThread,
  StartBeatThread,
} from './heartbeat-thread.js';

/** A thread that has failed is started again after this time, in milliseconds. */
const RESTART_MS = 10_000;
/**
 * After a restart, the thread starts this many milliseconds after a leader is known, or earlier for
 * the first step that may be long.
 */
const SETTLED_MS = 200;
const SUBJECT = 'the thread for busy heartbeats';

/** The part of Raft's state that busy heartbeats need. */
export type CoreView = Pick<
  RaftCore,
  'id' | 'role' | 'term' | 'leader' | 'lostData' | 'isFull' | 'configuration'
>;

export interface BusyHeartbeatsComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly busy: BusySections;
  /** Undefined if no heartbeat thread can run. */
  readonly startBeatThread?: StartBeatThread | undefined;
  readonly peers: () => Iterable<Peer>;
  /** Undefined while Raft does not run. */
  readonly core: () => CoreView | undefined;
  /** Returns the same object until the certificates change. Undefined without TLS. */
  readonly tls: () => MemberTls | undefined;
}

export interface BusyHeartbeatsOptions {
  readonly waits: Waits;
  readonly hello: Hello;
  readonly connectTimeoutMs: number;
  readonly hasRedisPort: boolean;
}

/**
 * Starts the thread that sends busy heartbeats while a step blocks this node, and keeps its state
 * up to date. The thread runs only in a cluster of several nodes with a Redis port, because only
 * Redis clients bring long steps.
 */
export class BusyHeartbeats implements SessionMirror {
  readonly #components: BusyHeartbeatsComponents;
  readonly #options: BusyHeartbeatsOptions;
  readonly #faults: FaultLog;
  readonly #sessions = new Set<string>();
  readonly #renewed = new Set<string>();
  /** Undefined if no heartbeat thread can run. */
  #startThread: StartBeatThread | undefined;
  #thread: BusyHeartbeatThread | undefined;
  /** The state and the certificates that were last sent to the thread. */
  #told: { state?: BusyHeartbeatState; text?: string; tls?: MemberTls | undefined } = {};
  #notBefore = Number.NEGATIVE_INFINITY;
  #isNeeded = false;
  #settledAt = Number.POSITIVE_INFINITY;
  /**
   * Whether a step has arrived that may be long, perhaps before a probe has found its Redis port.
   */
  #hasSteps = false;
  /** The members that the thread has reached. Undefined until it runs. */
  #linked: readonly number[] | undefined;
  /**
   * Whether a step may begin now: busy heartbeats would reach a quorum, or waiting is pointless.
   */
  #isReady = false;
  /** Whether steps have waited for the thread as long as they can. */
  #isOverdue = false;
  readonly #waiting: (() => void)[] = [];
  #cancelWait: (() => void) | undefined;

  constructor(components: BusyHeartbeatsComponents, options: BusyHeartbeatsOptions) {
    this.#components = components;
    this.#options = options;
    this.#startThread = components.startBeatThread;
    this.#faults = new FaultLog(components);
    Atomics.store(components.busy.counters.asleep, 0, 1);
    components.busy.wake = () => {
      this.#settledAt = Number.NEGATIVE_INFINITY;
      if (this.#thread === undefined) this.review();
      this.#thread?.post({ type: 'wake' });
    };
  }

  /** Whether the thread is needed: the cluster has several members, and one of them can be busy. */
  get isNeeded(): boolean {
    return this.#isNeeded;
  }

  /** Whether steps must wait with `whenReady`. Short steps wait only behind other waiting steps. */
  holdsBack(steps: readonly Step[]): boolean {
    return this.#waiting.length > 0 || (!this.#isReady && !steps.every(isShort));
  }

  /**
   * Starts the thread, and calls `begin` when busy heartbeats would reach a quorum. On a slow
   * machine, loading and connecting the thread takes longer than an election timeout.
   */
  whenReady(begin: () => void): void {
    this.#waiting.push(begin);
    this.#hasSteps = true;
    this.#settledAt = Number.NEGATIVE_INFINITY;
    this.#cancelWait ??= this.#components.clock.setTimer(() => {
      this.#isOverdue = true;
      this.#checkReady();
    }, this.#options.waits.threadMs);
    this.review();
  }

  /**
   * To be called regularly, and at once when the role, the term or the members have changed: the
   * next step may begin in the same turn.
   */
  review(): void {
    const peers = [...this.#components.peers()];
    const hasRedisPort = ({ report }: Peer): boolean => report?.redisPort !== undefined;
    const hasSteps = this.#hasSteps || this.#options.hasRedisPort || peers.some(hasRedisPort);
    this.#isNeeded = peers.length > 0 && hasSteps;
    if (this.#thread === undefined && this.#isNeeded && this.#mayStart) this.#start();
    this.#tell(peers);
    this.#checkReady();
  }

  #tell(peers: readonly Peer[]): void {
    if (this.#thread === undefined) return;
    const { core, tls: tlsOf } = this.#components;
    const [state, tls] = [stateOf(core(), peers), tlsOf()];
    if (tls !== undefined && tls !== this.#told.tls) this.#thread.post({ type: 'tls', tls });
    const text = JSON.stringify(state);
    if (text !== this.#told.text) this.#thread.post({ type: 'state', state });
    this.#told = { state, text, tls };
  }

  /** To be called with each heartbeat response, so that no later busy heartbeat contradicts it. */
  responded({ lostData, isFull }: Pick<CoreView, 'lostData' | 'isFull'>): void {
    const beat = this.#told.state?.beat;
    if (beat !== undefined && (beat.lostData !== lostData || beat.isFull !== isFull)) this.review();
  }

  add(id: string): void {
    if (this.#sessions.has(id)) return;
    this.#sessions.add(id);
    this.#thread?.post({ type: 'sessionsLive', ids: [id] });
  }

  delete(id: string): void {
    if (this.#sessions.delete(id)) this.#thread?.post({ type: 'sessionOver', id });
  }

  clear(): void {
    if (this.#sessions.size > 0) this.#thread?.post({ type: 'noSessions' });
    this.#sessions.clear();
  }

  takeRenewed(): readonly string[] {
    this.#thread?.drain();
    const ids = [...this.#renewed];
    this.#renewed.clear();
    return ids;
  }

  async close(): Promise<void> {
    const thread = this.#thread;
    this.#thread = undefined;
    this.#notBefore = Number.POSITIVE_INFINITY;
    this.#faults.clear();
    this.#checkReady();
    await thread?.stop();
  }

  #checkReady(): void {
    const { clock, core, peers: peersOf } = this.#components;
    const peers = [...peersOf()];
    const canRun = this.#startThread !== undefined && clock.now() >= this.#notBefore;
    const isHeard = this.#linked !== undefined && isHeardBy(this.#linked, core(), peers);
    if (isHeard) this.#isOverdue = false;
    this.#isReady = isHeard || this.#isOverdue || !canRun || peers.length === 0;
    if (!this.#isReady || this.#waiting.length === 0) return;
    // Deferred, because Raft or a step may be the caller.
    clock.defer(() => {
      this.#cancelWait?.();
      this.#cancelWait = undefined;
      for (const begin of this.#waiting.splice(0)) begin();
    });
  }

  #hear(news: BusyHeartbeatNews): void {
    if (typeof news === 'string') this.#renewed.add(news);
    else {
      this.#linked = news.linked;
      this.#checkReady();
    }
  }

  /**
   * Whether the thread may start now. It starts late, because it takes a third of a node's start-up
   * time, which the first write should not wait for.
   */
  get #mayStart(): boolean {
    const now = this.#components.clock.now();
    const core = this.#components.core();
    // In a new cluster, the thread starts at once, because writes wait for the first election
    // anyway.
    if (core !== undefined && core.term <= 1) this.#settledAt = now;
    else if (core?.leader) this.#settledAt = Math.min(this.#settledAt, now + SETTLED_MS);
    return now >= Math.max(this.#settledAt, this.#notBefore);
  }

  #start(): void {
    const { busy } = this.#components;
    const { waits, hello, connectTimeoutMs } = this.#options;
    const { beatMs, maxBusyMs } = waits;
    const settings = { ...busy.counters, beatMs, maxBusyMs, hello, connectTimeoutMs };
    try {
      this.#thread = this.#startThread?.(settings, (thrown) => this.#failed(thrown));
    } catch (thrown) {
      this.#failed(thrown);
    }
    this.#thread?.listen((news) => this.#hear(news));
    this.#thread?.post({ type: 'sessionsLive', ids: [...this.#sessions] });
  }

  #failed(thrown: unknown): void {
    // The last messages are read first, because clients rely on the renewals that the thread
    // answered.
    this.#thread?.drain();
    void this.#thread?.stop();
    this.#thread = undefined;
    this.#told = {};
    this.#linked = undefined;
    this.#notBefore = Math.max(this.#notBefore, this.#components.clock.now() + RESTART_MS);
    this.#checkReady();
    if (isMissingFile(thrown)) {
      this.#startThread = undefined;
      const message =
        `${SUBJECT} cannot start in a bundle, so a Redis command or script that outlasts the election ` +
        'timeout causes an election: leave dle out of the bundle, or raise electionTimeoutMs';
      this.#components.logger.warn({}, message);
      return;
    }
    const error = DleError.from(thrown);
    const effect = 'Until it runs again, a long Redis command or script can cause an election';
    this.#faults.report(SUBJECT, `${SUBJECT} has failed: ${error.message}. ${effect}`, error);
  }
}

/** Whether a bundler has left out the file of the thread. */
function isMissingFile(thrown: unknown): boolean {
  return /MODULE_NOT_FOUND$/.test((thrown as NodeJS.ErrnoException | undefined)?.code ?? '');
}

/** Whether the thread reaches a quorum, or all members that this node reaches itself. */
function isHeardBy(
  linked: readonly number[],
  core: CoreView | undefined,
  peers: readonly Peer[],
): boolean {
  const hears = (id: number): boolean => id === core?.id || linked.includes(id);
  const isMajority = (ids: readonly number[]): boolean => 2 * ids.filter(hears).length > ids.length;
  return (
    votersOf(core).every(isMajority) ||
    peers.every(({ member, reachable }) => !reachable || hears(member.id))
  );
}

function stateOf(core: CoreView | undefined, peers: readonly Peer[]): BusyHeartbeatState {
  const targets = peers.map(({ member: { id, instance }, addresses, losses }) => {
    return { id, instance, addresses, losses };
  });
  return { targets, beat: core && busyHeartbeatOf(core), voters: votersOf(core) };
}

/** Returns the lists of voters of which a quorum needs a majority each. */
export function votersOf(core: CoreView | undefined): readonly (readonly number[])[] {
  const { voters = [], outgoing } = core?.configuration?.configuration ?? {};
  return outgoing === undefined ? [voters] : [voters, outgoing];
}

/**
 * Returns the busy heartbeat: an ordinary Raft message that every release knows. Round 0 confirms
 * no read and starts no lease, and commit 0 commits nothing.
 */
function busyHeartbeatOf({
  id: from,
  role,
  term,
  lostData,
  isFull,
}: CoreView): BusyHeartbeatState['beat'] {
  return role === 'leader'
    ? { type: 'heartbeat', from, term, commit: 0, round: 0 }
    : { type: 'heartbeatResponse', from, term, round: 0, lostData, isFull };
}
