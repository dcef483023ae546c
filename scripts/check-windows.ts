/**
 * Installs a packed `dle`, and uses a store and a cluster in the ways in which Windows differs. It
 * needs only Node and npm. Usage, on Windows: `node scripts/check-windows.ts TARBALL`.
 */
import assert from 'node:assert/strict';
import { execFileSync, execSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

/** A command that takes this many milliseconds hangs, even on a slow machine. */
const TIMEOUT_MS = 120_000;
const FIRST_PORT = Number.parseInt(process.env.DLE_TEST_PORTS ?? '10000', 10);

/**
 * A program that tests compaction beside a reader. On Windows, a file that a reader has open cannot
 * be replaced, and keeps its name when deleted.
 */
const PROGRAM = `
import { LogStore } from 'dle';
const options = { segmentSize: 65_536, compaction: { automatic: false } };
const store = await LogStore.open('store', options);
const fill = async (value) => {
  for (let key = 0; key < 100; key++) await store.put(\`key \${key}\`, value.padEnd(5_000));
  await store.compact();
};
await fill('older');
await fill('old');
const reader = await LogStore.open('store', { readOnly: true });
const seen = [reader.getSync('key 1')];
await fill('new');
await store.close();
const again = await LogStore.open('store', options);
await reader.refresh();
seen.push(reader.getSync('key 1'), again.getSync('key 1'));
console.log(seen.map((value) => String(value).trim()).join(' '));
await reader.close();
await again.backup('backup');
await again.close();
await LogStore.restore('backup', 'restored');
`;

const PRINT_TOKEN =
  process.platform === 'win32'
    ? ['cmd', '/c', 'echo token %DLE_LOCK_TOKEN%']
    : ['sh', '-c', 'echo token $DLE_LOCK_TOKEN'];

const [tarball] = process.argv.slice(2);
assert(tarball, 'usage: node scripts/check-windows.ts TARBALL');
using folder = mkdtempDisposableSync(join(tmpdir(), 'dle-windows-'));
const options = { cwd: folder.path, encoding: 'utf8', timeout: TIMEOUT_MS } as const;

const node = (...words: string[]) => execFileSync(process.execPath, words, options);
const run = (program: string, ...words: string[]) =>
  node(`node_modules/dle/dist/dle/dist/${program}.js`, ...words);

// On Windows, npm is a script that only a shell can start.
writeFileSync(join(folder.path, 'package.json'), '{ "private": true }');
execSync(`npm install --no-audit --no-fund "${resolve(tarball)}"`, options);

writeFileSync(join(folder.path, 'program.mjs'), PROGRAM);
assert.match(node('program.mjs'), /old new new/);
assert.match(run('dle-store', 'restored', 'scan', '--show', 'count'), /100/);

const ports = [FIRST_PORT, FIRST_PORT + 1, FIRST_PORT + 2];
const at = ['--endpoints', ports.map((port) => `127.0.0.1:${port}`).join(',')];
run('dle', 'up', '--detach', '--base-port', `${FIRST_PORT}`);
try {
  run('dle', 'put', 'greeting', 'hello', ...at);
  assert.match(run('dle', 'lock', 'job', ...at, '--', ...PRINT_TOKEN), /token \d/);
} finally {
  assert.match(run('dle', 'up', '--stop'), /Stopped node 1, node 2, node 3\./);
}
for (const port of ports) {
  const socket = connect(port, '127.0.0.1');
  await assert.rejects(once(socket, 'connect'), `dle up --stop left the node on port ${port}`);
}
// The nodes were killed, because Windows has no signals. That must not keep their data locked.
const recovered = run('dle-server', 'recover', '--id', '1', '--data-dir', 'data');
assert.match(recovered, /whose members are 1, 2, 3:/);
console.log(`dle works on ${process.platform}`);
