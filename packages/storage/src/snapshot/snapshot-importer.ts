import { compareBytes, DleError, equalBytes } from '@dle/common';
import { TaskQueue } from '@dle/common/internal';
import { SortedWriter } from '../compaction/sorted-writer.js';
import type { Floor } from '../files/log-floor.js';
import { encodeLocalState, LocalState } from '../log/local-state.js';
import { RecordKind, RecordView } from '../log/record.js';
import { copyOf } from '../shared/bytes.js';
import { corrupt } from '../shared/errors.js';
import { DEFAULT_SEGMENT_BYTES, MAX_FLOOR_STATE_BYTES, MAX_SEGMENTS } from '../shared/limits.js';
import type { Vfs, VfsLock } from '../vfs/vfs.js';
import type { SnapshotChunk } from './snapshot-export.js';
import { FIRST_SORTED_SEGMENT, SNAPSHOT_RUN, writeSnapshotFiles } from './snapshot-files.js';
import {
  awaitsInstall,
  beginInstall,
  clearStaging,
  newProgress,
  readProgress,
  type StagingProgress,
  stagingOf,
  writeProgress,
} from './staging.js';

/** The lowest index of a record. */
const FIRST_INDEX = 1;
const CHUNK_ORIGIN = { name: 'a chunk of a snapshot', offset: 0 };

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
}

/**
 * Receives the chunks of a snapshot, in order, and writes them to a directory inside that of a
 * store. The store can be open and in use meanwhile. Complete segments survive a crash: a new
 * import for the same floor continues after them.
 */
export class SnapshotImporter {
  readonly #vfs: Vfs;
  readonly #directory: string;
  readonly #options: Required<ImportOptions>;
  readonly #lock: VfsLock;
  /** The part that is durable. */
  #progress: StagingProgress;
  /** Writes the segment after the durable part. */
  #writer: SortedWriter | undefined;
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
    const { storeId, floor, segmentSize = DEFAULT_SEGMENT_BYTES } = options;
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
      const all = { storeId, floor, segmentSize };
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
    return this.#writer?.unwrittenBytes ?? 0;
  }

  /**
   * Adds the next chunk. Verifies all its records first. Rejects with `DLE_INVALID_ARGUMENT` if it
   * does not continue at `after`, and with `DLE_CORRUPT` or `DLE_FORMAT`; then nothing has
   * changed. After `DLE_DISK_FULL`, `DLE_IO` or a crash, continue from the current value of
   * `after`.
   */
  async write({ after, records, next }: SnapshotChunk): Promise<void> {
    // The caller may reuse or transfer its memory before everything is written.
    const chunk = { after, records: copyOf(records), next };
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
        await this.#discardWriter();
        await last();
      } finally {
        await this.#lock.release();
      }
    });
  }

  #checkOpen(): void {
    if (this.#closed) throw new DleError('DLE_CLOSED', 'the import has ended');
  }

  async #write({ after, records, next }: SnapshotChunk): Promise<void> {
    this.#checkOpen();
    this.#checkStart(after);
    const last = this.#verify(records);
    const isEnd = next === undefined;
    if (!isEnd && (last === undefined || !equalBytes(next, last))) {
      throw refused('the last key of the chunk is not its `next`');
    }
    try {
      await this.#add(records);
      if (last !== undefined) this.#after = last;
      if (isEnd) await this.#endSegment(true);
    } catch (thrown) {
      await this.#discardWriter();
      throw thrown;
    }
  }

  #checkStart(after: Uint8Array | undefined): void {
    const expected = this.#after;
    const isNext =
      after === undefined || expected === undefined
        ? after === expected
        : equalBytes(after, expected);
    if (this.isComplete) throw refused('all chunks of the snapshot have been received');
    if (!isNext)
      throw refused(`the chunk begins ${startAt(after)} instead of ${startAt(expected)}`);
  }

  /** Returns a copy of the last key, or undefined if there is no record. */
  #verify(records: Uint8Array): Uint8Array | undefined {
    const { floor } = this.#options;
    const record = new RecordView(records, CHUNK_ORIGIN);
    let last = this.#after;
    while (record.end < records.length) {
      record.read(record.end);
      const isPut = record.kind === RecordKind.put && record.index >= FIRST_INDEX;
      if (!isPut || record.index > floor.index || record.term > floor.term) {
        throw corrupt(CHUNK_ORIGIN, record.offset, 'the record does not belong to the snapshot');
      }
      if (last !== undefined && compareBytes(last, record.key) >= 0) {
        throw refused('the keys of the chunk are not in order');
      }
      last = record.key;
    }
    return records.length === 0 ? undefined : copyOf(last!);
  }

  async #add(records: Uint8Array): Promise<void> {
    const record = new RecordView(records, CHUNK_ORIGIN);
    while (record.end < records.length) {
      record.moveTo(record.end);
      const bytes = record.end - record.offset;
      if (this.#writer !== undefined && this.#writer.size + bytes > this.#options.segmentSize) {
        await this.#endSegment(false);
      }
      this.#writer ??= this.#beginSegment();
      this.#writer.add(records.subarray(record.offset, record.end));
      this.#after = record.key;
    }
    await this.#writer?.flushSome();
  }

  #beginSegment(): SortedWriter {
    const id = FIRST_SORTED_SEGMENT + this.#progress.segments;
    if (id >= MAX_SEGMENTS) throw refused('the snapshot needs too many segments: use larger ones');
    return new SortedWriter(this.#vfs, {
      directory: this.#staging,
      storeId: this.#options.storeId,
      id,
      run: SNAPSHOT_RUN,
      firstIndex: FIRST_INDEX,
    });
  }

  /** Makes everything durable that was received so far. */
  async #endSegment(complete: boolean): Promise<void> {
    const after = this.#after;
    const ended = this.#writer === undefined ? 0 : 1;
    await this.#writer?.finish();
    // From here on, the files must stay, because the marker may list them even if writing it fails.
    this.#writer = undefined;
    this.#progress = {
      ...this.#progress,
      segments: this.#progress.segments + ended,
      ...(after !== undefined && { after: Buffer.from(after).toString('base64') }),
      complete,
    };
    await writeProgress(this.#vfs, this.#staging, this.#progress);
  }

  /** Goes back to the durable part. The rest must be received again. */
  async #discardWriter(): Promise<void> {
    const writer = this.#writer;
    this.#writer = undefined;
    this.#after = lastKeyOf(this.#progress);
    await writer?.discard();
  }

  async #finish(localStates: ReadonlyMap<string, Uint8Array>): Promise<void> {
    this.#checkOpen();
    if (!this.isComplete) throw refused('some chunks of the snapshot have not been received yet');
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
      const files = { storeId, floor, segments, localState };
      await writeSnapshotFiles(this.#vfs, this.#staging, files);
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
    : `after the key ${Buffer.from(after).toString('hex')} (hexadecimal)`;
}

function refused(message: string): DleError {
  return new DleError('DLE_INVALID_ARGUMENT', message);
}
