/** Installs the dependencies of a checkout, and builds what has changed. */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { REPOSITORY, readJson, workspacePackages } from './workspace.ts';

const INSTALLED_STAMP = join(REPOSITORY, 'node_modules/.dle-installed');

/** A problem that the user has to solve. The message is one line that says how. */
export class SetupError extends Error {}

/**
 * Returns the environment for the tools of this repository, with their programs in PATH and without
 * telemetry.
 */
export function toolEnvironment() {
  const binaries = join(REPOSITORY, 'node_modules/.bin');
  return {
    ...process.env,
    PATH: binaries + delimiter + process.env.PATH,
    TURBO_TELEMETRY_DISABLED: '1',
    DO_NOT_TRACK: '1',
  };
}

/** Installs the dependencies of the lock file, unless they are already installed. */
export function install() {
  const fingerprint = manifestFingerprint();
  if (existsSync(INSTALLED_STAMP) && readFileSync(INSTALLED_STAMP, 'utf8') === fingerprint) return;
  // The version of pnpm is a devDependency, not in `packageManager`, because another pnpm that
  // installs dle from git would then fetch it.
  const { pnpm } = readJson(join(REPOSITORY, 'package.json')).devDependencies;
  console.log('Installing …');
  // Otherwise pnpm asks before it replaces an installation of another version, and waits for an
  // answer.
  const unattended = '--config.confirmModulesPurge=false';
  const { error, status } = spawnSync(
    'npx',
    // Install scripts would only build the package `dle`, which is not needed here.
    ['--yes', `pnpm@${pnpm}`, 'install', '--frozen-lockfile', '--ignore-scripts', unattended],
    { cwd: REPOSITORY, env: toolEnvironment(), stdio: 'inherit' },
  );
  if (error) throw new SetupError('npx was not found: install npm, which comes with Node.');
  if (status !== 0) {
    throw new SetupError(
      'Installing failed; the reason is above. (Changed a package.json? Run: npx pnpm install)',
    );
  }
  linkPrograms();
  linkForExamples();
  writeFileSync(INSTALLED_STAMP, fingerprint);
}

/** Links the programs of the package `dle`, so that `npx dle` at the top runs them. */
function linkPrograms() {
  const { bin } = readJson(join(REPOSITORY, 'apps/dle/package.json'));
  for (const [name, program] of Object.entries<string>(bin)) {
    const link = join(REPOSITORY, 'node_modules/.bin', name);
    rmSync(link, { force: true });
    symlinkSync(join('../../apps/dle', program), link);
  }
}

/**
 * Lets the examples import the build of this checkout as `dle`, and what install-sqlite.sh adds.
 * Their package.json cannot name these folders, because users install it outside the repository.
 */
function linkForExamples() {
  const folders = {
    dle: 'apps/dle',
    'better-sqlite3': '.cache/sqlite/node_modules/better-sqlite3',
  };
  for (const [name, folder] of Object.entries(folders)) {
    const link = join(REPOSITORY, 'examples/node_modules', name);
    rmSync(link, { force: true, recursive: true });
    symlinkSync(join('../..', folder), link);
  }
}

/** Returns a hash of everything that an installation depends on. */
function manifestFingerprint() {
  const hash = createHash('sha256').update(process.version);
  const manifests = workspacePackages().map(({ folder }) => `${folder}/package.json`);
  for (const file of ['pnpm-lock.yaml', 'pnpm-workspace.yaml', 'package.json', ...manifests]) {
    hash.update(file).update(readFileSync(join(REPOSITORY, file)));
  }
  return hash.digest('hex');
}

/**
 * Builds all packages that have changed, and the packages that depend on them. Prints nothing on
 * success.
 */
export function build() {
  const { status, stdout, stderr } = spawnSync(
    'turbo',
    ['run', 'build', '--concurrency=10', '--output-logs=errors-only'],
    { cwd: REPOSITORY, env: toolEnvironment(), encoding: 'utf8' },
  );
  if (status === 0) return;
  throw new SetupError(`${stdout ?? ''}${stderr ?? ''}\nBuilding failed; the reason is above.`);
}

export function setUp() {
  install();
  build();
}
