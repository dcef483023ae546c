/**
 * Wears the packed package in on each supported version of Node, and runs the tests of all that
 * relies on the internals of Node there. Usage: `node scripts/check-node-versions.ts [--tarball
 * FILE] [VERSION]…`. With a tarball, it only wears that one in.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { installNode, NODE_VERSIONS } from './node-versions.ts';
import { packDle } from './release/packing.ts';
import { REPOSITORY, readJson } from './workspace.ts';

/** The tests of what "Versions of Node" in docs/install.md lists. */
const TESTS_OF_INTERNALS = [
  'apps/dle/test/compile-cache.test.ts',
  'apps/server/test/cli/serving-flags.test.ts',
  'apps/server/test/cli/v8-flags.test.ts',
  'apps/server/test/redis/small-heap.test.ts',
  'packages/common/test/heap-limit.test.ts',
  'packages/net/test/sockets/direct-io.test.ts',
  'packages/storage/test/native/collected-views.test.ts',
];
/** A program that takes this long hangs, even on a slow machine. */
const TIMEOUT_MS = 600_000;

const { values, positionals } = parseArgs({
  options: { tarball: { type: 'string' } },
  allowPositionals: true,
});
const folder = mkdtempSync(join(tmpdir(), 'dle-wear-in-'));

/**
 * Runs a command with `node` first on the PATH, prints a line, and returns whether it passed.
 *
 * @param {string} title
 * @param {readonly string[]} words
 */
function passes(title, [command, ...words], { cwd = folder, node = process.execPath } = {}) {
  const began = Date.now();
  const env = { ...process.env, PATH: dirname(node) + delimiter + process.env.PATH };
  const { status, signal, stdout, stderr } = spawnSync(command, words, {
    cwd,
    env,
    timeout: TIMEOUT_MS,
  });
  if (status === 0) console.log(`ok    ${title}, ${Math.round((Date.now() - began) / 1_000)} s`);
  else {
    console.log(`FAIL  ${title} has ended with ${signal ?? status}\n${stdout}${stderr}`);
    process.exitCode = 1;
  }
  return status === 0;
}

async function install() {
  const { ioredis } = readJson(join(REPOSITORY, 'apps/server/package.json')).devDependencies;
  const tarball = resolve(
    values.tarball ?? process.env.DLE_TEST_TARBALL ?? (await packDle(folder)),
  );
  writeFileSync(join(folder, 'package.json'), '{ "private": true }');
  cpSync(join(REPOSITORY, 'scripts/wear-in'), folder, { recursive: true });
  const options = ['--no-audit', '--no-fund', '--prefer-offline'];
  return passes('installing', ['npm', 'install', ...options, tarball, `ioredis@${ioredis}`]);
}

/** @param {string} major */
function check(major) {
  const node = installNode(major);
  for (const name of ['store', 'cluster']) {
    const data = mkdtempSync(join(folder, 'data-'));
    passes(`Node ${major}: the ${name}`, [node, `${name}.mjs`, data], { node });
    rmSync(data, { recursive: true, maxRetries: 3 });
  }
  // The ordinary test run has these tests on the present version.
  if (values.tarball !== undefined || process.versions.node === NODE_VERSIONS[major]) return;
  const vitest = [node, 'node_modules/vitest/vitest.mjs', 'run', ...TESTS_OF_INTERNALS];
  passes(`Node ${major}: the tests of its internals`, vitest, { cwd: REPOSITORY, node });
}

try {
  const majors = positionals.length > 0 ? positionals : Object.keys(NODE_VERSIONS);
  if (await install()) for (const major of majors) check(major);
} finally {
  rmSync(folder, { recursive: true, force: true });
}
