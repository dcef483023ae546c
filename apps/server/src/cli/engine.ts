import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { type Clock, systemClock } from '@dle/common';

export type Load = 'busy' | 'calm' | 'resting';

/** A node is busy if its event loop works for this part of the time. Compaction does not count. */
const BUSY_SHARE = 0.3;
const CHECK_MS = 1_000;
/** A node rests after so many checks without a burst. A burst each minute is no rest. */
const RESTING_CHECKS = 90;
/**
 * A burst is a check with this share, or so many busy ones in a row. On a slow machine, a light
 * load with a garbage collection or a full segment makes a busy check.
 */
const BURST = { share: 0.7, checks: 4 };
/**
 * The size of the young generation at rest. V8 would keep 32 MiB. With much less than this, the
 * next burst of requests would run at a third of the speed.
 */
const RESTING_YOUNG_BYTES = { min: 6 * 1024 ** 2, max: 12 * 1024 ** 2 };

/**
 * V8 optimizes a function after it has run this much. Most code of a node runs once for hundreds of
 * puts, so with the defaults of V8 a new leader would take minutes to reach its full speed. Node 20
 * counts the bytes of executed bytecode (default 67,584), later versions count calls (3,000).
 */
const BYTES_BEFORE_OPTIMIZING = 10_000;
const CALLS_BEFORE_OPTIMIZING = 450;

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
  setFlagsFromString(optimizeSooner);
  let present = '';
  // V8 sets the growth factor back to 2 when it creates the heap of a thread.
  process.on('worker', (worker) => worker.once('online', () => setFlagsFromString(present)));
  return followLoad(systemClock, workedMs, (load) => {
    const flags = heapFlags(load, youngBytes);
    if (flags !== present) setFlagsFromString(flags);
    present = flags;
  });
}

/**
 * With V8's default growth of the heap between full garbage collections (about 50 %), a busy node
 * needs one every 30,000 puts, which takes a twelfth of their time. The larger growth costs about
 * 40 MB. At rest, a full collection shrinks the young generation once, and it grows back in part.
 */
export function heapFlags(load: Load, youngBytes: () => number): string {
  const young = load === 'resting' ? youngBytes() : 0;
  return [
    `--heap-growing-percent=${load === 'busy' ? 300 : 30}`,
    `--semi-space-growth-factor=${young < RESTING_YOUNG_BYTES.min ? 2 : 1}`,
    young > RESTING_YOUNG_BYTES.max ? '--optimize-for-size' : '--no-optimize-for-size',
  ].join(' ');
}

/**
 * Calls `checked` now and once a second. Returns a function that lifts a rest until the next
 * check.
 */
export function followLoad(
  clock: Clock,
  usedMs: () => number,
  checked: (load: Load) => void,
): () => void {
  let busyChecks = 0;
  let quietChecks = 0;
  const report = (): void =>
    checked(quietChecks >= RESTING_CHECKS ? 'resting' : busyChecks > 0 ? 'busy' : 'calm');
  const watch = (): void => {
    const [beganAt, usedBefore] = [clock.now(), usedMs()];
    report();
    clock.setTimer(() => {
      const share = (usedMs() - usedBefore) / (clock.now() - beganAt);
      busyChecks = share > BUSY_SHARE ? busyChecks + 1 : 0;
      quietChecks = share > BURST.share || busyChecks >= BURST.checks ? 0 : quietChecks + 1;
      watch();
    }, CHECK_MS);
  };
  watch();
  return () => {
    if (quietChecks >= RESTING_CHECKS) checked('calm');
  };
}

function workedMs(): number {
  return performance.eventLoopUtilization().active;
}

/**
 * Returns the size of both halves. `space_size` will not do: after a full collection, it lacks the
 * unused half for a moment.
 */
function youngBytes(): number {
  const young = getHeapSpaceStatistics().find((space) => space.space_name === 'new_space');
  return young === undefined ? 0 : 2 * (young.space_used_size + young.space_available_size);
}
