import { basename, join } from 'node:path';
import { type Clock, DleError } from '@dle/common';
import { sleep, withSignals } from '@dle/common/internal';
import type { Catalog, SealedFile } from '../files/catalog.js';
import type { DamageList, FoundDamage } from '../files/damage.js';
import type { ManifestWriter } from '../files/manifest-writer.js';
import { hintFileBytes, hintFileName, parseHintFileName } from '../hint-files/hint-file-format.js';
import type { HintFiles } from '../hint-files/hint-files.js';
import type { SegmentInfo } from '../hint-files/read-log-segment.js';
import { FLUSH_MARK_NAME, findMarkDamage, flushMarkPath } from '../log/flush-mark.js';
import type { Log } from '../log/log.js';
import { checkBytes } from '../shared/limits.js';
import type { Damage, TaskOptions, VerifyReport } from '../shared/types.js';
import type { Vfs } from '../vfs/vfs.js';
import { PacedFiles } from './paced-files.js';
import { ScrubRound, type SegmentToCheck, verifyFiles } from './scrub-round.js';

/**
 * By default, a round takes one day. Damage is then found while the other copies are still intact,
 * and reading a terabyte takes only 12 MB per second.
 */
const PERIOD_SECONDS = 86_400;
/** Pause before each automatic round, so that a small store is not read all the time. */
const PAUSE_MS = 3_600_000;

/** The progress of `scrub`. */
export interface ScrubProgress {
  readonly files: number;
  readonly bytes: number;
}

/** Options of `scrub`. */
export interface ScrubOptions {
  readonly signal?: AbortSignal | undefined;
  /** The most bytes to read per second. 0 means no limit, which is the default. */
  readonly bytesPerSecond?: number | undefined;
  /** Called after each file. */
  readonly onProgress?: ((progress: ScrubProgress) => void) | undefined;
}

/** The result of `scrub`. */
export interface ScrubReport extends ScrubProgress {
  /** Empty if all data is intact. */
  readonly damage: readonly FoundDamage[];
}

/** What the scrub has read since `open`. */
export interface ScrubCounters {
  /** Complete rounds. */
  rounds: number;
  files: number;
  bytes: number;
  /** Damaged places that were found, also by compaction and reads. */
  found: number;
}

export interface ScrubberComponents {
  readonly vfs: Vfs;
  readonly clock: Clock;
  readonly log: Log;
  readonly catalog: Catalog;
  readonly hintFiles: HintFiles;
  /** Returns the sealed segments without a hint file. */
  readonly withoutHintFile: () => readonly SegmentInfo[];
  readonly damages: DamageList;
  readonly manifestWriter: ManifestWriter;
}

export interface ScrubberOptions {
  readonly directory: string;
  /** Whether rounds start on their own. */
  readonly automatic: boolean;
  /** Speed of the automatic rounds. `undefined` means that a round takes one day. */
  readonly bytesPerSecond: number | undefined;
}

/**
 * Reads all flushed data in the background to find damage before a read needs the data. Rebuilds
 * damaged hint files and the manifest.
 */
export class Scrubber {
  readonly #components: ScrubberComponents;
  readonly #options: ScrubberOptions;
  readonly #closing = new AbortController();
  readonly #running = new Set<Promise<unknown>>();
  readonly #read = { rounds: 0, files: 0, bytes: 0 };

