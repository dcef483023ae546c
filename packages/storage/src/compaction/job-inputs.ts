import { freemem } from 'node:os';
import { equalBytes, isDleError } from '@dle/common';
import { assert } from '@dle/common/internal';
import { Dictionaries } from '../compression/dictionary.js';
import { StoredRecord } from '../compression/stored-record.js';
import { ConcatenatedHintFiles } from '../hint-files/concatenated-hint-files.js';
import { HintFileReader } from '../hint-files/hint-file-reader.js';
import { KeyBlock } from '../hint-files/key-block.js';
import type { HintFileMerge } from '../hint-files/key-merge.js';
import { sortedName } from '../hint-files/sorted-table.js';
import { slotOf } from '../key-index/position.js';
import { recordBytes } from '../log/record.js';
import { SegmentFiles } from '../log/segment-files.js';
import { nativeBinding } from '../native/native.js';
import type { RecordReader } from '../native/native-binding.js';
import { allocate } from '../shared/bytes.js';
import { corrupt } from '../shared/errors.js';
import { JOB_CACHE_BYTES } from '../shared/limits.js';
import type { Vfs } from '../vfs/vfs.js';
import type { CandidateBatch, ExpectedRecord } from './candidate-batch.js';
import type { CompactionInput, CompactionOrder } from './compaction-order.js';

/** Size of one read or copy. */
const GROUP_BYTES = 1024 * 1024;
/** Size of one copy in a thread that serves requests. It takes about half a millisecond. */
export const SMALL_GROUP_BYTES: number = 64 * 1024;

/** Part of the free memory that mapped files may take. */
const PART_OF_MEMORY = 0.5;

interface Source {
  readonly id: number;
  readonly input: CompactionInput;
  readonly records: InputRecords;
}

/**
 * The input files of a job. Each log segment is a source of keys, and so is each sorted run. Only
 * few files are open at a time.
 */
