/** The package and the records that both programs of this folder use. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';

/** Imports a package that is installed only beside the copy of this folder. */
export const importInstalled = (name: string) => import(name);

export const dle: typeof import('dle') = await importInstalled('dle');

const SIZES = [100, 1_500, 6_000, 20_000, 120_000];
/** One round of values for these keys has 59 MB. */
export const KEYS = Array.from({ length: 2_000 }, (_, at) => `page/${`${at}`.padStart(4, '0')}`);
export const ROUNDS = 6;
const NOISE = randomBytes(256 * 1024);

export function contentOf(key: string, round: number) {
  const number = Number(key.slice(-4));
  const start = round * KEYS.length + number;
  return NOISE.subarray(start, start + SIZES[number % SIZES.length]);
}

export function check(key: string, round: number, value: Uint8Array | null | undefined) {
  assert(value && contentOf(key, round).equals(value), `${key} is wrong in round ${round}`);
}

/** Calls `use` for all keys, 50 at a time. */
export async function forAllKeys(use: (key: string, at: number) => unknown) {
  const entries = KEYS.entries();
  const work = async () => {
    for (const [at, key] of entries) await use(key, at);
  };
  await Promise.all(Array.from({ length: 50 }, work));
}
