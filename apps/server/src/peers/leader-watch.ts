import { type Clock, DleError, type Logger } from '@dle/common';
import { FaultLog, Listeners } from '@dle/common/internal';
import type { Message } from '@dle/raft';
import type { NodeMetrics } from '../metrics/node-metrics.js';
import type { BusySections } from '../shared/busy.js';
import { Delays, longestSince, type Timing } from './delays.js';
import { causesIn, LONG_PART, type MemberTiming, unknownCause } from './election-causes.js';
import type { Peer } from './peer.js';

/** This many leaders lost within `windowMs`, without a lost connection, indicate a problem. */
const MANY_LOSSES = 3;
/**
 * A slow flush is not blamed on the disk if the event loop was blocked for this fraction of it. The
 * fraction is low because the measured time of a flush is rounded up.
 */
const BLOCKED_PART = 0.5;

/**
 * Every sixth tick uses a short delay. Otherwise a process that gets the CPU about once per
 * interval would never appear late.
 */
const SHORT_TICK = { every: 6, ms: 12 };

/** Returns the periods that depend on the election timeout, in milliseconds. */
function periodsOf(timeoutMs: number) {
  return {
    tickMs: LONG_PART * timeoutMs,
    /** How long lost leaders and delays are remembered. */
    windowMs: Math.max(60_000, 120 * timeoutMs),
    /**
     * How long the node may lack a leader before that is reported. An election takes far less time,
     * even after a restart of all nodes or a few split votes.
     */
    leaderlessMs: Math.max(4_000, 8 * timeoutMs),
    /** A period without a leader ends when a leader has lasted for this time. */
    settledMs: 4 * timeoutMs,
  } as const;
}

/** What a regular timer has measured. Times are in milliseconds. */
export interface Tick {
  readonly now: number;
  readonly intervalMs: number;
  /** How late the timer was, without the time of steps. */
  readonly lateMs: number;
  /** The longest flush of the log that has ended since the last tick. */
  readonly flushMs: number;
}

export interface LeaderWatchComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  /** The time of long steps is excluded: they block the event loop too, but cause no election. */
  readonly busy: Pick<BusySections, 'blockedMs'>;
  readonly metrics?: Pick<NodeMetrics, 'flushes'> | undefined;
  readonly peers: () => readonly Pick<Peer, 'member' | 'report' | 'isAnswering' | 'isSilent'>[];
}

/**
 * Detects from the Raft messages that this node finds no leader, or keeps losing leaders, and
 * reports the likely cause. Transfers of leadership, and nodes that stop or crash, do not count.
 */
export class LeaderWatch {
  readonly #components: LeaderWatchComponents;
  readonly #self: number;
  readonly #timeoutMs: number;
  readonly #periods: ReturnType<typeof periodsOf>;
  readonly #faults: FaultLog;
  readonly #flushes: Delays;
  readonly #pauses: Delays;
  readonly #longestFlushMs: () => number;
  readonly #ticked = new Listeners<Tick>();
  /** The newest term that had a leader. */
  #term = 0;
  /** Since when this node has had its leader. Undefined without one. */
  #ledSince: number | undefined;
  /** The first and the last election of this node since it had a settled leader. */
  #elections: { since: number; lastAt: number } | undefined;
  readonly #losses: number[] = [];
  /** The time of the last event that explains a lost leader, such as a closed connection. */
  #explainedAt = Number.NEGATIVE_INFINITY;
  /** When a member has last failed to answer. */
  #absentAt = Number.NEGATIVE_INFINITY;
  /** The kinds of causes that are currently reported in the log. */
  readonly #reported = new Set<string>();
  #instability: string | undefined;
  #lastLateMs = 0;
  #ticks = 0;
  #cancelTimer: () => void = () => {};

