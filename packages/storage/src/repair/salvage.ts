import type { Random } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import { StoredRecord } from '../compression/stored-record.js';
import { SegmentReader } from '../files/segment-reader.js';
import { undefinedIfDamaged } from '../hint-files/intact-records.js';
import { BLOCK_HEADER_BYTES, KeyEntryView } from '../hint-files/key-block.js';
import { plainMemory } from '../key-index/index-page.js';
import { drawSeed, KeyIndex } from '../key-index/key-index.js';
import {
  NO_POSITION,
  type Position,
  positionOf,
  SegmentSlots,
  slotOf,
} from '../key-index/position.js';
import type { Clear } from '../log/clears.js';
import { includesKey } from '../log/key-span.js';
import { changesKey, RecordKind, type RecordView } from '../log/record.js';
import { SegmentFiles } from '../log/segment-files.js';
import { copyOf } from '../shared/bytes.js';
import type { Vfs } from '../vfs/vfs.js';
import type { Loss, LostKey } from './report.js';
import type { ValidHintFile } from './valid-hint-file.js';

/**
 * Lost records become one loss if at most this many bytes are between them. A frame header is
 * shorter.
 */
const MAX_BYTES_BETWEEN = 128;

/** A record that a hint file lists, but that cannot be read. */
interface LostRecord extends LostKey {
  readonly file: string;
  readonly offset: number;
  readonly length: number;
  /** `NO_POSITION` if the whole file is missing. */
  readonly position: Position;
}

/** Learns of each valid put and delete, also of those that newer ones replace. */
export type OnTaken = (key: Uint8Array, index: number) => void;

/**
 * Collects what can be saved of a damaged store: the position of the newest valid record of each
 * key, and the known losses. The key index is outside the JavaScript heap.
 */
export class Salvage {
  /** Whether any record is from a compressed segment. */
  hasCompressed = false;
  /** The highest index of a record. */
  lastIndex = 0;
  readonly #slots = new SegmentSlots();
  readonly #files: SegmentFiles;
  readonly #reader: SegmentReader;
  readonly #index: KeyIndex;
  /** Log indexes of deletes whose records are lost, by key. Hint files list them. */
  readonly #lostDeletes = new Map<string, number>();
  /** The clears, in ascending order of their log indexes. */
  #clears: readonly Clear[] = [];
  readonly #lostRecords: LostRecord[] = [];
  readonly #losses: Loss[] = [];
  readonly #onTaken: OnTaken | undefined;
  #sources = 0;

  constructor(
    { vfs, random }: { readonly vfs: Vfs; readonly random: Random },
    directory: string,
    onTaken?: OnTaken,
  ) {
    this.#onTaken = onTaken;
    this.#files = new SegmentFiles(vfs, directory);
    this.#reader = new SegmentReader(this.#files, this.#slots);
    const keys = {
      holds: (position: Position, key: Uint8Array) => this.#reader.holds(position, key),
    };
    this.#index = new KeyIndex({ keys, memory: plainMemory, seed: drawSeed(random) });
  }

  /** Returns a number for the file `name`, from which records will be taken. */
  open(name: string): number {
    const source = ++this.#sources;
    this.#files.name(source, name);
    return source;
  }

  /** Takes a valid record at `offset` of a file. Ignores it if a newer one of its key is known. */
  take(source: number, record: RecordView, offset: number): void {
    this.hasCompressed ||= record instanceof StoredRecord && record.isShort;
    if (changesKey(record)) this.takeAt(source, offset, record.key, record.index);
  }

  /** As `take`, for a put or delete that has been read before. */
  takeAt(source: number, offset: number, key: Uint8Array, index: number): void {
    this.#add(this.#positionOf(source, offset), key, index);
  }

  /** Takes a clear. Earlier records of its keys do not count. */
  takeClear(clear: Clear): void {
    this.#clears = [...this.#clears, clear].sort((a, b) => a.index - b.index);
  }

  /** Adds a loss of unknown records. */
  lose(loss: Loss): void {
    this.#losses.push(loss);
  }

