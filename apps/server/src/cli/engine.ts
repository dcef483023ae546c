import { setFlagsFromString } from 'node:v8';
import { type Clock, systemClock } from '@dle/common';

export type Load = 'busy' | 'calm' | 'resting';

const AWAKE = ['--semi-space-growth-factor=2', '--no-optimize-for-size'];
/**
 * How much the heap may grow before a full garbage collection, in percent: with V8's default (about
 * 50), a busy node needs one every 30,000 puts, which takes a twelfth of their time. The larger
 * growth costs about 40 MB. At rest, a full collection also shrinks the young generation, and that
 * stays small. This saves 30 MB more.
 */
const HEAP_FLAGS: Readonly<Record<Load, readonly string[]>> = {
  busy: ['--heap-growing-percent=300', ...AWAKE],
  calm: ['--heap-growing-percent=30', ...AWAKE],
  resting: ['--heap-growing-percent=30', '--semi-space-growth-factor=1', '--optimize-for-size'],
};
/** A node is busy if it uses this part of a core. */
const BUSY_SHARE = 0.25;
const CHECK_MS = 1_000;
/** It is the mean of so many checks, so that one compaction does not make a node busy. */
const BUSY_CHECKS = 3;
/** A node rests if it was not busy at so many checks in a row. */
const RESTING_CHECKS = 20;

/**
 * V8 optimizes a function after it has run this much. Most code of a node runs once for hundreds of
 * puts, so with the defaults of V8 a new leader would take minutes to reach its full speed. Node 20
 * counts the bytes of executed bytecode (default 67,584), later versions count calls (3,000).
 */
const BYTES_BEFORE_OPTIMIZING = 10_000;
const CALLS_BEFORE_OPTIMIZING = 450;
/** The code of the start is not worth that. */
const START_MS = 500;

/** Newest version of Node whose flags are known. V8 prints an error for an unknown flag. */
const NEWEST_KNOWN_NODE = 26;

/**
 * Sets flags of V8 that suit a process that runs only a node, unless `DLE_V8_FLAGS` is 0. Returns
 * a function to call when long work begins, during which no timer can notice the load.
 */
export function tuneEngine(nodeVersion: string = process.versions.node): () => void {
  const major = Number.parseInt(nodeVersion, 10);
  if (major > NEWEST_KNOWN_NODE || process.env.DLE_V8_FLAGS === '0') return () => {};
  // Requests that wait for a flush survive a collection. In some runs, V8 concludes that all later
  // ones live long, and then needs full collections for them: a third of the time of a busy node.
  setFlagsFromString('--no-allocation-site-pretenuring');
  const optimizeSooner =
    major === 20
      ? `--interrupt-budget=${BYTES_BEFORE_OPTIMIZING}`
      : `--invocation-count-for-turbofan=${CALLS_BEFORE_OPTIMIZING}`;
  systemClock.setTimer(() => setFlagsFromString(optimizeSooner), START_MS);
  return followLoad(systemClock, cpuMs, (load) => {
    for (const flag of HEAP_FLAGS[load]) setFlagsFromString(flag);
  });
}

/** Calls `changed` now, and whenever the load changes. Returns a function that ends a rest at once. */
export function followLoad(
  clock: Clock,
  usedMs: () => number,
  changed: (load: Load) => void,
): () => void {
  const shares: number[] = Array(BUSY_CHECKS).fill(0);
  let quietChecks = 0;
  let present: Load | undefined;
  const isBusy = (): boolean =>
    shares.reduce((sum, share) => sum + share) > BUSY_CHECKS * BUSY_SHARE;
  const update = (): void => {
    const load = isBusy() ? 'busy' : quietChecks < RESTING_CHECKS ? 'calm' : 'resting';
    if (load !== present) changed(load);
    present = load;
  };
  const watch = (): void => {
    const [beganAt, usedBefore] = [clock.now(), usedMs()];
    update();
    clock.setTimer(() => {
      shares.push((usedMs() - usedBefore) / (clock.now() - beganAt));
      shares.shift();
      quietChecks = isBusy() ? 0 : quietChecks + 1;
      watch();
    }, CHECK_MS);
  };
  watch();
  return () => {
    quietChecks = 0;
    update();
  };
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}
