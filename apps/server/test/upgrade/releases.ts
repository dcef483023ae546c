import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  realpathSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Client } from '@dle/client';

const CHECKOUT = join(import.meta.dirname, '../../../..');

/**
 * Files of the first release: its packages (`packages/*.tgz`) and data. They are not in the
 * repository. Default: a folder beside the checkout.
 */
const FOLDER =
  process.env.DLE_FIRST_RELEASE ?? join(CHECKOUT, '..', 'shared', 'released', '2d7d81b');

export const hasFirstRelease: boolean = existsSync(join(FOLDER, 'packages'));

if (!hasFirstRelease) {
  console.warn(`left out: ${FOLDER} has no packages of the first release; see CONTRIBUTING.md`);
}

/** Dependencies of earlier releases that the current packages have installed. */
const DEPENDENCIES: readonly string[] = [
  'apps/server/node_modules/crc-32',
  'packages/common/node_modules/csv-parse',
  'packages/common/node_modules/yargs',
  'packages/net/node_modules/msgpackr',
  'apps/server/node_modules/pino',
  'apps/server/node_modules/zod',
];

export interface FirstRelease {
  /** Path of its `dle-server`. */
  readonly program: string;
  readonly Client: typeof Client;
  remove(): void;
}

/** Unpacks the packages as `npm install` would, without a registry. */
export async function installFirstRelease(): Promise<FirstRelease> {
  const root = mkdtempSync(join(tmpdir(), 'dle-first-release-'));
  const modules = join(root, 'node_modules');
  const packages = join(FOLDER, 'packages');
  for (const file of readdirSync(packages)) {
    const [, name] = /^dle-(\w+)-.*\.tgz$/.exec(file)!;
    const target = join(modules, '@dle', name!);
    unpack(join(packages, file), target);
  }
  linkDependencies(modules);
  const client = await import(join(modules, '@dle/client/dist/index.js'));
  return {
    program: join(modules, '@dle/server/bin/dle-server.js'),
    Client: client.Client,
    remove: () => rmSync(root, { recursive: true }),
  };
}

export interface LaterRelease {
  /** Paths of its `dle-server` and its `dle`. */
  readonly server: string;
  readonly dle: string;
  remove(): void;
}

/** The later releases are one package each, in folders beside that of the first release. */
function packageOf(name: string): string {
  return join(FOLDER, '..', name, 'packages', 'dle-0.1.0.tgz');
}

export function hasRelease(name: string): boolean {
  if (existsSync(packageOf(name))) return true;
  console.warn(`left out: there is no ${packageOf(name)}; see CONTRIBUTING.md`);
  return false;
}

export function installRelease(name: string): LaterRelease {
  const root = mkdtempSync(join(tmpdir(), 'dle-release-'));
  const target = join(root, 'node_modules', 'dle');
  unpack(packageOf(name), target);
  linkDependencies(join(root, 'node_modules'));
  return {
    server: join(target, 'dist/server/bin/dle-server.js'),
    dle: join(target, 'dist/dle/bin/dle.js'),
    remove: () => rmSync(root, { recursive: true }),
  };
}

function unpack(file: string, target: string): void {
  mkdirSync(target, { recursive: true });
  execFileSync('tar', ['xzf', file, '-C', target, '--strip-components=1']);
}

function linkDependencies(modules: string): void {
  for (const path of DEPENDENCIES) {
    symlinkSync(realpathSync(join(CHECKOUT, path)), join(modules, path.split('/').at(-1)!));
  }
}

/** Unpacks the data of three nodes into `directory`. Returns the expected content. */
export function unpackSample(directory: string): string {
  execFileSync('tar', ['xzf', join(FOLDER, 'cluster.tgz'), '-C', directory]);
  return join(FOLDER, 'cluster.jsonl.gz');
}
