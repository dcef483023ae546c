import type { Logger } from '@dle/common';
import { Listeners } from '@dle/common/internal';
import {
  DELAY_CAUSES,
  type DelayCause,
  type Delays,
  type HealthReport,
} from '../../base/shared/health-report.js';
import type { PatientClock } from '../../base/shared/patient-clock.js';
import type { Waits } from '../../base/shared/waits.js';
import type { Peer } from '../peers/peer.js';
import { PATIENCE_MS } from '../peers/probe.js';
import type { Measure } from './delay-history.js';
import { DelayMeter, type DelayMeterComponents, type LogProgress } from './delay-meter.js';
import type { Tick } from './ticks.js';

/** A delay counts as much worse than another if it exceeds this multiple of it plus `LEAST_MS`. */
const FACTOR = 3;
const LEAST_MS = 25;
/** The pairs of a measure of this node and the measure of the others that it is compared with. */
const COMPARED = [
  ['steady', 'recent'],
  ['frequent', 'rare'],
] as const;
/** The last report of a member that does not answer stays valid for this many periods. */
const REPORT_PERIODS = 3;
/** A node stays degraded for this many good periods. */
const GOOD_PERIODS = 5;

/** Why a node is degraded. With `lag`, it applies no entries while other members do. */
export interface Degradation {
  readonly cause: DelayCause | 'lag';
  /** A clause for users, such as "its disk takes …". */
  readonly reason: string;
}

const LAG: Degradation = { cause: 'lag', reason: 'it applies no entries, while other members do' };

export interface RaftProgress extends LogProgress {
  readonly appliedIndex: number;
  /** While entries wait for cold records: how many records the disk has loaded so far. */
  readonly loadedRecords?: number | undefined;
  readonly voters: readonly number[];
  readonly hasLeader: boolean;
  readonly receivesSnapshot: boolean;
  readonly canLead: boolean;
  readonly isUnsteady: boolean;
}

export interface NodeHealthComponents extends DelayMeterComponents {
  readonly logger: Logger;
  readonly patientClock: Pick<PatientClock, 'now' | 'heldUpMs'>;
  readonly waits: Pick<Waits, 'healthPeriodMs' | 'cutOffMs'>;
  readonly peers: () => Iterable<Peer>;
  /** Undefined while Raft does not run. */
  readonly progress: () => RaftProgress | undefined;
  /** Returns only the progress of the log, which each tick needs. */
  readonly log: () => LogProgress | undefined;
}

/**
 * Judges whether this node is degraded: much slower than a majority of the voters, for some
 * seconds. Equally slow nodes are not degraded. A node that hangs cannot judge itself, but the
 * others notice that it does not answer.
 */
export class NodeHealth {
  readonly priority: number;
  readonly meter: DelayMeter;
  readonly #components: NodeHealthComponents;
  readonly #id: number;
  readonly #judged = new Listeners<void>();
  /** The last finding against this node, until it has had enough good periods. */
  #slowness: Degradation | undefined;
  #goodPeriods = 0;
  #reviewedAt = Number.NEGATIVE_INFINITY;
  /** Set while another member has applied more, and this node makes no progress. */
  #standstill: { readonly progress: number; readonly since: number } | undefined;
  #isStuck = false;
  /** Whether this node is stuck, and is not receiving a snapshot. */
  #isLagging = false;
  #logged: Degradation | undefined;
  /** The delays of the reports in this period. */
  #reported: Pick<HealthReport, 'recent' | 'rare'> | undefined;

  constructor(
    components: NodeHealthComponents,
    options: { readonly id: number; readonly priority: number },
  ) {
    this.#components = components;
    this.#id = options.id;
    this.priority = options.priority;
    this.meter = new DelayMeter(components, components.waits.healthPeriodMs);
  }

  get degradation(): Degradation | undefined {
    return this.#slowness ?? (this.#isLagging ? LAG : undefined);
  }

  /** Whether the data of this node has stopped following that of the cluster. */
  get isStuck(): boolean {
    return this.#isStuck;
  }