  constructor(components: ScrubberComponents, options: ScrubberOptions) {
    this.#components = components;
    this.#options = options;
    const { damages, hintFiles } = components;
    damages.onDamage((damage) => this.#rebuild(damage));
    hintFiles.onRebuilt.add((id) => damages.clear(join(options.directory, hintFileName(id))));
    if (options.automatic) void this.#track(this.#repeat());
  }

  get counters(): ScrubCounters {
    return { ...this.#read, found: this.#components.damages.found };
  }

  /** Runs one round. Rejects with `DLE_CLOSED`, `DLE_IO` or the reason of `signal`. */
  async scrub({ signal, bytesPerSecond = 0, onProgress }: ScrubOptions): Promise<ScrubReport> {
    checkBytes('bytesPerSecond', bytesPerSecond);
    const round = (either: AbortSignal) => this.#round(either, () => bytesPerSecond, onProgress);
    return this.#track(withSignals([this.#closing.signal, signal], round));
  }

  /**
   * Runs a strict round as fast as possible, on the files that the store has at the call. Rejects
   * with `DLE_IO`, `DLE_FORMAT` or the reason of the signal.
   */
  async verify(options?: TaskOptions): Promise<VerifyReport> {
    const { vfs, log, catalog, hintFiles, manifestWriter } = this.#components;
    const { directory } = this.#options;
    await hintFiles.idle();
    const { storeId } = log;
    const hold = catalog.hold();
    try {
      const listed = hold.files.map((file) => this.#toCheck(file));
      const segments = [...listed, ...this.#withoutHintFile(hold.files)].sort(
        (a, b) => a.id - b.id,
      );
      const { manifest } = manifestWriter;
      const totalBytes = log.counters.bytes;
      const harmless: Damage[] = [...hintFiles.healed];
      if ((await vfs.list(directory)).includes(FLUSH_MARK_NAME)) {
        const offset = findMarkDamage(vfs, directory, storeId);
        const file = flushMarkPath(directory);
        const message = `${file} at byte ${offset}: damaged, and rewritten by the next flushes`;
        if (offset !== undefined) harmless.push({ file, offset, message });
      }
      const toCheck = { storeId, manifest, segments, totalBytes };
      const report = await verifyFiles(this.#components, directory, toCheck, options);
      return { ...report, harmless: [...harmless, ...report.harmless] };
    } finally {
      hold.release();
    }
  }

  /** Ends all rounds of the scrub. */
  async close(): Promise<void> {
    this.#closing.abort(new DleError('DLE_CLOSED', 'the store is closed'));
    await Promise.allSettled(this.#running);
  }

  async #repeat(): Promise<void> {
    const { signal } = this.#closing;
    const speed = (): number => this.#options.bytesPerSecond ?? this.#dailySpeed();
    while (!signal.aborted) {
      await sleep(this.#components.clock, PAUSE_MS, signal);
      // The next round retries what has failed.
      await this.#round(signal, speed).catch(() => undefined);
    }
  }

  async #round(
    signal: AbortSignal,
    bytesPerSecond: () => number,
    onProgress?: (progress: ScrubProgress) => void,
  ): Promise<ScrubReport> {
    const { vfs, log, damages, manifestWriter } = this.#components;
    signal.throwIfAborted();
    await log.checkFlushMark();
    const files = new PacedFiles(this.#components, signal, bytesPerSecond);
    const round = new ScrubRound({ vfs, files }, this.#options.directory);
    const { manifest } = manifestWriter;
    const toCheck = { storeId: log.storeId, manifest, segments: this.#segmentsInUse() };
    const progress = { files: 0, bytes: 0 };
    const found: FoundDamage[] = [];
    for await (const { segment, path, bytes, damage } of round.run(toCheck)) {
      progress.files++;
      progress.bytes += bytes;
      this.#read.files++;
      this.#read.bytes += bytes;
      // Compaction may have deleted the file during the check.
      if (segment === undefined || this.#isInUse(segment)) {
        if (damage.length === 0) damages.clear(path);
        for (const each of damage) damages.add(each);
        found.push(...damage);
      }
      onProgress?.({ ...progress });
    }
    this.#read.rounds++;
    return { ...progress, damage: found };
  }

  /** Skips the segments that are deleted during the round. */
  *#segmentsInUse(): Generator<SegmentToCheck, void> {
    const { catalog } = this.#components;
    for (const file of catalog.files) {
      const segment = this.#toCheck(file);
      if (this.#isInUse(segment)) yield segment;
    }
    for (const segment of this.#withoutHintFile(catalog.files)) {
      if (segment.sorted === true || segment.lastSequence > 0) yield segment;
    }
  }

  #toCheck({ id, kind, header }: SealedFile): SegmentToCheck {
    const dead = this.#components.log.entries.dead.of(id);
    const { lastSequence } = header;
    return { id, lastSequence, dead, sorted: kind === 'sorted', hasHintFile: true, header };
  }

  /** Returns the segments that have no hint file yet. `files` are those that have one. */
  #withoutHintFile(files: readonly SealedFile[]): SegmentToCheck[] {
    const { log, withoutHintFile } = this.#components;
    const listed = new Set(files.map(({ id }) => id));
    const unsealed = log.unsealed.map(({ id, lastSequence }) => {
      // Another process may write to a read-only log.
      const isWritten = (): boolean =>
        log.isReadOnly || (log.failure === undefined && log.accepted > lastSequence);
      return { id, lastSequence, isWritten };
    });
    return [...withoutHintFile(), ...unsealed]
      .filter(({ id }) => !listed.has(id))
      .map((segment) => ({ ...segment, hasHintFile: false }));
  }

  #isInUse({ id, hasHintFile }: SegmentToCheck): boolean {
    const { files } = this.#components.catalog;
    return (hasHintFile ? files : this.#withoutHintFile(files)).some((each) => each.id === id);
  }

  /** Rebuilds a damaged hint file or manifest. The segments have the same data. */
  #rebuild({ kind, file }: FoundDamage): void {
    const { damages, catalog, hintFiles, manifestWriter, log } = this.#components;
    if (log.failure !== undefined) return;
    if (kind === 'manifest') {
      manifestWriter.rewrite().then(
        () => damages.clear(file),
        () => undefined,
      );
    }
    const id = kind === 'directory' ? parseHintFileName(basename(file)) : undefined;
    const damaged = catalog.files.find((each) => each.id === id);
    if (damaged === undefined) return;
    hintFiles.rebuild(this.#toCheck(damaged));
  }

  /** Returns the speed at which a round takes one day. */
  #dailySpeed(): number {
    const { files } = this.#components.catalog;
    const sizes = files.map(({ header }) => header.segmentBytes + hintFileBytes(header));
    const bytes = sizes.reduce((sum, size) => sum + size, 0);
    return Math.max(1, bytes / PERIOD_SECONDS);
  }

  #track<T>(work: Promise<T>): Promise<T> {
    this.#running.add(work);
    const done = (): void => {
      this.#running.delete(work);
    };
    work.then(done, done);
    return work;
  }
}
