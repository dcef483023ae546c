import { DleError, equalBytes } from '@dle/common';
import { compareRanges } from '../../key-files/key-block.js';
import { SORTED_HEADER_BYTES } from '../../key-files/sorted-segment.js';
import { RecordKind, RecordView } from '../../log/record.js';
import { nativeBinding } from '../../native/native.js';
import { corrupt } from '../../shared/errors.js';
import { MAX_SEGMENTS } from '../../shared/limits.js';
import type { Vfs } from '../../vfs/vfs.js';
import { SortedWriter } from '../sorted-writer.js';
import type { SnapshotChunk } from './chunk.js';

/** The lowest index of a record. */
const FIRST_INDEX = 1;
const CHUNK_ORIGIN = { name: 'a chunk of a snapshot', offset: 0 };

/** The part of a snapshot that is durable. A marker in the staging directory stores it. */
export interface StagingProgress {
  readonly storeId: string;
  /** `state` is in base64. */
  readonly floor: { readonly index: number; readonly term: number; readonly state: string };
  /** Number of complete sorted segments. */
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
 * Verifies the chunks of a snapshot, and writes them to sorted segments. This is all the work that
 * an import does for each record, and it can run in the background thread.
 */
export class ChunkImporter {
  readonly #vfs: Vfs;
  readonly #order: ImportOrder;
  #progress: StagingProgress;
  /** Writes the segment after the durable ones. */
  #writer: SortedWriter | undefined;

  constructor({ vfs }: { readonly vfs: Vfs }, order: ImportOrder) {
    this.#vfs = vfs;
    this.#order = order;
    this.#progress = order.progress;
  }

  /**
   * Adds the chunk that follows the last one. After `DLE_INVALID_ARGUMENT`, `DLE_CORRUPT` and
   * `DLE_FORMAT`, nothing has changed. After any other error, only `close` may be called.
   */
  async call(chunk: SnapshotChunk): Promise<ImportState> {
    const { records, next } = chunk;
    const { last, cuts } = this.#verify(chunk);
    if (next !== undefined && (records.length === 0 || !equalBytes(next, last!))) {
      throw refused('the last key of the chunk is not its `next`');
    }
    if (this.#order.firstId + this.#progress.segments + cuts.length >= MAX_SEGMENTS) {
      throw refused('the snapshot needs too many segments: use larger ones');
    }
    let from = 0;
    for (const { offset, after } of cuts) {
      this.#add(records.subarray(from, offset));
      await this.#endSegment(after, false);
      from = offset;
    }
    this.#add(records.subarray(from));
    if (this.#writer?.shouldDrain) await this.#writer.drain();
    await (next === undefined ? this.#endSegment(last, true) : this.#writer?.flushSome());
    const unwrittenBytes = this.#writer?.unwrittenBytes ?? 0;
    return { progress: this.#progress, after: last, unwrittenBytes };
  }

  /** Deletes the segment that is not complete. */
  async close(): Promise<void> {
    await this.#writer?.discard();
  }

  /** Returns the last key so far, and the offsets in the chunk at which new segments begin. */
  #verify({ after, records }: SnapshotChunk) {
    const { floor } = this.#progress;
    const { segmentSize } = this.#order;
    const record = new RecordView(records, CHUNK_ORIGIN);
    const intactBytes = records.length === 0 ? 0 : (nativeBinding()?.verify(records) ?? 0);
    const cuts: { readonly offset: number; readonly after: Uint8Array }[] = [];
    let size = this.#writer?.size ?? SORTED_HEADER_BYTES;
    // The previous key is a range of `keys`.
    let [keys, start, length] = [after, 0, after?.length ?? 0];
    while (record.end < records.length) {
      if (record.end < intactBytes) record.moveTo(record.end);
      else record.read(record.end);
      const { offset, end, keyStart, keyLength, index } = record;
      const isPut = record.kind === RecordKind.put && index >= FIRST_INDEX;
      if (!(isPut && index <= floor.index && record.term <= floor.term)) {
        throw corrupt(CHUNK_ORIGIN, offset, 'the record does not belong to the snapshot');
      }
      if (keys && compareRanges(keys, start, length, records, keyStart, keyLength) >= 0) {
        throw refused('the keys of the chunk are not in order');
      }
      if (size > SORTED_HEADER_BYTES && size + end - offset > segmentSize) {
        cuts.push({ offset, after: keys!.subarray(start, start + length) });
        size = SORTED_HEADER_BYTES;
      }
      size += end - offset;
      keys = records;
      start = keyStart;
      length = keyLength;
    }
    return { last: keys && new Uint8Array(keys.subarray(start, start + length)), cuts };
  }

  #add(records: Uint8Array): void {
    if (records.length === 0) return;
    this.#writer ??= new SortedWriter(this.#vfs, {
      directory: this.#order.staging,
      storeId: this.#progress.storeId,
      id: this.#order.firstId + this.#progress.segments,
      run: this.#order.run,
      firstIndex: FIRST_INDEX,
      compresses: this.#order.compresses,
      segmentBytes: this.#order.segmentSize,
    });
    this.#writer.add(records);
  }

  /** Makes everything durable that was added so far. `after` is its last key. */
  async #endSegment(after: Uint8Array | undefined, complete: boolean): Promise<void> {
    const ended = this.#writer === undefined ? 0 : 1;
    await this.#writer?.finish();
    this.#writer = undefined;
    this.#progress = {
      ...this.#progress,
      segments: this.#progress.segments + ended,
      ...(after !== undefined && { after: Buffer.from(after).toString('base64') }),
      complete,
    };
  }
}

export function refused(message: string): DleError {
  return new DleError('DLE_INVALID_ARGUMENT', message);
}
