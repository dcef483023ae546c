import { readFileSync } from 'node:fs';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { type Clock, systemClock } from '@dle/common';
import { memoryScale } from '@dle/common/internal';
import { nativeBinding } from '@dle/storage/internal';
import { processCpuMs } from '../shared/process-cpu.js';

export type Load = 'busy' | 'long step' | 'calm' | 'resting';

/** A node is busy if its event loop works for this part of the time. Compaction does not count. */
const BUSY_SHARE = 0.3;
const CHECK_MS = 1_000;
/**
 * A node counts as resting after this many checks without a burst. With a burst each minute, it
 * never does.
 */
const RESTING_CHECKS = 90;
/**
 * A burst is one check in which the event loop has worked for `share` of the time, or `checks` busy
 * checks in a row. One busy check is not enough: on a slow machine, a light load with a garbage
 * collection or a full segment causes one.
 */
const BURST = { share: 0.7, checks: 4 };
/**
 * Without load, the young generation may grow up to this size, where V8 would allow 32 MiB. If it
 * stayed much smaller, the next burst of requests would run at a third of the speed.
 */
const QUIET_YOUNG_BYTES = 6 * 1024 ** 2;
/** At rest, a full collection starts after this part of the growth that V8 would allow. */
const RESTING_TRIGGER_PERCENT = 20;
/** At rest, free memory is returned and the CPU use is measured once in this many checks. */
const REST_LOOK_CHECKS = 5;
/** A node under a steady load never rests. It returns free memory once in this many checks. */
const RETURN_CHECKS = 20;
/**
 * The load is light if all threads together use less than this share of a core. Optimized code
 * would then save almost nothing.
 */
const LIGHT_CPU_SHARE = 0.25;
/**
 * Above this number of requests and entries per second, the load is not light, whatever its CPU
 * use.
 */
const LIGHT_RATE = 1_000;
/**
 * The working time of the event loop counts only up to this multiple of its CPU time. On a crowded
 * machine, it also includes the waits for a processor.
 */
const MOST_WORK_PER_CPU = 1.5;
/** Whether the process has less than about a gigabyte, and so cannot spend memory on speed. */
const IS_SMALL = memoryScale.share < 0.4;
/** Times in /proc are in hundredths of a second. */
const MS_PER_TICK = 10;

/**
 * V8 optimizes a function after it has run this much. Most code of a node runs once for hundreds of
 * puts, so with the defaults of V8 a new leader would take minutes to reach its full speed. Node 20
 * counts the bytes of executed bytecode (default 67,584), later versions count calls (3,000).
 */
const BYTES_BEFORE_OPTIMIZING = 10_000;
const CALLS_BEFORE_OPTIMIZING = 450;

/**
 * A node that takes over a running load executes all of its code for the first time. V8 would
 * optimize it at once, in four threads, and leave the main thread too little CPU time on a small
 * machine. So the thresholds above begin at this multiple, near V8's defaults, and are halved in
 * steps. With a much higher multiple, the unoptimized code falls behind a heavy load.
 */
const TAKEOVER = { factor: 8, stepMs: 3_000 };

/**
 * With a Redis port, V8's optimizer starts only after this many requests and entries. The first
 * scripts make the Lua compiler look hot, and optimizing it would take 6 MB, and the CPU that their
 * clients wait for.
 */
const FIRST_REQUESTS = 200;
const FIRST_REQUESTS_CHECK_MS = 50;

/**
 * From this version of Node on, the optimizer is never paused: code that Maglev compiles meanwhile
 * would never reach it afterwards.
 */
const FIRST_NODE_WITH_MAGLEV = 23;
const WITHOUT_OPTIMIZER = /--(?:jitless|lite.mode|no.?opt\b|no.?turbofan)/;

/** Newest version of Node whose flags are known. V8 prints an error for an unknown flag. */
const NEWEST_KNOWN_NODE = 26;
const NODE = Number.parseInt(process.versions.node, 10);

function setsFlags(): boolean {
  return NODE <= NEWEST_KNOWN_NODE && process.env.DLE_V8_FLAGS !== '0';
}

