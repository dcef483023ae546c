/** Builds commits from the history of this clone, for upgrade tests and benchmarks. */
import { execFile } from 'node:child_process';
import { existsSync, statSync } from 'node:fs';
import { mkdir, mkdtempDisposable, readdir, rename, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

const CHECKOUT = join(import.meta.dirname, '../../..');

/** Holds a folder for each built commit. From here, Node finds the packages of the root. */
const BUILDS = join(CHECKOUT, '.cache/releases');

/** A commit has one of these, or none if it has no bundle. */
const BUNDLERS = ['apps/server/bundle/build.ts', 'apps/server/bundle/build.mjs'];

const DRAFT = 'draft-';
/** A draft of this age was left by an interrupted build. */
const ABANDONED_MS = 3_600_000;

/**
 * Returns the folder with the build of a commit, which may have any name that git knows. The first
 * call in a clone builds it, in a few seconds.
 */
export async function buildCommit(name: string): Promise<string> {
  const words = ['rev-parse', '--verify', '--end-of-options', `${name}^{commit}`];
  const found = await run(CHECKOUT, 'git', ...words).catch((cause) => {
    throw new Error(
      `the commit ${name} is not in this checkout: ` +
        "use a git clone, and in a shallow one run 'git fetch --unshallow'",
      { cause },
    );
  });
  const commit = found.trim();
  const folder = join(BUILDS, commit.slice(0, 7));
  if (!existsSync(folder)) await buildAtomically(commit, folder);
  return folder;
}

/** Builds in a draft folder and renames it, so that `folder` is either complete or absent. */
async function buildAtomically(commit: string, folder: string): Promise<void> {
  await mkdir(BUILDS, { recursive: true });
  await removeAbandonedDrafts();
  await using draft = await mkdtempDisposable(join(BUILDS, DRAFT));
  await checkOut(commit, draft.path);
  await build(draft.path);
  await rename(draft.path, folder).catch((thrown) => {
    // Another process has built the same commit meanwhile.
    if (!existsSync(folder)) throw thrown;
  });
}

async function checkOut(commit: string, folder: string): Promise<void> {
  const archive = join(folder, 'sources.tar');
  const shared = ['tsconfig.base.json', 'pnpm-lock.yaml', 'scripts'];
  const paths = [...shared, 'apps', 'packages', ':(exclude)apps/bench', ':(exclude)*/test/*'];
  await run(CHECKOUT, 'git', 'archive', '--output', archive, commit, '--', ...paths);
  await run(folder, 'tar', 'xf', archive);
  await rm(archive);
}

/** Builds the apps, the packages that they need with their web pages, and the native addon. */
async function build(folder: string): Promise<void> {
  const links = join(folder, 'node_modules/@dle');
  await mkdir(links, { recursive: true });
  for (const group of ['packages', 'apps']) {
    for (const name of await readdir(join(folder, group))) {
      await symlink(join('../..', group, name), join(links, name));
    }
  }
  const apps = (await readdir(join(folder, 'apps'))).map((name) => `apps/${name}`);
  await run(folder, join(CHECKOUT, 'node_modules/.bin/tsc'), '--build', '--noCheck', ...apps);
  for (const name of ['playground', 'console']) {
    const page = join(folder, 'packages', name);
    if (existsSync(page)) await run(page, join(CHECKOUT, 'node_modules/.bin/vite'), 'build');
  }
  await run(folder, process.execPath, 'packages/storage/native/build.mjs', '--if-possible');
  const bundler = BUNDLERS.find((path) => existsSync(join(folder, path)));
  if (bundler) await run(folder, process.execPath, bundler);
}

async function removeAbandonedDrafts(): Promise<void> {
  for (const name of await readdir(BUILDS)) {
    if (!name.startsWith(DRAFT)) continue;
    const draft = join(BUILDS, name);
    const status = statSync(draft, { throwIfNoEntry: false });
    const isAbandoned = status !== undefined && Date.now() - status.mtimeMs > ABANDONED_MS;
    if (isAbandoned) await rm(draft, { recursive: true, force: true });
  }
}

async function run(cwd: string, program: string, ...words: string[]): Promise<string> {
  // Vite would leave its compile cache in the folder for temporary files.
  const env = { ...process.env, NODE_DISABLE_COMPILE_CACHE: '1' };
  const { stdout } = await promisify(execFile)(program, words, { cwd, env }).catch((cause) => {
    // tsc prints its errors on stdout, which the message of the error does not include.
    throw new Error(`${cause.message}${cause.stdout}`, { cause });
  });
  return stdout;
}
