import type { Clock } from '@dle/common';
import { MemoryScale, timeOfDayOn } from '@dle/common/internal';
import type { Control, Rpc } from '@dle/net';
import { type ClockReading, parseClockReading } from '../../base/shared/clock-reading.js';
import { type HealthReport, parseHealthReport } from '../../base/shared/health-report.js';
import { type NamedMaster, parseNamedMaster } from '../../base/shared/named-master.js';
import { isTextList } from '../../state/records/membership.js';
import type { Timing } from './election-causes.js';
import { CLOCK } from './identify.js';

/** Time from one result to the next request, in milliseconds. */
export const PROBE_EVERY_MS = 400;
/** A member does not answer if it is later than its usual round trip by this many milliseconds. */
export const PATIENCE_MS = 600;
/**
 * If recent round trips differ by this much, packets are being lost, and probes become more
 * frequent.
 */
const UNEVEN_MS = 150;
const UNEVEN_EVERY_MS = 100;
/** The usual round trip is the shortest of this many recent round trips. */
const RECENT_ROUND_TRIPS = 5;

/** The last answer of a member. */
export interface PeerReport extends Timing {
  readonly roundTripMs: number;
  /** The shortest recent round trip. Unlike the last one, it does not grow when a node pauses. */
  readonly usualRoundTripMs: number;
  /** How far the member's time of day is ahead of this node's, in milliseconds. */
  readonly clockOffsetMs: number | undefined;
  /** The member's `LeaseClock`, read before this node's clock showed `receivedAt`. */
  readonly monotonic: number | undefined;
  readonly askedAt: number;
  readonly receivedAt: number;
  /** The member's reading of the cluster clock, by which keys expire. */
  readonly reading: ClockReading | undefined;
  readonly health: HealthReport | undefined;
  readonly version: string | undefined;
  /** Free space on the member's disk. */
  readonly freeBytes: number | undefined;
  /** Undefined if the member has enough memory for the full limits. */
  readonly memoryScale: MemoryScale | undefined;
  /** The `host:port` of the member's console, metrics and health checks, if it serves them. */
  readonly http: string | undefined;
  /** The member's port for Redis clients, if it has one. */
  readonly redisPort: number | undefined;
  /** The `host:port` for Redis clients, if it differs from the member's host and `redisPort`. */
  readonly redisAddress: string | undefined;
  /** The master that the member's Redis port names. */
  readonly master?: NamedMaster | undefined;
  /** See `Access.ownHashes`. */
  readonly adminHashes?: readonly string[] | undefined;
}

export interface ProbeComponents {
  readonly clock: Clock;
  /** The open connection to the member, if there is one. */
  readonly rpc: () => Pick<Rpc, 'ask'> | undefined;
  /** Called after each answer, and regularly while there is none. */
  readonly probed: () => void;
}

/**
 * Checks at an interval whether one member answers. An open connection proves nothing, because a
 * frozen process keeps its sockets. At most one request is pending.
 */
export class Probe {
  readonly #components: ProbeComponents;
  readonly #roundTrips: number[] = [];
  #report: PeerReport | undefined;
  #isAnswering = false;
  /** Rises whenever the pending request or timer becomes obsolete. */
  #round = 0;
  #cancelTimer: () => void = () => {};
  #isClosed = false;
  /** For how long steps may have delayed the pending request, in milliseconds. */
  #excusedMs = 0;

  constructor(components: ProbeComponents) {
    this.#components = components;
    this.#askLater();
  }

  /** Undefined until the first answer. It is kept while the member does not answer. */
  get report(): PeerReport | undefined {
    return this.#report;
  }

  get isAnswering(): boolean {
    return this.#isAnswering;
  }

