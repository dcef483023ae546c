import { basename, join } from 'node:path';
import { type Clock, DleError, isDleError, type Random } from '@dle/common';
import { randomId } from '@dle/common/internal';
import type { Floor } from '../files/log-floor.js';
import { MANIFEST_NAME, type Manifest, readManifest } from '../files/manifest.js';
import { isStoreName, storeIdIn, storeIdOf } from '../files/store-names.js';
import { refuseUnfinished, Unfinished } from '../files/unfinished.js';
import { parseHintFileName } from '../hint-files/hint-file-format.js';
import { parseSortedName, sortedName } from '../hint-files/sorted-table.js';
import { TransientFile } from '../log/chunk-reader.js';
import { encodeFlushMark, FLUSH_MARK_NAME, readFlushMark } from '../log/flush-mark.js';
import { removeMilestones } from '../log/milestone.js';
import { parseSegmentName, segmentName } from '../log/segment-header.js';
import { examine, inTwoPasses } from '../scrub/examine.js';
import { fairPause } from '../shared/fair-pause.js';
import { DEFAULT_SEGMENT_BYTES, segmentBytesFor } from '../shared/limits.js';
import type { Damage, TaskOptions } from '../shared/types.js';
import { replaceFile } from '../vfs/replace-file.js';
import { describeLostLink } from '../vfs/system-error.js';
import type { Vfs } from '../vfs/vfs.js';
import { LogSalvage, ofMember } from './log-salvage.js';
import { NodeLog, type SavedLog } from './node-log.js';
import {
  beginReplacement,
  DRAFT_DIRECTORY,
  finishReplacement,
  freeDirectory,
  keptReports,
} from './replace-damaged.js';
import type { Loss, Repaired, RepairReport } from './report.js';
import { type OnTaken, Salvage } from './salvage.js';
import { type SortedPlace, salvageSorted } from './sorted-salvage.js';
import { writeSaved } from './write-saved.js';

export interface RepairComponents {
  readonly vfs: Vfs;
  readonly clock: Clock;
  readonly random: Random;
}

/** What a node adds to the repair of its store, because it knows what the records mean. */
export interface NodeRepair {
  /** As in `LogOptions`. */
  readonly reachesSegment: number;
  readonly onTaken: OnTaken;
  /** Returns the id and the floor of the new store. An error ends the repair without a change. */
  describe(log: SavedLog): { readonly storeId: string; readonly floor: Floor };
  /** Completes the new store in `draft`, before it replaces the old one. Returns the `notes`. */
  mend(draft: string, log: SavedLog, lost: readonly Loss[]): Promise<readonly string[]>;
}

/** Implements `LogStore.repair`, and with `node`, the repair of a node without other members. */
export async function repair(
  components: RepairComponents,
  directory: string,
  options: TaskOptions = {},
  node?: NodeRepair,
): Promise<RepairReport> {
  const { vfs } = components;
  const names = await vfs.list(directory);
  if (!names.some((name) => isStoreName(name) || name === Unfinished.repair)) {
    throw new DleError(
      'DLE_INVALID_ARGUMENT',
      describeLostLink(directory) ?? `${directory} holds no store`,
    );
  }
  options.signal?.throwIfAborted();
  const lock = await vfs.lock(directory);
  try {
    const repaired =
      (await finishReplacement(vfs, directory)) ??
      (await repairLocked(components, directory, names, options, node));
    const earlier = await keptReports(vfs, directory, repaired.keptAside);
    return { ...repaired, earlier };
  } finally {
    await lock.release();
  }
}

