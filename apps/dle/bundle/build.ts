/**
 * Bundles what `tsc -b` has built of all packages into a few files in `dist`. Does nothing if the
 * bundle is up to date.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { bundleApp, SERVER_THREADS } from '../../../scripts/bundle-app.ts';

const FOLDER = join(import.meta.dirname, '..');
const PACKAGES = '../../packages';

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
const INNER_ENTRIES = {
  'embedded-server': 'dist/modules/embedded-server.js',
  'embedded-reader': 'dist/modules/embedded-reader.js',
  ...SERVER_THREADS,
  'lock-watchdog': `${PACKAGES}/client/dist/cli/lock-watchdog.js`,
};
const LOADERS = [{ file: 'load-parts.cjs', source: 'dist/modules/load-parts.cjs' }];

/**
 * The files that the entries share, from the bottom up. Each has the modules of some packages,
 * without their commands, and the libraries that those import.
 */
const GROUPS = Object.entries({
  // With the helper that stands for `using`.
  common:
    /\/packages\/common\/dist\/|\/node_modules\/msgpackr\/|@oxc-project|\/modules\/open\/names-nodes\.js/,
  client: /\/packages\/(?:net|protocol|client)\/dist\/(?!cli\/)|\/modules\/open\/place\.js/,
  storage: /\/packages\/storage\/dist\/(?!cli\/|sharing\/|background\/background-worker)/,
  sharing: /\/packages\/storage\/dist\/sharing\//,
  // What starts a node, and loads the server for that.
  node: /\/modules\/(?:node|on-demand|open\/directory-(?:nodes|client))\.js/,
  'cli-kit': /\/packages\/cli-kit\/dist\//,
  // A process that reads the files of a directory needs these parts of Raft and of the server.
  'raft-entries': /\/packages\/raft\/dist\/(?:log\/log-batch|log\/configuration-codec)\.js/,
  raft: /\/packages\/raft\/dist\//,
  reader: /\/apps\/server\/dist\/reader\//,
  // What the thread for busy heartbeats loads must not bring the whole server with it.
  beats:
    /\/apps\/server\/dist\/(?:cluster\/peers\/busy-heartbeats\/(?:thread-requests|message-port)|base\/shared\/busy)\.js/,
  server:
    /\/(?:packages\/(?:redis|console)|apps\/server)\/dist\/(?!cli\/|main\.js|cluster\/peers\/busy-heartbeats\/(?:heartbeat-sender|beat-worker))/,
}).map(([name, pattern], place, all) => ({
  name,
  test: (path: string) => pattern.test(path.replaceAll('\\', '/')),
  priority: all.length - place,
}));

const { dependencies, peerDependencies } = JSON.parse(
  readFileSync(join(FOLDER, '../../package.json'), 'utf8'),
);
/** The libraries that are installed with the package or beside it. All others are bundled. */
const INSTALLED = Object.keys({ ...dependencies, ...peerDependencies });

/** Vitest calls this before the tests. */
export async function setup() {
  await bundleApp({
    folder: FOLDER,
    target: 'dist',
    imported: PUBLIC_ENTRIES,
    programs: PROGRAMS,
    inner: INNER_ENTRIES,
    loaders: LOADERS,
    external: INSTALLED.filter((name) => name !== 'msgpackr'),
    groups: GROUPS,
  });
}

if (import.meta.main) await setup();
