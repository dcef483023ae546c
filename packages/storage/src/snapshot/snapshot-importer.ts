import { DleError, isDleError, systemClock } from '@dle/common';
import { TaskQueue } from '@dle/common/internal';
import { Background } from '../background/background.js';
import { isSameStart, type SnapshotChunk } from '../chunks/chunk.js';
import { type ImportState, refused, type StagingProgress } from '../chunks/chunk-importer.js';
import type { ChunkJob } from '../chunks/chunk-jobs.js';
import type { Floor } from '../files/log-floor.js';
import { completeStore, FIRST_SORTED_TABLE } from '../files/sorted-store.js';
import { encodeLocalState, LocalState } from '../log/local-state.js';
import { copyOf } from '../shared/bytes.js';
import { DEFAULT_SEGMENT_BYTES, MAX_FLOOR_STATE_BYTES } from '../shared/limits.js';
import type { Vfs, VfsLock } from '../vfs/vfs.js';
import {
  awaitsInstall,
  beginInstall,
  clearStaging,
  newProgress,
  readProgress,
  stagingOf,
  writeProgress,
} from './staging.js';

/** @internal */
export interface ImportOptions {
  /** Id of the store in the directory, which the snapshot will replace. */
  readonly storeId: string;
  /** Index, term and state of the snapshot, as in its export. */
  readonly floor: Floor;
  /**
   * Size of the segments in bytes. After a crash, the import continues after the last complete
   * one. Default 64 MiB.
   */
  readonly segmentSize?: number;
  /** Whether to compress the segments, as the option `compression` of `open`. Default false. */
  readonly compression?: boolean;
}

/**
 * Receives the chunks of a snapshot, in order, and writes them to a directory inside that of a
 * store. The store can be open and in use meanwhile. Complete segments survive a crash: a new
 * import for the same floor continues after them.
 *
 * @internal
 */
export class SnapshotImporter {
  readonly #vfs: Vfs;
  readonly #directory: string;
  readonly #options: Required<ImportOptions>;
  readonly #lock: VfsLock;
  /** The part that is durable. */
  #progress: StagingProgress;
  readonly #background: Background;
  /** Writes the segments after the durable part. */
  #job: ChunkJob<SnapshotChunk, ImportState> | undefined;
  #unwrittenBytes = 0;
  #after: Uint8Array | undefined;
  #closed = false;
  /** Settles when all earlier calls are complete. */
  readonly #calls = new TaskQueue();

  /** Implements `LogStore.beginImport`. */
  static async begin(
    vfs: Vfs,
    directory: string,
    options: ImportOptions,
  ): Promise<SnapshotImporter> {
    const { storeId, floor, segmentSize = DEFAULT_SEGMENT_BYTES, compression = false } = options;
    checkFloor(floor);
    if (!/^[0-9a-f]{32}$/.test(storeId)) throw refused(`${storeId} is not the id of a store`);
    await vfs.makeDirectory(directory);
    const staging = stagingOf(directory);
    await vfs.makeDirectory(staging);
    const lock = await vfs.lock(staging);
    try {
      if (await awaitsInstall(vfs, directory)) {
        throw refused(`${directory} holds a snapshot that must be installed first: open the store`);
      }
      const fresh = newProgress(storeId, floor);
      const found = await readProgress(vfs, staging, fresh);
      await clearStaging(vfs, staging, found);
      if (found === undefined) await writeProgress(vfs, staging, fresh);
      const all = { storeId, floor, segmentSize, compression };
      return new SnapshotImporter(vfs, directory, all, { lock, progress: found ?? fresh });
    } catch (thrown) {
      await lock.release();
      throw thrown;
    }
  }

  private constructor(
    vfs: Vfs,
    directory: string,
    options: Required<ImportOptions>,
    { lock, progress }: { readonly lock: VfsLock; readonly progress: StagingProgress },
  ) {
    this.#vfs = vfs;
    this.#directory = directory;
    this.#options = options;
    this.#lock = lock;
    this.#background = new Background({ vfs, clock: systemClock }, this.#staging);
    this.#progress = progress;
    this.#after = lastKeyOf(progress);
  }

  /** The next chunk must begin after this key. Undefined if it must be the first chunk. */
  get after(): Uint8Array | undefined {
    return this.#after;
  }

  /** Whether all chunks have been received, so that `finish` can be called. */
  get isComplete(): boolean {
    return this.#progress.complete;
  }

  /** Estimated bytes that were received and are not written yet. They still need disk space. */
  get unwrittenBytes(): number {
    return this.#unwrittenBytes;
  }

  /**
   * Adds the next chunk. Verifies all its records first. Rejects with `DLE_INVALID_ARGUMENT` if it
   * does not continue at `after`, and with `DLE_CORRUPT` or `DLE_FORMAT`; then nothing has
   * changed. After `DLE_DISK_FULL`, `DLE_IO` or a crash, continue from the current value of
   * `after`.
   */
  async write({ after, records, next }: SnapshotChunk): Promise<void> {
    // The caller may reuse or transfer its memory before everything is written.
    const chunk = {
      after: after && copyOf(after),
      records: copyOf(records),
      next: next && copyOf(next),
    };
    return this.#calls.run(() => this.#write(chunk));
  }

