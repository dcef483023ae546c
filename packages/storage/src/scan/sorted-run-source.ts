import type { KeyBlock } from '../hint-files/key-block.js';
import type { Lookup } from '../native/lookup.js';
import { lastWhere } from './fences.js';
import type { HintFileSource } from './hint-file-source.js';
import { KeySource } from './key-source.js';
import type { ScanTask } from './task.js';

/**
 * The sorted tables of a run as one source. Their keys are disjoint and ascend with the segment
 * ids.
 */
export class SortedRunSource extends KeySource {
  readonly count: number = 0;
  readonly lastIndex: number = 0;
  readonly #files: readonly HintFileSource[];
  /** Number of the first block of each file. */
  readonly #starts: number[] = [];
  #unprepared: readonly HintFileSource[];
  #table: ArrayBuffer | undefined;

  /** `files` must be sorted by id. */
  constructor(files: readonly HintFileSource[]) {
    super();
    this.#files = files;
    this.#unprepared = files;
    for (const file of files) {
      this.#starts.push(this.count);
      this.count += file.count;
      this.lastIndex = Math.max(this.lastIndex, file.lastIndex);
    }
  }

  override preparations(): ScanTask<void>[] {
    this.#unprepared = this.#unprepared.filter(({ fences }) => fences === undefined);
    return this.#unprepared.flatMap((file) => file.preparations());
  }

  load(number: number, last: number): ScanTask<readonly KeyBlock[]> {
    const place = this.#placeOf(number);
    const start = this.#starts[place]!;
    const file = this.#files[place]!;
    const end = Math.min(Math.max(last, start), start + file.count - 1);
    return file.load(number - start, end - start);
  }

  cached(number: number): KeyBlock | undefined {
    const place = this.#placeOf(number);
    return this.#files[place]!.cached(number - this.#starts[place]!);
  }

  findCached(key: Uint8Array, reverse: boolean): number {
    const files = this.#files;
    const place = lastWhere(files.length, (at) => files[at]!.fences!.compare(0, key) <= 0);
    return this.#starts[place]! + files[place]!.findCached(key, reverse);
  }

  table(lookup: Lookup): ArrayBuffer {
    this.#table ??= lookup.tableOfFiles(lookup.listTables(this.#files.map((file) => file.table())));
    return this.#table;
  }

  #placeOf(number: number): number {
    return lastWhere(this.#starts.length, (at) => this.#starts[at]! <= number);
  }
}
