import { readFileSync } from 'node:fs';

/**
 * Returns the memory of this process that is not backed by a file, after garbage collection. This
 * excludes mapped files of a store. Undefined if the system does not report it.
 */
export function anonymousBytes(): number | undefined {
  globalThis.gc?.();
  return anonymousBytesOf(process.pid);
}

/** Returns the same for any process, with its garbage. */
export function anonymousBytesOf(pid: number | undefined): number | undefined {
  try {
    return parseAnonymousBytes(readFileSync(`/proc/${pid}/status`, 'latin1'));
  } catch {
    return undefined;
  }
}

/** Reads the value from the content of `/proc/self/status`. */
export function parseAnonymousBytes(status: string): number | undefined {
  const kibibytes = /^RssAnon:\s*(\d+) kB$/m.exec(status)?.[1];
  return kibibytes === undefined ? undefined : Number(kibibytes) * 1_024;
}
