/**
 * Checks which packages import which. Imports point down only, and use the entry points of a
 * package.
 */
import { posix } from 'node:path';
import type { Manifest } from '../workspace.ts';
import { type Problem, packageOf, type Tree } from './tree.ts';

/**
 * The table of ARCHITECTURE.md: for each package, the packages that it may import. This applies to
 * its tests as well, because they are built together with it.
 */
const ALLOWED_IMPORTS: Record<string, readonly string[]> = {
  '@dle/common': [],
  '@dle/cli-kit': ['@dle/common'],
  '@dle/storage': ['@dle/common', '@dle/cli-kit'],
  '@dle/net': ['@dle/common'],
  '@dle/raft': ['@dle/common', '@dle/cli-kit', '@dle/net', '@dle/storage'],
  '@dle/virtual': ['@dle/common', '@dle/net', '@dle/raft'],
  '@dle/protocol': ['@dle/common', '@dle/net'],
  '@dle/client': ['@dle/common', '@dle/cli-kit', '@dle/net', '@dle/protocol'],
  '@dle/harness': ['@dle/common', '@dle/net', '@dle/client'],
  '@dle/lua': ['@dle/common'],
  '@dle/redis': ['@dle/common', '@dle/lua'],
  // The console uses only the built page of the playground, as one of its files.
  '@dle/console': ['@dle/playground'],
  '@dle/server': [
    '@dle/common',
    '@dle/cli-kit',
    '@dle/storage',
    '@dle/net',
    '@dle/raft',
    '@dle/protocol',
    '@dle/client',
    '@dle/redis',
    '@dle/console',
  ],
};
const EVERYTHING = Object.keys(ALLOWED_IMPORTS);
ALLOWED_IMPORTS['@dle/dle'] = EVERYTHING;
ALLOWED_IMPORTS['@dle/sim'] = EVERYTHING;
ALLOWED_IMPORTS['@dle/bench'] = [...EVERYTHING, '@dle/dle', '@dle/sim'];
ALLOWED_IMPORTS['@dle/playground'] = ['@dle/common', '@dle/raft'];
const THIS_TABLE = 'ALLOWED_IMPORTS in scripts/tidy/layer-rules.ts';

/**
 * The folders of some packages, from the lowest row to the highest. A folder imports only from
 * lower rows. Files directly in `src`, and test helpers, may import everything. The README of each
 * package shows the same rows under "Source folders", from the highest to the lowest.
 */
const ROWS: Record<string, readonly (readonly string[])[]> = {
  'packages/storage': [
    ['shared'],
    ['native'],
    ['key-index', 'vfs'],
    ['log'],
    ['compression'],
    ['hint-files'],
    ['files'],
    ['keyspace'],
    ['scan', 'scrub'],
    ['compaction'],
    ['chunks'],
    ['background'],
    ['snapshot', 'backup', 'repair'],
    ['store'],
    ['sharing'],
    ['cli'],
  ],
  'packages/net': [['sockets'], ['wire'], ['rpc', 'tls'], ['admission'], ['tcp'], ['members']],
  'packages/client': [
    ['base'],
    ['transport'],
    ['sessions'],
    ['kv'],
    ['watch', 'admin'],
    ['table'],
    ['transact'],
    ['queue', 'replicate', 'survey'],
    ['cli'],
  ],
  'packages/lua': [['runtime'], ['syntax', 'library'], ['compiler']],
  'packages/redis': [
    ['protocol', 'collections', 'strings'],
    ['scripts', 'rdb'],
    ['commands'],
    ['port'],
  ],
  'apps/server': [['base'], ['state'], ['cluster'], ['ports'], ['node', 'reader'], ['cli']],
};
/** The folders inside the groups of the server. Each imports only those behind it. */
const GROUPS: Record<string, readonly string[]> = {
  'apps/server/src/ports': ['http', 'redis-port', 'redis-calls', 'api', 'redis-steps'],
  'apps/server/src/cluster': [
    'backup',
    'formation',
    'repair',
    'raft',
    'leader',
    'membership',
    'data',
    'snapshots',
    'health',
    'peers',
  ],
  'apps/server/src/state': [
    'watches',
    'replica',
    'writes',
    'jobs',
    'sessions',
    'keyspace',
    'reads',
    'time',
    'redis-values',
    'feed',
    'access',
    'records',
  ],
  'apps/server/src/base': ['security', 'metrics', 'shared'],
};
const FOLDER = new RegExp(
  `^(${Object.keys(ROWS).join('|')})/src/(?!testing/|test-support/)([^/]+)/`,
);

const FOR_TESTS = new Set(['@dle/virtual', '@dle/harness']);
const RAFT = /^packages\/raft\//;
/** The only folders of @dle/raft that may import @dle/storage. */
const RAFT_WITH_STORAGE = /^packages\/raft\/(?:src\/log|src\/member|src\/testing|test)\//;
/** Files that may import test helpers. */
const TESTS =
  /^(?:(?:packages|apps)\/[^/]+\/(?:test|src\/testing|src\/test-support)|apps\/bench|packages\/(?:sim|virtual|playground))\//;
const ENTRY_POINT = /^(?:|internal(?:\/\w+)?|testing|test-support|package\.json|level)$/;