  /** Asks at once. To be called when the connection has opened or closed. */
  ask(): void {
    if (this.#isClosed) return;
    const { clock, rpc: connection } = this.#components;
    const round = this.#nextRound();
    const rpc = connection();
    if (rpc === undefined) {
      this.#finish(false);
      return;
    }
    const askedAt = clock.now();
    this.#excusedMs = 0;
    const settle = (answer: Control | undefined): void => {
      if (round !== this.#round) return;
      if (answer !== undefined) this.#read(answer, askedAt);
      this.#finish(answer !== undefined);
    };
    this.#expectAnswer(round, PATIENCE_MS + (this.#report?.usualRoundTripMs ?? 0));
    rpc.ask({ op: CLOCK }, undefined, {
      succeed: ({ control }) => settle(control),
      fail: () => settle(undefined),
    });
  }

  /**
   * Excludes `ms` from the round trip, because a long step here or at the member took that time.
   */
  excuse(ms: number): void {
    this.#excusedMs += ms;
  }

  close(): void {
    this.#isClosed = true;
    this.#isAnswering = false;
    this.#nextRound();
  }

  #nextRound(): number {
    this.#cancelTimer();
    return ++this.#round;
  }

  #askLater(delayMs: number = PROBE_EVERY_MS): void {
    this.#nextRound();
    this.#cancelTimer = this.#components.clock.setTimer(() => this.ask(), delayMs);
  }

  #expectAnswer(round: number, withinMs: number): void {
    const { clock, probed } = this.#components;
    const overdue = (): void => {
      if (round !== this.#round) return;
      this.#isAnswering = false;
      this.#expectAnswer(round, PROBE_EVERY_MS);
      probed();
    };
    // After a pause of this process, the timer fires before the answer is read. Deferring reads it
    // first.
    this.#cancelTimer = clock.setTimer(() => clock.defer(overdue), withinMs);
  }

  #finish(isAnswering: boolean): void {
    this.#isAnswering = isAnswering;
    const spreadMs = Math.max(...this.#roundTrips) - Math.min(...this.#roundTrips);
    const everyMs = isAnswering && spreadMs > UNEVEN_MS ? UNEVEN_EVERY_MS : PROBE_EVERY_MS;
    // An answer that a step has delayed may have stale clock readings, so the next probe goes at
    // once.
    this.#askLater(isAnswering && this.#excusedMs > 0 ? 0 : everyMs);
    this.#components.probed();
  }

  #read(answer: Control, askedAt: number): void {
    const tookMs = this.#components.clock.now() - askedAt;
    const { time, version, http, redisPort, redisAddress } = answer;
    // The previous measurements are kept if a long step has distorted this measurement.
    const earlier = this.#excusedMs > 0 ? this.#report : undefined;
    const roundTripMs = earlier?.roundTripMs ?? Math.max(0, tookMs - this.#excusedMs);
    if (this.#roundTrips.push(roundTripMs) > RECENT_ROUND_TRIPS) this.#roundTrips.shift();
    // Assumes that the member has read its clock halfway through the round trip.
    const ownTime = timeOfDayOn(this.#components.clock) - roundTripMs / 2;
    const offsetMs = typeof time === 'number' && this.#excusedMs === 0 ? time - ownTime : undefined;
    this.#report = {
      roundTripMs,
      usualRoundTripMs: Math.min(...this.#roundTrips),
      clockOffsetMs: offsetMs ?? earlier?.clockOffsetMs,
      monotonic: numberOf(answer.monotonic),
      askedAt,
      receivedAt: this.#components.clock.now(),
      reading: parseClockReading(answer.reading),
      health: parseHealthReport(answer.health),
      version: textOf(version),
      freeBytes: numberOf(answer.freeBytes),
      memoryScale: scaleOf(answer.memory),
      http: textOf(http),
      redisPort: numberOf(redisPort),
      redisAddress: textOf(redisAddress),
      master: parseNamedMaster(answer.master),
      adminHashes: isTextList(answer.adminHashes) ? answer.adminHashes : undefined,
      electionTimeoutMs: numberOf(answer.electionTimeoutMs),
      flushMs: numberOf(answer.flushMs),
      pauseMs: numberOf(answer.pauseMs),
    };
  }
}

function scaleOf(value: unknown): MemoryScale | undefined {
  const { bytes, heapBytes } = Object(value);
  const isValid = typeof bytes === 'number' && typeof heapBytes === 'number';
  return isValid ? new MemoryScale({ bytes, heapBytes }) : undefined;
}

function textOf(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined;
}

function numberOf(value: unknown): number | undefined {
  return typeof value === 'number' ? value : undefined;
}
