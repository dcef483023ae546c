import { existsSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { packageTests, projectTests } from '../../vitest.shared.ts';

const PLATFORM = `${process.platform}-${process.arch}`;
const ADDON = join(import.meta.dirname, 'prebuilds', PLATFORM, 'dle-storage.node');

/**
 * Tests of code that does not reach the native addon, or in which it makes no difference. They run
 * once, without it; all others run in both modes.
 */
const WITHOUT_ADDON = [
  'test/backup/interrupted.test.ts',
  'test/cli/**',
  'test/key-index/**',
  'test/compaction/choose-*.test.ts',
  'test/compaction/{disk-reserve,pace}.test.ts',
  'test/store/growth-rate.test.ts',
  'test/scan/block-cache.test.ts',
  'test/replicated/manifest.test.ts',
  'test/crash/crash-harness.test.ts',
  'test/vfs/{mem-vfs,replace-file}.test.ts',
];

/** A file system in memory, and the room that the tests need there. */
const MEMORY = '/dev/shm';
const MEMORY_BYTES = 1024 ** 3;

/**
 * The tests write to memory where they can: on a disk, they wait for its flushes most of the time.
 * `TMPDIR` names another place.
 */
function temporaryFolders(): Record<string, string> {
  if (process.env.TMPDIR !== undefined || !existsSync(MEMORY)) return {};
  const { bavail, bsize } = statfsSync(MEMORY);
  return bavail * bsize < MEMORY_BYTES ? {} : { TMPDIR: MEMORY, DLE_TEST_DISK: tmpdir() };
}

/** With scripts/check-sanitizers.ts, the tests load AddressSanitizer, and Vitest itself does not. */
const LD_PRELOAD = process.env.DLE_TEST_PRELOAD;

const project = (name: string, mode: string, exclude: string[] = []) =>
  projectTests({
    name,
    root: import.meta.dirname,
    exclude,
    // Children of the tests inherit the environment.
    env: { DLE_NATIVE: mode, ...temporaryFolders(), ...(LD_PRELOAD && { LD_PRELOAD }) },
    setupFiles: [join(import.meta.dirname, 'test/support/equal-bytes.ts')],
  });

const projects = [project('typescript', '0')];
if (existsSync(ADDON)) projects.push(project('native', 'require', WITHOUT_ADDON));

export default packageTests({ projects });
