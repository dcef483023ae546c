/** Builds the released commits from the history of this clone, for the upgrade tests. */
import { execFile } from 'node:child_process';
import { existsSync, statSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, rename, rm, symlink } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { promisify } from 'node:util';
import type { Client } from '@dle/client';

const CHECKOUT = join(import.meta.dirname, '../../../..');

/** Holds a folder for each built release. From here, Node finds the packages of the root. */
const BUILDS = join(CHECKOUT, '.cache/releases');
/** The only dependency of a release that the root does not have. */
const CRC_32 = join(CHECKOUT, 'apps/server/node_modules/crc-32');

/** The released commits, oldest first. */
export const RELEASES = ['2d7d81b', '3dd1630', 'c5d1cfb'] as const;
export const FIRST_RELEASE = '2d7d81b';
export type ReleaseName = (typeof RELEASES)[number];

/** Full hashes, because a short one can become ambiguous. */
const COMMITS: Readonly<Record<ReleaseName, string>> = {
  '2d7d81b': '2d7d81b3c4ce86db9191cfeb7f16d7a30e238945',
  '3dd1630': '3dd16309ed30c0d136fb13ba4daf19bd44eb2f9a',
  c5d1cfb: 'c5d1cfb828d69919c49b6fe10db6b5284b2aaed6',
};

const DRAFT = 'draft-';
/** A draft of this age was left by an interrupted build. */
const ABANDONED_MS = 3_600_000;

export interface Release {
  /** Paths of its `dle-server` and its `dle`. */
  readonly server: string;
  readonly dle: string;
  readonly Client: typeof Client;
}

/** Returns a release. The first call in a clone builds it, in a few seconds. */
export async function loadRelease(name: ReleaseName): Promise<Release> {
  const folder = join(BUILDS, name);
  if (!existsSync(folder)) await buildAtomically(COMMITS[name], folder);
  const client = await import(join(folder, 'packages/client/dist/index.js'));
  return {
    server: join(folder, 'apps/server/bin/dle-server.js'),
    dle: join(folder, 'packages/client/bin/dle.js'),
    Client: client.Client,
  };
}

/** Builds in a draft folder and renames it, so that `folder` is either complete or absent. */
async function buildAtomically(commit: string, folder: string): Promise<void> {
  await mkdir(BUILDS, { recursive: true });
  await removeAbandonedDrafts();
  const draft = await mkdtemp(join(BUILDS, DRAFT));
  try {
    await checkOut(commit, draft);
    await build(draft);
    await rename(draft, folder).catch((thrown) => {
      // Another test file has built the same release meanwhile.
      if (!existsSync(folder)) throw thrown;
    });
  } finally {
    await rm(draft, { recursive: true, force: true });
  }
}

async function checkOut(commit: string, folder: string): Promise<void> {
  await run(CHECKOUT, 'git', 'cat-file', '-e', commit).catch((cause) => {
    throw new Error(
      `the upgrade tests build the commit ${commit.slice(0, 7)}, which is not in this checkout: ` +
        "use a git clone, and in a shallow one run 'git fetch --unshallow'",
      { cause },
    );
  });
  const archive = join(folder, 'sources.tar');
  const paths = ['tsconfig.base.json', 'apps/server', 'packages', ':(exclude)*/test/*'];
  await run(CHECKOUT, 'git', 'archive', '--output', archive, commit, '--', ...paths);
  await run(folder, 'tar', 'xf', archive);
  await rm(archive);
}

/** Builds the server, the packages that it needs with their web pages, and the native addon. */
async function build(folder: string): Promise<void> {
  const links = join(folder, 'node_modules/@dle');
  await mkdir(links, { recursive: true });
  for (const name of await readdir(join(folder, 'packages'))) {
    await symlink(join('../../packages', name), join(links, name));
  }
  const modules = dirname(links);
  await symlink(relative(modules, CRC_32), join(modules, 'crc-32'));
  const tsc = join(CHECKOUT, 'node_modules/.bin/tsc');
  await run(folder, tsc, '--build', '--noCheck', 'apps/server');
  for (const name of ['playground', 'console']) {
    const page = join(folder, 'packages', name);
    if (existsSync(page)) await run(page, join(CHECKOUT, 'node_modules/.bin/vite'), 'build');
  }
  await run(folder, process.execPath, 'packages/storage/native/build.mjs', '--if-possible');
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

async function run(cwd: string, program: string, ...words: string[]): Promise<void> {
  await promisify(execFile)(program, words, { cwd }).catch((cause) => {
    // tsc prints its errors on stdout, which the message lacks.
    throw new Error(`${cause.message}${cause.stdout}`, { cause });
  });
}
