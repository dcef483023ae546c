import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { defineConfig, type Plugin } from 'vite';

const PAGE = fileURLToPath(new URL('page', import.meta.url));
const SITE = fileURLToPath(new URL('dist/site', import.meta.url));
/** The static folder of the playground. The console includes it as one of its pages. */
const PLAYGROUND = fileURLToPath(new URL('../playground/dist/site', import.meta.url));

/** Returns the files of a folder: their paths below `base`, and their compressed content. */
function filesIn(folder: string, base: string): [string, string][] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => {
      const file = join(entry.parentPath, entry.name);
      const content = gzipSync(readFileSync(file), { level: 9 });
      return [base + relative(folder, file).replaceAll('\\', '/'), content.toString('base64')];
    });
}

/** Puts all files into one module, so that they are also in the bundles of users. */
function inOneModule(): Plugin {
  return {
    name: 'in-one-module',
    closeBundle() {
      const all = [...filesIn(SITE, '/'), ...filesIn(PLAYGROUND, '/playground/')];
      const files = Object.fromEntries(all);
      writeFileSync(`${SITE}.js`, `export const site = ${JSON.stringify(files, undefined, 1)};\n`);
      rmSync(SITE, { recursive: true });
    },
  };
}

export default defineConfig({
  root: PAGE,
  base: './',
  // Vite reads no tsconfig.json below node_modules, where an installer may put its clone of dle.
  oxc: { jsx: { importSource: 'preact' } },
  build: {
    outDir: SITE,
    emptyOutDir: true,
    target: 'es2022',
    modulePreload: { polyfill: false },
    assetsInlineLimit: 0,
    rolldownOptions: {
      output: { entryFileNames: 'console.js', assetFileNames: 'console[extname]' },
    },
  },
  plugins: [inOneModule()],
});