export class JobInputs {
  /** The lowest index of all records. */
  readonly firstIndex: number;
  /**
   * The number of sources. If several contain the same record, the key index points to the first
   * one.
   */
  readonly count: number;
  readonly #sources: readonly ConcatenatedHintFiles<CompactionInput>[];
  readonly #files: SegmentFiles;
  readonly #bySlot = new Map<number, Source>();
  readonly #records: InputRecords[] = [];
  /** Undefined without the addon. */
  readonly #reader: RecordReader | undefined = nativeBinding()?.createRecordReader(0);
  /** The ids of the files that are mapped, or that turned out not to be mappable. */
  readonly #loaded = new Set<number>();
  /** The records of the last `readGroup`, one after the other. `fill` uses the same memory. */
  readonly group: Uint8Array = allocate(this.#reader === undefined ? 0 : GROUP_BYTES);
  /** The part of `group` that `readGroup` fills. */
  readonly #target: Uint8Array;
  #keys = 0;
  #bytesLoaded = 0;

  constructor(vfs: Vfs, { directory, inputs }: CompactionOrder, sharesThread: boolean) {
    this.#target = this.group.subarray(0, sharesThread ? SMALL_GROUP_BYTES : GROUP_BYTES);
    this.#files = new SegmentFiles(vfs, directory);
    const runs = runsOf(inputs);
    const fromLog = this.#recordsOf(false);
    for (const run of runs) {
      const isRun = run[0]!.kind === 'sorted';
      const records = isRun ? this.#recordsOf(true) : fromLog;
      for (const input of run) {
        const { id, slot } = input;
        if (isRun) this.#files.name(id, sortedName(id));
        this.#bySlot.set(slot, { id, records, input });
      }
    }
    const open = async ({ id }: CompactionInput): Promise<HintFileReader> => {
      const file = await HintFileReader.open(vfs, directory, id, runs.length);
      this.#keys += file.header.keys;
      return file.reusingBlocks();
    };
    this.firstIndex = inputs.reduce((least, input) => Math.min(least, input.firstIndex), Infinity);
    this.count = runs.length;
    this.#sources = runs.map((run) => new ConcatenatedHintFiles(run, open));
  }

  /** Number of records in the files read so far. */
  get keys(): number {
    return this.#keys;
  }

  get bytesRead(): number {
    return this.#records.reduce((sum, { bytesRead }) => sum + bytesRead, this.#bytesLoaded);
  }

  /** Passes the next block of keys to the merge. Throws `DLE_CORRUPT`, `DLE_FORMAT`, `DLE_IO`. */
  async fill(merge: HintFileMerge, place: number): Promise<void> {
    const source = this.#sources[place]!;
    const block = await source.next();
    if (block === undefined) return;
    await this.#load(source.file);
    merge.fill(place, new KeyBlock(block, source.file.slot, source.firstIndex));
  }

  /**
   * Reads records of the batch into `group` with the addon. Returns their number; 0 if the next one
   * must be read alone.
   */
  readGroup(batch: CandidateBatch, places: Uint32Array, from: number): number {
    if (this.#reader === undefined) return 0;
    return batch.readWith(this.#reader, places, from, this.#target);
  }

  /** Returns the dictionary of the first input. Undefined if it is damaged. Throws `DLE_IO`. */
  dictionary(): Uint8Array | undefined {
    const [source] = this.#bySlot.values();
    const copies = source!.records.dictionariesOf(source!.id);
    return copies.length === 1 ? copies[0] : undefined;
  }

  /** As `InputRecords.read`, for the record at `position`. */
  read(position: number, expected: ExpectedRecord, asStored: boolean): Uint8Array {
    const { id, records } = this.#bySlot.get(slotOf(position))!;
    return records.read(id, expected, asStored);
  }

  /**
   * Maps a file before its records are needed. Reads all of it first, because a read error under a
   * memory map would end the process. Files that cannot be read, or do not fit into memory, are not
   * mapped. With ten million small records, reading them one by one took two thirds of the time of
   * a job.
   */
  async #load({ id, slot }: CompactionInput): Promise<void> {
    if (this.#reader === undefined || this.#loaded.has(id)) return;
    this.#loaded.add(id);
    const file = this.#files.open(id);
    try {
      if (file.descriptor === undefined) return;
      const size = file.size();
      if (this.#bytesLoaded + size > Math.min(freemem() * PART_OF_MEMORY, JOB_CACHE_BYTES)) return;
      for (let at = 0; at < size; at += GROUP_BYTES) {
        this.#bytesLoaded += await file.read(this.group, at);
      }
      this.#reader.map(slot, file.descriptor, size);
    } catch (thrown) {
      // Go on without the map. The unreadable part may hold no live record.
      if (!isDleError(thrown, 'DLE_IO')) throw thrown;
    } finally {
      await file.close();
    }
  }

  #recordsOf(isRun: boolean): InputRecords {
    const records = new InputRecords(this.#files, isRun);
    this.#records.push(records);
    return records;
  }

  async close(): Promise<void> {
    this.#reader?.release();
    for (const source of this.#sources) await source.close();
    await this.#files.close();
  }
}

/**
 * Returns the sources, the newest first. The files of a source are ordered by id, and so by key.
 */
export function runsOf<File extends Pick<CompactionInput, 'id' | 'kind' | 'run'>>(
  inputs: readonly File[],
): File[][] {
  const runs = new Map<string, File[]>();
  for (const input of [...inputs].sort((a, b) => a.id - b.id)) {
    const name = input.kind === 'sorted' ? `run ${input.run}` : `segment ${input.id}`;
    const files = runs.get(name);
    if (files === undefined) runs.set(name, [input]);
    else files.push(input);
  }
  return [...runs.values()].sort((a, b) => b[0]!.id - a[0]!.id);
}

/** Size of one read if records are read in the order of the file. */
export const RUN_BYTES: number = 256 * 1024;

/** The initial buffer size if records are read one by one. A larger record enlarges it. */
const SINGLE_BYTES = 4 * 1024;

/**
 * Reads records of some files, verifies them, and compares them with the hint files. Reads the
 * files of a sorted run in large pieces, because their records are needed in order.
 */
export class InputRecords {
  readonly #files: Pick<SegmentFiles, 'get'>;
  readonly #isRun: boolean;
  #window: Uint8Array;
  #view: StoredRecord;
  readonly #dictionaries = new Dictionaries(1);
  /** The file and the range of bytes in the window. */
  #segment = 0;
  #start = 0;
  #end = 0;
  #bytesRead = 0;

  constructor(files: Pick<SegmentFiles, 'get'>, isRun: boolean) {
    this.#files = files;
    this.#isRun = isRun;
    this.#window = allocate(isRun ? RUN_BYTES : SINGLE_BYTES);
    this.#view = this.#viewOfWindow();
  }

  get bytesRead(): number {
    return this.#bytesRead;
  }

  /**
   * Returns the record in the format of the log, or as it is stored, valid until the next call.
   * Throws `DLE_CORRUPT`, `DLE_IO`.
   */
  read(segment: number, expected: ExpectedRecord, asStored: boolean = false): Uint8Array {
    const { offset, bytes } = expected;
    const isHere = segment === this.#segment && offset >= this.#start;
    if (!isHere || offset + bytes > this.#end) this.#fill(segment, offset, bytes);
    const at = offset - this.#start;
    const view = this.#view;
    view.read(at);
    const isRight = view.index === expected.index && equalBytes(view.key, expected.key);
    const plainBytes = recordBytes(view.keyLength, view.valueLength);
    if (!isRight || view.end - at !== bytes || plainBytes !== expected.plainBytes) {
      throw corrupt(view.origin, at, 'the record does not match its hint file');
    }
    return asStored ? this.#window.subarray(at, view.end) : view.expanded();
  }

  dictionariesOf(segment: number): readonly Uint8Array[] {
    return this.#dictionaries.of(this.#files.get(segment));
  }

  #viewOfWindow(): StoredRecord {
    const view = new StoredRecord(this.#window);
    view.dictionaries = () => this.dictionariesOf(this.#segment);
    return view;
  }

  #fill(segment: number, offset: number, bytes: number): void {
    if (bytes > this.#window.length) {
      this.#window = allocate(bytes);
      this.#view = this.#viewOfWindow();
    }
    const wanted = this.#window.subarray(0, this.#isRun ? this.#window.length : bytes);
    const file = this.#files.get(segment);
    // A read that fails may have changed a part of the window.
    this.#end = 0;
    const count = file.readSync(wanted, offset);
    this.#view.origin = { name: file.path, offset };
    this.#bytesRead += count;
    this.#segment = segment;
    this.#start = offset;
    this.#end = offset + count;
    if (count < bytes) {
      throw corrupt({ name: file.path, offset: this.#end }, 0, 'unexpected end of file');
    }
    assert(offset + bytes <= this.#end, 'the record is not in the window');
  }
}
