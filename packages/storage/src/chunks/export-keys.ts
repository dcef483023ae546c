import { compareBytes } from '@dle/common';
import { CandidateBatch, candidateMerge } from '../compaction/candidate-batch.js';
import { DONE, type HintFileMerge } from '../hint-files/key-merge.js';
import type { Clear } from '../log/clears.js';
import { clearedAt } from '../scan/cleared-parts.js';
import type { KeySource } from '../scan/key-source.js';
import type { ScanTask, ScanWait } from '../scan/task.js';

/** The number of keys that are merged without a pause. */
const BATCH = 2_048;
/** An export does not use the hashes that the merge computes. */
const ANY_SEED = { low: 0, high: 0 };

export type BlockSource = Pick<KeySource, 'count' | 'find' | 'load'>;

/** Finds the newest put of each key after a given one, in key order and a batch at a time. */
export class ExportKeys {
  readonly batch: CandidateBatch = new CandidateBatch();
  /** The places in `batch` of the puts that the caller has not taken yet. */
  places: Uint32Array = new Uint32Array(0);
  readonly #sources: readonly BlockSource[];
  readonly #clears: readonly Clear[];
  readonly #merge: HintFileMerge;
  /** The number of the next block of each source. */
  readonly #nextBlocks: number[] = [];
  /** Keys up to this one are left out. Undefined as soon as the merge has passed it. */
  #after: Uint8Array | undefined;
  #isDone = false;

  constructor(sources: readonly BlockSource[], clears: readonly Clear[], after?: Uint8Array) {
    this.#sources = sources;
    this.#clears = clears;
    this.#after = after;
    this.#merge = candidateMerge(sources.length, ANY_SEED, () => this.batch);
  }

  /** Refills `places` if it is empty. Returns false if no put is left. */
  *hasMore(pause: ScanWait): ScanTask<boolean> {
    for (let source = this.#nextBlocks.length; source < this.#sources.length; source++) {
      const after = this.#after;
      this.#nextBlocks.push(after === undefined ? 0 : yield* this.#sources[source]!.find(after));
      yield* this.#fill(source);
    }
    while (this.places.length === 0 && !this.#isDone) {
      yield pause;
      this.batch.clear();
      while (this.batch.count < BATCH && !this.#isDone) {
        const source = this.#merge.run();
        if (source === DONE) this.#isDone = true;
        else yield* this.#fill(source);
      }
      this.places = this.#wantedPlaces();
    }
    return this.places.length > 0;
  }

  *#fill(source: number): ScanTask<void> {
    const number = this.#nextBlocks[source]!++;
    if (number >= this.#sources[source]!.count) return;
    const [block] = yield* this.#sources[source]!.load(number, number);
    this.#merge.fill(source, block!);
  }

  #wantedPlaces(): Uint32Array {
    const { batch } = this;
    let from = 0;
    while (this.#after !== undefined && from < batch.count) {
      if (compareBytes(batch.keyAt(from), this.#after) <= 0) from++;
      else this.#after = undefined;
    }
    const puts = batch.putPlaces(from);
    if (this.#clears.length === 0) return puts;
    return puts.filter((at) => batch.indexAt(at) >= clearedAt(this.#clears, batch.keyAt(at)));
  }
}