  /** Undefined while Raft does not run. */
  get report(): HealthReport | undefined {
    const progress = this.#components.progress();
    if (progress === undefined) return undefined;
    this.#reported ??= {
      recent: this.#delays('recent', progress),
      rare: this.#delays('rare', progress),
    };
    const cause = this.degradation?.cause;
    return {
      recent: this.#reported.recent,
      rare: this.#reported.rare,
      priority: this.priority,
      applied: progress.appliedIndex,
      isDegraded: cause !== undefined,
      cause,
      isUnsteady: progress.isUnsteady,
      canLead: progress.canLead && !this.#isStuck,
      reaches: this.reaches,
    };
  }

  /** The number of other members that answer this node. */
  get reaches(): number {
    return [...this.#components.peers()].filter(({ isAnswering }) => isAnswering).length;
  }

  /** Calls `listener` at the end of each period. */
  onJudged(listener: () => void): void {
    this.#judged.add(listener);
  }

  /** To be called with each result of a probe. */
  probed({ member, report, reachable, isAnswering }: Peer): void {
    if (!reachable || report === undefined) this.meter.forgetLink(member.id);
    else this.meter.noteRoundTrip(member.id, isAnswering ? report.roundTripMs : PATIENCE_MS);
  }

  tick(tick: Tick): void {
    const hasEnded = this.meter.tick(tick, this.#components.log());
    // The rest runs less often: it needs less precision, and would be 5 % of an idle node's work.
    if (!hasEnded && tick.now - this.#reviewedAt < this.#components.waits.cutOffMs / 15) return;
    this.#reviewedAt = tick.now;
    const progress = this.#components.progress();
    this.#watchProgress(progress, tick.now);
    if (hasEnded) {
      this.#reported = undefined;
      this.#judge(progress, tick.now);
    }
    this.#logChange();
    if (hasEnded) this.#judged.notify();
  }

  /**
   * Returns a member's report. It stays valid for a while, as this node may cause a late answer.
   */
  #reportOf({ report, reachable, isAnswering }: Peer, now: number): HealthReport | undefined {
    if (!reachable || report === undefined) return undefined;
    const since = now - REPORT_PERIODS * this.#components.waits.healthPeriodMs;
    return isAnswering || report.receivedAt > since ? report.health : undefined;
  }

  #watchProgress(raft: RaftProgress | undefined, tickAt: number): void {
    const { patientClock, peers, waits } = this.#components;
    const now = patientClock.now();
    let applied = 0;
    for (const peer of peers()) {
      applied = Math.max(applied, this.#reportOf(peer, tickAt)?.applied ?? 0);
    }
    if (raft?.hasLeader !== true || applied <= raft.appliedIndex) {
      this.#standstill = undefined;
    } else {
      // Flushes count as progress too, because an atomic entry group is applied only at its end.
      const progress = raft.appliedIndex + (raft.loadedRecords ?? raft.durableIndex);
      if (progress !== this.#standstill?.progress) this.#standstill = { progress, since: now };
    }
    this.#isStuck = now - (this.#standstill?.since ?? now) > waits.cutOffMs;
    this.#isLagging = this.#isStuck && !raft?.receivesSnapshot;
  }

  #judge(progress: RaftProgress | undefined, now: number): void {
    const found = progress && this.#compare(progress, now);
    this.#goodPeriods = found ? 0 : this.#goodPeriods + 1;
    if (found || this.#goodPeriods >= GOOD_PERIODS) this.#slowness = found;
  }

  /** Compares this node's delays with the delay that a majority of the others stays within. */
  #compare(progress: RaftProgress, now: number): Degradation | undefined {
    const reports = [...this.#components.peers()]
      .filter(({ member }) => progress.voters.includes(member.id))
      .flatMap((peer) => this.#reportOf(peer, now) ?? []);
    if (reports.length < majorityOf(progress)) return undefined;
    const own = {
      steady: this.#delays('steady', progress),
      frequent: this.#delays('frequent', progress),
    };
    for (const cause of DELAY_CAUSES) {
      if (Math.max(own.steady[cause], own.frequent[cause]) <= LEAST_MS) continue;
      // The operator has said that a node with a lower priority may be far away.
      if (cause === 'network' && reports.some(({ priority }) => priority > this.priority)) continue;
      for (const [measure, others] of COMPARED) {
        const ownMs = own[measure][cause];
        const sorted = reports.map((report) => report[others][cause]).sort((a, b) => a - b);
        const othersMs = sorted[majorityOf(progress) - 1]!;
        if (ownMs <= FACTOR * othersMs + LEAST_MS) continue;
        return { cause, reason: reasonOf(cause, ownMs, othersMs) };
      }
    }
    return undefined;
  }

  #delays(measure: Measure, progress: RaftProgress): Delays {
    const { voters } = progress;
    // A voter is a part of its own majority.
    const nearest = majorityOf(progress) - (voters.includes(this.#id) ? 1 : 0);
    return this.meter.delays(measure, voters, nearest);
  }

  #logChange(): void {
    const { degradation } = this;
    const { logger } = this.#components;
    if (degradation?.cause === this.#logged?.cause) return;
    this.#logged = degradation;
    if (degradation === undefined) logger.info({}, `node ${this.#id} is not degraded any more`);
    else {
      const { cause, reason } = degradation;
      logger.warn({ cause }, `node ${this.#id} is degraded: ${reason}`);
    }
  }
}

function majorityOf({ voters }: RaftProgress): number {
  return Math.floor(voters.length / 2) + 1;
}

function reasonOf(cause: DelayCause, ownMs: number, othersMs: number): string {
  const [own, others] = [`${ownMs} ms`, `${othersMs} ms`];
  switch (cause) {
    case 'disk':
      return `its disk takes ${own} for an fsync, and those of the others take ${others}`;
    case 'network':
      return `its round trip to a majority takes ${own}, and that of the others takes ${others}`;
    case 'cpu':
      return `its process waits ${own} for the CPU or a system call, and the others wait ${others}`;
  }
}
