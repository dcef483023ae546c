import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { LogStore } from '@dle/storage';
import { dleReads } from './dle-reads.js';
import { dleWrites } from './dle-writes.js';
import { BATCH_PUTS, Draws } from './draws.js';
import { fillStore, givenAs, untilAtRest } from './fill-store.js';
import { anonymousBytes } from './process-memory.js';
import type { Subject, SubjectOptions } from './subject.js';

export interface OpenedStore {
  readonly openMs: number;
  readonly keys: number;
  /** Memory of the index. Undefined if the store does not report it. */
  readonly indexBytes: number | undefined;
  /** Growth of the anonymous memory of the process. Undefined if unknown. */
  readonly anonymousBytes: number | undefined;
}

/** The subject for dle. `keysAre` is the type of its keys. */
export function dleSubject(
  { directory, keys }: SubjectOptions,
  keysAre: 'bytes' | 'text',
): Subject {
  const draws = new Draws(keys);
  let store: LogStore | undefined;
  const opened = (): LogStore => store!;
  const asGiven = (key: Buffer) => (keysAre === 'text' ? key.toString('latin1') : key);
  const open = async (): Promise<void> => {
    store = await LogStore.open(directory);
  };

  return {
    ...dleReads(opened, draws),
    ...dleWrites(opened, draws),
    open,
    fill: async () => {
      await open();
      await fillStore(opened(), givenAs(draws.inOrder(BATCH_PUTS), asGiven));
      await untilAtRest(opened());
      draws.verify((key) => opened().getSync(asGiven(key)));
    },
    /**
     * Opens the store and measures the opening. Other values may have been written since the fill.
     */
    'open-timed': async (): Promise<OpenedStore> => {
      const before = anonymousBytes();
      const began = performance.now();
      await open();
      const openMs = performance.now() - began;
      const after = anonymousBytes();
      const grown = before === undefined || after === undefined ? undefined : after - before;
      checkPresence(opened(), draws);
      return { openMs, ...indexOf(opened()), anonymousBytes: grown };
    },
    'drop-index-file': () => rm(join(directory, 'key-index'), { force: true }),
    index: () => indexOf(opened()),
    close: () => opened().close(),
  };
}

function indexOf(store: LogStore): Pick<OpenedStore, 'keys' | 'indexBytes'> {
  const stats: { keys: number; indexBytes?: number } = store.stats();
  return { keys: stats.keys, indexBytes: stats.indexBytes };
}

function checkPresence(store: LogStore, draws: Draws): void {
  const { keys } = store.stats();
  if (keys !== draws.keys) throw new Error(`the store has ${keys} keys instead of ${draws.keys}`);
  for (const key of draws.byteKeys.slice(0, BATCH_PUTS)) {
    const value = store.getSync(key);
    if (value === undefined || !draws.values.some((one) => Buffer.compare(one, value) === 0)) {
      throw new Error('a record in the store has a wrong value');
    }
  }
}
