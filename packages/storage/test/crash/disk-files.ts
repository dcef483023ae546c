import { basename, dirname, join } from 'node:path';
import { decodeManifest, MANIFEST_NAME, type Manifest } from '../../src/files/manifest.js';
import {
  HINT_FILE_HEADER_BYTES,
  type HintFileHeader,
  parseHintFileName,
  readHintFileHeader,
} from '../../src/hint-files/hint-file-format.js';
import { undefinedIfDamaged } from '../../src/hint-files/intact-records.js';
import { parseSortedName, sortedName } from '../../src/hint-files/sorted-table.js';
import {
  parseSegmentName,
  readSegmentHeader,
  SEGMENT_HEADER_BYTES,
  segmentName,
} from '../../src/log/segment-header.js';
import type { MemVfs } from '../../src/testing/mem-vfs.js';
import { DIRECTORY } from './world.js';

/** The files in the directory of a store. */
export class DiskFiles {
  readonly manifest: Manifest | undefined;
  /** Ordered by id. */
  readonly segments: readonly number[];
  readonly sorted: readonly number[];
  /** Ids of the segments to which the hint files belong. */
  readonly hintFiles: readonly number[];
  readonly #vfs: MemVfs;

  constructor(vfs: MemVfs) {
    this.#vfs = vfs;
    const inside = vfs.paths.filter((path) => dirname(path) === DIRECTORY);
    const names = inside.map((path) => basename(path));
    const idsOf = (parse: (name: string) => number | undefined): number[] =>
      names
        .map(parse)
        .filter((id) => id !== undefined)
        .sort((a, b) => a - b);
    this.segments = idsOf(parseSegmentName);
    this.sorted = idsOf(parseSortedName);
    this.hintFiles = idsOf(parseHintFileName);
    const path = join(DIRECTORY, MANIFEST_NAME);
    const isThere = names.includes(MANIFEST_NAME);
    const origin = { name: path, offset: 0 };
    this.manifest = isThere ? decodeManifest(vfs.contentOf(path), origin) : undefined;
  }

  /** Size of all segments, of the log and of compaction. */
  get segmentBytes(): number {
    const names = [...this.segments.map(segmentName), ...this.sorted.map(sortedName)];
    return names.reduce((sum, name) => sum + this.#vfs.sizeOf(join(DIRECTORY, name)), 0);
  }

  /** Sorted tables that are not in the manifest. */
  get unnamed(): number[] {
    const named = new Set(this.manifest?.sorted.map(({ id }) => id));
    return this.sorted.filter((id) => !named.has(id));
  }

  /** Existing log segments that are removed according to the manifest. */
  get gone(): number[] {
    const gaps = this.manifest?.gaps ?? [];
    return this.segments.filter((id) =>
      gaps.some(({ firstSegment, end }) => firstSegment <= id && id <= end.segment),
    );
  }

  /** Whether a segment of the log was begun for a clear. */
  get hasClear(): boolean {
    return this.segments.some((id) => {
      const path = join(DIRECTORY, segmentName(id));
      const bytes = this.#vfs.contentOf(path).subarray(0, SEGMENT_HEADER_BYTES);
      const header = undefinedIfDamaged(() =>
        readSegmentHeader(bytes, id, { name: path, offset: 0 }),
      );
      return header?.isClearing === true;
    });
  }

  /** Hint files without a segment. */
  get orphans(): number[] {
    const owners = new Set([...this.segments, ...this.sorted]);
    return this.hintFiles.filter((id) => !owners.has(id));
  }

  /** Returns the header of the hint file `id`, which must be valid. */
  headerOf(id: number): HintFileHeader {
    const path = join(DIRECTORY, `${id.toString(16).padStart(16, '0')}.directory`);
    const bytes = this.#vfs.contentOf(path).subarray(0, HINT_FILE_HEADER_BYTES);
    return readHintFileHeader(bytes, id, { name: path, offset: 0 });
  }
}
