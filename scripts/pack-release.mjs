/**
 * Packs all public packages with the native addons for Linux, and publishes nothing. Writes the
 * tarballs into a folder, with `packages.txt`, which lists them in the order for publishing.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { ReleaseError } from './release/changelog.mjs';
import { checkRelease, publishingOrder } from './release/publishing.mjs';
import { toolEnvironment } from './setup.mjs';
import { REPOSITORY } from './workspace.mjs';

/**
 * @param {string} tag
 * @param {string} destination
 */
function packRelease(tag, destination) {
  checkRelease(REPOSITORY, tag);
  const packages = publishingOrder(REPOSITORY);
  run('.', 'turbo', 'run', 'build');
  run('packages/storage', process.execPath, 'native/build.mjs', '--all');
  mkdirSync(destination, { recursive: true });
  const lines = packages.map(({ folder, manifest: { name, version } }) => {
    const tarball = `${name.replace('@', '').replace('/', '-')}-${version}.tgz`;
    // Unlike npm, pnpm replaces `workspace:*` by the version, and follows `publishConfig`.
    run(folder, 'pnpm', 'pack', '--out', join(destination, tarball));
    return `${name} ${tarball}\n`;
  });
  writeFileSync(join(destination, 'packages.txt'), lines.join(''));
  console.log(`${lines.length} packages are in ${destination}`);
}

/**
 * @param {string} folder
 * @param {string} program
 * @param {readonly string[]} words
 */
function run(folder, program, ...words) {
  const options = { cwd: join(REPOSITORY, folder), env: toolEnvironment(), maxBuffer: 2 ** 26 };
  const { error, status, stdout, stderr } = spawnSync(program, words, options);
  if (error) throw new ReleaseError(`${error.message}: run "node scripts/setup.mjs" first`);
  if (status !== 0)
    throw new ReleaseError(`${stdout}${stderr}failed: ${program} ${words.join(' ')}`);
}

const [tag, destination, ...rest] = process.argv.slice(2);
if (tag === undefined || destination === undefined || rest.length > 0) {
  console.error('usage: node scripts/pack-release.mjs TAG FOLDER');
  process.exit(2);
}
try {
  packRelease(tag, resolve(destination));
} catch (error) {
  if (!(error instanceof ReleaseError)) throw error;
  console.error(error.message);
  process.exitCode = 1;
}
