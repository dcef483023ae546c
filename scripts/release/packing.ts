/** Packs the public packages, for users, for the checks and for a release. */
import { execFile } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { toolEnvironment } from '../checkout.ts';
import { REPOSITORY, readJson, workspacePackages } from '../workspace.ts';
import { ReleaseError } from './changelog.ts';

export function tarballOf({ name, version }: { name: string; version: string }) {
  return `${name.replace('@', '').replace('/', '-')}-${version}.tgz`;
}

/**
 * Builds the native addons for this machine and for Linux, and returns what the build has printed.
 */
export function buildAddons(...flags: readonly string[]) {
  return run('packages/storage', process.execPath, 'native/build.mjs', '--all', ...flags);
}

/**
 * Builds and packs the package `dle`, and returns the path of its tarball. It rebuilds the console,
 * so the separate packages must not be packed meanwhile.
 *
 * @param destination an absolute path
 */
export async function packDle(destination: string) {
  await run('.', 'npm', 'pack', '--pack-destination', destination);
  return join(destination, tarballOf(readJson(join(REPOSITORY, 'package.json'))));
}

/**
 * Packs the separate packages, which must be built, and returns their manifests.
 *
 * @param destination an absolute path
 */
export async function packSeparately(destination: string) {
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

async function run(folder: string, program: string, ...words: readonly string[]) {
  const options = { cwd: join(REPOSITORY, folder), env: toolEnvironment(), maxBuffer: 2 ** 26 };
  try {
    return (await promisify(execFile)(program, words, options)).stdout;
  } catch (thrown) {
    const { message, stdout = '' } = thrown as Error & { stdout?: string };
    throw new ReleaseError(`${stdout}${message}`);
  }
}
