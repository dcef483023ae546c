import assert from 'node:assert';
import { dirname, join } from 'node:path';
import { type Clock, DleError, SeededRandom } from '@dle/common';
import { INDEX_FILE_NAME } from '../files/index-file-format.js';
import { offsetOf, slotOf } from '../key-index/position.js';
import type { KeyCounter } from '../keyspace/key-applier.js';
import { LEAST_SAVED } from '../shared/limits.js';
import { LogStore } from '../store/log-store.js';
import { partsOf } from '../store/node-parts.js';
import type { StoreParts } from '../store/store-parts.js';
import { MemVfs } from '../testing/mem-vfs.js';

/** This clock needs no event loop, which stands still in a test on virtual time. */
const CLOCK: Clock = {
  now: () => 0,
  setTimer: () => () => {},
  defer: (work) => queueMicrotask(work),
};

/** Compares the key index that a store loads from its index file with the one that it rebuilds. */
export class IndexComparison {
  readonly #directory: string;
  readonly #files: ReadonlyMap<string, Uint8Array>;

  /** Lets stores of any size save their index, until the returned function is called. */
  static saveAlways(): () => void {
    const { keys } = LEAST_SAVED;
    LEAST_SAVED.keys = 0;
    return () => void Object.assign(LEAST_SAVED, { keys });
  }

  /** Copies the files of a store that is not open, if it has an index file. */
  constructor(vfs: MemVfs, directory: string) {
    const paths = vfs.exists(join(directory, INDEX_FILE_NAME)) ? vfs.paths : [];
    const own = paths.filter((path) => dirname(path) === directory);
    this.#directory = directory;
    this.#files = new Map(own.map((path) => [path, vfs.contentOf(path)]));
  }

  /**
   * Opens the copy with and without the index file, and rejects unless the states or the errors are
   * equal. Resolves with whether the file was loaded. Only a replicated store has `newCounter`.
   */
  async run(newCounter?: () => KeyCounter): Promise<boolean> {
    if (this.#files.size === 0) return false;
    const saved = await this.#open(newCounter?.());
    const rebuilt = await this.#open(newCounter?.(), join(this.#directory, INDEX_FILE_NAME));
    // A start that meets a damaged record cannot tell which key it has.
    if (!rebuilt.hasMetDamage) assert.deepStrictEqual(saved.state, rebuilt.state);
    return saved.wasLoaded;
  }

  async #open(counter: KeyCounter | undefined, without?: string) {
    const machine = { clock: CLOCK, random: new SeededRandom(1) };
    const vfs = new MemVfs(machine);
    for (const [path, bytes] of this.#files) {
      if (path !== without) vfs.createSync(path).writeSync([bytes], 0);
    }
    const options = { replicated: counter !== undefined, segmentSize: 4_096 };
    const opening = LogStore.open(this.#directory, options, {
      ...machine,
      vfs,
      ...(counter && { counter }),
    });
    const store = await opening.catch((thrown) => DleError.from(thrown));
    if (store instanceof DleError) return { state: store.message, wasLoaded: false };
    const parts = partsOf(store) as StoreParts;
    const { hasMetDamage } = parts.keys.segments;
    const state = { ...stateOf(parts), counter: { ...counter } };
    await store.close();
    return { state, hasMetDamage, wasLoaded: parts.indexFile.wasLoaded };
  }
}

function stateOf({ keys: { index, slots, live, space }, catalog, hintFiles }: StoreParts) {
  const records = Array.from(
    index.positions(),
    (position) => `${slots.segmentAt(slotOf(position))}:${offsetOf(position)}`,
  );
  return {
    records: records.sort(),
    live: [live.total, ...catalog.files.map(({ id }) => live.liveOf(slots.slotOf(id)))],
    applied: [space.appliedIndex, space.end],
    clears: space.clears.all,
    damagedHintFiles: hintFiles.counters.damaged,
  };
}
