import { DleError } from '@dle/common';
import type { Hold, SealedFile } from '../files/catalog.js';
import type { Clear } from '../log/clears.js';
import type { Extent } from '../log/dead-extents.js';
import type { KeySource, SealedSource } from './key-source.js';
import type { ScanTask } from './task.js';
import type { Snapshot } from './types.js';
import type { UnindexedPart } from './unindexed-files.js';

/** The files of a view as plain data, with which another thread can read it. */
export interface ViewFiles {
  readonly directory: string;
  readonly sealed: readonly SealedFile[];
  /** The segments without a key file, each with the end of its applied records. */
  readonly unindexed: readonly (Pick<SealedFile, 'id' | 'kind'> & { readonly end: number })[];
  /** The positions of replaced entries, by segment. */
  readonly dead: ReadonlyMap<number, readonly Extent[]>;
  readonly clears: readonly Clear[];
}

/** The key sources of a view. Views share them if there was no write in between. */
export class ViewSources {
  /** Sources of the sealed files. */
  readonly sealed: readonly SealedSource[];
  /** The applied parts of the segments without a key file. */
  readonly unindexed: readonly UnindexedPart[];
  readonly clears: readonly Clear[];
  /**
   * The sealed files that were not spent at this moment. A node keeps hundreds of spent segments
   * for its peers, and each may have an old record of every key in a range.
   */
  readonly #unspent: readonly SealedSource[];
  #all: readonly KeySource[] | undefined;

  /** The arguments must be the current state of the store. */
  constructor(
    sealed: readonly SealedSource[],
    unindexed: readonly UnindexedPart[],
    clears: readonly Clear[],
  ) {
    this.sealed = sealed;
    this.unindexed = unindexed;
    this.clears = clears;
    this.#unspent = sealed.filter(({ isSpent }) => !isSpent);
  }

  /** Whether these sources contain the same keys. */
  isSame(
    sealed: readonly SealedSource[],
    unindexed: readonly UnindexedPart[],
    clears: readonly Clear[],
  ): boolean {
    if (sealed !== this.sealed || clears !== this.clears) return false;
    if (unindexed.length !== this.unindexed.length) return false;
    return unindexed.every(({ prefix }, place) => prefix === this.unindexed[place]!.prefix);
  }

  /**
   * Returns the sources that may hold records from `index` on. Throws `DLE_CORRUPT`,
   * `DLE_FORMAT`, `DLE_IO`.
   */
  *since(index: number): ScanTask<readonly KeySource[]> {
    if (index > 0) return yield* this.#select(this.#unspent, (lastIndex) => lastIndex >= index);
    this.#all ??= yield* this.#select(this.#unspent, () => true);
    return this.#all;
  }

  /** Returns the sources that hold only records from before `clearedAt`. Throws as `since` does. */
  before(clearedAt: number): ScanTask<readonly KeySource[]> {
    return this.#select(this.sealed, (lastIndex) => lastIndex < clearedAt);
  }

  *#select(
    sealed: readonly SealedSource[],
    isWanted: (lastIndex: number) => boolean,
  ): ScanTask<readonly KeySource[]> {
    const found: KeySource[] = sealed.filter(({ lastIndex }) => isWanted(lastIndex));
    for (const { file, prefix, lastIndex } of this.unindexed) {
      if (!isWanted(lastIndex)) continue;
      for (const run of yield* file.runsOf(prefix)) if (isWanted(run.lastIndex)) found.push(run);
    }
    return found;
  }
}

/**
 * The state of the store at one moment. It counts its users and keeps the files until the last user
 * releases it.
 */
export class View {
  /** Index of the last log entry in the view. */
  readonly index: number;
  readonly sources: ViewSources;
  readonly #hold: Hold;
  readonly #onReleased: (view: View) => void;
  #users = 1;

  constructor(index: number, sources: ViewSources, hold: Hold, onReleased: (view: View) => void) {
    this.index = index;
    this.sources = sources;
    this.#hold = hold;
    this.#onReleased = onReleased;
  }

  /** Adds a user, which must call `release`. */
  retain(): View {
    this.#users++;
    return this;
  }

  release(): void {
    if (this.#users === 0 || --this.#users > 0) return;
    this.#free();
  }

  /** Releases the view for all users, because the store is being closed. */
  end(): void {
    if (this.#users === 0) return;
    this.#users = 0;
    this.#free();
  }

  #free(): void {
    this.#hold.release();
    for (const { file, prefix } of this.sources.unindexed) file.release(prefix);
    this.#onReleased(this);
  }
}

/** A snapshot that the application has taken with `store.snapshot()`. */
export class StoreSnapshot implements Snapshot {
  readonly index: number;
  readonly #onClose: (snapshot: StoreSnapshot) => void;
  #view: View | undefined;

  constructor(view: View, onClose: (snapshot: StoreSnapshot) => void) {
    this.index = view.index;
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
