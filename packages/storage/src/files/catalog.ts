import type { HintFileHeader } from '../hint-files/hint-file-format.js';

/** A complete file of records with a hint file. */
export interface SealedFile {
  readonly id: number;
  /** `log`: a segment of the log. `sorted`: an output of compaction, sorted by key. */
  readonly kind: 'log' | 'sorted';
  /**
   * The sorted run of the file. Sorted tables of one run have disjoint keys. 0 for log segments.
   */
  readonly run: number;
  readonly header: HintFileHeader;
}

/** A file that compaction has replaced. A read-only store may never have seen its hint file. */
export interface RetiredFile {
  readonly id: number;
  readonly header: Pick<HintFileHeader, 'segmentBytes' | 'blocks'>;
}

/** Keeps all files that were in use when it was taken from being deleted. */
export interface Hold {
  /** The sealed files that were in use, ordered by id. */
  readonly files: readonly SealedFile[];
  /** Idempotent. */
  release(): void;
}

interface Holder {
  /** The highest file id at that time. */
  readonly lastId: number;
  /** Number of the last change of the catalog before the hold. */
  readonly change: number;
}

interface Retired {
  readonly file: RetiredFile;
  /** Number of the change that removed the file. */
  readonly change: number;
}

export interface CatalogComponents {
  /** Returns the highest file id in use. */
  readonly lastId: () => number;
  /** Asks for the release of holds that are kept only for later reads. */
  readonly releaseIdle: () => void;
  /** Called when nothing uses the file any more and it can be deleted. */
  readonly free: (file: RetiredFile) => void;
}

/**
 * The sealed files of a store. Files that compaction has replaced stay until no reader holds them.
 *
 * A hold keeps only the files that existed when it was taken. So a snapshot that is held for a day
 * keeps one old copy of the data, and not every version of that day.
 */
export class Catalog {
  readonly #components: CatalogComponents;
  readonly #holders = new Set<Holder>();
  #files: readonly SealedFile[] = [];
  #retired: readonly Retired[] = [];
  /** The ids of the inputs and the outputs of the running compaction. */
  #copying: { readonly inputs: ReadonlySet<number>; readonly outputs: Set<number> } | undefined;
  #originals: readonly SealedFile[] | undefined;
  #changes = 0;
  #onUnheld: (() => void) | undefined;

  constructor(components: CatalogComponents) {
    this.#components = components;
  }

  /** The files in use, ordered by id. Each change creates a new array. */
  get files(): readonly SealedFile[] {
    return this.#files;
  }

  /**
   * The files without the outputs of the running compaction, whose inputs have the same records.
   * Range scans would otherwise search and cache these keys twice.
   */
  get originals(): readonly SealedFile[] {
    this.#originals ??= this.#files.filter(({ id }) => this.#copying?.outputs.has(id) !== true);
    return this.#originals;
  }

  /** A hold of this moment keeps the files up to this id. */
  get lastId(): number {
    return this.#components.lastId();
  }

  /** Whether the file is needed in `originals`, even if the key index has left it. */
  isCopied(id: number): boolean {
    return this.#copying?.inputs.has(id) === true;
  }

  /** Runs a compaction that adds its outputs with `addCopy`. It must not remove its inputs. */
  async whileCopying<T>(inputs: readonly { id: number }[], copy: () => Promise<T>): Promise<T> {
    this.#copying = { inputs: new Set(inputs.map(({ id }) => id)), outputs: new Set() };
    try {
      return await copy();
    } finally {
      this.#copying = undefined;
      this.#originals = undefined;
      this.#components.releaseIdle();
    }
  }

  addCopy(file: SealedFile): void {
    this.#copying?.outputs.add(file.id);
    this.change([file]);
  }

  /** Size of the replaced files that are still held. */
  get pinnedBytes(): number {
    return this.#retired.reduce((sum, { file }) => sum + file.header.segmentBytes, 0);
  }

  hold(): Hold {
    const holder = { lastId: this.#components.lastId(), change: this.#changes };
    this.#holders.add(holder);
    return {
      files: this.#files,
      release: () => {
        if (!this.#holders.delete(holder)) return;
        this.#freeUnheld();
        if (this.#holders.size === 0) this.#onUnheld?.();
      },
    };
  }

  /** Returns a function that tells whether a hold of this moment keeps a replaced file. */
  watchPins(): () => boolean {
    const holders = [{ lastId: this.#components.lastId(), change: this.#changes }];
    return () => this.#retired.some((retired) => this.#isHeld(retired, holders));
  }

  /** Calls `listener` as soon as nothing holds files any more. */
  whenUnheld(listener: () => void): void {
    this.#components.releaseIdle();
    this.#onUnheld = listener;
    if (this.#holders.size === 0) listener();
  }

  /** Adds and removes files in one step. */
  change(added: readonly SealedFile[], retired: ReadonlySet<RetiredFile> = new Set()): void {
    this.#components.releaseIdle();
    this.#originals = undefined;
    this.#changes++;
    const files =
      retired.size === 0 ? this.#files : this.#files.filter((file) => !retired.has(file));
    this.#files = merged(
      files,
      [...added].sort((a, b) => a.id - b.id),
    );
    const out = [...retired].map((file) => ({ file, change: this.#changes }));
    this.#retired = [...this.#retired, ...out];
    this.#freeUnheld();
  }

  #freeUnheld(): void {
    if (this.#retired.length === 0) return;
    const unheld = new Set(this.#retired.filter((retired) => !this.#isHeld(retired)));
    if (unheld.size === 0) return;
    this.#retired = this.#retired.filter((retired) => !unheld.has(retired));
    for (const { file } of unheld) this.#components.free(file);
  }

  #isHeld({ file, change }: Retired, holders: Iterable<Holder> = this.#holders): boolean {
    for (const holder of holders) {
      if (file.id <= holder.lastId && change > holder.change) return true;
    }
    return false;
  }
}

/**
 * Merges two lists that are ordered by id. There can be thousands of files and frequent changes.
 */
function merged(files: readonly SealedFile[], added: readonly SealedFile[]): SealedFile[] {
  const all: SealedFile[] = [];
  let next = 0;
  for (const file of files) {
    while (next < added.length && added[next]!.id < file.id) all.push(added[next++]!);
    all.push(file);
  }
  all.push(...added.slice(next));
  return all;
}