function setThresholds(factor: number): void {
  if (!setsFlags()) return;
  setFlagsFromString(
    NODE === 20
      ? `--interrupt-budget=${factor * BYTES_BEFORE_OPTIMIZING}`
      : `--invocation-count-for-turbofan=${factor * CALLS_BEFORE_OPTIMIZING}`,
  );
}

/**
 * Returns a function to call when the node has started or become the leader: see `TAKEOVER`. It
 * does nothing in a new cluster, which has no load to take over.
 */
export function followTakeovers(
  clock: Clock,
  handled: () => number,
  setFactor: (factor: number) => void = setThresholds,
): () => void {
  let cancel: (() => void) | undefined;
  const lowerTo = (factor: number): void => {
    cancel?.();
    setFactor(factor);
    if (factor > 1) cancel = clock.setTimer(() => lowerTo(factor / 2), TAKEOVER.stepMs);
  };
  return () => {
    if (handled() > FIRST_REQUESTS) lowerTo(TAKEOVER.factor);
  };
}

/**
 * Sets flags of V8 that suit a process that runs only a node, unless `DLE_V8_FLAGS` is 0. Returns a
 * function to call when long work begins, during which no timer can notice the load. `handled`
 * counts the requests and entries of the node. `hasScripts` says whether the node has a Redis port.
 */
export function tuneEngine(
  handled: () => number = () => 0,
  hasScripts: boolean = false,
): () => void {
  if (!setsFlags()) return () => {};
  // Requests that wait for a flush survive a garbage collection. In some runs, V8 concludes that
  // all later ones live long, and allocates them in the old generation. The full collections for
  // them then take a third of the time of a busy node.
  setFlagsFromString('--no-allocation-site-pretenuring');
  setThresholds(1);
  let present = '';
  // V8 sets the growth factor back to 2 when it creates the heap of a thread.
  process.on('worker', (worker) => worker.once('online', () => setFlagsFromString(present)));
  if (IS_SMALL) nativeBinding()?.keepFreeMemory(false);
  const rest = followRest(systemClock, processCpuMs, handled);
  // An optimizer that the user has turned off must stay off.
  const mayPause =
    NODE < FIRST_NODE_WITH_MAGLEV &&
    !WITHOUT_OPTIMIZER.test(`${process.execArgv} ${process.env.NODE_OPTIONS}`);
  let [isNew, isLight, heap] = [hasScripts && mayPause, false, ''];
  const setFlags = (isPaused: boolean = isNew || isLight): void => {
    const flags = heap + (mayPause ? ` --${isPaused ? 'no-' : ''}turbofan` : '');
    if (flags !== present) setFlagsFromString(flags);
    present = flags;
  };
  const endStart = (): void => {
    isNew = false;
    setFlags();
  };
  const cancel = isNew ? afterFirstRequests(systemClock, handled, endStart) : undefined;
  return followLoad(systemClock, workMeter(handled), (load) => {
    isLight = rest(load === 'resting');
    heap = heapFlags(load, youngBytes);
    if (load === 'busy' || load === 'resting') {
      isNew = false;
      cancel?.();
    }
    setFlags(load !== 'long step' && (isNew || isLight));
    // The entry that begins a term also counts as long work, just before the first scripts.
    if (isNew && load === 'long step') systemClock.defer(() => setFlags());
  });
}

/**
 * Calls `then` after `FIRST_REQUESTS` requests and entries, unless the returned function cancels
 * that. The entries that a node finds at its start count as at most half of these.
 */
export function afterFirstRequests(
  clock: Clock,
  handled: () => number,
  then: () => void,
): () => void {
  let [left, before] = [FIRST_REQUESTS, handled()];
  let cancel: () => void;
  const check = (): void => {
    const count = handled();
    left -= Math.min(Math.abs(count - before), FIRST_REQUESTS / 2);
    before = count;
    if (left > 0) cancel = clock.setTimer(check, FIRST_REQUESTS_CHECK_MS);
    else then();
  };
  check();
  return () => cancel();
}

