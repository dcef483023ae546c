import { join } from 'node:path';
import { isDleError } from '@dle/common';
import { assert } from '@dle/common/internal';
import type { SealedFile } from '../files/catalog.js';
import { hintFileName } from '../hint-files/hint-file-format.js';
import { BLOCK_HEADER_BYTES, KeyBlock, KeyEntryView } from '../hint-files/key-block.js';
import { RecordKind } from '../log/record.js';
import { run, type ScanTask, type ScanWait } from '../scan/task.js';
import { allocate, copyOf } from '../shared/bytes.js';
import { DRAFT_SUFFIX } from '../vfs/replace-file.js';
import type { Vfs, VfsFile } from '../vfs/vfs.js';
import { type BlockSource, ExportKeys } from './export-keys.js';
import type { ExportRecords } from './export-records.js';

/** A copy has this name only for a moment. After a crash in it, the next start deletes the file. */
const NAME = `${hintFileName(0)}${DRAFT_SUFFIX}`;
/** The copies take at most this part of the free disk space, and this many file descriptors. */
const PART_OF_FREE_SPACE = 1 / 4;
const MAX_COPIES = 64;
/** A copy is flushed in parts of this size, so that the kernel can evict its pages at once. */
const PART_BYTES = 2 * 1024 * 1024;
/** A reread prefetches up to 32 records, which takes about as long as copying this much. */
const BYTES_PER_REREAD = 2 * 1024 * 1024;
/** After this many rereads for one copy, the page cache is too small even for a single segment. */
const MAX_REREADS = 2_048;

interface Copy {
  readonly file: VfsFile;
  readonly slot: number;
  /** For each block of keys, the offset of its first record. */
  readonly starts: readonly number[];
}

interface Segment {
  readonly id: number;
  readonly bytes: number;
  readonly keys: BlockSource;
  copy?: Copy | undefined;
}

/**
 * The external sort of an export. The records of all log segments are needed in the order of their
 * keys. If the segments do not fit into the page cache together, each record takes a read of the
 * disk. So they are sorted one at a time into temporary files, which are read sequentially.
 */
export class SortedCopies {
  readonly #vfs: Vfs;
  readonly #directory: string;
  readonly #records: ExportRecords;
  readonly #pause: ScanWait;
  readonly #segments: Segment[] = [];
  #hasGivenUp = false;

  constructor(vfs: Vfs, directory: string, records: ExportRecords, pause: ScanWait) {
    this.#vfs = vfs;
    this.#directory = directory;
    this.#records = records;
    this.#pause = pause;
  }

  get isEmpty(): boolean {
    return this.#segments.every(({ copy }) => copy === undefined);
  }

  /** Returns the keys of a log segment. They point into its copy as soon as there is one. */
  sourceFor({ id, header }: SealedFile, keys: BlockSource): BlockSource {
    const segment: Segment = { id, bytes: header.end, keys };
    this.#segments.push(segment);
    return mapBlocks(keys, (block, number) => {
      const { copy } = segment;
      return copy === undefined ? block : relocate(block, copy.slot, copy.starts[number]!).block;
    });
  }

  /**
   * Copies a segment whose single records have cost as much time as the copy will. Each
   * call copies at most one, because the reader of the export waits meanwhile.
   */
  async addIfDue(): Promise<void> {
    const due = this.#segments.find(
      ({ id, bytes, copy }) => !copy && this.#records.rereadsOf(id) * BYTES_PER_REREAD >= bytes,
    );
    if (due === undefined || this.#hasGivenUp) return;
    let file: VfsFile | undefined;
    try {
      if (!this.#hasRoomFor(due)) return;
      file = this.#vfs.createSync(join(this.#directory, NAME));
      this.#vfs.unlinkSync(file.path);
      due.copy = await this.#write(due, file);
    } catch (thrown) {
      // The export goes on with the segment, and reports its damage only if it needs that record.
      if (!isDleError(thrown, 'DLE_DISK_FULL', 'DLE_IO', 'DLE_CORRUPT', 'DLE_FORMAT')) throw thrown;
    } finally {
      this.#hasGivenUp = due.copy === undefined;
      if (this.#hasGivenUp) await file?.close();
    }
  }

  /**
   * Whether the disk has filled up since the copies were made, so that the log needs their space.
   */
  get takeScarceSpace(): boolean {
    return !this.isEmpty && this.#bytes > this.#vfs.freeBytes(this.#directory);
  }

  /** Deletes all copies, and makes no further ones. */
  async close(): Promise<void> {
    this.#hasGivenUp = true;
    this.#records.unmap();
    const files = this.#segments.map(({ copy }) => copy?.file);
    for (const segment of this.#segments) segment.copy = undefined;
    await Promise.all(files.map((file) => file?.close()));
  }

  #hasRoomFor(next: Segment): boolean {
    const count = this.#segments.filter(({ copy }) => copy).length;
    const room = this.#vfs.freeBytes(this.#directory) * PART_OF_FREE_SPACE;
    return count < MAX_COPIES && this.#bytes + next.bytes <= room;
  }

  get #bytes(): number {
    return this.#segments.reduce((sum, { copy, bytes }) => (copy ? sum + bytes : sum), 0);
  }

  async #write({ id, bytes, keys }: Segment, file: VfsFile): Promise<Copy | undefined> {
    const records = this.#records;
    const starts = [0];
    const measured = mapBlocks(keys, (block, number) => {
      starts[number + 1] = relocate(block, block.slot, starts[number]!).end;
      return block;
    });
    const puts = new ExportKeys([measured], []);
    await run(records.reload(id, bytes));
    let part = allocate(PART_BYTES);
    let [written, flushed] = [0, 0];
    while (await run(puts.hasMore(this.#pause))) {
      if (records.rereadsOf(id) > MAX_REREADS) return undefined;
      const places = puts.batch.fitting(puts.places, PART_BYTES);
      const length = puts.batch.bytesOf(places);
      if (length > part.length) part = allocate(length);
      await run(records.copy(puts.batch, places, part));
      file.writeSync([part.subarray(0, length)], written);
      puts.places = puts.places.subarray(places.length);
      written += length;
      if (written - flushed < PART_BYTES) continue;
      await file.datasync();
      flushed = written;
    }
    assert(written === starts.at(-1), 'a copy has each put of its hint file');
    return { file, starts, slot: records.addCopy(id, file) };
  }
}

function mapBlocks(
  source: BlockSource,
  map: (block: KeyBlock, number: number) => KeyBlock,
): BlockSource {
  return {
    count: source.count,
    find: (key) => source.find(key),
    *load(number): ScanTask<KeyBlock[]> {
      const [block] = yield* source.load(number, number);
      return [map(block!, number)];
    },
  };
}

/** Returns the keys of a block whose puts lie one after the other, from `start` to `end`. */
function relocate(old: KeyBlock, slot: number, start: number): { block: KeyBlock; end: number } {
  const entry = new KeyEntryView(copyOf(old.bytes));
  let end = start;
  for (let at = BLOCK_HEADER_BYTES; at < old.end; at = entry.end) {
    entry.moveTo(at);
    if (entry.kind === RecordKind.delete) continue;
    entry.setRecordOffset(end);
    end += entry.storedBytes;
  }
  return { block: new KeyBlock({ ...old, bytes: entry.bytes }, slot, old.firstIndex), end };
}
