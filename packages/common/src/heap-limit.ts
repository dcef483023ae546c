import { resourceLimits } from 'node:worker_threads';

const MIB = 1024 * 1024;
/** The young generation counts as at most this large. */
const COUNTED_YOUNG_BYTES = 48 * MIB;

/**
 * Returns the limit of this thread's heap, for a process with `memoryBytes`. The limit that V8
 * reports includes the young generation, which has up to 192 MiB, however small the user has made
 * the old one. Lasting objects must fit into the old generation, whose limit only the flags tell.
 */
export function heapLimitBytes(memoryBytes: number): number {
  // Loading `node:v8` takes 4 ms, and a store or a client does not need it.
  const reported = process.getBuiltinModule('node:v8').getHeapStatistics().heap_size_limit;
  const percent = flagValue('max-old-space-size-percentage');
  const oldMib = flagValue('max-old-space-size') ?? resourceLimits.maxOldGenerationSizeMb;
  // The young generation has the size of three semi-spaces.
  let oldBytes = reported - 3 * (flagValue('max-semi-space-size') ?? 0) * MIB;
  if (percent !== undefined) oldBytes = (memoryBytes * percent) / 100;
  else if (oldMib !== undefined) oldBytes = oldMib * MIB;
  return Math.min(reported, Math.floor(oldBytes) + COUNTED_YOUNG_BYTES);
}

/** Returns the last value of a flag of Node. Undefined for 0, which means the default. */
function flagValue(name: string): number | undefined {
  const flags = [process.env.NODE_OPTIONS, ...process.execArgv].join(' ').replaceAll('_', '-');
  const last = [...flags.matchAll(new RegExp(`-${name}[= ]"?([\\d.]+)`, 'g'))].at(-1);
  return Number(last?.[1]) || undefined;
}
