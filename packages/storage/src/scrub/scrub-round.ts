import { join } from 'node:path';
import { type Clock, isDleError } from '@dle/common';
import { damageIn, type FoundDamage } from '../files/damage.js';
import { MANIFEST_NAME, type Manifest, readManifest } from '../files/manifest.js';
import { encodeHintFile, readSegment } from '../hint-files/build-hint-file.js';
import {
  HINT_FILE_HEADER_BYTES,
  type HintFileHeader,
  hintFileBytes,
  hintFileName,
  readHintFileHeader,
} from '../hint-files/hint-file-format.js';
import { HintFileReader } from '../hint-files/hint-file-reader.js';
import { IntactRecords } from '../hint-files/intact-records.js';
import type { SegmentContent, SegmentInfo } from '../hint-files/read-log-segment.js';
import { sortedName } from '../hint-files/sorted-table.js';
import { ChunkReader, type ReadableFile } from '../log/chunk-reader.js';
import { segmentName } from '../log/segment-header.js';
import { corrupt } from '../shared/errors.js';
import type { Damage, TaskOptions, VerifyReport } from '../shared/types.js';
import type { Vfs } from '../vfs/vfs.js';
import { checkSegment } from './check-segment.js';
import { checkSorted } from './check-sorted.js';
import { PacedFiles } from './paced-files.js';

const OTHER_STORE = 'belongs to another store, or to another copy of this one';

/** A log segment, to be read up to the frame `lastSequence`, or a sorted table. */
export interface SegmentToCheck extends SegmentInfo {
  readonly hasHintFile: boolean;
  /** The header of the hint file. `undefined` if it has not been read. */
  readonly header?: HintFileHeader;
  /** Returns whether the log may have written frames after `lastSequence`. */
  readonly isWritten?: () => boolean;
}

/** The files that a round reads. */
export interface FilesToCheck {
  readonly storeId: string;
  /** `undefined` if the store has no manifest. */
  readonly manifest: Manifest | undefined;
  /** A strict round needs them in the order of their ids. */
  readonly segments: Iterable<SegmentToCheck>;
}

/** What a round found in one file. */
export interface CheckedFile {
  readonly kind: FoundDamage['kind'];
  /** The segment, also of a hint file. `undefined` for the manifest. */
  readonly segment: SegmentToCheck | undefined;
  readonly path: string;
  bytes: number;
  /** Only a strict round counts records. */
  records: number;
  readonly damage: FoundDamage[];
  /** Changed bytes that nothing depends on. Only a strict round looks for them. */
  readonly harmless: Damage[];
}

/** Checks one file. It adds the damage that it finds to `found`, or throws it. */
type Check = (file: ReadableFile, found: CheckedFile) => Promise<void>;

/**
 * Reads all files of a store once and verifies their checksums. A strict round also compares each
 * hint file with its segment, and each log segment with the previous one. That needs memory for the
 * keys of one segment.
 */
export class ScrubRound {
  readonly #vfs: Vfs;
  readonly #files: PacedFiles;
  readonly #directory: string;
  readonly #isStrict: boolean;
  /** Checksums of the last frames of log segments, by the sequence number of the frame. */
  readonly #lastChecksums = new Map<number, number>();

  constructor(
    { vfs, files }: { readonly vfs: Vfs; readonly files: PacedFiles },
    directory: string,
    isStrict = false,
  ) {
    this.#vfs = vfs;
    this.#files = files;
    this.#directory = directory;
    this.#isStrict = isStrict;
  }

  /**
   * Checks the manifest, then each segment and its hint file. Rejects with `DLE_IO`, the reason of
   * the signal and, in a strict round, `DLE_FORMAT`.
   */
  async *run({ storeId, manifest, segments }: FilesToCheck): AsyncGenerator<CheckedFile, void> {
    if (manifest !== undefined) {
      yield this.#check('manifest', MANIFEST_NAME, undefined, async ({ path }) => {
        const found = await readManifest(this.#vfs, this.#directory);
        if (found?.storeId !== storeId) throw corrupt({ name: path, offset: 0 }, 0, OTHER_STORE);
      });
      for (const { end } of manifest.gaps) {
        this.#lastChecksums.set(end.lastSequence, end.lastChecksum);
      }
    }
    for (const segment of segments) {
      const { id, sorted = false, hasHintFile } = segment;
      let content: SegmentContent | undefined;
      const read: Check = async (file, found) => {
        content = await this.#read(file, segment, storeId);
        found.records = content?.records ?? 0;
        const end = content?.checkpoint.end ?? 0;
        if (!sorted && !hasHintFile) await this.#findRemains(file, segment, end, found);
      };
      const locate: Check = (file, { damage }) => {
        const check = sorted ? checkSorted : checkSegment;
        return check(file, { ...segment, storeId }, (each) => damage.push(each));
      };
      const [kind, name] = sorted
        ? (['sorted', sortedName(id)] as const)
        : (['segment', segmentName(id)] as const);
      yield this.#check(kind, name, segment, ...(this.#isStrict ? [read, locate] : [locate]));
      if (hasHintFile) {
        const compare: Check = (file, found) => this.#compare(file, content!, found);
        const checks = content === undefined ? [this.#readHintFile] : [compare, this.#readHintFile];
        yield this.#check('directory', hintFileName(id), segment, ...checks);
      }
      content?.keys.release();
    }
  }

