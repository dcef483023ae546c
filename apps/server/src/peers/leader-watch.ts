import { type Clock, DleError, type Logger } from '@dle/common';
import { FaultLog, Listeners } from '@dle/common/internal';
import type { Message } from '@dle/raft';
import type { NodeMetrics } from '../metrics/node-metrics.js';
import type { BusySections } from '../shared/busy.js';
import { Delays, longestSince, type Timing } from './delays.js';
import { causesIn, LONG_PART, type MemberTiming, unknownCause } from './election-causes.js';
import type { Peer } from './peer.js';

/** So many leaders, lost within `windowMs` although they were connected, are no accident. */
const MANY_LOSSES = 3;
/** A flush does not count if the event loop was blocked for this part of it. Its time is rounded up. */
const BLOCKED_PART = 0.5;

/**
 * One tick of so many comes after a short time. A process that gets the CPU about once in each
 * interval would otherwise never seem late.
 */
const SHORT_TICK = { every: 6, ms: 12 };

/** Returns the periods that depend on the election timeout, in milliseconds. */
function periodsOf(timeoutMs: number) {
  return {
    tickMs: LONG_PART * timeoutMs,
    /** How long lost leaders and delays are remembered. */
    windowMs: Math.max(60_000, 120 * timeoutMs),
    /** An election takes far less, also after a restart of all nodes or a few split votes. */
    leaderlessMs: Math.max(4_000, 8 * timeoutMs),
    /** A leader that has led for this time has ended the time without one. */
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
  /** A step blocks the event loop too, but causes no election. */
  readonly busy: Pick<BusySections, 'blockedMs'>;
  readonly metrics?: Pick<NodeMetrics, 'flushes'> | undefined;
  readonly peers: () => readonly Pick<Peer, 'member' | 'report' | 'isAnswering' | 'isSilent'>[];
}

/**
 * Notices in the messages of Raft that this node gets no leader or loses one after the other, and
 * says why. A transfer of leadership and a node that stops or crashes do not count.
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
  /** When something has last happened that explains a lost leader. */
  #explainedAt = Number.NEGATIVE_INFINITY;
  /** When a member has last failed to answer. */
  #absentAt = Number.NEGATIVE_INFINITY;
  /** The kinds of the causes in the log. */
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

  /** What is wrong and why, in words that follow the name of this node. Usually undefined. */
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

  /** A flush seems to last until the event loop sees its end, before or after a late tick. */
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
    // It is no news that there is no leader while half of the members are down.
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
    // Members that have just come back still have to elect a leader.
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