  /**
   * Takes the records that a hint file lists. Remembers those that cannot be read. `source` is
   * undefined if the segment `file` is missing.
   */
  async takeHintFile(
    hintFile: ValidHintFile,
    file: string,
    source: number | undefined,
  ): Promise<void> {
    for await (const block of hintFile.blocks()) {
      const entry = new KeyEntryView(block.bytes);
      for (let at = BLOCK_HEADER_BYTES; at < block.end; at = entry.end) {
        entry.moveTo(at);
        const { recordOffset: offset, storedBytes: length } = entry;
        const key = copyOf(entry.key);
        const index = hintFile.header.firstIndex + entry.relativeIndex;
        const position = source === undefined ? NO_POSITION : this.#positionOf(source, offset);
        if (this.#isValid(position, entry, index)) this.#add(position, key, index);
        else if (entry.kind === RecordKind.delete) {
          this.#lostDeletes.set(latin1(key), Math.max(index, this.#deletedAt(key)));
        } else {
          this.#lostRecords.push({ file, offset, length, key, index, position });
        }
      }
    }
  }

  /** Returns the positions of the newest values, file by file, each in the order of its keys. */
  *valuesByFile(): Generator<Position[], void> {
    let found: { readonly key: string; readonly position: Position }[] = [];
    const positions = this.#index.positions().sort();
    for (const [at, position] of positions.entries()) {
      const { kind, index, key } = this.read(position);
      const isValue = kind === RecordKind.put && index > this.#deletedAt(key);
      if (isValue) found.push({ key: latin1(key), position });
      if (slotOf(positions[at + 1] ?? NO_POSITION) === slotOf(position)) continue;
      yield found.sort((a, b) => (a.key < b.key ? -1 : 1)).map((value) => value.position);
      found = [];
    }
  }

  /** Returns a record that was taken. It is valid until the next call. */
  read(position: Position): StoredRecord {
    return this.#reader.readSync(position);
  }

  /** Returns all losses. Call this after all records have been taken. */
  losses(): Loss[] {
    const lost = this.#lostRecords
      .filter((record) => !this.#isReplaced(record))
      .sort((a, b) => (a.file === b.file ? a.offset - b.offset : a.file < b.file ? -1 : 1));
    const groups: LostRecord[][] = [];
    let last: LostRecord | undefined;
    for (const record of lost) {
      const isNear =
        last?.file === record.file &&
        record.offset - last.offset - last.length <= MAX_BYTES_BETWEEN;
      if (isNear) groups.at(-1)!.push(record);
      else groups.push([record]);
      last = record;
    }
    return [...this.#losses, ...groups.map((group) => this.#lossOf(group))];
  }

  async close(): Promise<void> {
    await this.#files.close();
  }

  #positionOf(source: number, offset: number): Position {
    return positionOf(this.#slots.slotOf(source), offset);
  }

  #add(position: Position, key: Uint8Array, index: number): void {
    this.#onTaken?.(key, index);
    this.lastIndex = Math.max(this.lastIndex, index);
    const known = this.#index.find(key);
    if (known === NO_POSITION) {
      this.#index.add(key, position);
      return;
    }
    const { index: knownIndex } = this.#reader.readSync(known);
    const isNewer = knownIndex < index || (knownIndex === index && isBehind(position, known));
    if (isNewer) this.#index.set(key, position);
  }

  /** Whether the record that a hint file lists as `entry` can be read at `position`. */
  #isValid(position: Position, entry: KeyEntryView, index: number): boolean {
    if (position === NO_POSITION) return false;
    const record = undefinedIfDamaged(() => this.#reader.readSync(position));
    const isSame = record?.index === index && record.kind === entry.kind;
    return isSame && Buffer.compare(record.key, entry.key) === 0;
  }

  /** Returns the index of the newest clear or lost delete of a key; 0 if there is none. */
  #deletedAt(key: Uint8Array): number {
    const lost = this.#lostDeletes.size === 0 ? undefined : this.#lostDeletes.get(latin1(key));
    const cleared = this.#clears.findLast((clear) => includesKey(clear, key));
    return Math.max(cleared?.index ?? 0, lost ?? 0);
  }

  /** Whether the same or a newer record of the key was saved, or a newer delete is known. */
  #isReplaced({ key, index, position }: LostRecord): boolean {
    const newest = this.#newestOf(key);
    if (newest.index !== index) return newest.index > index;
    return position === NO_POSITION || !isBehind(position, newest.position);
  }

  /** The index is 0 if nothing is known about the key. */
  #newestOf(key: Uint8Array): {
    readonly index: number;
    readonly hasValue: boolean;
    readonly position: Position;
  } {
    const deletedAt = this.#deletedAt(key);
    const position = this.#index.find(key);
    const record = position === NO_POSITION ? undefined : this.#reader.readSync(position);
    if (record === undefined || deletedAt >= record.index) {
      return { index: deletedAt, hasValue: false, position: NO_POSITION };
    }
    return { index: record.index, hasValue: record.kind === RecordKind.put, position };
  }

  #lossOf(group: readonly LostRecord[]): Loss {
    const [first, last] = [group[0]!, group.at(-1)!];
    const indexes = group.map(({ index }) => index);
    return {
      file: first.file,
      offset: first.offset,
      length: last.offset + last.length - first.offset,
      keys: group.map(({ key, index }) => ({ key, index })),
      firstIndex: indexes.reduce((lowest, index) => Math.min(lowest, index)),
      lastIndex: indexes.reduce((highest, index) => Math.max(highest, index)),
      mayBeStale: group.some(({ key }) => this.#newestOf(key).hasValue),
    };
  }
}

/** Whether `position` is after `other` in the same file. One entry may change a key twice. */
function isBehind(position: Position, other: Position): boolean {
  return other !== NO_POSITION && slotOf(position) === slotOf(other) && position > other;
}
