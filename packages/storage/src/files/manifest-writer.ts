import { assert } from '@dle/common/internal';
import type { HintFiles } from '../hint-files/hint-files.js';
import type { Clear } from '../log/clears.js';
import type { Log } from '../log/log.js';
import type { LogGap, SegmentEnd } from '../log/log-options.js';
import type { SegmentFiles } from '../log/segment-files.js';
import { readSegmentHeader, SEGMENT_HEADER_BYTES } from '../log/segment-header.js';
import { copyOf } from '../shared/bytes.js';
import { corrupt } from '../shared/errors.js';
import type { CompactionCounters } from '../shared/types.js';
import type { Vfs } from '../vfs/vfs.js';
import type { Catalog, SealedFile } from './catalog.js';
import type { ClearList } from './clear-list.js';
import type { Floor, LogFloor } from './log-floor.js';
import {
  type Manifest,
  type ManifestFloor,
  type SortedEntry,
  sortedEntryOf,
  writeManifest,
} from './manifest.js';

export interface ManifestWriterComponents {
  readonly vfs: Vfs;
  readonly log: Log;
  readonly catalog: Catalog;
  readonly files: SegmentFiles;
  readonly hintFiles: HintFiles;
  readonly clears: ClearList;
  /** Returns the live bytes of a file. */
  readonly liveBytesOf: (id: number) => number;
  /** Undefined in a standalone store. */
  readonly floor: LogFloor | undefined;
}

/** The part of a manifest that says what was applied. */
interface AppliedState {
  /** Undefined in a standalone store. */
  readonly floor?: ManifestFloor | undefined;
  readonly clears: readonly Clear[];
}

/**
 * Records the results of compaction in the manifest. The order of the steps keeps every record
 * safe:
 *
 * 1. The outputs of a job are durable.
 * 2. The manifest names the outputs instead of the inputs.
 * 3. The inputs are deleted.
 */
export class ManifestWriter {
  readonly counters: CompactionCounters = {
    jobs: 0,
    failed: 0,
    dropped: 0,
    bytesRead: 0,
    bytesWritten: 0,
    bytesFreed: 0,
  };
  readonly #components: ManifestWriterComponents;
  readonly #directory: string;
  /** The manifest on the disk; undefined if there is none. */
  #manifest: Manifest | undefined;
  /** For each file, the value of `#dropped` when the file was created. */
  readonly #droppedBefore = new Map<number, number>();
  #dropped: number;
  /** The highest id of a sorted table that a manifest may list, also one whose write failed. */
  #lastListed = 0;
  /** Manifests are written one after the other. */
  #writing: Promise<void> = Promise.resolve();

  constructor(
    components: ManifestWriterComponents,
    directory: string,
    manifest: Manifest | undefined,
  ) {
    this.#components = components;
    this.#directory = directory;
    this.#manifest = manifest;
    this.#dropped = manifest?.dropped ?? 0;
    for (const { id, dropped } of manifest?.sorted ?? []) this.#droppedBefore.set(id, dropped);
    // Count from the moment a segment is sealed: compaction may drop the records that its deletes
    // hide before the segment has a hint file.
    components.log.onSealed(({ id }) => this.droppedSince(id));
  }

  get manifest(): Manifest | undefined {
    return this.#manifest;
  }

  /** In a read-only store: takes the manifest that the writer of the store has written. */
  adopt(manifest: Manifest): void {
    this.#manifest = manifest;
  }

  /** An unused number for a sorted run. */
  get nextRun(): number {
    const runs = this.#components.catalog.files.map(({ run }) => run);
    const written = this.#manifest?.sorted.map(({ run }) => run) ?? [];
    return [...runs, ...written].reduce((highest, run) => Math.max(highest, run), 0) + 1;
  }

  /** Id of the last removed log segment; 0 if there is none. */
  get lastGone(): number {
    return this.#manifest?.gaps.at(-1)?.end.segment ?? 0;
  }

  /** Returns the number of records that compaction has dropped since the file was created. */
  droppedSince(id: number): number {
    const before = this.#droppedBefore.get(id);
    if (before === undefined) this.#droppedBefore.set(id, this.#dropped);
    return this.#dropped - (before ?? this.#dropped);
  }

