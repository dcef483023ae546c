import { type MemoryScale, memoryScale } from '@dle/common/internal';
import { thresholds } from '../thresholds.js';

/**
 * This many connections can have full pipelines at the same time. The steps of one full pipeline
 * outlive V8's young generation, and with their garbage take more than 100 MB.
 */
const FULL_PIPELINES = 8;
/** The same on a node that has no room for a whole one. */
const LEAST_PIPELINES = 1 / 4;
/** Every connection may have this part of a full burst in flight. */
const LEAST_PART = 1 / 64;

/**
 * Divides the steps that a port may have in flight among its busy connections. A step takes about
 * 2 KB of the heap until it is committed, however small its command is. Commands beyond a
 * connection's share wait as received bytes.
 */
export class StepShares {
  /** The number of connections with calls in flight. */
  busyConnections = 0;
  readonly #pipelines: number;

  constructor(scale: MemoryScale = memoryScale) {
    this.#pipelines = Math.max(LEAST_PIPELINES, scale.ofHeap(FULL_PIPELINES));
  }

  /** The number of steps from which a connection begins no further call. */
  get share(): number {
    const { stepsAtOnce, burstsInFlight } = thresholds;
    const all = this.#pipelines * stepsAtOnce * burstsInFlight;
    return Math.max(all / Math.max(1, this.busyConnections), stepsAtOnce * LEAST_PART);
  }
}