  constructor(
    components: LeaderWatchComponents,
    options: { readonly self: number; readonly electionTimeoutMs: number },
  ) {
    this.#components = components;
    this.#self = options.self;
    this.#timeoutMs = options.electionTimeoutMs;
    this.#periods = periodsOf(this.#timeoutMs);
    this.#faults = new FaultLog(components);
    const newDelays = () => new Delays(LONG_PART * this.#timeoutMs, this.#periods.windowMs);
    this.#flushes = newDelays();
    this.#pauses = newDelays();
    this.#longestFlushMs = longestSince(components.metrics?.flushes);
    this.#tickLater();
  }

  /** The symptom and its causes, as a clause that follows this node's name. Usually undefined. */
  get instability(): string | undefined {
    return this.#instability;
  }

  get timing(): Timing {
    const electionTimeoutMs = this.#timeoutMs;
    return { electionTimeoutMs, flushMs: this.#flushes.longestMs, pauseMs: this.#pauses.longestMs };
  }

  /** Calls `listener` about four times in each election timeout. */
  onTick(listener: (tick: Tick) => void): void {
    this.#ticked.add(listener);
  }

  /** To be called with each message that this node sends or receives. */
  note(message: Message): void {
    switch (message.type) {
      case 'heartbeat':
        if (message.term > this.#term) this.#lose();
        if (message.term < this.#term) return;
        this.#term = message.term;
        this.#ledSince ??= this.#components.clock.now();
        return;
      case 'preVoteRequest':
        if (message.from === this.#self) this.#campaign();
        return;
      case 'voteRequest':
        if (message.transfer) this.explain();
    }
  }

  /** To be called when the leader may change for a known reason, such as a closed connection. */
  explain(): void {
    this.#explainedAt = this.#components.clock.now();
  }

  close(): void {
    this.#cancelTimer();
    this.#faults.clear();
    this.#instability = undefined;
  }

  #campaign(): void {
    this.#lose();
    const now = this.#components.clock.now();
    this.#elections = { since: this.#elections?.since ?? now, lastAt: now };
  }

  #lose(): void {
    if (this.#ledSince === undefined) return;
    this.#ledSince = undefined;
    const now = this.#components.clock.now();
    if (now - this.#explainedAt > this.#periods.settledMs) this.#losses.push(now);
  }

  #tickLater(): void {
    const { clock, busy } = this.#components;
    const { tickMs } = this.#periods;
    const delayMs = ++this.#ticks % SHORT_TICK.every === 0 ? SHORT_TICK.ms : tickMs;
    const lateFrom = clock.now() + delayMs;
    const dueAt = lateFrom - busy.blockedMs;
    this.#cancelTimer = clock.setTimer(() => {
      const now = clock.now();
      const lateMs = now - busy.blockedMs - dueAt;
      const flushMs = this.#longestFlushMs();
      this.#pauses.note(now, lateMs);
      this.#noteFlush(now, flushMs, now - lateFrom);
      this.#forget(now);
      this.#review(now);
      this.#tickLater();
      this.#ticked.notify({ now, intervalMs: tickMs, lateMs, flushMs });
    }, delayMs);
  }

  /**
   * Records a flush, unless a blocked event loop explains its duration: a flush appears to last
   * until the event loop sees its end, which can be before or after a late tick.
   */
  #noteFlush(now: number, ms: number, lateMs: number): void {
    const isExplained = lateMs + this.#lastLateMs >= BLOCKED_PART * ms;
    this.#flushes.note(now, isExplained ? 0 : ms);
    this.#lastLateMs = lateMs;
  }

  #forget(now: number): void {
    const { windowMs, settledMs } = this.#periods;
    while (this.#losses.length > 0 && now - this.#losses[0]! >= windowMs) this.#losses.shift();
    const peers = this.#components.peers();
    let down = 0;
    for (const peer of peers) {
      if (peer.isAnswering) continue;
      this.#absentAt = now;
      if (!peer.isSilent) down++;
    }
    const isSettled = now - (this.#ledSince ?? now) >= settledMs;
    // Elections are not reported while at least half of the members are down, as that explains
    // them.
    if (isSettled || 2 * down > peers.length) this.#elections = undefined;
  }

  #review(now: number): void {
    const { windowMs, leaderlessMs } = this.#periods;
    const { since = now, lastAt = now } = this.#elections ?? {};
    const isLeaderless = lastAt - since >= leaderlessMs;
    const losses = this.#losses.length;
    const isLosing = losses >= MANY_LOSSES && now - this.#losses.at(-1)! < windowMs / 2;
    if (!isLeaderless && !isLosing) {
      if (this.#reported.size === 0) return;
      for (const kind of this.#reported) this.#faults.end(kind);
      this.#reported.clear();
      this.#instability = undefined;
      return;
    }
    const causes = causesIn(this.#members(), this.#timeoutMs);
    // An unknown cause is not reported just after members have returned: they need time to elect.
    if (causes.size === 0 && (isLosing || now - this.#absentAt >= leaderlessMs)) {
      causes.set('unknown', unknownCause(this.#timeoutMs));
    }
    const symptom = isLosing
      ? `has lost its leader ${losses} times in ${Math.round(windowMs / 1_000)} s`
      : `has had no lasting leader for ${Math.round((now - since) / 1_000)} s`;
    this.#report(symptom, causes);
  }

  #members(): MemberTiming[] {
    const others = this.#components
      .peers()
      .map(({ member: { id }, report, isSilent, isAnswering }) => {
        // The last report of a member that is gone may be old.
        return { id, ...((isAnswering || isSilent) && report), isSilent };
      });
    return [{ id: this.#self, ...this.timing }, ...others];
  }

  #report(symptom: string, causes: ReadonlyMap<string, string>): void {
    for (const [kind, cause] of causes) {
      const message = `node ${this.#self} ${symptom}: ${cause}`;
      this.#faults.report(kind, message, new DleError('DLE_UNAVAILABLE', message));
      this.#reported.add(kind);
    }
    const all = [...causes.values()].join('; ');
    this.#instability = causes.size === 0 ? undefined : `${symptom}: ${all}`;
  }
}
