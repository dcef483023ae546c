import { type Clock, isDleError } from '@dle/common';
import { MANIFEST_NAME } from '../files/manifest.js';
import { openFiles, reachedSegment } from '../files/open-files.js';
import { hintFileName, parseHintFileName } from '../hint-files/hint-file-format.js';
import { sortedName } from '../hint-files/sorted-table.js';
import { DeadExtents } from '../log/dead-extents.js';
import {
  FLUSH_MARK_NAME,
  type FoundMark,
  flushMarkPath,
  readFlushMark,
} from '../log/flush-mark.js';
import { type Recovered, recover } from '../log/recovery.js';
import { SegmentFiles } from '../log/segment-files.js';
import { segmentName } from '../log/segment-header.js';
import type { Damage, TaskOptions, TaskProgress } from '../shared/types.js';
import { ReadOnlyVfs } from '../vfs/read-only-vfs.js';
import type { Vfs } from '../vfs/vfs.js';
import { verifyFiles } from './scrub-round.js';

/** The content of a store that is not open. */
export interface Examined {
  /** Whether the last frame of the log was written by a clean close. */
  readonly isClean: boolean;
  readonly damage: readonly Damage[];
  readonly records: number;
  /** Names of the files in use. */
  readonly files: readonly string[];
  /** The end of the log. `undefined` if the log is damaged or replicated. */
  readonly end: FoundMark | undefined;
}

/**
 * Recovers a store as `LogStore.open` does, then verifies all files. Changes nothing. Rejects with
 * `DLE_FORMAT`, `DLE_IO` or the reason of the signal. `knownSegment` is known to have existed.
 */
export async function examine(
  components: { readonly vfs: Vfs; readonly clock: Clock },
  directory: string,
  options: TaskOptions = {},
  knownSegment: number = 0,
): Promise<Examined> {
  const { clock } = components;
  const vfs = new ReadOnlyVfs(components.vfs, directory);
  const files = new SegmentFiles(vfs, directory);
  try {
    const manifest = await openFiles(vfs, directory, files);
    const { gaps = [], nextId = 1, sorted = [], floor } = manifest ?? {};
    const reachesSegment = Math.max(knownSegment, await reachedSegment(vfs, directory, manifest));
    let isReplicated = floor !== undefined;
    const mark = await readFlushMark(vfs, directory);
    const follow = (isOnlyCopy: boolean): Promise<Recovered> =>
      recover(
        { vfs, files },
        directory,
        { gaps, nextId, reachesSegment, mark, isOnlyCopy },
        {
          endOf: async () => undefined,
          readSealed: async () => undefined,
          restore: async () => undefined,
          visit: ({ entries }) => {
            isReplicated ||= entries !== undefined && entries.termAt(entries.firstIndex) > 0;
          },
        },
      );
    const lostMark: Damage[] = [];
    const recovered = await follow(false).catch((thrown) => {
      const damage = damageOf(thrown, directory);
      if (damage.file !== flushMarkPath(directory)) throw thrown;
      lostMark.push(damage);
      return follow(true);
    });
    const { storeId = '', sequence, lastSegment, withoutCheckpoint } = recovered;
    const names = await vfs.list(directory);
    const hintFiles = new Set(names.map(parseHintFileName));
    const dead = new DeadExtents();
    for (const extent of floor?.dead ?? []) dead.add(extent, 0);
    // Hint files leave out replaced entries. Which entries these are is known only up to the floor.
    const lastListed = isReplicated ? (floor?.segment ?? 0) : lastSegment;
    const last = { id: lastSegment, lastSequence: sequence };
    const segments = [
      ...sorted.map(({ id }) => ({ id, lastSequence: 0, sorted: true })),
      ...[...withoutCheckpoint, ...(lastSegment > 0 ? [last] : [])].map((segment) => ({
        ...segment,
        sorted: false,
        dead: dead.of(segment.id),
      })),
    ].map((segment) => {
      const isListed = segment.sorted || segment.id <= lastListed;
      return { ...segment, hasHintFile: isListed && hintFiles.has(segment.id) };
    });
    const totalBytes = sorted.reduce((sum, { bytes }) => sum + bytes, recovered.segmentBytes);
    const toCheck = { storeId, manifest, segments, totalBytes };
    const { damage, records } = await verifyFiles({ vfs, clock }, directory, toCheck, options);
    return {
      isClean: recovered.isClean,
      damage: [...lostMark, ...damage],
      records,
      files: [
        ...names.filter((name) => name === FLUSH_MARK_NAME || name === MANIFEST_NAME),
        ...segments.map(({ id, sorted }) => (sorted ? sortedName(id) : segmentName(id))),
        ...segments.filter(({ hasHintFile }) => hasHintFile).map(({ id }) => hintFileName(id)),
      ],
      end: isReplicated
        ? undefined
        : {
            storeId,
            lastSequence: sequence,
            lastChecksum: recovered.checksum,
            lastSegment,
            lastIndex: recovered.lastIndex,
          },
    };
  } catch (thrown) {
    const damage = [damageOf(thrown, directory)];
    return { isClean: false, damage, records: 0, files: [], end: undefined };
  } finally {
    await files.close();
  }
}

/** Throws `thrown` again if it is not about damage. */
function damageOf(thrown: unknown, directory: string): Damage {
  if (!isDleError(thrown, 'DLE_CORRUPT')) throw thrown;
  const { details, message } = thrown;
  return {
    file: String(details?.file ?? directory),
    offset: Number(details?.offset ?? 0),
    message,
  };
}

/** Splits the progress of work that reads the same files twice. Each pass is one half of it. */
export function inTwoPasses({
  signal,
  onProgress,
}: TaskOptions): readonly [TaskOptions, TaskOptions] {
  const half = (pass: number): TaskOptions => ({
    ...(signal && { signal }),
    ...(onProgress && {
      onProgress: ({ doneBytes, totalBytes }: TaskProgress) =>
        onProgress({ doneBytes: pass * totalBytes + doneBytes, totalBytes: 2 * totalBytes }),
    }),
  });
  return [half(0), half(1)];
}
