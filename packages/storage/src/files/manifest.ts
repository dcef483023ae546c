import { join } from 'node:path';
import { crc32 } from '@dle/common';
import { EMPTY_BYTES, readUint64, writeUint64 } from '@dle/common/internal';
import type { Clear } from '../log/clears.js';
import type { DeadExtent } from '../log/dead-extents.js';
import { headerChecksum, isIntact } from '../log/header.js';
import type { LogGap } from '../log/log-options.js';
import { allocate, copyOf } from '../shared/bytes.js';
import { corrupt, type Origin, unknownFormat } from '../shared/errors.js';
import { MAX_CLEARS, MAX_FLOOR_STATE_BYTES, MAX_STORE_KEY_BYTES } from '../shared/limits.js';
import { DRAFT_SUFFIX, replaceFile } from '../vfs/replace-file.js';
import { type Vfs, withFile } from '../vfs/vfs.js';
import type { SealedFile } from './catalog.js';

/*
 *  0 "DLEMANI\n"   8 version   9 flags   10 headerLength   12 sorted   16 gaps   20 reserved
 *  24 store   40 nextId   48 dropped   56 checksum of what follows   60 headerChecksum   64
 *  64 ├─ sorted table, 32 ─┼ … ┼─ gap, 72 ─┼ … ┤
 *  sorted table: 0 id   8 bytes   16 dropped   24 run   28 reserved
 *  gap: 0 firstSegment   8 lastSegment   16 firstSequence   24 lastSequence   32 lastIndex
 *       40 lastTerm   48 commit   56 previousChecksum   60 lastChecksum   64 end
 *
 * With clears, as version 3: 20 clears; and after the gaps for each of them:
 *  0 index   8 segment   16 fromLength   18 toLength   20 ├─ from ─┼─ to ─┤
 *
 * In a replicated store, as version 2:
 *  0 … 48 as above   56 floor index   64 floor term   72 floor segment   80 applied
 *  88 replaced   92 state   96 reserved   100 reserved
 *  104 checksum of what follows   108 headerChecksum   112
 *  112 ├─ sorted table, 32 ─┼ … ┼─ gap, 72 ─┼ … ┼─ replaced, 16 ─┼ … ┼─ state ─┤
 *  replaced: 0 segment   8 from   12 to
 *
 * With a compressed sorted table, as version 4 in place of 1 and 3, and as 5 in place of 2. That
 * makes a reader without compression refuse the store. Such a segment has 1 in its reserved field.
 */
export const MANIFEST_NAME = 'manifest';
const HEADER_BYTES = 64;
const FLOOR_HEADER_BYTES = 112;
const SORTED_BYTES = 32;
const GAP_BYTES = 72;
const DEAD_BYTES = 16;
const CLEAR_BYTES = 20;
const VERSION = 1;
const FLOOR_VERSION = 2;
const CLEARS_VERSION = 3;
const COMPRESSED_VERSION = 4;
const COMPRESSED_FLOOR_VERSION = 5;
const MAGIC: Uint8Array = Uint8Array.from(Buffer.from('DLEMANI\n', 'latin1'));
/** Limit for the size of the file, before it is read into memory. */
const MAX_MANIFEST_BYTES: number =
  FLOOR_HEADER_BYTES +
  65_536 * (SORTED_BYTES + GAP_BYTES) +
  1_048_576 * DEAD_BYTES +
  MAX_CLEARS * (CLEAR_BYTES + 2 * MAX_STORE_KEY_BYTES) +
  MAX_FLOOR_STATE_BYTES;

/** A sorted table in use. */
export interface SortedEntry {
  readonly id: number;
  /** Size of the file. */
  readonly bytes: number;
  /** Segments of one run have disjoint keys. */
  readonly run: number;
  /** The `dropped` field of the manifest when the segment was created. */
  readonly dropped: number;
  /** Default false. */
  readonly isCompressed?: boolean | undefined;
}

/** Returns the entry of the manifest for a sorted table. */
export function sortedEntryOf({ id, run, header }: SealedFile, dropped: number): SortedEntry {
  const entry = { id, bytes: header.segmentBytes, run, dropped };
  return header.compressed ? { ...entry, isCompressed: true } : entry;
}