  /**
   * Ends the import. The next `LogStore.open` replaces the store in the directory by the snapshot
   * with `localStates`. Close the store first, so that its local states cannot change, and pass
   * what `log.localStates()` returned. Rejects with `DLE_LOCKED`, `DLE_INVALID_ARGUMENT` (not
   * complete, or too much local state), `DLE_DISK_FULL`, `DLE_IO`; then the store is unchanged, and
   * `finish` can be retried.
   */
  finish(localStates: ReadonlyMap<string, Uint8Array>): Promise<void> {
    return this.#calls.run(() => this.#finish(localStates));
  }

  /** Pauses the import. A new import for the same floor continues it. Idempotent. */
  close(): Promise<void> {
    return this.#end(async () => undefined);
  }

  /** Ends the import and removes its files. */
  abandon(): Promise<void> {
    return this.#end(() => clearStaging(this.#vfs, this.#staging));
  }

  get #staging(): string {
    return stagingOf(this.#directory);
  }

  #end(last: () => Promise<void>): Promise<void> {
    return this.#calls.run(async () => {
      if (this.#closed) return;
      this.#closed = true;
      try {
        await this.#endJob();
        await this.#background.close();
        await last();
      } finally {
        await this.#lock.release();
      }
    });
  }

  #checkOpen(): void {
    if (this.#closed) throw new DleError('DLE_CLOSED', 'the import has ended');
  }

  async #write(chunk: SnapshotChunk): Promise<void> {
    this.#checkOpen();
    this.#checkStart(chunk.after);
    this.#job ??= await this.#beginJob(chunk);
    try {
      const { progress, after, unwrittenBytes } = await this.#job.call(chunk);
      this.#after = after;
      this.#unwrittenBytes = unwrittenBytes;
      if (progress.segments === this.#progress.segments && !progress.complete) return;
      // From here on, the files must stay: the marker may list them even if writing it fails.
      this.#progress = progress;
      await writeProgress(this.#vfs, this.#staging, progress);
    } catch (thrown) {
      const isRefused = isDleError(thrown, 'DLE_INVALID_ARGUMENT', 'DLE_CORRUPT', 'DLE_FORMAT');
      if (!isRefused) await this.#endJob();
      throw thrown;
    }
  }

  #checkStart(after: Uint8Array | undefined): void {
    if (this.isComplete) throw refused('all chunks of the snapshot have been received');
    if (isSameStart(after, this.#after)) return;
    throw refused(`the chunk begins ${startAt(after)} instead of ${startAt(this.#after)}`);
  }

  async #beginJob({ records, next }: SnapshotChunk): Promise<ChunkJob<SnapshotChunk, ImportState>> {
    const [staging, progress] = [this.#staging, this.#progress];
    // A job that has failed may have left segments that the marker does not list.
    await clearStaging(this.#vfs, staging, progress);
    const order = {
      firstId: FIRST_SORTED_TABLE,
      run: 1,
      staging,
      progress,
      segmentSize: this.#options.segmentSize,
      compresses: this.#options.compression,
    };
    const bytes = next === undefined ? records.length : Number.POSITIVE_INFINITY;
    return this.#background.openChunkJob({ import: order }, bytes);
  }

  /** Goes back to the durable part. The rest must be received again. */
  async #endJob(): Promise<void> {
    const job = this.#job;
    this.#job = undefined;
    this.#after = lastKeyOf(this.#progress);
    this.#unwrittenBytes = 0;
    await job?.close();
  }

  async #finish(localStates: ReadonlyMap<string, Uint8Array>): Promise<void> {
    this.#checkOpen();
    if (!this.isComplete) throw refused('some chunks of the snapshot have not been received yet');
    await this.#background.close();
    const localState = new LocalState();
    for (const [key, value] of localStates) {
      const record = encodeLocalState(key, value);
      localState.checkSize(key, record);
      localState.set(key, record);
    }
    const { storeId, floor } = this.#options;
    const { segments } = this.#progress;
    const lock = await this.#vfs.lock(this.#directory);
    try {
      // An earlier call may have failed and left files.
      await clearStaging(this.#vfs, this.#staging, this.#progress);
      const files = { storeId, last: floor, segments, localState };
      await completeStore(this.#vfs, this.#staging, files);
      await beginInstall(this.#vfs, this.#directory);
      this.#closed = true;
      await this.#lock.release();
    } finally {
      await lock.release();
    }
  }
}

function lastKeyOf({ after }: StagingProgress): Uint8Array | undefined {
  return after === undefined ? undefined : new Uint8Array(Buffer.from(after, 'base64'));
}

function checkFloor({ index, term, state }: Floor): void {
  const isValid =
    Number.isSafeInteger(index) && index > 0 && Number.isSafeInteger(term) && term > 0;
  if (!isValid) throw refused(`a snapshot cannot have index ${index} and term ${term}`);
  if (state.length <= MAX_FLOOR_STATE_BYTES) return;
  throw refused(`${state.length} bytes of state; at most ${MAX_FLOOR_STATE_BYTES} are allowed`);
}

function startAt(after: Uint8Array | undefined): string {
  return after === undefined
    ? 'with the first key'
    : `after the key ${after.toHex()} (hexadecimal)`;
}
