import { DleError, equalBytes } from '@dle/common';
import { RunWriter } from '../compaction/run-writer.js';
import type { SortedWriter } from '../compaction/sorted-writer.js';
import { StoredRecord } from '../compression/stored-record.js';
import { compareRanges } from '../hint-files/key-block.js';
import { RecordKind, RecordView } from '../log/record.js';
import { nativeBinding } from '../native/native.js';
import { corrupt } from '../shared/errors.js';
import { MAX_SEGMENTS, NODE_LIMITS } from '../shared/limits.js';
import type { Vfs } from '../vfs/vfs.js';
import type { SnapshotChunk } from './chunk.js';

/** The lowest index of a record. */
const FIRST_INDEX = 1;
/** Records of the size of a segment fill no more than this many, even if these end early. */
const MOST_FILES_PER_SIZE = 16;
const CHUNK_ORIGIN = { name: 'a chunk of a snapshot', offset: 0 };

/** The part of a snapshot that is durable. A marker in the staging directory stores it. */
export interface StagingProgress {
  readonly storeId: string;
  /** `state` is in base64. */
  readonly floor: { readonly index: number; readonly term: number; readonly state: string };
  /** Number of complete sorted tables. */
  readonly segments: number;
  /** The last key in them, in base64. Absent while there is none. */
  readonly after?: string;
  /** Whether the last chunk has been received. */
  readonly complete: boolean;
}

export interface ImportOrder {
  /** The id of the first segment of the snapshot, and the sorted run of all of them. */
  readonly firstId: number;
  readonly run: number;
  readonly staging: string;
  readonly segmentSize: number;
  readonly compresses: boolean;
  /** The import continues after these segments. */
  readonly progress: StagingProgress;
}

/** The state of an import after a chunk. */
export interface ImportState {
  /** The segments that are durable. The caller lists them in the marker. */
  readonly progress: StagingProgress;
  /** The last key that was received. */
  readonly after: Uint8Array | undefined;
  readonly unwrittenBytes: number;
}

/**
 * Verifies the chunks of a snapshot, and writes them to sorted tables. This is all the work that
 * an import does for each record, and it can run in the background thread.
 */
export class ChunkImporter {
  readonly #order: ImportOrder;
  #progress: StagingProgress;
  /** Writes the segments after the durable ones. */
  readonly #run: RunWriter;
  /** The last key that was written to a segment, in base64. */
  #written = '';
  /** The size of the chunks that have come since a segment was finished. */
  #receivedBytes = 0;

  constructor({ vfs }: { readonly vfs: Vfs }, order: ImportOrder) {
    this.#order = order;
    this.#progress = order.progress;
    this.#run = new RunWriter(vfs, {
      directory: order.staging,
      storeId: order.progress.storeId,
      run: order.run,
      firstIndex: FIRST_INDEX,
      compresses: order.compresses,
      segmentBytes: order.segmentSize,
      nextId: () => order.firstId + this.#progress.segments,
      onWritten: (records) => {
        this.#written = lastKeyIn(records).toBase64();
      },
      onFull: (writer) => this.#finish(writer),
    });
  }

  /**
   * Adds the chunk that follows the last one. After `DLE_INVALID_ARGUMENT`, `DLE_CORRUPT` and
   * `DLE_FORMAT`, nothing has changed. After any other error, only `close` may be called.
   */
  async call(chunk: SnapshotChunk): Promise<ImportState> {
    const { records, next } = chunk;
    const last = this.#verify(chunk);
    if (next !== undefined && (records.length === 0 || !equalBytes(next, last!))) {
      throw refused('the last key of the chunk is not its `next`');
    }
    const { firstId, segmentSize } = this.#order;
    const more = ((this.#run.unwrittenBytes + records.length) / segmentSize) * MOST_FILES_PER_SIZE;
    if (firstId + this.#progress.segments + more + 1 >= MAX_SEGMENTS) {
      throw refused('the snapshot needs too many segments: use larger ones');
    }
    this.#receivedBytes += records.length;
    await this.#run.add(records);
    // An interrupted import repeats about a segment's size, however well the records compress.
    const isDue = next === undefined || this.#receivedBytes >= segmentSize;
    await (isDue ? this.#run.end() : this.#run.flushSome());
    if (next === undefined) this.#progress = { ...this.#progress, complete: true };
    return { progress: this.#progress, after: last, unwrittenBytes: this.#run.unwrittenBytes };
  }

  /** Deletes the segment that is not complete. */
  close(): Promise<void> {
    return this.#run.discard();
  }

  /** Returns the last key so far. */
  #verify({ after, records }: SnapshotChunk): Uint8Array | undefined {
    const { floor } = this.#progress;
    const record = new RecordView(records, CHUNK_ORIGIN);
    const intactBytes = records.length === 0 ? 0 : (nativeBinding()?.verify(records) ?? 0);
    // The previous key is a range of `keys`.
    let [keys, start, length] = [after, 0, after?.length ?? 0];
    while (record.end < records.length) {
      record.readNext(intactBytes, NODE_LIMITS);
      const { offset, keyStart, keyLength, index } = record;
      const isPut = record.kind === RecordKind.put && index >= FIRST_INDEX;
      if (!(isPut && index <= floor.index && record.term <= floor.term)) {
        throw corrupt(CHUNK_ORIGIN, offset, 'the record does not belong to the snapshot');
      }
      if (keys && compareRanges(keys, start, length, records, keyStart, keyLength) >= 0) {
        throw refused('the keys of the chunk are not in order');
      }
      keys = records;
      start = keyStart;
      length = keyLength;
    }
    return keys && new Uint8Array(keys.subarray(start, start + length));
  }

  async #finish(writer: SortedWriter): Promise<void> {
    await writer.finish();
    this.#receivedBytes = 0;
    const segments = this.#progress.segments + 1;
    this.#progress = { ...this.#progress, segments, after: this.#written };
  }
}

function lastKeyIn(records: Uint8Array): Uint8Array {
  const record = new StoredRecord(records);
  while (record.end < records.length) record.moveTo(record.end);
  return record.key;
}

export function refused(message: string): DleError {
  return new DleError('DLE_INVALID_ARGUMENT', message);
}
