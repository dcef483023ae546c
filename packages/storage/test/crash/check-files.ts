import { basename, dirname } from 'node:path';
import type { LogStore } from '../../src/store/log-store.js';
import { Broken } from './crash-failure.js';
import { DiskFiles } from './disk-files.js';
import type { TurnRunner } from './turn-runner.js';
import { DIRECTORY, type World } from './world.js';

/** The file names in FORMAT.md. */
const KNOWN_NAME =
  /^(?:[0-9a-f]{16}\.(?:segment|sorted|directory)|[0-9a-f-]+\.milestone|manifest|reserve|key-index|flushed|lock)$/;

/** Verifies the store, which must be undamaged even after crashes and failed writes. */
export async function verifyStore(
  { history, coverage }: World,
  turns: TurnRunner,
  store: LogStore,
): Promise<void> {
  history.add('verify');
  const { damage } = await turns.outcomeOf(store.verify(), 'verify');
  const [first] = damage;
  if (first !== undefined) {
    throw new Broken(`verify: ${first.file} at byte ${first.offset}: ${first.message}`);
  }
  const scrubbed = await turns.outcomeOf(store.scrub(), 'scrub');
  const [found] = [...scrubbed.damage, ...store.stats().damage];
  if (found !== undefined) throw new Broken(`scrub: ${found.message}`);
  coverage.count(store.stats().poisoned ? 'verified, poisoned' : 'verified');
}

/** Checks that a closed store, or one that could not be opened, has no open files. */
export function checkClosed({ vfs }: World): void {
  const { openPaths } = vfs;
  if (openPaths.length > 0) throw new Broken(`not closed: ${openPaths.join(', ')}`);
}

/**
 * Checks that there are no leftover files after an opening and after a clean close. `hasFailed`
 * says that a compaction has failed; its finished outputs may remain until the next start.
 */
export function checkFiles({ vfs }: World, hasFailed = false): void {
  const inside = vfs.paths.filter((path) => dirname(path) === DIRECTORY);
  const unknown = inside.filter((path) => !KNOWN_NAME.test(basename(path)));
  if (unknown.length > 0) throw new Broken(`left behind: ${unknown.join(', ')}`);
  const { unnamed, gone, orphans } = new DiskFiles(vfs);
  if (unnamed.length > 0 && !hasFailed)
    throw new Broken(`sorted tables that the manifest does not name: ${unnamed.join(', ')}`);
  if (gone.length > 0) throw new Broken(`segments that should be deleted: ${gone.join(', ')}`);
  if (orphans.length > 0) throw new Broken(`hint files without a segment: ${orphans.join(', ')}`);
}

/** Checks that a store which was just opened counts all segments. */
export function checkAccounts({ vfs }: World, store: LogStore): void {
  const files = new DiskFiles(vfs);
  const { segments, bytes } = store.stats();
  const [found, foundBytes] = [files.segments.length + files.sorted.length, files.segmentBytes];
  if (segments !== found || bytes !== foundBytes) {
    const said = `${segments} segments of ${bytes} bytes`;
    throw new Broken(`stats: ${said}, but there are ${found} of ${foundBytes}`);
  }
}