export function* layerProblems(tree: Tree): Generator<Problem> {
  for (const { folder, manifest } of tree.packages) {
    const file = `${folder}/package.json`;
    if (!(manifest.name in ALLOWED_IMPORTS)) {
      const message = `${manifest.name} has no layer: add it to ARCHITECTURE.md and ${THIS_TABLE}`;
      yield { file, line: 1, message };
      continue;
    }
    for (const name of dependencyNames(manifest)) {
      const message = layerProblem(manifest.name, name);
      if (message) yield { file, line: lineOf(tree, file, `"${name}"`), message };
    }
  }
  for (const { path, imports } of tree.files) {
    const owner = tree.packages.find(({ folder }) => folder === packageOf(path))?.manifest.name;
    for (const { specifier, line } of imports) {
      const message =
        layerProblem(owner, packageNameOf(specifier)) ??
        entryPointProblem(path, specifier) ??
        rowProblem(path, specifier) ??
        groupProblem(path, specifier);
      if (message) yield { file: path, line, message };
    }
  }
  yield* mapProblems(tree);
}

/** Compares the maps of folders in the READMEs with `ROWS`. */
function* mapProblems(tree: Tree): Generator<Problem> {
  for (const [owner, rows] of Object.entries(ROWS)) {
    const readme = tree.files.find(({ path }) => path === `${owner}/README.md`);
    if (readme === undefined) continue;
    const map = /^## Source folders\n.*?^```\n(.*?)^```/ms.exec(readme.lines.join('\n'))?.[1] ?? '';
    const shown = map.split('\n').flatMap((line) => {
      const folders = /^(?: +[\w-]+\/)+/.exec(line)?.[0].match(/[\w-]+/g);
      return folders ? [folders.sort().join(' ')] : [];
    });
    const expected = rows.map((row) => [...row].sort().join(' ')).reverse();
    if (shown.join() === expected.join()) continue;
    const message = `the map under "Source folders" must have the rows of ROWS: ${expected.join(', ')}`;
    yield { file: readme.path, line: lineOf(tree, readme.path, '## Source folders'), message };
  }
}

function layerProblem(owner: string | undefined, name: string | undefined) {
  if (!owner || !(owner in ALLOWED_IMPORTS) || !name?.startsWith('@dle/')) return undefined;
  // Any package may use the test packages in its tests. `entryPointProblem` keeps them out of
  // published code.
  if (FOR_TESTS.has(name)) return undefined;
  if (name === owner || ALLOWED_IMPORTS[owner].includes(name)) return undefined;
  return `${owner} may not import ${name}: imports only point down; move the code, or pass it in`;
}

function rowProblem(path: string, specifier: string) {
  const [, owner, from] = FOLDER.exec(path) ?? [];
  if (owner === undefined || !specifier.startsWith('.')) return undefined;
  const to = FOLDER.exec(posix.join(posix.dirname(path), specifier))?.[2];
  if (to === undefined || to === from) return undefined;
  const [row, target] = [from, to].map((name) =>
    ROWS[owner].findIndex((folders) => folders.includes(name)),
  );
  if (row === -1 || target === -1) {
    const name = row === -1 ? from : to;
    return `the folder ${name} has no row: add it to ${owner}/README.md and ROWS`;
  }
  return target < row
    ? undefined
    : `${from} may not import ${to}: imports only point to lower rows of ${owner}/README.md`;
}

function groupProblem(path: string, specifier: string) {
  const group = Object.keys(GROUPS).find((name) => path.startsWith(`${name}/`));
  const target = posix.join(posix.dirname(path), specifier);
  if (group === undefined || !specifier.startsWith('.') || !target.startsWith(`${group}/`))
    return undefined;
  const [from, to] = [path, target].map((file) => file.slice(group.length + 1).split('/')[0]);
  const order = GROUPS[group];
  if (!order.includes(from)) return `the folder ${from} has no place: add it to GROUPS`;
  return order.indexOf(to) >= order.indexOf(from)
    ? undefined
    : `${from} may not import ${to}: in a group, imports only point to later folders of GROUPS`;
}

function entryPointProblem(path: string, specifier: string) {
  if (specifier.startsWith('.')) {
    const owner = packageOf(posix.join(posix.dirname(path), specifier));
    return owner && owner !== packageOf(path)
      ? `${specifier} is a path into ${owner}: import that package by its name`
      : undefined;
  }
  const name = packageNameOf(specifier);
  if (!name) return undefined;
  const entryPoint = specifier.slice(name.length + 1);
  if (!ENTRY_POINT.test(entryPoint)) {
    return `${specifier} is not an entry point: import ${name}, or ${name}/internal`;
  }
  if (entryPoint === 'test-support' && path.includes('/src/testing/')) {
    return `${specifier} is not published, and src/testing is: move the file to src/test-support`;
  }
  if ((entryPoint.startsWith('test') || FOR_TESTS.has(name)) && !TESTS.test(path)) {
    return `${specifier} is for tests: use it in test/ or src/testing/, not in published code`;
  }
  if (name === '@dle/storage' && RAFT.test(path) && !RAFT_WITH_STORAGE.test(path)) {
    return 'only src/log and src/member of @dle/raft may import @dle/storage: use the interface of the log';
  }
  return undefined;
}

/**
 * Returns the package of an import: `@dle/x` for `@dle/x/internal`. Returns undefined for other
 * imports.
 */
function packageNameOf(specifier: string) {
  return /^@dle\/[^/]+/.exec(specifier)?.[0];
}

function dependencyNames(manifest: Manifest) {
  const kinds = [
    'dependencies',
    'devDependencies',
    'peerDependencies',
    'optionalDependencies',
  ] as const;
  return kinds.flatMap((kind) => Object.keys(manifest[kind] ?? {}));
}

function lineOf(tree: Tree, path: string, text: string) {
  const lines = tree.files.find((file) => file.path === path)?.lines ?? [];
  return Math.max(1, lines.findIndex((line) => line.includes(text)) + 1);
}
