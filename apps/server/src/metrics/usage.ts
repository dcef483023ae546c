import type { Clock } from '@dle/common';
import type { NodeUsage } from '@dle/protocol';
import type { LatencyHistory } from './latency-history.js';

const MINUTES = 61;

export interface UsageComponents {
  readonly clock: Clock;
  readonly latency: Pick<LatencyHistory, 'view' | 'beganAt'>;
  readonly connections: () => number;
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

  report(): NodeUsage {
    const { clock, latency, connections } = this.#components;
    if (this.#minute !== undefined) this.tick();
    const all = this.#minute === undefined ? [] : latency.view().requests;
    const minutes = all.map(({ at, count, p99 }, place) => {
      const next = all[place + 1];
      return {
        durationMs: Math.round(next === undefined ? clock.now() - latency.beganAt : next.at - at),
        requests: count,
        p99Us: p99 && Math.round(p99 * 1_000),
        diskFreeBytes: this.#diskFree.at(place - all.length),
      };
    });
    return {
      memoryBytes: process.memoryUsage.rss(),
      diskFreeBytes: this.diskFreeBytes(),
      connections: connections(),
      minutes,
    };
  }
}
