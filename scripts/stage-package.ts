/**
 * Copies the package in the working directory into the folder that pnpm packs, and adds its guard,
 * its CommonJS copy, its pages of the manual and its API reference. pnpm runs this before it packs.
 */
import { execFileSync } from 'node:child_process';
import { appendFileSync, cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { buildCommonJs } from './build-commonjs.ts';
import { STALE_CHECK, STAMP } from './bundle-stamp.mjs';
import { guardPackage } from './node-guard.ts';
import { writeManual } from './release/manual.ts';
import { isPacked } from './tidy/link-rules.ts';
import { publishedExports, REPOSITORY, readJson } from './workspace.ts';

// npm would leave `workspace:*` in the manifest, and such a tarball cannot be installed.
if (process.env.npm_execpath?.endsWith('npm-cli.js') && process.env.npm_command === 'pack') {
  console.error(`npm cannot pack this package: run "node ${REPOSITORY}scripts/pack.mjs FOLDER"`);
  process.exit(1);
}

const folder = relative(REPOSITORY, process.cwd()).replaceAll('\\', '/');
const manifest = readJson('package.json');
const { directory, linkDirectory: _, ...publishConfig } = manifest.publishConfig;
rmSync(directory, { force: true, recursive: true });
for (const part of [...manifest.files, 'LICENSE'].filter(existsSync)) {
  cpSync(part, join(directory, part), { recursive: true });
}
if (existsSync(STAMP)) {
  rmSync(join(directory, STAMP));
  for (const name of Object.keys(manifest.bin)) {
    const program = join(directory, `dist/program/${name}.js`);
    writeFileSync(program, readFileSync(program, 'utf8').replace(STALE_CHECK, ''));
  }
}
const files = [...manifest.files, 'api', 'manual'];
const staged = { ...manifest, exports: publishedExports(manifest), publishConfig, files };
writeFileSync(join(directory, 'package.json'), JSON.stringify(staged));
await guardPackage(resolve(directory), { ...staged, ...publishConfig });
await buildCommonJs(resolve(directory));
writeManual(REPOSITORY, folder, directory, (path) => isPacked(REPOSITORY, folder, path));
const reference = join(REPOSITORY, 'scripts/api/reference.ts');
execFileSync(process.execPath, [reference, folder, join(directory, 'api')], { stdio: 'inherit' });
appendFileSync(
  join(directory, 'README.md'),
  '\n## API reference\n\nThe [API reference](api/README.md) describes the exports.\n',
);