/**
 * Returns a function to call at each check. From time to time, that function gives free memory
 * back to the system. It returns whether the load is so light that V8 should stop optimizing: hot
 * code was optimized before the rest began, and optimizing all other code over time would take 10
 * MB.
 */
export function followRest(
  clock: Clock,
  cpuMs: () => number,
  handled: () => number,
): (isResting: boolean) => boolean {
  const look = () => ({ at: clock.now(), cpuMs: cpuMs(), handled: handled() });
  let [checks, before, isLight] = [0, look(), false];
  let activeChecks = 0;
  return (isResting) => {
    if (!isResting) {
      if (++activeChecks % RETURN_CHECKS === 0) nativeBinding()?.returnFreeMemory();
      if (checks > 0) nativeBinding()?.keepFreeMemory(!IS_SMALL);
      [checks, isLight] = [0, false];
    } else if (checks++ % REST_LOOK_CHECKS === 0) {
      nativeBinding()?.keepFreeMemory(false);
      const now = look();
      const ms = now.at - before.at;
      isLight =
        now.cpuMs - before.cpuMs < LIGHT_CPU_SHARE * ms &&
        now.handled - before.handled < (LIGHT_RATE * ms) / 1_000;
      before = now;
    }
    return isLight;
  };
}

/**
 * Returns the V8 flags for the heap under a load. With V8's default growth of the heap between full
 * garbage collections (about 50 %), a busy node needs one every 30,000 puts, which takes a twelfth
 * of their time. The larger growth costs about 40 MB. At rest, full collections come early, and
 * each one shrinks both generations.
 */
export function heapFlags(load: Load, youngBytes: () => number): string {
  const isResting = load === 'resting';
  const mayGrow = load === 'busy' || load === 'long step' || youngBytes() < QUIET_YOUNG_BYTES;
  return [
    `--heap-growing-percent=${load === 'busy' && !IS_SMALL ? 300 : 30}`,
    `--semi-space-growth-factor=${mayGrow ? 2 : 1}`,
    `--incremental-marking-hard-trigger=${isResting ? RESTING_TRIGGER_PERCENT : 0}`,
    isResting ? '--optimize-for-size' : '--no-optimize-for-size',
  ].join(' ');
}

/**
 * Calls `checked` now and once a second. Returns a function that lets the heap grow for a long
 * step, until the next check.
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
    if (quietChecks >= RESTING_CHECKS || busyChecks === 0) checked('long step');
  };
}

/**
 * Returns a function to call at each check, which returns the total milliseconds that the event
 * loop has worked.
 */
export function workMeter(
  handled: () => number,
  activeMs: () => number = () => performance.eventLoopUtilization().active,
  cpuMs: () => number = threadCpuMs,
): () => number {
  let [workedMs, before] = [0, { handled: handled(), activeMs: activeMs(), cpuMs: cpuMs() }];
  return () => {
    const count = handled();
    const isLight = count - before.handled < (LIGHT_RATE * CHECK_MS) / 1_000;
    const now = { handled: count, activeMs: activeMs(), cpuMs: isLight ? cpuMs() : Number.NaN };
    const [ms, cpu] = [now.activeMs - before.activeMs, now.cpuMs - before.cpuMs];
    workedMs += Number.isNaN(cpu) ? ms : Math.min(ms, MOST_WORK_PER_CPU * cpu);
    before = now;
    return workedMs;
  };
}

/** Returns the processor time of this thread. NaN without /proc, or without a free descriptor. */
function threadCpuMs(): number {
  try {
    const stat = readFileSync('/proc/thread-self/stat', 'latin1');
    // The fields follow the name of the program, which may contain spaces.
    const fields = stat.slice(stat.lastIndexOf(') ') + 2).split(' ');
    return (Number(fields[11]) + Number(fields[12])) * MS_PER_TICK;
  } catch {
    return Number.NaN;
  }
}

/**
 * Returns the size of both halves of the young generation. `space_size` is not used, because after
 * a full collection it lacks the unused half for a moment.
 */
function youngBytes(): number {
  const young = getHeapSpaceStatistics().find((space) => space.space_name === 'new_space');
  return young === undefined ? 0 : 2 * (young.space_used_size + young.space_available_size);
}
