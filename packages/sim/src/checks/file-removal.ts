import { basename } from 'node:path';
import { isDleError } from '@dle/common';
import type { Dice } from '@dle/common/testing';
import type { LogStore, Snapshot } from '@dle/storage';
import {
  decodeManifest,
  isGone,
  MANIFEST_NAME,
  type Manifest,
  sortedName,
  type Vfs,
} from '@dle/storage/internal';
import { overrideVfs } from '@dle/storage/test-support';
import type { MemVfs } from '@dle/storage/testing';
import type { Life } from '@dle/virtual';
import type { Coverage } from './coverage.js';

/** A segment, a sorted table or a hint file, with its id. */
const DATA_FILE = /^([0-9a-f]{16})\.(segment|sorted|directory)$/;
/** While one of these files exists, a snapshot or a repair may replace the whole store. */
const REPLACEMENT_MARKERS = ['import.unfinished', 'repair'];
/** Longest time with a snapshot, and without one, in election timeouts. */
const HOLD_TIMEOUTS = 8;
/** Probability of a compaction when a snapshot is taken or closed. */
const COMPACTS = 0.2;

export interface FileRemovalComponents {
  readonly dice: Dice;
  readonly coverage: Coverage;
  /** Returns `count` election timeouts in milliseconds. */
  readonly timeouts: (count: number) => number;
  /** Whether the simulation has ever damaged a file of the machine. */
  readonly isDamaged: () => boolean;
  /** Fails the run. */
  readonly fail: (problem: string) => void;
}

/** What the check sees of a machine. */
interface Machine {
  readonly id: number;
  readonly name: string;
  readonly vfs: MemVfs;
  readonly life: Life;
  readonly store: LogStore | undefined;
  readonly isClosing: boolean;
}

/** A snapshot of a store, and the files that the store used when it was taken. */
interface Held {
  readonly store: LogStore;
  readonly snapshot: Snapshot;
  readonly paths: ReadonlySet<string>;
}

/**
 * Checks how a node removes the files that compaction has replaced. A mistake there loses data only
 * if a crash or a read comes at the right moment, so each removal is checked itself:
 *
 * - No manifest that a power failure could leave needs the file.
 * - No open snapshot needs the file. This check takes snapshots, and compacts meanwhile.
 * - A replaced file is removed, closed and no longer counted once no reader holds it.
 */
export class FileRemoval {
  readonly #components: FileRemovalComponents;
  readonly #machine: Machine;
  readonly #directory: string;
  /** The sorted tables that a manifest of the current store has listed. */
  readonly #wasListed = new Set<string>();
  #held: Held | undefined;
  /** Whether the process has flushed the directory. An earlier one may have been killed before. */
  #hasFlushed = false;

  constructor(components: FileRemovalComponents, machine: Machine) {
    this.#components = components;
    this.#machine = machine;
    this.#directory = `/data/node-${machine.id}`;
  }

