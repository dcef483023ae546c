import type { Clock, Random } from '@dle/common';
import { Background } from '../background/background.js';
import { HintFiles } from '../hint-files/hint-files.js';
import type { KeyCounter } from '../keyspace/key-applier.js';
import { createKeyState, type KeyState } from '../keyspace/key-state.js';
import { Log } from '../log/log.js';
import { SegmentFiles } from '../log/segment-files.js';
import { closeAll } from '../shared/close-all.js';
import { DEFAULT_SEGMENT_BYTES } from '../shared/limits.js';
import type { Vfs } from '../vfs/vfs.js';
import { EntryFiles } from './entry-files.js';
import { IndexFile, savedSeed } from './index-file.js';
import { NEEDS_CAUTION, Start } from './start.js';
import { SegmentSizes } from './store-sizes.js';
import type { Following, LogStoreOptions } from './types.js';

export interface PartsComponents {
  readonly vfs: Vfs;
  readonly clock: Clock;
  readonly random: Random;
  readonly counter?: KeyCounter | undefined;
  readonly following?: Following | undefined;
}

export interface RecoveryOptions extends LogStoreOptions {
  readonly directory: string;
  /** Whether another process writes to the store, which this one only reads. */
  readonly isWritten: boolean;
}

/** The parts that exist before the log is open. */
interface FirstParts {
  readonly place: { readonly vfs: Vfs; readonly clock: Clock; readonly directory: string };
  readonly keys: KeyState;
  readonly files: SegmentFiles;
  readonly sizes: SegmentSizes;
  readonly background: Background;
  readonly hintFiles: HintFiles;
  readonly entryFiles: EntryFiles;
  readonly indexFile: IndexFile;
  readonly start: Start;
  /** The log calls `gather` before it writes, so that waiting writes can join. */
  readonly writes: { gather?: () => void };
}

/**
 * A store whose log is open and whose key index is complete. Nothing runs in the background yet.
 */
export interface Recovered extends FirstParts {
  readonly log: Log;
  /** The names in the directory. */
  readonly names: readonly string[];
}

/** Locks the directory, recovers the log and restores the keys. */
export function recoverStore(
  components: PartsComponents,
  options: RecoveryOptions,
): Promise<Recovered> {
  return attempt(components, options, false).catch((thrown: unknown) => {
    if (thrown !== NEEDS_CAUTION) throw thrown;
    return attempt(components, options, true);
  });
}

/** Closes a store whose opening has failed. It never rejects, so that the first error counts. */
export function abandonStore(
  parts: FirstParts & { readonly log?: Log | undefined },
): Promise<void> {
  return closeAll(
    () => parts.hintFiles.close(),
    () => parts.entryFiles.idle(),
    () => parts.background.close(),
    () => parts.log?.close(),
    async () => parts.keys.reader.close(),
    () => parts.files.close(),
  ).catch(() => undefined);
}

async function attempt(
  components: PartsComponents,
  options: RecoveryOptions,
  isCautious: boolean,
): Promise<Recovered> {
  const { vfs, clock, random } = components;
  const { directory, readOnly = false, replicated = false, isWritten } = options;
  const { idleFlushMs, tailCacheBytes, reachesSegment, isOnlyCopy, hasReaders } = options;
  const parts = await createFirstParts(components, options, isCautious);
  const { keys, sizes, start, hintFiles, indexFile, writes } = parts;
  let log: Log | undefined;
  try {
    log = await Log.open(
      { vfs, clock, random },
      {
        directory,
        segmentSize: sizes.most,
        nextSegmentBytes: sizes.next,
        idleFlushMs,
        tailCacheBytes,
        reachesSegment,
        hasMilestone: !replicated,
        isOnlyCopy,
        hasReaders,
        readOnly,
        isWritten,
      },
      { ...start.observers, gather: () => writes.gather?.() },
    );
    sizes.log = log;
    start.confirm(log.entries);
    await keys.space.recovered();
    const names = await vfs.list(directory);
    await hintFiles.removeStale(names);
    indexFile.removeUnused(names, readOnly);
    for (const { bytes } of start.manifest?.sorted ?? []) log.space.adjust(1, bytes);
    return { ...parts, log, names };
  } catch (thrown) {
    await abandonStore({ ...parts, log });
    throw thrown;
  }
}

async function createFirstParts(
  { vfs, clock, random, counter, following }: PartsComponents,
  { directory, segmentSize = DEFAULT_SEGMENT_BYTES, replicated = false }: RecoveryOptions,
  isCautious: boolean,
): Promise<FirstParts> {
  const files = new SegmentFiles(vfs, directory);
  const seed = await savedSeed(vfs, directory);
  const keys = createKeyState({ files, random, clock }, segmentSize, seed);
  keys.space.hasIndex = following?.hasIndex ?? true;
  const background = new Background({ vfs, clock }, directory, replicated);
  const { pause } = background;
  const hintFiles = new HintFiles({ vfs, builder: background }, directory);
  const entryFiles = new EntryFiles({ vfs, hintFiles, pause }, directory);
  const indexFile = new IndexFile({ vfs, files, hintFiles, keys, counter, pause });
  const start = new Start(
    { vfs, files, hintFiles, entryFiles, indexFile, keys: keys.space, counter, following },
    { directory, replicated, isCautious },
  );
  const sizes = new SegmentSizes(keys.live, segmentSize, replicated);
  const shared = { keys, files, sizes, background, hintFiles, entryFiles, indexFile, start };
  return { place: { vfs, clock, directory }, ...shared, writes: {} };
}