/** The floor of a replicated store, with the state that a start needs. */
export interface ManifestFloor {
  /** The entries up to this index are applied and no longer needed. 0 if there is none. */
  readonly index: number;
  readonly term: number;
  /** State of Raft at that index. */
  readonly state: Uint8Array;
  /**
   * Log segments up to this id hold no live entry above `index`. A start restores their keys from
   * their hint files.
   */
  readonly segment: number;
  /**
   * The applied index when the manifest was written. A start applies the entries up to here again,
   * even if the frames have a lower commit index. Compaction may have dropped records because newer
   * ones were applied.
   */
  readonly applied: number;
  /** Positions of replaced entries. */
  readonly dead: readonly DeadExtent[];
}

/**
 * Lists the sorted tables in use and the log segments that compaction has removed. Other sorted
 * tables are leftovers of a crash.
 */
export interface Manifest {
  /** 32 hexadecimal digits. */
  readonly storeId: string;
  /** Higher than the id of any file that existed when the manifest was written. */
  readonly nextId: number;
  /** Number of records that compaction has dropped since the store was created. */
  readonly dropped: number;
  readonly sorted: readonly SortedEntry[];
  /** Ordered by id. Adjacent gaps are joined. */
  readonly gaps: readonly LogGap[];
  /** The clears that have deleted records in files of the store, by rising index. Default: none. */
  readonly clears?: readonly Clear[] | undefined;
  /** Undefined in a standalone store. */
  readonly floor?: ManifestFloor | undefined;
}

export function encodeManifest(manifest: Manifest): Uint8Array {
  const { sorted, gaps, clears = [], floor } = manifest;
  const headerBytes = floor === undefined ? HEADER_BYTES : FLOOR_HEADER_BYTES;
  const floorBytes = floor === undefined ? 0 : floor.dead.length * DEAD_BYTES + floor.state.length;
  const clearBytes = clears.reduce((sum, clear) => sum + clearBytesOf(clear), 0);
  const listBytes = sorted.length * SORTED_BYTES + gaps.length * GAP_BYTES;
  const content = listBytes + clearBytes + floorBytes;
  const bytes = new Uint8Array(headerBytes + content);
  const view = new DataView(bytes.buffer);
  let at = headerBytes;
  for (const entry of sorted) {
    writeUint64(view, at, entry.id);
    writeUint64(view, at + 8, entry.bytes);
    writeUint64(view, at + 16, entry.dropped);
    view.setUint32(at + 24, entry.run, true);
    view.setUint32(at + 28, entry.isCompressed ? 1 : 0, true);
    at += SORTED_BYTES;
  }
  for (const gap of gaps) {
    writeGap(view, at, gap);
    at += GAP_BYTES;
  }
  for (const clear of clears) {
    writeClear(bytes, view, at, clear);
    at += clearBytesOf(clear);
  }
  if (floor !== undefined) writeFloor(bytes, view, at, floor);
  bytes.set(MAGIC);
  view.setUint8(8, versionOf(manifest));
  view.setUint16(10, headerBytes, true);
  view.setUint32(12, sorted.length, true);
  view.setUint32(16, gaps.length, true);
  view.setUint32(20, clears.length, true);
  bytes.set(Buffer.from(manifest.storeId, 'hex'), 24);
  writeUint64(view, 40, manifest.nextId);
  writeUint64(view, 48, manifest.dropped);
  view.setUint32(headerBytes - 8, crc32(bytes.subarray(headerBytes)), true);
  view.setUint32(headerBytes - 4, headerChecksum(bytes, 0, headerBytes), true);
  return bytes;
}

function versionOf({ sorted, clears = [], floor }: Manifest): number {
  const isCompressed = sorted.some((entry) => entry.isCompressed);
  if (floor !== undefined) return isCompressed ? COMPRESSED_FLOOR_VERSION : FLOOR_VERSION;
  return isCompressed ? COMPRESSED_VERSION : clears.length === 0 ? VERSION : CLEARS_VERSION;
}

function clearBytesOf({ from, to }: Clear): number {
  return CLEAR_BYTES + from.length + (to?.length ?? 0);
}

function writeClear(
  bytes: Uint8Array,
  view: DataView,
  at: number,
  { index, segment, from, to = EMPTY_BYTES }: Clear,
): void {
  writeUint64(view, at, index);
  writeUint64(view, at + 8, segment);
  view.setUint16(at + 16, from.length, true);
  view.setUint16(at + 18, to.length, true);
  bytes.set(from, at + CLEAR_BYTES);
  bytes.set(to, at + CLEAR_BYTES + from.length);
}