  /** Call it when a process starts. Returns the disk for that process. */
  watch(vfs: Vfs): Vfs {
    const { life } = this.#machine;
    this.#held = undefined;
    this.#hasFlushed = false;
    this.#schedule();
    const check = (problem: () => string | undefined): void => {
      const { name, vfs: disk } = this.#machine;
      try {
        const found = !life.gone && !disk.down && this.#isChecked() ? problem() : undefined;
        if (found !== undefined) this.#components.fail(`${name} ${found}`);
      } catch (thrown) {
        // The store would take it for an error of the disk.
        this.#components.fail(`${name} has a manifest that cannot be checked: ${thrown}`);
      }
    };
    return overrideVfs(vfs, {
      unlink: (path) => {
        check(() => this.#removalProblem(path));
        return vfs.unlink(path);
      },
      syncDirectory: (directory) => {
        this.#hasFlushed ||= directory === this.#directory && !life.gone;
        return vfs.syncDirectory(directory);
      },
      rename: (from, to) => {
        if (to === this.#pathOf(MANIFEST_NAME)) check(() => this.#noteManifest(from));
        return vfs.rename(from, to);
      },
    });
  }

  /** Returns what is left of replaced files. `store` is undefined if the node has closed. */
  leftover(store: LogStore | undefined): string | undefined {
    const { vfs, name } = this.#machine;
    // After a failed flush of the directory, the store does not know that a manifest is in place.
    if (!this.#isChecked() || vfs.failures.length > 0) return undefined;
    const paths = this.#dataFiles();
    const deleted = vfs.openPaths.find((path) => this.#isData(path) && !vfs.exists(path));
    if (deleted !== undefined) return `${name} keeps the deleted file ${deleted} open`;
    const orphan = paths.find((path) => !vfs.exists(this.#recordsOf(path)));
    if (orphan !== undefined) return `${name} keeps ${orphan} without its segment`;
    const stats = store?.stats();
    const manifest = this.#manifest();
    const segments = paths.filter((path) => !path.endsWith('.directory'));
    // An output of compaction is not in the manifest yet, also if its job has failed.
    const isReplaced = (path: string): boolean =>
      !isNeeded(path, manifest) && (path.endsWith('.segment') || this.#wasListed.has(path));
    const bytesOf = (files: readonly string[]): number =>
      files.reduce((sum, path) => sum + vfs.sizeOf(path), 0);
    const replaced = segments.filter(isReplaced);
    if (bytesOf(replaced) > (stats?.snapshots.pinnedBytes ?? 0)) {
      return `${name} keeps the replaced files ${replaced.join(', ')}`;
    }
    if (stats === undefined) return undefined;
    if (stats.segments <= segments.length && stats.bytes <= bytesOf(segments)) return undefined;
    return `${name} counts ${stats.segments} segments of ${stats.bytes} bytes, and has fewer`;
  }

  /** Takes and closes a snapshot in turn, in events of the process. */
  #schedule(): void {
    const { dice, timeouts } = this.#components;
    this.#machine.life.clock.setTimer(
      () => {
        const { store, isClosing } = this.#machine;
        const held = this.#held;
        this.#held = undefined;
        if (held !== undefined) this.#release(held);
        if (store !== undefined && !isClosing && isOpen(store)) {
          if (held === undefined && this.#isChecked()) this.#hold(store);
          // The node reports the same error itself.
          if (dice.chance(COMPACTS)) store.compact().catch(() => {});
        }
        this.#schedule();
      },
      dice.within(0, timeouts(HOLD_TIMEOUTS)),
    );
  }

  #hold(store: LogStore): void {
    const manifest = this.#manifest();
    const inUse = this.#dataFiles().filter((path) => {
      const records = this.#recordsOf(path);
      // A hint file is removed a moment after its segment.
      return this.#machine.vfs.exists(records) && isNeeded(records, manifest);
    });
    this.#held = { store, snapshot: store.snapshot(), paths: new Set(inUse) };
  }

  #release({ store, snapshot }: Held): void {
    const isPinning = isOpen(store) && store.stats().snapshots.pinnedBytes > 0;
    if (isPinning) this.#components.coverage.count('replaced file held');
    snapshot.close();
  }

  #removalProblem(path: string): string | undefined {
    const { vfs } = this.#machine;
    if (!this.#isData(path) || !vfs.exists(path)) return undefined;
    this.#wasListed.delete(path);
    const held = this.#held;
    if (held?.paths.has(path) === true && isOpen(held.store)) {
      return `removes ${path}, which an open snapshot needs`;
    }
    const records = this.#recordsOf(path);
    if (!vfs.exists(records)) return undefined;
    // Recovery removes segments after the end of the log. These have no hint file.
    const isSealed = records.endsWith('.sorted') || vfs.exists(withKind(path, 'directory'));
    if (!isSealed) return undefined;
    this.#components.coverage.count('replaced file removed');
    if (isNeeded(records, this.#manifest())) return `removes ${path}, which its manifest needs`;
    if (!this.#hasFlushed) return `removes ${path}, and cannot know that its manifest is durable`;
    const durable = vfs.durableContentOf(this.#pathOf(MANIFEST_NAME));
    if (!isNeeded(records, durable && decode(durable))) return undefined;
    return `removes ${path} before the manifest without it is durable`;
  }

  /** Notes the sorted tables in the file at `draft`, which is about to become the manifest. */
  #noteManifest(draft: string): undefined {
    const { sorted } = decode(this.#machine.vfs.contentOf(draft));
    for (const { id } of sorted) this.#wasListed.add(this.#pathOf(sortedName(id)));
  }

  /** Whether the files are those of one intact store. */
  #isChecked(): boolean {
    const { vfs } = this.#machine;
    const isReplaced = REPLACEMENT_MARKERS.some((name) => vfs.exists(this.#pathOf(name)));
    if (isReplaced) this.#wasListed.clear();
    return !isReplaced && !this.#components.isDamaged();
  }

  #manifest(): Manifest | undefined {
    const { vfs } = this.#machine;
    const path = this.#pathOf(MANIFEST_NAME);
    return vfs.exists(path) ? decode(vfs.contentOf(path)) : undefined;
  }

  #dataFiles(): string[] {
    return this.#machine.vfs.paths.filter((path) => this.#isData(path));
  }

  #isData(path: string): boolean {
    return (
      path.startsWith(this.#directory) && DATA_FILE.test(path.slice(this.#directory.length + 1))
    );
  }

  /** Returns the segment of a hint file, and a segment itself. */
  #recordsOf(path: string): string {
    if (!path.endsWith('.directory')) return path;
    const sorted = withKind(path, 'sorted');
    return this.#machine.vfs.exists(sorted) ? sorted : withKind(path, 'segment');
  }

  #pathOf(name: string): string {
    return `${this.#directory}/${name}`;
  }
}

/** Whether a store with this manifest needs the segment or the sorted table at `path`. */
function isNeeded(path: string, manifest: Manifest | undefined): boolean {
  const [, digits, kind] = DATA_FILE.exec(basename(path))!;
  const id = Number.parseInt(digits!, 16);
  if (kind === 'sorted') return manifest?.sorted.some((entry) => entry.id === id) === true;
  return !isGone(manifest?.gaps ?? [], id);
}

function withKind(path: string, kind: string): string {
  return path.replace(/\w+$/, kind);
}

function decode(content: Uint8Array): Manifest {
  return decodeManifest(content, { name: MANIFEST_NAME, offset: 0 });
}

/** A store ends its snapshots when it begins to close. */
function isOpen(store: LogStore): boolean {
  try {
    store.snapshot().close();
    return true;
  } catch (thrown) {
    if (isDleError(thrown, 'DLE_CLOSED')) return false;
    throw thrown;
  }
}
