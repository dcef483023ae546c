import type { Clock } from '@dle/common';
import { residentBytes } from '@dle/common/internal';
import type { NodeUsage } from '@dle/protocol';
import type { LatencyHistory } from './latency-history.js';

const MINUTES = 61;
/** A flush or commit that is under way is reported after this many milliseconds. */
const HANGING_MS = 1_000;

export interface UsageComponents {
  readonly clock: Clock;
  readonly latency: Pick<LatencyHistory, 'view' | 'beganAt'>;
  readonly connections: () => number;
  /** Since when an entry has waited for its flush, and for its commit, by `clock`. */
  readonly unflushedAt: () => number | undefined;
  readonly uncommittedAt: () => number | undefined;
  /** May throw if the disk is gone. */
  readonly diskFreeBytes: () => number | undefined;
}

/** Reports the load of a node, and remembers its free disk space for each minute of an hour. */
export class Usage {
  readonly #components: UsageComponents;
  /** The free disk space in each of the last minutes of `latency`. */
  readonly #diskFree: (number | undefined)[] = [];
  #minute: number | undefined;

  constructor(components: UsageComponents) {
    this.#components = components;
  }

  /** To be called about once a second. Without it, the report has no minutes. */
  tick(): void {
    const { beganAt } = this.#components.latency;
    if (beganAt === this.#minute) return;
    this.#minute = beganAt;
    this.#diskFree.push(this.diskFreeBytes());
    if (this.#diskFree.length > MINUTES) this.#diskFree.shift();
  }

  /**
   * Returns the free disk space, or undefined if the disk is gone, so that all other values are
   * still reported.
   */
  diskFreeBytes(): number | undefined {
    try {
      return this.#components.diskFreeBytes();
    } catch {
      return undefined;
    }
  }

  /** Work that hangs has no duration yet, so no minute shows it. */
  waits(): Pick<NodeUsage, 'flushWaitMs' | 'commitWaitMs'> {
    const { clock, unflushedAt, uncommittedAt } = this.#components;
    const now = clock.now();
    const since = (at = now) => (now - at < HANGING_MS ? undefined : Math.round(now - at));
    return { flushWaitMs: since(unflushedAt()), commitWaitMs: since(uncommittedAt()) };
  }

  report(): NodeUsage {
    const { clock, latency, connections } = this.#components;
    if (this.#minute !== undefined) this.tick();
    const { requests, commits, flushes } = latency.view();
    const all = this.#minute === undefined ? [] : requests;
    const minutes = all.map(({ at, count, failures, p50, p99 }, place) => {
      const next = all[place + 1];
      const [commit, flush] = [commits[place]!, flushes[place]!];
      return {
        durationMs: Math.round(next === undefined ? clock.now() - latency.beganAt : next.at - at),
        requests: count,
        failures,
        p50Us: microseconds(p50),
        p99Us: microseconds(p99),
        commits: commit.count,
        commitP50Us: microseconds(commit.p50),
        commitP99Us: microseconds(commit.p99),
        flushes: flush.count,
        flushP50Us: microseconds(flush.p50),
        flushP99Us: microseconds(flush.p99),
        diskFreeBytes: this.#diskFree.at(place - all.length),
      };
    });
    return {
      memoryBytes: residentBytes(),
      diskFreeBytes: this.diskFreeBytes(),
      connections: connections(),
      ...this.waits(),
      minutes,
    };
  }
}

function microseconds(ms: number | undefined): number | undefined {
  return ms && Math.round(ms * 1_000);
}
