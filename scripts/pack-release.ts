/**
 * Packs all public packages with the native addons for Linux, and publishes nothing. Writes the
 * tarballs into a folder, with `packages.txt`, which lists them in the order for publishing.
 */
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { SetupError, setUp } from './checkout.ts';
import { ReleaseError } from './release/changelog.ts';
import { buildAddons, packDle, packSeparately, tarballOf } from './release/packing.ts';
import { checkRelease, publishingOrder } from './release/publishing.ts';
import { REPOSITORY } from './workspace.ts';

async function packRelease(tag: string, destination: string) {
  checkRelease(REPOSITORY, tag);
  const packages = publishingOrder(REPOSITORY);
  setUp();
  await buildAddons();
  await packSeparately(destination);
  await packDle(destination);
  const lines = packages.map(({ manifest }) => `${manifest.name} ${tarballOf(manifest)}\n`);
  writeFileSync(join(destination, 'packages.txt'), lines.join(''));
  console.log(`${lines.length} packages are in ${destination}`);
}

const [tag, destination, ...rest] = process.argv.slice(2);
if (tag === undefined || destination === undefined || rest.length > 0) {
  console.error('usage: node scripts/pack-release.ts TAG FOLDER');
  process.exit(2);
}
try {
  await packRelease(tag, resolve(destination));
} catch (error) {
  if (!(error instanceof ReleaseError || error instanceof SetupError)) throw error;
  console.error(error.message);
  process.exitCode = 1;
}