  /**
   * Runs `checks` until one finds no damage. Each locates damage more exactly than the one before,
   * so the last damage found counts.
   */
  async #check(
    kind: FoundDamage['kind'],
    name: string,
    segment: SegmentToCheck | undefined,
    ...checks: readonly Check[]
  ): Promise<CheckedFile> {
    const path = join(this.#directory, name);
    const counts = { bytes: 0, records: 0 };
    const found: CheckedFile = { kind, segment, path, ...counts, damage: [], harmless: [] };
    for (const check of checks) {
      const before = found.damage.splice(0);
      try {
        const file = this.#files.openSync(path);
        found.bytes = file.size();
        await check(file, found);
      } catch (thrown) {
        const damage = damageIn(kind, path, thrown);
        const isUnknown = this.#isStrict && isDleError(thrown, 'DLE_FORMAT');
        if (damage === undefined || isUnknown) throw thrown;
        found.damage.push(damage);
      }
      if (found.damage.length > 0) continue;
      found.damage.push(...before);
      break;
    }
    return found;
  }

  /** Reads a segment and its keys. Returns `undefined` if nothing in it has been flushed. */
  async #read(
    { path }: ReadableFile,
    segment: SegmentToCheck,
    storeId: string,
  ): Promise<SegmentContent | undefined> {
    if (segment.sorted !== true && segment.lastSequence === 0) return undefined;
    const content = await readSegment(this.#files, this.#directory, segment, this.#files.pause);
    const { checkpoint, previous } = content;
    const { lastSequence, lastChecksum } = checkpoint;
    const { header = checkpoint } = segment;
    const expected = previous && this.#lastChecksums.get(previous.sequence);
    const isExpected =
      checkpoint.storeId === storeId &&
      lastChecksum === header.lastChecksum &&
      (expected === undefined || expected === previous?.checksum);
    if (!isExpected) throw corrupt({ name: path, offset: 0 }, 0, OTHER_STORE);
    this.#lastChecksums.set(lastSequence, lastChecksum);
    return content;
  }

  /** Looks for part of a frame after the last flushed one. A crash or a failed write leaves it. */
  async #findRemains(
    file: ReadableFile,
    { isWritten }: SegmentToCheck,
    end: number,
    { path, harmless }: CheckedFile,
  ): Promise<void> {
    const records = new IntactRecords(new ChunkReader(file), path);
    const isBlank = await records.isBlank(end, file.size());
    if (isBlank || isWritten?.() === true) return;
    harmless.push(damageAt(path, end, 'belongs to no flushed write'));
  }

  /** Verifies that a hint file has exactly the bytes that a rebuild from its segment would give. */
  async #compare(file: ReadableFile, content: SegmentContent, found: CheckedFile): Promise<void> {
    const { checkpoint } = content;
    const { segment, end } = checkpoint;
    const origin = { name: file.path, offset: 0 };
    const reader = new ChunkReader(file);
    const header = readHintFileHeader(
      await reader.read(0, HINT_FILE_HEADER_BYTES),
      segment,
      origin,
    );
    if (reader.size !== hintFileBytes(header)) throw corrupt(origin, 0, 'wrong file size');
    const { tailChecksum } = header;
    if (tailChecksum !== checkpoint.tailChecksum) {
      const path = join(this.#directory, segmentName(segment));
      found.harmless.push(damageAt(path, end, 'the bytes after the last frame have changed'));
    }
    const expected = { ...content, checkpoint: { ...checkpoint, tailChecksum } };
    for (const { offset, bytes } of encodeHintFile(expected)) {
      const isSame = Buffer.compare(await reader.read(offset, bytes.length), bytes) === 0;
      if (!isSame) throw corrupt(origin, offset, 'does not match the segment');
      await this.#files.pause();
    }
  }

  readonly #readHintFile: Check = async (_, { segment }) => {
    const reader = await HintFileReader.open(this.#files, this.#directory, segment!.id);
    while ((await reader.next()) !== undefined);
    await reader.verifyFences();
  };
}

function damageAt(file: string, offset: number, what: string): Damage {
  return { file, offset, message: `${file} at byte ${offset}: ${what}` };
}

/**
 * Runs a strict round as fast as possible. `totalBytes` is the size of all segments. Rejects with
 * `DLE_IO`, `DLE_FORMAT` or the reason of the signal.
 */
export async function verifyFiles(
  components: { readonly vfs: Vfs; readonly clock: Clock },
  directory: string,
  toCheck: FilesToCheck & { readonly totalBytes: number },
  { signal, onProgress }: TaskOptions = {},
): Promise<VerifyReport> {
  const { totalBytes } = toCheck;
  const files = new PacedFiles(components, signal);
  const round = new ScrubRound({ vfs: components.vfs, files }, directory, true);
  const report = { files: 0, bytes: 0, records: 0 };
  const damage: Damage[] = [];
  const harmless: Damage[] = [];
  let doneBytes = 0;
  for await (const found of round.run(toCheck)) {
    report.files++;
    report.bytes += found.bytes;
    report.records += found.records;
    damage.push(...found.damage.map(({ file, offset, message }) => ({ file, offset, message })));
    harmless.push(...found.harmless);
    if (found.kind !== 'segment' && found.kind !== 'sorted') continue;
    doneBytes = Math.min(doneBytes + found.bytes, totalBytes);
    onProgress?.({ doneBytes, totalBytes });
  }
  onProgress?.({ doneBytes: totalBytes, totalBytes });
  return { ...report, damage, harmless };
}
