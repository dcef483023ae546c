/**
 * Bundles the built package in the working directory into the files that `publishConfig.exports`
 * names. pnpm runs it before it packs. The entries share their modules, and other packages stay
 * outside, so a program gets each class once.
 */
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { build, type Plugin } from 'rolldown';
import {
  LICENCES,
  licencesOf,
  READABLE_OUTPUT,
  SHARED_PLUGINS,
  withSourceMaps,
} from './bundling.ts';
import { publishedExports, readJson } from './workspace.ts';

/**
 * The bundle is as many folders deep as `dist/native`, because the store finds its addon by a
 * relative path from there.
 */
const FOLDER = 'dist/bundle';
/** Further entry points: the programs that the code starts by a relative file name. */
const INNER_ENTRIES = ['dist/background/background-worker.js', 'dist/cli/lock-watchdog.js'];
/** The libraries that become part of the bundle, because every start loads them. */
const BUNDLED = ['crc-32', 'msgpackr'];

const exports = publishedExports(readJson('package.json'));
const entries = Object.entries(exports)
  .filter(([, entry]) => entry.default !== undefined)
  .map(([name, entry]) => [name === '.' ? 'index' : basename(name), entry.default]);
const inner = INNER_ENTRIES.filter(existsSync).map((file) => [basename(file, '.js'), file]);

/**
 * `/internal`, and all that it or the main entry imports. They become one file, because the other
 * packages load both entries.
 */
const main = new Set([resolve(exports['./internal'].default)]);
const findMain: Plugin = {
  name: 'find-main',
  buildEnd() {
    for (const id of this.getModuleInfo(resolve(exports['.'].default))?.importedIds ?? [])
      main.add(id);
    for (const id of main)
      for (const next of this.getModuleInfo(id)?.importedIds ?? []) main.add(next);
  },
};

rmSync(FOLDER, { force: true, recursive: true });
const { output } = await build({
  input: Object.fromEntries([...entries, ...inner]),
  platform: 'node',
  preserveEntrySignatures: 'allow-extension',
  external: (id) => !BUNDLED.includes(id) && /^(?![A-Z]:\\)[\w@]/.test(id),
  plugins: [...SHARED_PLUGINS, withSourceMaps, findMain],
  output: {
    ...READABLE_OUTPUT,
    dir: FOLDER,
    codeSplitting: { groups: [{ name: 'main', test: (id) => main.has(id) }] },
    sourcemap: true,
    sourcemapExcludeSources: true,
  },
});
const modules = output.flatMap((file) => (file.type === 'chunk' ? file.moduleIds : []));
const licences = licencesOf(modules);
if (licences !== '') writeFileSync(join(FOLDER, LICENCES), licences);