/** Writes the floor into the header, and its variable part at `at`, after the gaps. */
function writeFloor(bytes: Uint8Array, view: DataView, at: number, floor: ManifestFloor): void {
  writeUint64(view, 56, floor.index);
  writeUint64(view, 64, floor.term);
  writeUint64(view, 72, floor.segment);
  writeUint64(view, 80, floor.applied);
  view.setUint32(88, floor.dead.length, true);
  view.setUint32(92, floor.state.length, true);
  for (const [place, { segment, from, to }] of floor.dead.entries()) {
    writeUint64(view, at + place * DEAD_BYTES, segment);
    view.setUint32(at + place * DEAD_BYTES + 8, from, true);
    view.setUint32(at + place * DEAD_BYTES + 12, to, true);
  }
  bytes.set(floor.state, at + floor.dead.length * DEAD_BYTES);
}

function writeGap(view: DataView, at: number, { firstSegment, header, end }: LogGap): void {
  writeUint64(view, at, firstSegment);
  writeUint64(view, at + 8, end.segment);
  writeUint64(view, at + 16, header.firstSequence);
  writeUint64(view, at + 24, end.lastSequence);
  writeUint64(view, at + 32, end.lastIndex);
  writeUint64(view, at + 40, end.lastTerm);
  writeUint64(view, at + 48, end.commit);
  view.setUint32(at + 56, header.previousChecksum, true);
  view.setUint32(at + 60, end.lastChecksum, true);
  writeUint64(view, at + 64, end.end);
}

/** Throws `DLE_CORRUPT`, or `DLE_FORMAT` for a valid manifest of an unknown version. */
export function decodeManifest(bytes: Uint8Array, origin: Origin): Manifest {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const whole = bytes.length >= HEADER_BYTES;
  const begins = whole && Buffer.compare(bytes.subarray(0, MAGIC.length), MAGIC) === 0;
  const headerLength = begins ? view.getUint16(10, true) : 0;
  if (!isIntact(bytes, view, 0, headerLength)) throw corrupt(origin, 0, 'no manifest');
  const version = view.getUint8(8);
  const hasFloor = version === FLOOR_VERSION || version === COMPRESSED_FLOOR_VERSION;
  const headerBytes = hasFloor ? FLOOR_HEADER_BYTES : HEADER_BYTES;
  const hasClears = version === CLEARS_VERSION || version === COMPRESSED_VERSION;
  const isKnown = version === VERSION || hasClears || hasFloor;
  if (!isKnown || headerLength !== headerBytes || view.getUint8(9) !== 0) {
    throw unknownFormat(origin, 0, `manifest version ${version}`);
  }
  for (const at of hasFloor ? [20, 96, 100] : hasClears ? [] : [20]) {
    if (view.getUint32(at, true) !== 0) throw unknownFormat(origin, at, 'a reserved field is set');
  }
  const [sortedCount, gapCount] = [view.getUint32(12, true), view.getUint32(16, true)];
  const clearsAt = headerBytes + sortedCount * SORTED_BYTES + gapCount * GAP_BYTES;
  const { clears, end: floorAt } = readClears(bytes, view, clearsAt);
  const floorBytes = hasFloor
    ? view.getUint32(88, true) * DEAD_BYTES + view.getUint32(92, true)
    : 0;
  if (floorAt + floorBytes !== bytes.length) {
    throw corrupt(origin, 0, `${bytes.length} bytes instead of ${floorAt + floorBytes}`);
  }
  if (crc32(bytes.subarray(headerBytes)) !== view.getUint32(headerBytes - 8, true)) {
    throw corrupt(origin, headerBytes, 'wrong checksum');
  }
  const storeId = bytes.subarray(24, 40).toHex();
  const sorted = Array.from({ length: sortedCount }, (_, place) =>
    readSorted(view, headerBytes + place * SORTED_BYTES, version, origin),
  );
  const gapsAt = headerBytes + sortedCount * SORTED_BYTES;
  const gaps = Array.from({ length: gapCount }, (_, place) =>
    readGap(view, gapsAt + place * GAP_BYTES, storeId),
  );
  const [nextId, dropped] = [readUint64(view, 40), readUint64(view, 48)];
  const floor = hasFloor ? readFloor(bytes, view, floorAt) : undefined;
  // `readUint64` returns NaN for an unsafe integer, for which all comparisons are false.
  if (floor !== undefined && !(floor.index <= floor.applied && floor.term >= 0)) {
    throw corrupt(
      origin,
      56,
      `invalid floor ${floor.index}: the applied index is ${floor.applied}`,
    );
  }
  return { storeId, nextId, dropped, sorted, gaps, clears: hasClears ? clears : undefined, floor };
}