  /** Writes the first manifest, which must exist before the first sorted table. */
  async prepare(): Promise<void> {
    if (this.#manifest !== undefined) return;
    assert(this.#components.floor === undefined, 'there is nothing to compact above the floor');
    await this.#alone(() => this.#write({ clears: [] }));
  }

  /** Replaces a damaged manifest. Rejects as `install` does. */
  async rewrite(): Promise<void> {
    const { log } = this.#components;
    await this.#alone(async () => {
      if (this.#manifest === undefined) return;
      const state = this.#state();
      await log.whenFlushed(log.accepted);
      await this.#write(state);
    });
  }

  /**
   * Raises the floor. Ignores a lower one. Rejects with `DLE_INVALID_ARGUMENT`,
   * `DLE_STORAGE_POISONED`, `DLE_DISK_FULL`, `DLE_IO`; then the old floor stays valid.
   */
  async setFloor(wanted: Floor): Promise<void> {
    const { floor, log } = this.#components;
    assert(floor !== undefined, 'a standalone store has no floor');
    floor.check(wanted);
    const kept = { ...wanted, state: copyOf(wanted.state) };
    await this.#alone(async () => {
      if (kept.index <= floor.current.index) return;
      const checkpoint = floor.forManifest(kept);
      await log.whenFlushed(log.accepted);
      await this.#write({ floor: checkpoint, clears: [] });
      floor.raise(kept);
    });
  }

  /**
   * Writes a manifest with all files of the catalog except for `gone`, which hold no live records.
   * All of `gone` must be removed together, because deletes were dropped that hide records in these
   * files. Rejects with `DLE_STORAGE_POISONED`, `DLE_DISK_FULL`, `DLE_IO`; then the old files stay
   * valid.
   */
  async install(gone: readonly SealedFile[], dropped: number): Promise<void> {
    await this.#alone(() => this.#install(gone, dropped));
    for (const { header } of gone) this.counters.bytesFreed += header.segmentBytes;
  }

  /**
   * Removes the outputs of a job that was undone. That needs no disk space, unless a manifest was
   * written during the job. Rejects as `install` does.
   */
  async discard(outputs: readonly SealedFile[]): Promise<void> {
    await this.#alone(async () => {
      if (outputs.some(({ id }) => id <= this.#lastListed)) return this.#install(outputs, 0);
      this.#checkDead(outputs);
      this.#components.catalog.change([], new Set(outputs));
    });
  }

  #checkDead(files: readonly SealedFile[]): void {
    for (const { id } of files) {
      const live = this.#components.liveBytesOf(id);
      assert(live === 0, `cannot remove file ${id}: ${live} bytes are live`);
    }
  }

  async #install(gone: readonly SealedFile[], dropped: number): Promise<void> {
    const { log } = this.#components;
    this.#checkDead(gone);
    const state = this.#state();
    // An overwritten record is needed until the newer record is flushed.
    await log.whenFlushed(log.accepted);
    const gaps = [];
    for (const file of gone) if (file.kind === 'log') gaps.push(await this.#gapOf(file));
    await this.#write(state, gone, gaps, dropped);
    this.counters.dropped += dropped;
    for (const { id } of gone) this.#droppedBefore.delete(id);
  }

  /** Returns what was applied so far. Flush the log before you write it. */
  #state(): AppliedState {
    const { floor, clears } = this.#components;
    return { floor: floor?.forManifest(), clears: clears.all };
  }

  async #write(
    { floor, clears: applied }: AppliedState,
    gone: readonly SealedFile[] = [],
    gaps: readonly LogGap[] = [],
    dropped = 0,
  ): Promise<void> {
    const { vfs, log, catalog, clears, hintFiles } = this.#components;
    const leaving = new Set(gone.map(({ id }) => id));
    const total = this.#dropped + dropped;
    const entries = new Map<number, SortedEntry>();
    for (const entry of this.#manifest?.sorted ?? []) entries.set(entry.id, entry);
    for (const file of catalog.files) {
      if (file.kind !== 'sorted' || entries.has(file.id)) continue;
      entries.set(file.id, sortedEntryOf(file, total));
      this.#droppedBefore.set(file.id, total);
    }
    const sorted = [...entries.values()].filter(({ id }) => !leaving.has(id));
    const rest = catalog.files.filter(({ id }) => !leaving.has(id));
    const needed = clears.neededBy(rest, hintFiles.missing);
    const manifest: Manifest = {
      storeId: log.storeId,
      nextId: log.space.lastId + 1,
      dropped: total,
      sorted: sorted.sort((a, b) => a.id - b.id),
      gaps: joined([...(this.#manifest?.gaps ?? []), ...gaps]),
      clears: needed.filter((clear) => applied.includes(clear)),
      floor,
    };
    this.#lastListed = Math.max(this.#lastListed, manifest.sorted.at(-1)?.id ?? 0);
    await writeManifest(vfs, this.#directory, manifest);
    log.noteChange();
    this.#manifest = manifest;
    this.#dropped = total;
    // Change both in the same turn, so that a backup sees a consistent state.
    if (gone.length > 0) catalog.change([], new Set(gone));
    clears.drop(applied.filter((clear) => !needed.includes(clear)));
  }

  /** Resolves when no manifest is being written and none is waiting. */
  async idle(): Promise<void> {
    for (let last: Promise<void> | undefined; last !== this.#writing; await last) {
      last = this.#writing;
    }
  }

  #alone(write: () => Promise<void>): Promise<void> {
    const turn = this.#writing.then(write);
    this.#writing = turn.catch(() => undefined);
    return turn;
  }

  /** Returns what the log needs to know about a removed segment. */
  async #gapOf({ id, header }: SealedFile): Promise<LogGap> {
    const { files } = this.#components;
    const bytes = new Uint8Array(SEGMENT_HEADER_BYTES);
    const origin = { name: files.pathOf(id), offset: 0 };
    const count = await files.get(id).read(bytes, 0);
    const read = readSegmentHeader(bytes.subarray(0, count), id, origin);
    if (read === undefined) throw corrupt(origin, 0, 'the segment header is damaged');
    return { firstSegment: id, header: read, end: header };
  }
}

/** Joins adjacent gaps. */
function joined(gaps: readonly LogGap[]): LogGap[] {
  const all: LogGap[] = [];
  for (const gap of [...gaps].sort((a, b) => a.firstSegment - b.firstSegment)) {
    const last = all.at(-1);
    if (last !== undefined && gap.header.firstSequence === last.end.lastSequence + 1) {
      all[all.length - 1] = { ...last, end: endOfBoth(last.end, gap.end) };
    } else {
      all.push(gap);
    }
  }
  return all;
}

/**
 * Returns the end of two consecutive segments. If the second holds no entry, the last entry is in
 * the first.
 */
function endOfBoth(first: SegmentEnd, second: SegmentEnd): SegmentEnd {
  const { lastIndex, lastTerm } = second.lastIndex > 0 ? second : first;
  return { ...second, lastIndex, lastTerm, commit: Math.max(first.commit, second.commit) };
}
