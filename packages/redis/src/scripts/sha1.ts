import { hash } from 'node:crypto';

/** The work of hashing `length` bytes. */
export function sha1Work(length: number): number {
  return 2_000 + length * 2;
}

/** Returns the name of a script: its SHA-1 in lower-case hexadecimal digits. */
export function sha1(bytes: Uint8Array): string {
  return hash('sha1', bytes);
}
