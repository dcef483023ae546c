import { memoryScale } from '@dle/common/internal';
import { thresholds } from '../thresholds.js';

/**
 * This many connections can have full pipelines at the same time. The steps of one full pipeline
 * outlive V8's young generation, and with their garbage take more than 100 MB.
 */
const FULL_PIPELINES = memoryScale.isTight ? 1 / 4 : memoryScale.ofHeap(8);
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

  /** The number of steps from which a connection begins no further call. */
  get share(): number {
    const { stepsAtOnce, burstsInFlight } = thresholds;
    const all = FULL_PIPELINES * stepsAtOnce * burstsInFlight;
    return Math.max(all / Math.max(1, this.busyConnections), stepsAtOnce * LEAST_PART);
  }
}