async function repairLocked(
  components: RepairComponents,
  directory: string,
  names: readonly string[],
  options: TaskOptions,
  node: NodeRepair | undefined,
): Promise<Repaired> {
  const { vfs } = components;
  refuseUnfinished(directory, names);
  const [first, second] = inTwoPasses(options);
  const { damage, records, end } = await examine(
    components,
    directory,
    first,
    node?.reachesSegment,
  );
  // If an earlier repair was killed in its last step, the removal of its marker is not flushed yet.
  await vfs.syncDirectory(directory);
  const report: Repaired = { damage, records, lost: [], keptAside: undefined };
  if (damage.length === 0) return report;
  options.signal?.throwIfAborted();
  const damaged = [...new Set(damage.map(({ file }) => basename(file)))];
  if (damaged.every((name) => parseHintFileName(name) !== undefined)) {
    // The next start rebuilds hint files from their segments.
    for (const name of damaged) await vfs.unlink(join(directory, name));
    await vfs.syncDirectory(directory);
    return report;
  }
  if (
    node === undefined &&
    end !== undefined &&
    damaged.every((name) => name === FLUSH_MARK_NAME)
  ) {
    // All segments are valid, but without the mark nothing says whether more entries followed.
    await removeMilestones(vfs, directory);
    await replaceFile(vfs, directory, FLUSH_MARK_NAME, [encodeFlushMark(end)]);
    const file = join(directory, segmentName(end.lastSegment));
    const firstIndex = end.lastIndex + 1;
    return { ...report, lost: [{ file, offset: 0, length: 0, firstIndex, mayBeStale: true }] };
  }
  return new Repair(components, directory, second, node).run(damage);
}

/** Writes a new store of all valid records, which then replaces the damaged one. */
class Repair {
  readonly #components: RepairComponents;
  readonly #directory: string;
  readonly #options: TaskOptions;
  readonly #draft: string;
  readonly #node: NodeRepair | undefined;
  #doneBytes = 0;
  #totalBytes = 0;

  constructor(
    components: RepairComponents,
    directory: string,
    options: TaskOptions,
    node: NodeRepair | undefined,
  ) {
    this.#node = node;
    this.#components = components;
    this.#directory = directory;
    this.#options = options;
    this.#draft = join(directory, DRAFT_DIRECTORY);
  }

