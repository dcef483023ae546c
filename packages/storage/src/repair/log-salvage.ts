import { join } from 'node:path';
import { DleError } from '@dle/common';
import { isGone } from '../files/manifest.js';
import { parseHintFileName } from '../hint-files/hint-file-format.js';
import {
  findFrame,
  findRegions,
  IntactRecords,
  type Region,
} from '../hint-files/intact-records.js';
import { ChunkReader, TransientFile } from '../log/chunk-reader.js';
import { clearIn } from '../log/clears.js';
import type { FoundMark } from '../log/flush-mark.js';
import { FRAME_HEADER_BYTES } from '../log/frame.js';
import type { LogGap } from '../log/log-options.js';
import { isMilestoneName } from '../log/milestone.js';
import { changesKeys, RECORD_HEADER_BYTES, RecordKind, type RecordView } from '../log/record.js';
import {
  parseSegmentName,
  readSegmentHeader,
  SEGMENT_HEADER_BYTES,
  type SegmentHeader,
  segmentName,
} from '../log/segment-header.js';
import { scanSegment, searchFrames } from '../log/segment-scan.js';
import { trustedMark } from '../log/torn-write.js';
import type { Vfs } from '../vfs/vfs.js';
import { LossTracker } from './loss-tracker.js';
import type { NodeLog } from './node-log.js';
import type { Salvage } from './salvage.js';
import { ValidHintFile } from './valid-hint-file.js';

/** What is known about a segment of the log, or about segments that compaction has removed. */
interface Place {
  readonly id: number;
  /** Size of the file. Undefined if the file is missing. */
  readonly bytes?: number;
  readonly hintFile?: ValidHintFile | undefined;
  /** The removed segments. `id` is the last one. */
  readonly gap?: LogGap;
  readonly header?: SegmentHeader | undefined;
  /** The first known frame. */
  readonly firstSequence?: number | undefined;
  /** The first known entry. */
  readonly firstIndex?: number | undefined;
}

/** A segment whose records are taken. */
interface Taken {
  /** The number that `Salvage.open` has given to the file. */
  readonly source: number;
  readonly id: number;
  readonly path: string;
}

/** What is known about the log around a place. */
interface Surroundings {
  /** The first known frame in later segments, or infinity. */
  readonly nextSequence: number;
  /** The first known entry in later segments. */
  readonly nextIndex: number | undefined;
  /** Whether an earlier segment is missing without a trace. */
  readonly lacksEarlier: boolean;
}

export interface LogContents {
  /** All files in the directory. */
  readonly names: ReadonlySet<string>;
  readonly gaps: readonly LogGap[];
  /** Whether compaction may have removed segments. */
  readonly isCompacted: boolean;
  readonly storeId: string | undefined;
  readonly mark: FoundMark | 'missing' | 'damaged';
  /** Takes the records if the store is that of a node. */
  readonly node: NodeLog | undefined;
}

/** Saves all valid records of the log, segment by segment, and reports which entries are lost. */
export class LogSalvage {
  readonly #vfs: Vfs;
  readonly #directory: string;
  readonly #salvage: Salvage;
  readonly #contents: LogContents;
  readonly #losses: LossTracker;
  /** The last known frame so far. */
  #sequence = 0;
  /** The damaged segments whose hint files say what is lost. */
  readonly #listed = new Set<string>();

