import { DleError } from '@dle/common';
import { corrupt, tooManySegments } from '../shared/errors.js';
import { MAX_SEGMENTS } from '../shared/limits.js';
import { unlessMissing } from '../vfs/system-error.js';
import type { Vfs } from '../vfs/vfs.js';
import { ChunkReader } from './chunk-reader.js';
import { type Chain, followChain, type LogSegment, type RecoveryObserver } from './frame-chain.js';
import type { LogGap } from './log-options.js';
import type { SealedSegment } from './log-writer.js';
import type { SegmentFiles } from './segment-files.js';
import { parseSegmentName, readSegmentHeader, SEGMENT_HEADER_BYTES } from './segment-header.js';
import type { Remains } from './segment-scan.js';
import { checkTornWrite, type EndEvidence } from './torn-write.js';

export interface RecoveryComponents {
  readonly vfs: Vfs;
  readonly files: SegmentFiles;
}

export interface Recovered {
  /** Undefined if there is no log yet. */
  readonly storeId: string | undefined;
  readonly sequence: number;
  readonly checksum: number;
  /** Index of the last entry; 0 if there is none. */
  readonly lastIndex: number;
  readonly nextSegment: number;
  /**
   * The position at which writing continues, if only zeros follow the last frame. After a torn
   * write it is undefined: the log continues in a new segment, and leaves those bytes as they are.
   */
  readonly resume: { readonly segment: number; readonly tail: number } | undefined;
  /** Whether the log ends with the frame of a clean close. */
  readonly isClean: boolean;
  /** Id of the last segment; 0 if there is none. */
  readonly lastSegment: number;
  /** Offset after the last frame in that segment. */
  readonly tail: number;
  /** Sealed segments without a valid checkpoint. */
  readonly withoutCheckpoint: readonly SealedSegment[];
  /** Number and total size of the segments. */
  readonly segments: number;
  readonly segmentBytes: number;
}

/** What the manifest and other files say about the log. */
interface KnownSegments extends EndEvidence {
  /** The removed segments. */
  readonly gaps: readonly LogGap[];
  /** Higher than the ids of all segments that ever existed. */
  readonly nextId: number;
  /** Id of a segment that is known to exist. */
  readonly reachesSegment?: number | undefined;
}

const STEP_BYTES = 1024 * 1024;

/**
 * Recovers the log of a directory. FORMAT.md, "Where the log ends", has the rules.
 *
 * 1. Follow the frames from the first one to the last valid one. `observer` receives them. Segments
 *    with a valid checkpoint are skipped.
 * 2. Examine what follows. If a flushed frame is damaged or missing, throw `DLE_CORRUPT`.
 *    Otherwise the rest is a torn write that was never acknowledged.
 * 3. Flush the recovered frames, and delete the segments after the end of the log.
 */
export async function recover(
  components: RecoveryComponents,
  directory: string,
  known: KnownSegments,
  observer: RecoveryObserver,
): Promise<Recovered> {
  const segments = await findSegments(components, directory, known.gaps);
  const storeId = checkStoreIds(segments);
  const chain = await followChain(components.files, segments, observer);
  const remains = await checkTornWrite(components.files, segments, chain, known);
  const kept = segments.slice(0, chain.lastSequences.length);
  const last = kept.at(-1);
  if (last?.gap !== undefined) throw nothingBehind(components.files, last.id);
  const { reachesSegment = 0 } = known;
  if ((last?.id ?? 0) < reachesSegment) {
    // Name the damaged file if there is one, otherwise the missing one.
    const name = segments[kept.length]?.path ?? components.files.pathOf(reachesSegment);
    throw corrupt({ name, offset: 0 }, 0, 'the end of the log is damaged or missing');
  }
  const resumes = last !== undefined && chain.place === kept.length - 1 && remains.empty;
  await makeDurable(components, kept, { chain, remains, resumes });
  for (const stale of segments.slice(kept.length)) {
    await components.files.forget(stale.id);
    await components.vfs.unlink(stale.path).catch(unlessMissing);
  }
  const present = kept.filter(({ gap }) => gap === undefined);
  if (segments.length > 0) await components.vfs.syncDirectory(directory);
  return {
    ...chain.end,
    lastIndex: chain.lastIndex,
    storeId: last === undefined ? undefined : storeId,
    nextSegment: Math.max((segments.at(-1)?.id ?? 0) + 1, known.nextId),
    resume: resumes ? { segment: last.id, tail: chain.offset } : undefined,
    isClean: resumes && chain.clean,
    lastSegment: last?.id ?? 0,
    tail: chain.tail,
    // The last segment is not sealed.
    withoutCheckpoint: kept
      .slice(0, -1)
      .flatMap(({ id }, place) =>
        chain.withCheckpoint.has(id) ? [] : [{ id, lastSequence: chain.lastSequences[place]! }],
      ),
    segments: present.length,
    segmentBytes: present.reduce((sum, { id }) => sum + components.files.get(id).size(), 0),
  };
}

