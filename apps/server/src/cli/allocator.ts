import { dropIdleLarge } from '@dle/common/internal';
import { nativeBinding } from '@dle/storage/internal';

const MIB = 1024 * 1024;

/**
 * Options of glibc's `malloc`: the name in its variables and tunables, the parameter of `mallopt`,
 * and the value. By default, glibc raises both thresholds up to 32 and 64 MiB, and keeps that much
 * free memory for each thread.
 */
const OPTIONS = [
  ['trim_threshold', -1, 4 * MIB],
  ['mmap_threshold', -3, 2 * MIB],
  ['arena_max', -8, 2],
] as const;

/** The thresholds do not reach free memory between used blocks, so that is returned this often. */
const RETURN_MS = 5_000;

/** Makes the process keep little free memory. An option that the user has set stays as it is. */
export function tuneAllocator(): void {
  setInterval(dropIdleLarge, RETURN_MS).unref();
  const binding = nativeBinding();
  if (binding === undefined) return;
  for (const [name, parameter, value] of OPTIONS) {
    if (!isSetByUser(name)) binding.setAllocatorOption(parameter, value);
  }
  if (!isSetByUser('trim_threshold')) setInterval(binding.returnFreeMemory, RETURN_MS).unref();
}

function isSetByUser(name: string): boolean {
  const { env } = process;
  const variable = `MALLOC_${name.toUpperCase()}`;
  const tunables = env.GLIBC_TUNABLES ?? '';
  return variable in env || `${variable}_` in env || tunables.includes(`glibc.malloc.${name}=`);
}