  constructor(vfs: Vfs, directory: string, salvage: Salvage, contents: LogContents) {
    this.#vfs = vfs;
    this.#directory = directory;
    this.#salvage = salvage;
    this.#contents = contents;
    this.#losses = new LossTracker((loss) => {
      if (loss.length === 0) contents.node?.loseUnknown();
      if (loss.length === 0 || !this.#listed.has(loss.file)) salvage.lose(loss);
    });
  }

  /** Calls `onDone` after each segment. */
  async run(onDone: (id: number) => void): Promise<void> {
    const places = await this.#places();
    /** The last place with known frames, and the one after it. */
    let [last, behindLast]: (Place | undefined)[] = [];
    for (const [at, place] of places.entries()) {
      const later = places.slice(at + 1);
      const known = this.#sequence;
      if (place.gap !== undefined) this.#skip(place.gap);
      else {
        await this.#take(place, {
          nextSequence:
            later.find((each) => each.firstSequence !== undefined)?.firstSequence ??
            Number.POSITIVE_INFINITY,
          nextIndex: later.find((each) => each.firstIndex !== undefined)?.firstIndex,
          lacksEarlier: !this.#contents.isCompacted && at < place.id - 1,
        });
      }
      if (this.#sequence > known) [last, behindLast] = [place, undefined];
      else behindLast ??= place;
      onDone(place.id);
    }
    // The log has always begun another segment after a gap or a segment with a hint file.
    if (last?.gap !== undefined || last?.hintFile !== undefined) {
      const { id, bytes } = behindLast ?? { id: last.id + 1 };
      this.#losses.addMissingFile(this.#pathOf(id), bytes);
    }
    this.#end(places);
    this.#contents.node?.end();
  }

  /** Finds all segments, also missing ones that have a hint file, and the gaps. */
  async #places(): Promise<Place[]> {
    const { names, gaps } = this.#contents;
    const ids = new Set<number>();
    for (const name of names) {
      const id = parseSegmentName(name) ?? parseHintFileName(name);
      if (id !== undefined && !isGone(gaps, id)) ids.add(id);
    }
    const places: Place[] = gaps.map((gap) => {
      const { header, end } = gap;
      return { id: end.segment, gap, header, firstSequence: header.firstSequence };
    });
    for (const id of ids) {
      const place = await this.#inspect(id);
      if (place !== undefined) places.push(place);
    }
    return places.sort((a, b) => a.id - b.id);
  }

  async #inspect(id: number): Promise<Place | undefined> {
    const { names, storeId } = this.#contents;
    const found = await ValidHintFile.open(this.#vfs, this.#directory, id, { sorted: false });
    const isOwn = storeId === undefined || found?.header.storeId === storeId;
    const hintFile = isOwn ? found : undefined;
    // 0 means that the segment holds no entry.
    const listedIndex = hintFile?.header.firstIndex || undefined;
    const path = this.#pathOf(id);
    if (!names.has(segmentName(id))) return hintFile && { id, hintFile, firstIndex: listedIndex };
    const reader = this.#open(id);
    const head = await reader.read(0, SEGMENT_HEADER_BYTES);
    const read = readSegmentHeader(head, id, { name: path, offset: 0 });
    const header = read?.storeId === storeId ? read : undefined;
    const frame = await findFrame(reader, { id, path }, SEGMENT_HEADER_BYTES, () => true);
    let firstIndex = listedIndex;
    if (firstIndex === undefined && frame !== undefined) {
      const bounds = { from: frame.offset, above: 0, below: Number.POSITIVE_INFINITY };
      const regions = await findRegions(reader, { id, path }, bounds);
      firstIndex = await firstIndexIn(regions, new IntactRecords(reader, path));
    }
    const firstSequence = header?.firstSequence ?? frame?.sequence;
    return { id, bytes: reader.size, hintFile, header, firstSequence, firstIndex };
  }

  #skip({ header, end }: LogGap): void {
    if (header.firstSequence > this.#sequence + 1) {
      this.#losses.addMissingFile(this.#pathOf(header.segment));
    }
    this.#losses.addGap(end.lastIndex);
    this.#contents.node?.reach(end.lastIndex);
    this.#sequence = end.lastSequence;
  }

  async #take(place: Place, around: Surroundings): Promise<void> {
    const { id, header } = place;
    const { nextSequence, lacksEarlier } = around;
    const path = this.#pathOf(id);
    if ((place.firstSequence ?? 0) > this.#sequence + 1) this.#losses.addMissingFrames(path);
    const { node } = this.#contents;
    if (place.bytes === undefined) {
      node?.loseUnknown();
      await this.#takeHintFile(place, undefined);
      return;
    }
    const source = this.#salvage.open(segmentName(id));
    const reader = this.#open(id);
    const from = await this.#takeChain(place, reader, { source, nextSequence });
    if (from === undefined) return;
    // A node also needs the opaque records, which no hint file lists.
    if (node === undefined && (await this.#takeHintFile(place, source))) return;
    if (place.hintFile !== undefined) this.#listed.add(path);
    const bounds = { from, above: this.#sequence, below: nextSequence };
    const regions = await findRegions(reader, { id, path }, bounds);
    // Without a header and frames, the file may never have been a part of the log.
    const isEmpty = header === undefined && regions.every(({ frame }) => frame === undefined);
    if (!isEmpty || !this.#isFollowedBy(nextSequence)) {
      await this.#takeRegions(regions, reader, { source, id, path, ...around });
    } else if (lacksEarlier) this.#losses.addMissingFile(path);
    await this.#takeHintFile(place, source);
  }

  /** Whether no frame is missing before `nextSequence`, as far as is known. */
  #isFollowedBy(nextSequence: number): boolean {
    return nextSequence === this.#sequence + 1 || nextSequence === Number.POSITIVE_INFINITY;
  }

  /**
   * Takes the frames that follow each other from the segment header on. Returns the offset of the
   * first invalid frame, or undefined if the segment is complete.
   */
  async #takeChain(
    { id, header }: Place,
    reader: ChunkReader,
    { source, nextSequence }: { readonly source: number; readonly nextSequence: number },
  ): Promise<number | undefined> {
    if (header === undefined) return SEGMENT_HEADER_BYTES;
    const path = this.#pathOf(id);
    const start = { sequence: header.firstSequence - 1, checksum: header.previousChecksum };
    const { chain, offset } = await scanSegment(
      reader,
      { id, path },
      start,
      nextSequence - 1,
      ({ header: frame, entries, origin }) => {
        entries?.forEachRecord((record) => {
          this.#takeRecord({ source, id, path }, record, origin.offset + record.offset);
        });
        this.#contents.node?.commit(frame.commit);
      },
    );
    this.#sequence = Math.max(this.#sequence, chain.sequence);
    if (chain.sequence === nextSequence - 1) return undefined;
    if (nextSequence !== Number.POSITIVE_INFINITY) return offset;
    // A torn write at the end of the log is no damage if it was never flushed.
    const { flushed } = await searchFrames(reader, { id, path }, offset, chain.sequence);
    return flushed <= chain.sequence && !this.#lacksFlushed(nextSequence) ? undefined : offset;
  }

  /** Takes the records that the hint file lists. Returns false if there is no valid hint file. */
  async #takeHintFile({ id, hintFile }: Place, source: number | undefined): Promise<boolean> {
    if (hintFile === undefined) return false;
    const { firstIndex, lastIndex, lastSequence } = hintFile.header;
    const path = this.#pathOf(id);
    await this.#salvage.takeHintFile(hintFile, path, source);
    this.#losses.addHintFile(path, firstIndex, lastIndex);
    this.#sequence = Math.max(this.#sequence, lastSequence);
    return true;
  }

  /** Takes all valid records of a damaged segment. */
  async #takeRegions(
    regions: readonly Region[],
    reader: ChunkReader,
    segment: Surroundings & Taken,
  ): Promise<void> {
    const { path, nextSequence, nextIndex } = segment;
    const { node } = this.#contents;
    const records = new IntactRecords(reader, path);
    this.#losses.beginFile();
    if (regions.length === 0) node?.loseUnknown();
    if (regions.length === 0) this.#losses.addDamage(path, reader.size, reader.size, false);
    for (const [at, { from, to, frame }] of regions.entries()) {
      if (frame === undefined && to === reader.size) {
        // After the last frame there may be a torn write, which is no damage.
        if (this.#isFollowedBy(nextSequence) && !this.#lacksFlushed(nextSequence)) break;
        if (await records.isBlank(from, to)) {
          if (this.#isFollowedBy(nextSequence)) break;
          node?.loseUnknown();
          this.#losses.addDamage(path, from, to, false);
          break;
        }
      }
      const later = (await firstIndexIn(regions.slice(at + 1), records)) ?? nextIndex;
      const highest = later === undefined ? Number.POSITIVE_INFINITY : later - 1;
      if (frame !== undefined && frame.replacesFrom > 0) this.#losses.rewind(frame.replacesFrom);
      let expectedOffset = from;
      const suits = (record: RecordView, offset: number): boolean => {
        // A record at any other offset may be a part of a value that only looks like a record.
        const isInFrame = frame !== undefined && offset === expectedOffset;
        if (node !== undefined && (isInFrame || record.kind === RecordKind.localState)) return true;
        if (isInFrame && record.term > 0) throw ofMember(path);
        const isOwn = node ? record.term > 0 : changesKeys(record) && record.term === 0;
        return isOwn && this.#losses.isPossible(record.index, offset, highest);
      };
      for await (const { offset, end, record } of records.walk(from, to, suits)) {
        expectedOffset = end;
        if (record !== undefined) {
          this.#takeRecord(segment, record, offset);
          continue;
        }
        const isEnd = frame === undefined && end === reader.size && offset > from;
        if (isEnd && (await records.isBlank(offset, end))) continue;
        // Between two frames, some of the damaged bytes must be a frame header.
        const bytes = end - offset;
        const hasHeader = frame === undefined && (offset === from || bytes === FRAME_HEADER_BYTES);
        const recordBytes = hasHeader ? bytes - FRAME_HEADER_BYTES : bytes;
        let mayHoldRecord = recordBytes >= RECORD_HEADER_BYTES;
        if (mayHoldRecord && node !== undefined) {
          mayHoldRecord = node.lose(path, offset, await reader.read(offset, bytes));
        }
        this.#losses.addDamage(path, offset, end, mayHoldRecord);
      }
      if (frame === undefined) continue;
      this.#sequence = frame.sequence;
      node?.commit(frame.commit);
    }
  }

  /** Whether this is the last segment, and the flush mark names an entry that is not found yet. */
  #lacksFlushed(nextSequence: number): boolean {
    const { mark, storeId } = this.#contents;
    const isOwn = typeof mark === 'object' && mark.storeId === storeId;
    return isOwn && nextSequence === Number.POSITIVE_INFINITY && this.#losses.lacks(mark.lastIndex);
  }

  #takeRecord({ source, id, path }: Taken, record: RecordView, offset: number): void {
    const { node } = this.#contents;
    if (node !== undefined) {
      if (record.kind === RecordKind.localState) return;
      this.#losses.addRecord(path, record, offset);
      node.take(source, id, record, offset);
      return;
    }
    if (record.term > 0) throw ofMember(path);
    if (!changesKeys(record)) return;
    this.#losses.addRecord(path, record, offset);
    if (record.kind === RecordKind.clear) this.#salvage.takeClear(clearIn(record, id));
    else this.#salvage.take(source, record, offset);
  }

  /** The flush mark says where the log ended. If it is lost, more entries may have followed. */
  #end(places: readonly Place[]): void {
    const { mark, storeId, names } = this.#contents;
    const isMarked =
      places.some(({ header }) => header?.isMarked === true) || [...names].some(isMilestoneName);
    const known = trustedMark(mark, { storeId, isMarked });
    if (known === 'lost') this.#losses.addMissingFile(this.#pathOf(places.at(-1)?.id ?? 1));
    if (typeof known === 'object') {
      this.#contents.node?.reach(known.lastIndex);
      this.#losses.end(known.lastIndex, this.#pathOf(known.lastSegment));
    } else this.#losses.end();
  }

  #open(id: number): ChunkReader {
    return new ChunkReader(new TransientFile(this.#vfs, this.#pathOf(id)));
  }

  #pathOf(id: number): string {
    return join(this.#directory, segmentName(id));
  }
}

/** The error for the store of a node, which needs more than its keys. */
export function ofMember(path: string): DleError {
  const message =
    `${path} belongs to a member of a cluster: start that node, ` +
    "and the other members repair its data. If it has none, run 'dle repair' on its data directory";
  return new DleError('DLE_INVALID_ARGUMENT', message);
}

/** Returns the index of the first valid record in the frames of `regions`. */
async function firstIndexIn(
  regions: readonly Region[],
  records: IntactRecords,
): Promise<number | undefined> {
  for (const { from, to, frame } of regions) {
    if (frame === undefined || from === to) continue;
    const { record } = await records.at(from, to);
    if (record !== undefined && record.index > 0) return record.index;
  }
  return undefined;
}
