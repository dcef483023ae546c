import { DleError } from '@dle/common';
import { damageIn, type FoundDamage } from '../files/damage.js';
import { createSegmentKeys } from '../hint-files/create-segment-keys.js';
import type { HintFileHeader } from '../hint-files/hint-file-format.js';
import { findFrame, undefinedIfDamaged } from '../hint-files/intact-records.js';
import { ChunkReader, type ReadableFile } from '../log/chunk-reader.js';
import { FRAME_HEADER_BYTES, type ReadFrameHeader, readFrameHeader } from '../log/frame.js';
import type { SealedSegment } from '../log/log-writer.js';
import { readSegmentHeader, SEGMENT_HEADER_BYTES } from '../log/segment-header.js';
import { type ChainEnd, type ScanEnd, scanSegment } from '../log/segment-scan.js';
import { corrupt } from '../shared/errors.js';

/** Verifying this many bytes blocks the thread for a few milliseconds. */
export const READ_BYTES: number = 256 * 1024;

/** What is known of a segment before it is read. */
export interface KnownSegment extends SealedSegment {
  readonly storeId: string;
  /** From the hint file. `undefined` if there is none. */
  readonly header?: HintFileHeader | undefined;
}

/** Damage whose extent is still unknown. The next intact entry will show where it ends. */
interface OpenDamage {
  readonly error: DleError;
  readonly firstIndex: number;
}

/**
 * Reads the frames of a log segment up to `known.lastSequence` and reports each damaged place. If
 * the hint file is known, the report includes the entries that may be affected. Throws `DLE_IO`.
 */
export async function checkSegment(
  file: ReadableFile,
  known: KnownSegment,
  report: (damage: FoundDamage) => void,
): Promise<void> {
  await new SegmentCheck(file, known, report).run();
}

class SegmentCheck {
  readonly #reader: ChunkReader;
  readonly #segment: { readonly id: number; readonly path: string };
  readonly #known: KnownSegment;
  readonly #report: (damage: FoundDamage) => void;
  /** Verifies frames in the native addon if possible. The keys themselves are not needed. */
  readonly #keys = createSegmentKeys();
  #open: OpenDamage | undefined;
  /** The first entry that has not been read yet. */
  #nextIndex: number;

  constructor(file: ReadableFile, known: KnownSegment, report: (damage: FoundDamage) => void) {
    this.#reader = new ChunkReader(file, READ_BYTES);
    this.#segment = { id: known.id, path: file.path };
    this.#known = known;
    this.#report = report;
    this.#nextIndex = known.header?.firstIndex ?? 0;
  }

  async run(): Promise<void> {
    const { lastSequence, header } = this.#known;
    let from = SEGMENT_HEADER_BYTES;
    let chain = await this.#readHeader();
    for (;;) {
      if (chain !== undefined) {
        const scan = await this.#scan(chain, from);
        if (scan.chain.sequence >= lastSequence) {
          const isExpected = header === undefined || scan.chain.checksum === header.lastChecksum;
          if (!isExpected)
            this.#fail(this.#corrupt(scan.offset, 'the last frame does not match the hint file'));
          break;
        }
        from = await this.#skipDamage(scan);
        chain = scan.chain;
      }
      const previous = chain?.sequence ?? 0;
      const next = await findFrame(this.#reader, this.#segment, from, (frame) => {
        return this.#fits(frame) && frame.sequence > previous && frame.sequence <= lastSequence;
      });
      if (next === undefined) break;
      from = next.offset;
      chain = { sequence: next.sequence - 1, checksum: next.previousChecksum };
    }
    this.#finish(header?.lastIndex ?? 0);
  }

  /** Returns the end of the previous segment. Returns `undefined` if the header is damaged. */
  async #readHeader(): Promise<ChainEnd | undefined> {
    const { id, path } = this.#segment;
    const bytes = await this.#reader.read(0, SEGMENT_HEADER_BYTES);
    const header = undefinedIfDamaged(() =>
      readSegmentHeader(bytes, id, { name: path, offset: 0 }),
    );
    if (header?.storeId === this.#known.storeId) {
      return { sequence: header.firstSequence - 1, checksum: header.previousChecksum };
    }
    this.#fail(this.#corrupt(0, 'the segment header is damaged or belongs to another store'));
    return undefined;
  }

  /** Follows the frames from offset `from` as far as they are intact. */
  #scan(chain: ChainEnd, from: number): Promise<ScanEnd> {
    return scanSegment(
      this.#reader,
      { ...this.#segment, from },
      chain,
      this.#known.lastSequence,
      ({ entries }) => {
        if (entries !== undefined) this.#pass(entries.firstIndex, entries.lastIndex);
      },
      (_, records, { offset }) => {
        const entries = this.#keys.addFrame(records, offset);
        this.#keys.release();
        if (entries !== undefined) this.#pass(entries.firstIndex, entries.lastIndex);
        return entries !== undefined;
      },
    );
  }

  /** Notes the damage that ended a scan. Returns the offset where the next frame may begin. */
  async #skipDamage({ chain, offset, damage }: ScanEnd): Promise<number> {
    const bytes = await this.#reader.read(offset, FRAME_HEADER_BYTES);
    const origin = { name: this.#segment.path, offset };
    const frame = undefinedIfDamaged(() =>
      readFrameHeader(bytes, 0, { segment: this.#segment.id, origin }),
    );
    const error = DleError.from(damage ?? this.#corrupt(offset, 'a frame is damaged or missing'));
    const isNext =
      frame?.sequence === chain.sequence + 1 && frame.previousChecksum === chain.checksum;
    if (frame !== undefined && isNext && this.#fits(frame)) {
      this.#fail(error, frame.replacesFrom || this.#nextIndex);
      return offset + FRAME_HEADER_BYTES + frame.length;
    }
    // In a replicated log, the damaged frame may have replaced any entry before it.
    const { header } = this.#known;
    const isReplicated = header !== undefined && header.lastTerm > 0;
    this.#fail(error, isReplicated ? header.firstIndex : this.#nextIndex);
    return offset + 8;
  }

  #fits({ offset, length }: ReadFrameHeader): boolean {
    return offset + FRAME_HEADER_BYTES + length <= this.#reader.size;
  }

  /** The entries `firstIndex` to `lastIndex` are intact. */
  #pass(firstIndex: number, lastIndex: number): void {
    this.#finish(firstIndex - 1);
    this.#nextIndex = lastIndex + 1;
  }

  /** Notes damage. Damage without an intact entry in between is reported as one place. */
  #fail(error: DleError, firstIndex: number = this.#nextIndex): void {
    const open = this.#open ?? { error, firstIndex };
    this.#open = { ...open, firstIndex: Math.min(open.firstIndex, firstIndex) };
  }

  /** Reports the open damage. It affects no entry after `lastIndex`. */
  #finish(lastIndex: number): void {
    if (this.#open === undefined) return;
    const { error, firstIndex: first } = this.#open;
    this.#open = undefined;
    const indexes = { first, last: Math.max(lastIndex, first - 1) };
    const found = damageIn('segment', this.#segment.path, error)!;
    this.#report(this.#known.header === undefined ? found : { ...found, indexes });
  }

  #corrupt(offset: number, what: string): DleError {
    return corrupt({ name: this.#segment.path, offset }, 0, what);
  }
}
