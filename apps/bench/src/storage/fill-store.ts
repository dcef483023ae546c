import { setTimeout } from 'node:timers/promises';
import type { BatchOperation, BytesLike, LogStore } from '@dle/storage';
import type { Put } from './draws.js';

const IN_FLIGHT = 8;
/** A store that has something to compact starts its compaction within this time. */
const BEGINS_MS = 1_000;

/** Writes all `batches`. Resolves when everything is flushed. */
export async function fillStore(
  store: LogStore,
  batches: Iterator<readonly BatchOperation[]>,
): Promise<void> {
  const filler = async (): Promise<void> => {
    for (let next = batches.next(); next.done !== true; next = batches.next()) {
      await store.batch(next.value, { durability: 'none' });
    }
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, filler));
  await store.flush();
}

/** Waits until compaction has nothing left to do. */
export async function untilAtRest(store: LogStore): Promise<void> {
  for (let idleSince = performance.now(); performance.now() < idleSince + BEGINS_MS;) {
    await setTimeout(BEGINS_MS / 10);
    if (store.stats().isCompacting) idleSince = performance.now();
  }
}

/** Returns the same puts with keys converted by `asGiven`. */
export function* givenAs(
  batches: Iterable<readonly Put[]>,
  asGiven: (key: Buffer) => BytesLike,
): Generator<BatchOperation[], void, void> {
  for (const puts of batches) yield puts.map((put) => ({ ...put, key: asGiven(put.key) }));
}
