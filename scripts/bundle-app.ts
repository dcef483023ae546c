/** Bundles an app with what `tsc -b` has built of all packages, for `dle` and `@dle/server`. */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join, posix, relative } from 'node:path';
import type { CodeSplittingGroup, Plugin } from 'rolldown';
import { fingerprint, STAMP } from './bundle-stamp.mjs';
import { LICENCES, licencesOf, READABLE_OUTPUT, SHARED_PLUGINS } from './bundling.ts';
import { OLD_SYNTAX, writeGuards } from './node-guard.ts';

const PACKAGES = '../../packages';

/** The threads that a node starts by their file names. */
export const SERVER_THREADS = {
  'background-worker': `${PACKAGES}/storage/dist/background/background-worker.js`,
  'beat-worker': '../server/dist/cluster/peers/busy-heartbeats/beat-worker.js',
};

/**
 * A CommonJS file that `require`s an inner entry on first use. It stays a file of its own:
 * otherwise the entry would be copied into the file that imports it.
 */
export interface Loader {
  file: string;
  source: string;
  /** the entry that it requires, if that has another name in the bundle */
  entry?: string;
}

export interface App {
  /** All other paths are relative to it. */
  folder: string;
  /** the folder of the bundle */
  target: string;
  /** what users run */
  programs: Record<string, string>;
  /** what users import */
  imported?: Record<string, string>;
  /** what the code loads or starts by its file name */
  inner: Record<string, string>;
  loaders?: readonly Loader[];
  /** the libraries that stay outside */
  external?: string[];
  groups?: CodeSplittingGroup[];
}

const LUA = { lua: `${PACKAGES}/lua/dist/internal.js` };
const LUA_LOADER = {
  file: 'load-lua.cjs',
  source: `${PACKAGES}/lua/dist/load.cjs`,
  entry: 'lua',
};

/** Does nothing if the bundle is up to date. */
export async function bundleApp(app: App) {
  const { folder, programs, imported, inner, external = [], groups = [] } = app;
  if (isUpToDate(folder)) return;
  const loaders = [...(app.loaders ?? []), LUA_LOADER];
  const { build } = await import('rolldown');
  const { output } = await build({
    cwd: folder,
    input: { ...imported, ...programs, ...inner, ...LUA },
    platform: 'node',
    external,
    transform: OLD_SYNTAX,
    plugins: [...SHARED_PLUGINS, keepLoaders(folder, loaders), lazyHelpLayout],
    write: false,
    output: {
      ...READABLE_OUTPUT,
      codeSplitting: { groups },
      postBanner: ({ fileName }) => headOf(app, basename(fileName, '.js')),
    },
  });
  const target = join(folder, app.target);
  rmSync(join(folder, STAMP), { force: true });
  mkdirSync(target, { recursive: true });
  for (const name of readdirSync(target).filter((found) => /\.c?js(?:\.map)?$/.test(found))) {
    rmSync(join(target, name));
  }
  const chunks = output.filter((file) => file.type === 'chunk');
  for (const { fileName, code } of chunks) writeFileSync(join(target, fileName), code);
  writeGuards(target);
  for (const { file, source, entry } of loaders) {
    const code = readFileSync(join(folder, source), 'utf8')
      .replace(/require\('.*'\)/, (call) => (entry ? `require('./${entry}.js')` : call))
      .replace(/^\/\/# sourceMappingURL=.*/m, '');
    writeFileSync(join(target, file), code);
  }
  const modules = chunks.flatMap(({ moduleIds }) => moduleIds).filter(existsSync);
  writeFileSync(join(target, LICENCES), licencesOf(modules));
  const paths = witnessesOf(folder, modules);
  const checksum = fingerprint(folder, paths);
  writeFileSync(join(folder, STAMP), JSON.stringify({ paths, checksum }));
}

function isUpToDate(folder: string) {
  if (!existsSync(join(folder, STAMP))) return false;
  const { paths, checksum } = JSON.parse(readFileSync(join(folder, STAMP), 'utf8'));
  const exists = (path: string) => existsSync(join(folder, path));
  return paths.every(exists) && fingerprint(folder, paths) === checksum;
}

/** @param name of a file of the bundle */
function headOf({ target, programs, imported = {} }: App, name: string) {
  const check = `import '${posix.relative(target, 'bundle/refuse-stale.mjs')}';`;
  if (name in programs) return `#!/usr/bin/env node\nimport './guard-command.js';\n${check}`;
  return name in imported ? `import './guard-import.js';\n${check}` : '';
}

/** Returns the files that change whenever one of `modules` does. */
function witnessesOf(folder: string, modules: readonly string[]) {
  const paths = modules.map((path) => relative(folder, path).replaceAll('\\', '/'));
  const builds = paths
    .filter((path) => !path.includes('node_modules/'))
    .flatMap((path) => /^(?:.*\/)?dist\//.exec(path) ?? []);
  return [
    ...new Set(builds.map((build) => `${build}.tsbuildinfo`)),
    // vite writes the page of the console.
    `${PACKAGES}/console/dist/site.js`,
    'bundle/build.ts',
    '../../scripts/bundle-app.ts',
    '../../scripts/bundling.ts',
    '../../scripts/node-guard.ts',
    '../../scripts/old-node.mjs',
    '../../pnpm-lock.yaml',
  ];
}

function keepLoaders(folder: string, loaders: readonly Loader[]): Plugin {
  return {
    name: 'keep-loaders',
    resolveId: {
      filter: { id: /\.cjs$|^@dle\/lua\/internal\/load$/ },
      async handler(specifier, importer) {
        const resolved = await this.resolve(specifier, importer);
        const loader = loaders.find(({ source }) => join(folder, source) === resolved?.id);
        return loader ? { id: `./${loader.file}`, external: 'absolute' } : resolved;
      },
    },
  };
}

/**
 * yargs imports two libraries that only lay out its help. They load tables of Unicode, which takes
 * as long as the rest of yargs. This plugin gives each a file that is loaded on the first call.
 */
const lazyHelpLayout: Plugin = {
  name: 'lazy-help-layout',
  resolveId: {
    filter: { id: /^(?:cliui|string-width)$/ },
    async handler(name, importer = '') {
      const resolved = await this.resolve(name, importer);
      if (resolved === null || !importer.includes('platform-shims')) return resolved;
      this.emitFile({ type: 'chunk', id: resolved.id, fileName: `${name}.part.js` });
      return `\0lazy:${name}`;
    },
  },
  load: {
    filter: { id: /lazy:/ },
    handler: (id) => `
      import { createRequire } from 'node:module';
      let loaded;
      export default (...given) => {
        loaded ??= createRequire(import.meta.url)('./${id.split(':')[1]}.part.js');
        // With an export named 'module.exports', that is what require returns.
        return (loaded.default ?? loaded)(...given);
      };`,
  },
};
