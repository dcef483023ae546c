import { DleError } from '@dle/common';
import type { Background } from '../background/background.js';
import type { CountedChunk } from '../chunks/chunk.js';
import type { ExportedChunk, WantedChunk } from '../chunks/chunk-exporter.js';
import type { ChunkJob } from '../chunks/chunk-jobs.js';
import type { DamageList } from '../files/damage.js';
import type { LongReads } from '../files/long-reads.js';
import type { RangeScans } from '../scan/range-scans.js';
import type { StoreIterator } from '../scan/store-iterator.js';
import type { Snapshot } from '../scan/types.js';
import { copyOf } from '../shared/bytes.js';
import type { KeySnapshot, Pair, StoredBytes } from '../shared/types.js';

/**
 * The state of a replicated store at one log index, for another node. Writes and compaction
 * continue meanwhile. Creating it copies nothing. Until it is closed, files that compaction has
 * replaced stay on the disk. If a full disk needs their space, the export closes, and its reads
 * reject with `DLE_CURSOR_LOST`.
 *
 * @internal
 */
export interface SnapshotExport {
  /** Index and term of the last entry in the snapshot. */
  readonly index: number;
  readonly term: number;
  /** The `state` that was passed to `exportSnapshot`. */
  readonly state: Uint8Array;
  /** Approximate size of all records in the chunks, which are not compressed. */
  readonly bytes: number;
  /** Their size in the files of this store. */
  readonly storedBytes?: number;
  /**
   * Returns the records after the key `after`, or the first ones: as many as fit into `maxBytes`,
   * but at least one. Chunks can be read in any order, and again, but consecutive ones are fastest.
   * Rejects with `DLE_CLOSED`, `DLE_CORRUPT`, `DLE_FORMAT`, `DLE_IO`, `DLE_INVALID_ARGUMENT`.
   */
  read(after: Uint8Array | undefined, maxBytes: number): Promise<CountedChunk>;
  /** Calls `read` with the exported state, for other reads of the store. Rejects as `read` does. */
  within<T>(read: (snapshot: Snapshot) => Promise<T>): Promise<T>;
  /** Releases the files. Idempotent. */
  close(): void;
}

type ExportFacts = Omit<SnapshotExport, 'read' | 'within' | 'close'>;

export interface ExportComponents {
  readonly ordered: RangeScans;
  readonly background: Background;
  readonly damages: DamageList;
  readonly compactor: { readonly longReads: LongReads };
}

export class StoreSnapshotExport implements SnapshotExport {
  readonly index: number;
  readonly term: number;
  readonly state: Uint8Array;
  readonly bytes: number;
  readonly storedBytes: number;
  readonly #components: ExportComponents;
  readonly #snapshot: Snapshot;
  readonly #job: ChunkJob<WantedChunk, ExportedChunk>;
  readonly #leave: () => void;
  #hasCopies = false;
  #failure: DleError | undefined;

  /** Exports the current state of the store. */
  constructor(
    components: ExportComponents,
    { index, term, state, bytes, storedBytes }: Required<ExportFacts>,
  ) {
    this.index = index;
    this.term = term;
    this.state = state;
    this.bytes = bytes;
    this.storedBytes = storedBytes;
    const { snapshot, files } = components.ordered.snapshotWithFiles();
    const parts = [...files.sealed.map(({ header }) => header), ...files.unindexed];
    const fileBytes = parts.reduce((sum, { end }) => sum + end, 0);
    this.#components = components;
    this.#snapshot = snapshot;
    this.#job = components.background.openChunkJob({ export: files }, fileBytes);
    this.#leave = components.compactor.longReads.add({
      kind: 'backup or snapshot',
      hasCopies: () => this.#hasCopies,
      end: (error) => {
        this.#failure = error;
        this.close();
      },
    });
  }

  async read(after: Uint8Array | undefined, maxBytes: number): Promise<CountedChunk> {
    if (!Number.isSafeInteger(maxBytes) || maxBytes < 1) {
      const message = `the size of a chunk must be a positive integer, not ${String(maxBytes)}`;
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    const { ordered, damages } = this.#components;
    const read = () => this.#job.call({ after: after && copyOf(after), maxBytes });
    const { damage, hasCopies, ...chunk } = await this.within((snapshot) =>
      ordered.keepFiles(snapshot, read),
    );
    this.#hasCopies = hasCopies;
    for (const found of damage) damages.add(found);
    return { ...chunk, after };
  }

  within<T>(read: (snapshot: Snapshot) => Promise<T>): Promise<T> {
    return read(this.#snapshot).catch((thrown: unknown) => {
      throw this.#failure ?? thrown;
    });
  }

  close(): void {
    void this.#job.close();
    this.#snapshot.close();
    this.#leave();
  }
}

/** Reads all pairs of a store, as they were when the iterator was made. */
export class StoreKeySnapshot implements KeySnapshot {
  readonly index: number;
  readonly size: number;
  readonly #iterator: StoreIterator<[StoredBytes, StoredBytes]>;

  /** Closes `iterator` when it is closed itself. */
  constructor(
    iterator: StoreIterator<[StoredBytes, StoredBytes]>,
    { appliedIndex, size }: { readonly appliedIndex: number; readonly size: number },
  ) {
    this.#iterator = iterator;
    this.index = appliedIndex;
    this.size = size;
  }

  next(maxBytes: number): Pair<StoredBytes>[] {
    const pairs: Pair<StoredBytes>[] = [];
    let bytes = 0;
    do {
      const [pair] = this.#iterator.nextvSync(1);
      if (pair === undefined) break;
      const [key, value] = pair;
      pairs.push({ key, value });
      bytes += key.length + value.length;
    } while (bytes < maxBytes);
    return pairs;
  }

  close(): void {
    void this.#iterator.close();
  }
}