/** Reads the clears at `at`, and returns the offset after them. The checksum is verified later. */
function readClears(
  bytes: Uint8Array,
  view: DataView,
  at: number,
): { readonly clears: readonly Clear[]; readonly end: number } {
  const clears: Clear[] = [];
  let end = at;
  for (let left = view.getUint32(20, true); left > 0 && end + CLEAR_BYTES <= bytes.length; left--) {
    const from = end + CLEAR_BYTES;
    const to = from + view.getUint16(end + 16, true);
    const next = to + view.getUint16(end + 18, true);
    clears.push({
      index: readUint64(view, end),
      segment: readUint64(view, end + 8),
      from: bytes.slice(from, to),
      to: next === to ? undefined : bytes.slice(to, next),
    });
    end = next;
  }
  return { clears, end };
}

function readFloor(bytes: Uint8Array, view: DataView, at: number): ManifestFloor {
  const count = view.getUint32(88, true);
  const dead = Array.from({ length: count }, (_, place) => ({
    segment: readUint64(view, at + place * DEAD_BYTES),
    from: view.getUint32(at + place * DEAD_BYTES + 8, true),
    to: view.getUint32(at + place * DEAD_BYTES + 12, true),
  }));
  return {
    index: readUint64(view, 56),
    term: readUint64(view, 64),
    state: copyOf(bytes.subarray(at + count * DEAD_BYTES)),
    segment: readUint64(view, 72),
    applied: readUint64(view, 80),
    dead,
  };
}

function readSorted(view: DataView, at: number, version: number, origin: Origin): SortedEntry {
  const flags = view.getUint32(at + 28, true);
  if (flags > (version < COMPRESSED_VERSION ? 0 : 1)) {
    throw unknownFormat(origin, at + 28, 'a reserved field is set');
  }
  return {
    id: readUint64(view, at),
    bytes: readUint64(view, at + 8),
    dropped: readUint64(view, at + 16),
    run: view.getUint32(at + 24, true),
    ...(flags === 1 && { isCompressed: true }),
  };
}

function readGap(view: DataView, at: number, storeId: string): LogGap {
  const firstSegment = readUint64(view, at);
  const header = {
    segment: firstSegment,
    firstSequence: readUint64(view, at + 16),
    previousChecksum: view.getUint32(at + 56, true),
    storeId,
  };
  const end = {
    segment: readUint64(view, at + 8),
    lastSequence: readUint64(view, at + 24),
    lastIndex: readUint64(view, at + 32),
    lastTerm: readUint64(view, at + 40),
    commit: readUint64(view, at + 48),
    lastChecksum: view.getUint32(at + 60, true),
    end: readUint64(view, at + 64),
    segmentBytes: 0,
    storeId,
  };
  return { firstSegment, header, end };
}

/**
 * Reads the manifest in `directory`. Returns undefined if there is none, which means that nothing
 * has been compacted. Throws `DLE_CORRUPT`, `DLE_FORMAT`, `DLE_IO`.
 */
export async function readManifest(vfs: Vfs, directory: string): Promise<Manifest | undefined> {
  if (!(await vfs.list(directory)).includes(MANIFEST_NAME)) return undefined;
  const origin = { name: join(directory, MANIFEST_NAME), offset: 0 };
  return withFile(vfs, origin.name, async (file) => {
    const size = file.size();
    if (size > MAX_MANIFEST_BYTES) throw corrupt(origin, 0, `a manifest of ${size} bytes`);
    const bytes = allocate(size);
    return decodeManifest(bytes.subarray(0, await file.read(bytes, 0)), origin);
  });
}

/**
 * Replaces the manifest. It is durable when the promise resolves. If it rejects, either manifest
 * may be valid after a crash, so the files of both must be kept. Rejects with `DLE_DISK_FULL`,
 * `DLE_IO`.
 */
export async function writeManifest(
  vfs: Vfs,
  directory: string,
  manifest: Manifest,
): Promise<void> {
  await replaceFile(vfs, directory, MANIFEST_NAME, [encodeManifest(manifest)]);
}

/** Whether `name` is an unfinished manifest that a crash has left. */
export function isManifestDraft(name: string): boolean {
  return name === `${MANIFEST_NAME}${DRAFT_SUFFIX}`;
}

/** Whether compaction has removed the log segment `segment`. `gaps` must be in order. */
export function isGone(gaps: readonly LogGap[], segment: number): boolean {
  let [low, high] = [0, gaps.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (gaps[middle]!.end.segment < segment) low = middle + 1;
    else high = middle;
  }
  return low < gaps.length && gaps[low]!.firstSegment <= segment;
}
