/**
 * Runs the store's tests with an addon that AddressSanitizer and UBSan check: the quick tests, and
 * the long ones of the addon. It works on a copy of the package, and needs Linux and GCC's libasan.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { toolEnvironment } from './checkout.ts';
import { tagOf } from './testing/run-tier.ts';
import { REPOSITORY } from './workspace.ts';

const PACKAGE = join(REPOSITORY, 'packages/storage');
/** The copy is as deep in the repository as the package, because its settings name `../..`. */
const COPY = join(REPOSITORY, '.cache/sanitized-storage');
const REPORTS = join(COPY, 'reports');
/** AddressSanitizer replaces `malloc`, and cannot be loaded into the runtimes of other systems. */
const LEFT_OUT = ['test/native/allocator.test.ts', 'test/native/other-systems.test.ts'];

function buildCopy() {
  rmSync(COPY, { recursive: true, force: true });
  mkdirSync(REPORTS, { recursive: true });
  const filter = (path: string) => !/(?:node_modules|prebuilds|tsconfig\.json)$/.test(path);
  cpSync(PACKAGE, COPY, { recursive: true, filter });
  symlinkSync(join(PACKAGE, 'node_modules'), join(COPY, 'node_modules'));
  execFileSync(process.execPath, ['native/build.mjs', '--sanitize'], { cwd: COPY });
}

/** `library` is the path of libasan, which must be loaded before all other libraries. */
function runTests(library: string, selection: readonly string[]) {
  // Reports go to files, because some tests expect a child process to fail.
  const log = `log_path=${join(REPORTS, 'report')}`;
  const env = {
    ...toolEnvironment(),
    DLE_TEST_PRELOAD: library,
    // Node frees little at its exit.
    ASAN_OPTIONS: `detect_leaks=0:malloc_context_size=0:${log}`,
    UBSAN_OPTIONS: `print_stacktrace=1:${log}`,
  };
  const words = ['run', '--project=native', '--reporter=dot', ...selection];
  if (spawnSync('vitest', words, { cwd: COPY, env, stdio: 'inherit' }).status !== 0)
    process.exitCode = 1;
}

const compiler = process.env.CC || 'cc';
const library = String(spawnSync(compiler, ['-print-file-name=libasan.so']).stdout).trim();
if (process.platform === 'linux' && isAbsolute(library)) {
  buildCopy();
  const files = readdirSync(join(COPY, 'test'), { recursive: true, encoding: 'utf8' })
    .map((name) => `test/${name}`)
    .filter((file) => file.endsWith('.test.ts') && !LEFT_OUT.includes(file));
  const ofAddon = files.filter((file) => file.startsWith('test/native/'));
  const others = files.filter((file) => !ofAddon.includes(file) && !tagOf(join(COPY, file)));
  runTests(library, ofAddon);
  runTests(library, ['--tags-filter=!long', ...others]);
  for (const name of readdirSync(REPORTS)) {
    console.log(readFileSync(join(REPORTS, name), 'utf8'));
    process.exitCode = 1;
  }
  rmSync(COPY, { recursive: true });
} else console.log('not tried with sanitizers: that needs Linux and libasan');
