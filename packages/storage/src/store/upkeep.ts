import { join } from 'node:path';
import { CompactionBacklog } from '../compaction/backlog.js';
import { Compactor } from '../compaction/compactor.js';
import { Relocation } from '../compaction/relocation.js';
import { Catalog } from '../files/catalog.js';
import { DamageList, damageNamedIn } from '../files/damage.js';
import { DiskReserve, RESERVED_SEGMENTS } from '../files/disk-reserve.js';
import { FileRemover } from '../files/file-remover.js';
import { type LogFloor, WHOLE_STORE } from '../files/log-floor.js';
import { ManifestWriter } from '../files/manifest-writer.js';
import { hintFileName } from '../hint-files/hint-file-format.js';
import { RangeScans } from '../scan/range-scans.js';
import { checkBytes, DEFAULT_KEY_CACHE_BYTES } from '../shared/limits.js';
import type { Recovered } from './recover-store.js';
import type { LogStoreOptions } from './types.js';

/** The sealed files of a store, and what reads and deletes them. */
export interface SealedParts {
  readonly catalog: Catalog;
  readonly fileRemover: FileRemover;
  readonly ordered: RangeScans;
  readonly damages: DamageList;
}

/** What rewrites the sealed files. */
export interface CompactionParts {
  readonly reserve: DiskReserve;
  readonly manifestWriter: ManifestWriter;
  readonly compactor: Compactor;
  readonly backlog: CompactionBacklog;
}

/** Lists the sealed files, and keeps that list current when a segment gets its hint file. */
export function listSealedFiles(
  { place, log, keys, files, background, hintFiles, indexFile, start }: Recovered,
  { replicated = false, keyCacheBytes = DEFAULT_KEY_CACHE_BYTES }: LogStoreOptions,
): SealedParts {
  const { vfs, clock, directory } = place;
  const { slots, live, native } = keys;
  const fileRemover = new FileRemover(
    { vfs, files, slots, live, maps: native?.maps, log, pause: background.pause },
    directory,
  );
  const damages = new DamageList();
  const catalog: Catalog = new Catalog({
    releaseIdle: () => ordered.dropView(),
    lastId: () => log.space.lastId,
    free: (file) => {
      damages.clear(files.pathOf(file.id));
      damages.clear(join(directory, hintFileName(file.id)));
      hintFiles.forget(file.id);
      fileRemover.free(file);
      ordered.forget(file);
    },
  });
  const ordered = new RangeScans(
    { vfs, clock, files, catalog, dead: log.entries.dead, applied: keys.space, damages, ...keys },
    {
      directory,
      unindexed: start.unindexed,
      keyCacheBytes,
      cachesPasses: !replicated,
      sharesThread: replicated,
    },
  );
  keys.loader.catalog = catalog;
  hintFiles.onFailed.add((thrown) => noteDamage({ catalog, damages }, thrown));
  hintFiles.onBuilt.add(() => indexFile.remove());
  hintFiles.onBuilt.add(start.listed(catalog));
  hintFiles.onBuilt.add(({ segment }) => ordered.hintFileBuilt(segment));
  hintFiles.onRebuilt.add((id) => ordered.hintFileRebuilt(id));
  return { catalog, fileRemover, ordered, damages };
}

/** Starts compaction. `floor` is undefined in a standalone store. */
export async function startCompaction(
  parts: Recovered & SealedParts,
  floor: LogFloor | undefined,
  options: LogStoreOptions,
): Promise<CompactionParts> {
  const { place, log, keys, files, sizes, background, hintFiles, indexFile, catalog } = parts;
  const { vfs, clock, directory } = place;
  const { pause } = background;
  const { automatic, bytesPerSecond } = backgroundOptions('compaction', options);
  const { compression = floor === undefined } = options;
  const isReplicated = floor !== undefined;
  const beginsSmall = isReplicated && vfs.copiesOnWrite?.(directory) !== true;
  const isSmall = (): boolean => log.counters.segments < RESERVED_SEGMENTS;
  const wanted = () =>
    beginsSmall && isSmall() ? sizes.leastReserve() : sizes.reserve(catalog.files);
  const reserve = new DiskReserve({ vfs, pause }, directory, wanted, isReplicated);
  await reserve.open(beginsSmall || !isSmall());
  const relocation = new Relocation({ ...keys, vfs, pause, log, catalog, files });
  const liveBytesOf = (id: number): number => keys.live.liveOf(relocation.slotOf(id));
  const manifestWriter = new ManifestWriter(
    { vfs, log, catalog, files, hintFiles, clears: keys.space.clears, liveBytesOf, floor },
    directory,
    parts.start.manifest,
  );
  const compactor = new Compactor(
    {
      ...parts,
      clock,
      relocation,
      manifestWriter,
      reserve,
      keys: keys.space,
      retention: floor ?? WHOLE_STORE,
      onDamage: (thrown) => noteDamage(parts, thrown),
      removeIndexFile: () => indexFile.remove(),
      onExamined: (bytes) => backlog.examined(bytes),
    },
    {
      directory,
      automatic,
      bytesPerSecond,
      segmentBytes: sizes.next,
      compresses: typeof compression === 'function' ? compression : () => compression,
    },
  );
  const backlog: CompactionBacklog = new CompactionBacklog({
    clock,
    sizes: () => ({
      files: log.counters.bytes - relocation.outputBytes,
      live: keys.live.total,
      retained: catalog.pinnedBytes + sizes.keptLogBytes(),
      segment: sizes.next(),
    }),
    advance: () => compactor.advance(),
  });
  let checkedSegment = log.lastSegment;
  // Writes that need no flush can fill many segments before one is sealed.
  log.onSubmitted(() => {
    if (!automatic || checkedSegment === log.lastSegment) return;
    checkedSegment = log.lastSegment;
    backlog.check();
  });
  log.freeSpace = () => compactor.diskSpace.releaseForDeletes();
  return { reserve, manifestWriter, compactor, backlog };
}

/** Returns the options `compaction` or `scrub` with defaults. */
export function backgroundOptions(
  name: 'compaction' | 'scrub',
  { [name]: given, readOnly = false }: LogStoreOptions,
): { automatic: boolean; bytesPerSecond: number | undefined } {
  const { automatic = true, bytesPerSecond } = given ?? {};
  if (bytesPerSecond !== undefined) checkBytes(`${name}.bytesPerSecond`, bytesPerSecond);
  return { automatic: automatic && !readOnly, bytesPerSecond };
}

function noteDamage(
  { catalog, damages }: Pick<SealedParts, 'catalog' | 'damages'>,
  thrown: unknown,
): void {
  const damage = damageNamedIn(thrown, catalog);
  if (damage !== undefined) damages.add(damage);
}
