/**
 * Bundles what `tsc -b` has built of all packages into a few files in `dist`. Does nothing if the
 * bundle is up to date.
 */
import {
  existsSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { basename, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  LICENCES,
  licencesOf,
  READABLE_OUTPUT,
  SHARED_PLUGINS,
} from '../../../scripts/bundling.mjs';
import { fingerprint, STAMP } from './fingerprint.mjs';

const FOLDER = fileURLToPath(new URL('..', import.meta.url));
const DIST = join(FOLDER, 'dist');
const PACKAGES = '../../packages';

/** What users import or run. */
const PUBLIC_ENTRIES = {
  index: 'dist/modules/index.js',
  client: 'dist/modules/client.js',
  storage: 'dist/modules/storage.js',
  server: 'dist/modules/server.js',
  raft: 'dist/modules/raft.js',
  level: 'dist/modules/level.js',
};
const PROGRAMS = {
  dle: 'dist/modules/cli.js',
  'dle-server': '../server/dist/main.js',
  'dle-store': `${PACKAGES}/storage/dist/cli/main.js`,
};
/** What the code loads or starts by its file name. */
const INNER_ENTRIES = {
  'embedded-server': 'dist/modules/embedded-server.js',
  lua: `${PACKAGES}/lua/dist/index.js`,
  'background-worker': `${PACKAGES}/storage/dist/compaction/background-worker.js`,
  'beat-worker': '../server/dist/peers/busy-heartbeats/beat-worker.js',
  'lock-watchdog': `${PACKAGES}/client/dist/cli/lock-watchdog.js`,
};
/**
 * The CommonJS files that `require` an inner entry on first use. They stay files of their own:
 * otherwise the entry would be copied into the file that imports them.
 */
const LOADERS = [
  { file: 'load-server.cjs', source: 'dist/modules/load-server.cjs', entry: 'embedded-server' },
  { file: 'load-lua.cjs', source: `${PACKAGES}/lua/dist/internal.cjs`, entry: 'lua' },
];

/**
 * The files that the entries share, from the bottom up. Each has the modules of some packages,
 * without their commands, and the libraries that those import.
 */
const GROUPS = Object.entries({
  common: /\/packages\/common\/dist\/|\/node_modules\/msgpackr\//,
  client: /\/packages\/(?:net|protocol|client)\/dist\/(?!cli\/)/,
  storage: /\/packages\/storage\/dist\/(?!cli\/|compaction\/background-worker)/,
  'cli-kit': /\/packages\/cli-kit\/dist\//,
  raft: /\/packages\/raft\/dist\//,
  // What the thread for busy heartbeats loads must not bring the whole server with it.
  beats:
    /\/apps\/server\/dist\/(?:peers\/busy-heartbeats\/(?:thread-requests|message-port)|shared\/busy)\.js/,
  server:
    /\/(?:packages\/(?:redis|console)|apps\/server)\/dist\/(?!cli\/|main\.js|peers\/busy-heartbeats\/(?:heartbeat-sender|beat-worker))/,
}).map(([name, pattern], place, all) => ({
  name,
  test: (/** @type {string} */ path) => pattern.test(path.replaceAll('\\', '/')),
  priority: all.length - place,
}));

const read = (/** @type {string} */ path) => readFileSync(join(FOLDER, path), 'utf8');
const { dependencies, peerDependencies } = JSON.parse(read('../../package.json'));
/** The libraries that are installed with the package or beside it. All others are bundled. */
const INSTALLED = Object.keys({ ...dependencies, ...peerDependencies });

/** @type {import('rolldown').Plugin} */
const keepLoaders = {
  name: 'keep-loaders',
  resolveId: {
    filter: { id: /\.cjs$|^@dle\/lua\/internal$/ },
    async handler(specifier, importer) {
      const resolved = await this.resolve(specifier, importer);
      const loader = LOADERS.find(({ source }) => join(FOLDER, source) === resolved?.id);
      return loader ? { id: `./${loader.file}`, external: 'absolute' } : resolved;
    },
  },
};

/**
 * yargs imports two libraries that only lay out its help. They load tables of Unicode, which takes
 * as long as the rest of yargs. This plugin gives each a file that is loaded on the first call.
 *
 * @type {import('rolldown').Plugin}
 */
const lazyHelpLayout = {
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

/** @param {import('rolldown').RenderedChunk} chunk */
function headOf({ fileName }) {
  const name = basename(fileName, '.js');
  const check = "import '../bundle/refuse-stale.mjs';";
  if (name in PROGRAMS) return `#!/usr/bin/env node\n${check}`;
  return name in PUBLIC_ENTRIES ? check : '';
}

/**
 * Returns the files that change whenever one of `modules` does.
 *
 * @param {readonly string[]} modules
 */
function witnessesOf(modules) {
  const paths = modules.map((path) => relative(FOLDER, path).replaceAll('\\', '/'));
  const builds = paths
    .filter((path) => !path.includes('node_modules/'))
    .flatMap((path) => /^(?:.*\/)?dist\//.exec(path) ?? []);
  return [
    ...new Set(builds.map((folder) => `${folder}.tsbuildinfo`)),
    // vite writes the page of the console.
    `${PACKAGES}/console/dist/site.js`,
    'bundle/build.mjs',
    '../../scripts/bundling.mjs',
    '../../pnpm-lock.yaml',
  ];
}

function isUpToDate() {
  if (!existsSync(join(FOLDER, STAMP))) return false;
  const { paths, checksum } = JSON.parse(read(STAMP));
  const exists = (/** @type {string} */ path) => existsSync(join(FOLDER, path));
  return paths.every(exists) && fingerprint(FOLDER, paths) === checksum;
}

async function bundle() {
  const { build } = await import('rolldown');
  const { output } = await build({
    cwd: FOLDER,
    input: { ...PUBLIC_ENTRIES, ...PROGRAMS, ...INNER_ENTRIES },
    platform: 'node',
    external: INSTALLED.filter((name) => name !== 'msgpackr'),
    plugins: [...SHARED_PLUGINS, keepLoaders, lazyHelpLayout],
    write: false,
    output: {
      ...READABLE_OUTPUT,
      codeSplitting: { groups: GROUPS },
      postBanner: headOf,
    },
  });
  rmSync(join(FOLDER, STAMP), { force: true });
  for (const name of readdirSync(DIST).filter((found) => /\.c?js(?:\.map)?$/.test(found))) {
    rmSync(join(DIST, name));
  }
  const chunks = output.filter((file) => file.type === 'chunk');
  for (const { fileName, code } of chunks) writeFileSync(join(DIST, fileName), code);
  for (const { file, source, entry } of LOADERS) {
    const code = read(source).replace(/require\('.*'\)/, `require('./${entry}.js')`);
    writeFileSync(join(DIST, file), code.replace(/^\/\/# sourceMappingURL=.*/m, ''));
  }
  const modules = chunks.flatMap(({ moduleIds }) => moduleIds).filter(existsSync);
  writeFileSync(join(DIST, LICENCES), licencesOf(modules));
  const paths = witnessesOf(modules);
  const checksum = fingerprint(FOLDER, paths);
  writeFileSync(join(FOLDER, STAMP), JSON.stringify({ paths, checksum }));
}

/** Vitest calls this before the tests. */
export async function setup() {
  if (!isUpToDate()) await bundle();
}

if (realpathSync(process.argv[1]) === fileURLToPath(import.meta.url)) await setup();
