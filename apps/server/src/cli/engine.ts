import { setFlagsFromString } from 'node:v8';
import { type Clock, systemClock } from '@dle/common';

/**
 * How much the heap may grow before a full garbage collection, in percent. With V8's default (about
 * 50), a busy node needs a full collection every 30,000 puts, which takes a twelfth of their time.
 * The larger growth costs about 40 MB of memory, which a node with time to spare saves.
 */
const BUSY_GROWTH_PERCENT = 300;
const CALM_GROWTH_PERCENT = 30;
/** A node is busy if it has used this part of a core since the last check. */
const BUSY_SHARE = 0.25;
/** Long enough that one compaction does not make a node busy. */
const CHECK_MS = 3_000;

/**
 * V8 optimizes a function after it has run this much. Most code of a node runs once for hundreds of
 * puts, so with the defaults of V8 a new leader would take minutes to reach its full speed. Node 20
 * counts the bytes of executed bytecode (default 67,584), later versions count calls (3,000).
 */
const BYTES_BEFORE_OPTIMIZING = 10_000;
const CALLS_BEFORE_OPTIMIZING = 450;

/** Newest version of Node whose flags are known. V8 prints an error for an unknown flag. */
const NEWEST_KNOWN_NODE = 26;

/** Sets flags of V8 that suit a process that runs only a node, unless `DLE_V8_FLAGS` is 0. */
export function tuneEngine(nodeVersion: string = process.versions.node): void {
  const major = Number.parseInt(nodeVersion, 10);
  if (major > NEWEST_KNOWN_NODE || process.env.DLE_V8_FLAGS === '0') return;
  const setGrowth = (percent: number) => setFlagsFromString(`--heap-growing-percent=${percent}`);
  followLoad(systemClock, cpuMs, setGrowth);
  // Requests that wait for a flush survive a collection. In some runs, V8 concludes that all later
  // ones live long, and then needs full collections for them: a third of the time of a busy node.
  setFlagsFromString('--no-allocation-site-pretenuring');
  setFlagsFromString(
    major === 20
      ? `--interrupt-budget=${BYTES_BEFORE_OPTIMIZING}`
      : `--invocation-count-for-turbofan=${CALLS_BEFORE_OPTIMIZING}`,
  );
}

/** Calls `setGrowth` now, and whenever the node becomes busy or calm. */
export function followLoad(
  clock: Clock,
  usedMs: () => number,
  setGrowth: (percent: number) => void,
): void {
  const watch = (growth: number): void => {
    const [beganAt, usedBefore] = [clock.now(), usedMs()];
    clock.setTimer(() => {
      const isBusy = usedMs() - usedBefore > (clock.now() - beganAt) * BUSY_SHARE;
      const next = isBusy ? BUSY_GROWTH_PERCENT : CALM_GROWTH_PERCENT;
      if (next !== growth) setGrowth(next);
      watch(next);
    }, CHECK_MS);
  };
  setGrowth(CALM_GROWTH_PERCENT);
  watch(CALM_GROWTH_PERCENT);
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}