  async run(damage: readonly Damage[]): Promise<Repaired> {
    const { vfs } = this.#components;
    const salvage = new Salvage(this.#components, this.#directory, this.#node?.onTaken);
    const log = new NodeLog(salvage);
    try {
      await this.#read(salvage, this.#node && log);
      await this.#removeDraft();
      const records = await this.#write(salvage, this.#node?.describe(log));
      const lost = salvage.losses();
      const notes = await this.#node?.mend(this.#draft, log, lost);
      await this.#verifyDraft();
      const keptAside = await freeDirectory(vfs, this.#directory);
      const report = { damage, records, lost, keptAside, ...(notes && { notes }) };
      await beginReplacement(vfs, this.#directory, report);
    } catch (thrown) {
      await this.#giveUp().catch(() => undefined);
      throw thrown;
    } finally {
      await salvage.close();
    }
    return (await finishReplacement(vfs, this.#directory))!;
  }

  /** Removes the draft, which may have filled the disk, unless the replacement has begun. */
  async #giveUp(): Promise<void> {
    const names = await this.#components.vfs.list(this.#directory);
    if (!names.includes(Unfinished.repair)) await this.#removeDraft();
  }

  async #removeDraft(): Promise<void> {
    const { vfs } = this.#components;
    for (const name of await vfs.list(this.#draft)) await vfs.unlink(join(this.#draft, name));
    await vfs.removeDirectory(this.#draft);
  }

  /** Reads all files, and collects the valid records in `salvage`. */
  async #read(salvage: Salvage, node: NodeLog | undefined): Promise<void> {
    const { vfs } = this.#components;
    const directory = this.#directory;
    const names = new Set(await vfs.list(directory));
    const sizes = new Map<string, number>();
    for (const name of names) {
      if (parseSegmentName(name) === undefined && parseSortedName(name) === undefined) continue;
      sizes.set(name, new TransientFile(vfs, join(directory, name)).size());
    }
    const bytes = [...sizes.values()].reduce((sum, size) => sum + size, 0);
    // All data is read once, and at most written once.
    this.#totalBytes = 2 * bytes;
    const manifest = await this.#readManifest(salvage, names);
    if (manifest?.floor !== undefined && !node) throw ofMember(join(directory, MANIFEST_NAME));
    node?.begin(manifest?.floor);
    for (const clear of manifest?.clears ?? []) salvage.takeClear(clear);
    const storeId = manifest?.storeId ?? (await storeIdIn(vfs, directory, names));
    const sorted = await this.#sortedPlaces(names, manifest, storeId);
    for (const place of sorted) {
      await salvageSorted(vfs, directory, salvage, place);
      this.#addDone(sizes.get(sortedName(place.id)));
    }
    const contents = {
      names,
      gaps: manifest?.gaps ?? [],
      isCompacted: manifest !== undefined || sorted.length > 0,
      storeId,
      mark: await readFlushMark(vfs, directory),
      node,
    };
    await new LogSalvage(vfs, directory, salvage, contents).run((id) => {
      this.#addDone(sizes.get(segmentName(id)));
    });
    node?.reach(salvage.lastIndex);
    this.#doneBytes = bytes;
  }

  /** Returns undefined if there is no manifest, or if it is damaged. */
  async #readManifest(salvage: Salvage, names: ReadonlySet<string>): Promise<Manifest | undefined> {
    const hasSorted = [...names].some((name) => parseSortedName(name) !== undefined);
    const manifest = await readManifest(this.#components.vfs, this.#directory).catch((thrown) => {
      if (!isDleError(thrown, 'DLE_CORRUPT')) throw thrown;
      return 'damaged' as const;
    });
    if (manifest !== 'damaged' && (manifest !== undefined || !hasSorted)) return manifest;
    // Without the manifest, nothing says which of the files compaction has already replaced.
    const file = join(this.#directory, MANIFEST_NAME);
    salvage.lose({ file, offset: 0, length: 0, mayBeStale: true });
    return undefined;
  }

  /**
   * Returns the sorted tables in the manifest, and newer ones, which an interrupted compaction
   * was about to add. Older ones were replaced by compaction. Their records must not come back,
   * because the deletes of their keys may be gone.
   */
  async #sortedPlaces(
    names: ReadonlySet<string>,
    manifest: Manifest | undefined,
    storeId: string | undefined,
  ): Promise<SortedPlace[]> {
    const sizes = new Map(manifest?.sorted.map(({ id, bytes }) => [id, bytes]));
    const ids = new Set(sizes.keys());
    for (const name of names) {
      const id = parseSortedName(name);
      if (id === undefined || id < (manifest?.nextId ?? 0)) continue;
      if ((await storeIdOf(this.#components.vfs, this.#directory, name)) === storeId) ids.add(id);
    }
    const isOfNode = this.#node !== undefined;
    return Array.from(ids, (id) => {
      return { id, hasFile: names.has(sortedName(id)), isOfNode, bytes: sizes.get(id) };
    });
  }

  /** Writes all saved values into a new store. Returns the number of keys. */
  async #write(
    salvage: Salvage,
    ofNode: ReturnType<NodeRepair['describe']> | undefined,
  ): Promise<number> {
    const { vfs, clock, random } = this.#components;
    const pause = fairPause(clock);
    return writeSaved(vfs, salvage, {
      directory: this.#draft,
      storeId: ofNode?.storeId ?? randomId(random),
      floor: ofNode?.floor,
      segmentBytes: segmentBytesFor(this.#totalBytes / 2, DEFAULT_SEGMENT_BYTES),
      onDone: (bytes) => {
        this.#addDone(bytes);
        return pause();
      },
    });
  }

  async #verifyDraft(): Promise<void> {
    const { damage } = await examine(this.#components, this.#draft);
    if (damage.length === 0) return;
    const message = `the repaired store was not written correctly: ${damage[0]!.message}`;
    throw new DleError('DLE_IO', message);
  }

  #addDone(bytes = 0): void {
    this.#options.signal?.throwIfAborted();
    this.#doneBytes = Math.min(this.#doneBytes + bytes, this.#totalBytes);
    const progress = { doneBytes: this.#doneBytes, totalBytes: this.#totalBytes };
    this.#options.onProgress?.(progress);
  }
}
