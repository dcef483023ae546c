/** Packs the public packages, for users, for the checks and for a release. */
import { execFile } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { toolEnvironment } from '../setup.mjs';
import { REPOSITORY, readJson, workspacePackages } from '../workspace.ts';
import { ReleaseError } from './changelog.ts';

/** @param {{ name: string, version: string }} manifest */
export function tarballOf({ name, version }) {
  return `${name.replace('@', '').replace('/', '-')}-${version}.tgz`;
}

/**
 * Builds the native addons for this machine and for Linux, and returns what the build has printed.
 *
 * @param {readonly string[]} flags
 */
export function buildAddons(...flags) {
  return run('packages/storage', process.execPath, 'native/build.mjs', '--all', ...flags);
}

/**
 * Builds and packs the package `dle`, and returns the path of its tarball. It rebuilds the console,
 * so the separate packages must not be packed meanwhile.
 *
 * @param {string} destination an absolute path
 */
export async function packDle(destination) {
  await run('.', 'npm', 'pack', '--pack-destination', destination);
  return join(destination, tarballOf(readJson(join(REPOSITORY, 'package.json'))));
}

/**
 * Packs the separate packages, which must be built, and returns their manifests.
 *
 * @param {string} destination an absolute path
 */
export async function packSeparately(destination) {
  mkdirSync(destination, { recursive: true });
  const packages = workspacePackages().filter(({ manifest }) => !manifest.private);
  const remaining = packages.values();
  const packRemaining = async () => {
    for (const { folder, manifest } of remaining) {
      // Unlike npm, pnpm replaces `workspace:*` by the version, and follows `publishConfig`.
      await run(folder, 'pnpm', 'pack', '--out', join(destination, tarballOf(manifest)));
    }
  };
  await Promise.all(Array.from({ length: availableParallelism() }, packRemaining));
  return packages.map(({ manifest }) => manifest);
}

/**
 * @param {string} folder
 * @param {string} program
 * @param {readonly string[]} words
 */
async function run(folder, program, ...words) {
  const options = { cwd: join(REPOSITORY, folder), env: toolEnvironment(), maxBuffer: 2 ** 26 };
  try {
    return (await promisify(execFile)(program, words, options)).stdout;
  } catch (thrown) {
    const { message, stdout = '' } = /** @type {any} */ (thrown);
    throw new ReleaseError(`${stdout}${message}`);
  }
}
