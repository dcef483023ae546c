import { DleError } from '@dle/common';
import type { Hold, SealedFile } from '../files/catalog.js';
import type { Clear } from '../log/clears.js';
import type { Extent } from '../log/dead-extents.js';
import type { KeySource, SourceList } from './key-source.js';
import { runAll, type ScanTask, type ScanWait } from './task.js';
import type { Snapshot } from './types.js';
import type { UnindexedPart } from './unindexed-files.js';

/** The files of a view as plain data, with which another thread can read it. */
export interface ViewFiles {
  readonly directory: string;
  readonly sealed: readonly SealedFile[];
  /** The segments without a hint file, each with the end of its applied records. */
  readonly unindexed: readonly (Pick<SealedFile, 'id' | 'kind'> & { readonly end: number })[];
  /** The positions of replaced entries, by segment. */
  readonly dead: ReadonlyMap<number, readonly Extent[]>;
  readonly clears: readonly Clear[];
}

/** The state of the store at one moment. */
export interface ViewState {
  /** Index of the last log entry in the view. */
  readonly index: number;
  readonly hold: Hold;
  /** The id of the last file that `hold` keeps. */
  readonly lastId: number;
  /** Sources of the sealed files. */
  readonly sealed: readonly KeySource[];
  /** The applied parts of the segments without a hint file. */
  readonly unindexed: readonly UnindexedPart[];
  readonly clears: readonly Clear[];
}

/** The key sources of a view. Tasks throw `DLE_CORRUPT`, `DLE_FORMAT`, `DLE_IO`. */
export class ViewSources {
  readonly index: number;
  readonly clears: readonly Clear[];
  readonly state: ViewState;
  readonly #pause: ScanWait;
  /**
   * The sealed files that were not spent at this moment. A node keeps hundreds of spent segments
   * for its peers, and each may have an old record of every key in a range.
   */
  readonly #unspent: readonly KeySource[];
  /** The result of `since(0)`, once it is known. */
  all: SourceList | undefined;

  /** `state` must be the current one. */
  constructor(state: ViewState, pause: ScanWait) {
    this.index = state.index;
    this.clears = state.clears;
    this.state = state;
    this.#pause = pause;
    this.#unspent = state.sealed.filter(({ isSpent }) => !isSpent);
  }

  /** Returns the sources that may hold records from `index` on. */
  *since(index: number): ScanTask<SourceList> {
    if (index > 0) return yield* this.#select(this.#unspent, (lastIndex) => lastIndex >= index);
    this.all ??= yield* this.#select(this.#unspent, () => true);
    return this.all;
  }

  /** Returns the sources that hold only records from before `clearedAt`. */
  before(clearedAt: number): ScanTask<SourceList> {
    return this.#select(this.state.sealed, (lastIndex) => lastIndex < clearedAt);
  }

  *#select(
    sealed: readonly KeySource[],
    isWanted: (lastIndex: number) => boolean,
  ): ScanTask<SourceList> {
    const sources = sealed.filter(({ lastIndex }) => isWanted(lastIndex));
    const preparations: ScanTask<void>[] = [];
    for (const source of sources) for (const task of source.preparations()) preparations.push(task);
    yield* runAll(preparations, this.#pause);
    for (const { file, prefix, lastIndex } of this.state.unindexed) {
      if (!isWanted(lastIndex)) continue;
      for (const run of yield* file.runsOf(prefix)) if (isWanted(run.lastIndex)) sources.push(run);
    }
    return { sources, tables: undefined };
  }
}

/**
 * The right to read one state of the store, which all reads between two changes share. The files
 * stay until the last user releases it, or until it is garbage-collected. So only users may refer
 * to it.
 */
export class View {
  readonly sources: ViewSources;
  readonly #onReleased: (sources: ViewSources) => void;
  #users = 1;

  constructor(sources: ViewSources, onReleased: (sources: ViewSources) => void) {
    this.sources = sources;
    this.#onReleased = onReleased;
  }

  /** Adds a user, which must call `release`. */
  retain(): View {
    this.#users++;
    return this;
  }

  release(): void {
    if (--this.#users === 0) this.#onReleased(this.sources);
  }
}

/** A snapshot that the application has taken with `store.snapshot()`. */
export class StoreSnapshot implements Snapshot {
  readonly index: number;
  readonly #onClose: (snapshot: StoreSnapshot) => void;
  #view: View | undefined;

  constructor(view: View, onClose: (snapshot: StoreSnapshot) => void) {
    this.index = view.sources.index;
    this.#view = view;
    this.#onClose = onClose;
  }

  get isClosed(): boolean {
    return this.#view === undefined;
  }

  /** Throws `DLE_CLOSED`. */
  get view(): View {
    if (this.#view === undefined) throw new DleError('DLE_CLOSED', 'the snapshot is closed');
    return this.#view;
  }

  close(): void {
    const view = this.#view;
    if (view === undefined) return;
    this.#view = undefined;
    this.#onClose(this);
    view.release();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }
}