/** Makes everything recovered durable. Rewrites only what is not known to be flushed. */
async function makeDurable(
  { vfs, files }: RecoveryComponents,
  kept: readonly LogSegment[],
  { chain, remains, resumes }: { chain: Chain; remains: Remains; resumes: boolean },
): Promise<void> {
  const flushed = Math.max(chain.flushed, remains.flushed);
  for (const [place, { id, path }] of kept.entries()) {
    const isFlushed = chain.lastSequences[place]! <= flushed;
    // If the log continues in the last segment, the bytes after its end stay as they are.
    const isLast = place === kept.length - 1;
    if (isFlushed && (resumes || !isLast)) continue;
    const { offset = 0 } = place === chain.unflushed?.place ? chain.unflushed : {};
    // The segment header is written together with the first frame.
    const from = isFlushed ? chain.offset : offset <= SEGMENT_HEADER_BYTES ? 0 : offset;
    const to = isLast && remains.empty ? chain.offset : files.get(id).size();
    await writeAgain(vfs, path, from, to);
  }
}

async function findSegments(
  { vfs, files }: RecoveryComponents,
  directory: string,
  gaps: readonly LogGap[],
): Promise<LogSegment[]> {
  const ids: number[] = [];
  for (const name of await vfs.list(directory)) {
    const id = parseSegmentName(name);
    if (id !== undefined) ids.push(id);
  }
  if (ids.length > MAX_SEGMENTS) throw tooManySegments(directory);
  ids.sort((a, b) => a - b);
  const candidates: LogSegment[] = gaps.map(({ header, end }) => ({
    id: end.segment,
    path: files.pathOf(end.segment),
    header,
    gap: end,
  }));
  for (const id of ids) {
    const path = files.pathOf(id);
    const bytes = new Uint8Array(SEGMENT_HEADER_BYTES);
    const count = await files.get(id).read(bytes, 0);
    const origin = { name: path, offset: 0 };
    const header = readSegmentHeader(bytes.subarray(0, count), id, origin);
    candidates.push({ id, path, header, gap: undefined });
  }
  candidates.sort((a, b) => a.id - b.id);
  const last = candidates.at(-1);
  if (last?.gap !== undefined) throw nothingBehind(files, last.id);
  return candidates;
}

/**
 * Returns the error for a log that ends with a removed segment. Compaction removes a segment only
 * after the next one has begun on the disk, so the next one must exist.
 */
function nothingBehind(files: SegmentFiles, gone: number): DleError {
  const name = files.pathOf(gone + 1);
  return corrupt({ name, offset: 0 }, 0, 'the segments from here on are damaged or missing');
}

/** Returns the id of the store, which must be the same in all segments. */
function checkStoreIds(segments: readonly LogSegment[]): string | undefined {
  const first = segments.find(({ header }) => header !== undefined);
  for (const { header, path } of segments) {
    if (header === undefined || header.storeId === first!.header!.storeId) continue;
    throw new DleError(
      'DLE_FORMAT',
      `${path} belongs to store ${header.storeId}, ${first!.path} to store ${first!.header!.storeId}: ` +
        'move the foreign file out of the directory',
    );
  }
  return first?.header?.storeId;
}

/**
 * Rewrites the bytes from `from` to `to` of a file with the same content, and flushes them. A flush
 * alone is not enough: after a failed flush, the page cache can still show data that never reached
 * the disk.
 */
async function writeAgain(vfs: Vfs, path: string, from: number, to: number): Promise<void> {
  const file = vfs.openSync(path);
  try {
    const reader = new ChunkReader(file);
    for (let at = from; at < to; at += STEP_BYTES) {
      file.writeSync([await reader.read(at, Math.min(STEP_BYTES, to - at))], at);
    }
    // Rewrites the last byte too, so that the file size is flushed. The hint file will record that
    // size.
    const last = reader.size - 1;
    if (to <= last) file.writeSync([await reader.read(last, 1)], last);
    await file.datasync();
  } finally {
    await file.close();
  }
}
