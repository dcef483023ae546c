/** The work of pack.mjs. */
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { SetupError, setUp } from './checkout.ts';
import { ReleaseError } from './release/changelog.ts';
import { buildAddons, packSeparately, tarballOf } from './release/packing.ts';

const [folder, ...rest] = process.argv.slice(2);
if (!folder || folder.startsWith('-') || rest.length > 0) {
  console.error('usage: node scripts/pack.mjs FOLDER');
  process.exit(2);
}
try {
  setUp();
  process.stdout.write(await buildAddons('--if-possible'));
  const manifests = await packSeparately(resolve(folder));
  // Without these, pnpm asks the registry for the packages that a tarball depends on.
  const overrides = manifests.map(
    (one) => `  "${one.name}": ${JSON.stringify(`file:${join(folder, tarballOf(one))}`)}\n`,
  );
  writeFileSync(join(folder, 'overrides.yaml'), `\noverrides:\n${overrides.join('')}`);
  console.log(`${manifests.length} packages are in ${folder}`);
} catch (error) {
  if (!(error instanceof ReleaseError || error instanceof SetupError)) throw error;
  console.error(error.message);
  process.exitCode = 1;
}
