import type { Delays } from '../../base/shared/health-report.js';
import type { PatientClock } from '../../base/shared/patient-clock.js';
import type { Timing } from '../peers/election-causes.js';
import { DelayHistory, type Measure, UNKNOWN } from './delay-history.js';
import type { Tick } from './ticks.js';

export interface DelayMeterComponents {
  readonly patientClock: Pick<PatientClock, 'heldUpMs'>;
  /** Returns the CPU time of this process so far, in milliseconds. */
  readonly cpuMs: () => number;
}

/** How far the log of this node is written, and how far it is flushed. */
export interface LogProgress {
  readonly lastIndex: number;
  readonly durableIndex: number;
}

/**
 * Measures how long the event loop, the disk and the links to other members delay this node. Delays
 * that its own work or a long step explain do not count against it, so that load degrades no node.
 */
export class DelayMeter {
  readonly #components: DelayMeterComponents;
  readonly #periodMs: number;
  readonly #cpu = new DelayHistory();
  readonly #disk = new DelayHistory();
  /** The flushes whose duration a blocked event loop does not explain. */
  readonly #slowFlushes = new DelayHistory();
  readonly #links = new Map<number, DelayHistory>();
  /** The oldest entry that was not flushed at a tick, and the time of that tick. */
  #unflushed: { readonly index: number; readonly at: number } | undefined;
  #period: { readonly at: number; readonly cpuMs: number; readonly heldUpMs: number } | undefined;
  #lastStepsMs = 0;
  #lastPauseMs = 0;

  constructor(components: DelayMeterComponents, periodMs: number) {
    this.#components = components;
    this.#periodMs = periodMs;
  }

  /**
   * Returns the delays by `measure`. The network delay is to the farthest of the `nearest` voters.
   */
  delays(measure: Measure, voters: readonly number[], nearest: number): Delays {
    let network = Number.POSITIVE_INFINITY;
    for (const id of voters) {
      const ms = this.#links.get(id)?.measures[measure] ?? network;
      if (ms < network && this.#countWithin(ms, measure, voters) >= nearest) network = ms;
    }
    return {
      cpu: Math.round(this.#cpu.measures[measure]),
      disk: Math.round(this.#disk.measures[measure]),
      network: nearest > 0 && Number.isFinite(network) ? Math.round(network) : UNKNOWN[measure],
    };
  }

  /** The longest delays of the remembered periods, which can explain lost elections. */
  get longest(): Timing {
    return { flushMs: this.#slowFlushes.peakMs, pauseMs: this.#cpu.peakMs };
  }

  noteRoundTrip(member: number, ms: number): void {
    const link = this.#links.get(member) ?? new DelayHistory();
    this.#links.set(member, link);
    link.note(ms);
  }

  /** Forgets the link to a member that cannot be reached, so that it does not count as near. */
  forgetLink(member: number): void {
    this.#links.delete(member);
  }

  /** When a tick first saw the oldest entry that is not flushed. Undefined if there is none. */
  get unflushedAt(): number | undefined {
    return this.#unflushed?.at;
  }

  /** Returns whether a period has ended. */
  tick({ now, intervalMs, lateMs, flushMs }: Tick, log: LogProgress | undefined): boolean {
    this.#cpu.note(lateMs);
    this.#disk.note(Math.max(flushMs, this.#unflushedMs(now, log)));
    const last = this.#period;
    if (last !== undefined && now - last.at < this.#periodMs) return false;
    const { cpuMs, patientClock } = this.#components;
    const next = { at: now, cpuMs: cpuMs(), heldUpMs: patientClock.heldUpMs };
    this.#period = next;
    if (last === undefined) return false;
    const stepsMs = next.heldUpMs - last.heldUpMs;
    const workMs = next.cpuMs - last.cpuMs;
    const pauseMs = this.#cpu.longestMs;
    // A flush or a round trip lasts until the event loop sees its end. So the time for which the
    // loop may have been blocked is excused, including work between two ticks that made no tick
    // late. The end of a step can be seen only in the next period.
    const blockedMs =
      pauseMs + Math.max(stepsMs, this.#lastStepsMs, Math.min(workMs - pauseMs, intervalMs));
    this.#lastStepsMs = stepsMs;
    // Half of a flush's time is enough to explain it, because the measured time is rounded up.
    const diskMs = this.#disk.longestMs;
    this.#slowFlushes.note(blockedMs + this.#lastPauseMs < diskMs / 2 ? diskMs : 0);
    this.#slowFlushes.endPeriod(0, 1);
    this.#lastPauseMs = pauseMs;
    // A long pause counts twice, because it takes up the time of the next period too.
    const weight = pauseMs >= this.#periodMs / 2 ? 2 : 1;
    this.#cpu.endPeriod(workMs, weight);
    this.#disk.endPeriod(blockedMs, weight);
    for (const link of this.#links.values()) link.endPeriod(blockedMs, weight);
    return true;
  }

  #countWithin(ms: number, measure: Measure, voters: readonly number[]): number {
    let count = 0;
    for (const id of voters)
      if ((this.#links.get(id)?.measures[measure] ?? Infinity) <= ms) count++;
    return count;
  }

  /**
   * Returns for how long an entry has been unflushed, because a hanging flush reports no duration.
   */
  #unflushedMs(now: number, log: LogProgress | undefined): number {
    if (log === undefined || log.durableIndex >= log.lastIndex) this.#unflushed = undefined;
    else if (this.#unflushed === undefined || log.durableIndex >= this.#unflushed.index) {
      this.#unflushed = { index: log.durableIndex + 1, at: now };
    }
    return now - (this.#unflushed?.at ?? now);
  }
}
