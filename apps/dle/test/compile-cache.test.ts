// @module-tag long

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, writeFileSync } from 'node:fs';
import Module from 'node:module';
import { join } from 'node:path';
import { temporaryFolder } from '@dle/common/test-support';
import { freePorts } from '@dle/server/test-support';
import { beforeEach, expect, it, onTestFinished } from 'vitest';

const PROGRAM = join(import.meta.dirname, '../bin/dle-server.js');
const OF_SERVER = join(import.meta.dirname, '../../server/bin/dle-server.js');
const HAS_CACHE = 'flushCompileCache' in Module;
let place: string;
let cache: string;

beforeEach(() => {
  place = temporaryFolder(onTestFinished);
  cache = join(place, `dle-compile-cache-${process.geteuid!()}`);
});

/** Kills a node as soon as it is ready. Returns whether its code came from the cache. */
async function startAndKill(variables = {}, program = PROGRAM): Promise<boolean> {
  const [port] = await freePorts(1);
  const flags = ['--port', `${port}`, '--data-dir', join(place, `data-${port}`)];
  const node = spawn(process.execPath, [program, ...flags], {
    env: { TMPDIR: place, NODE_DEBUG_NATIVE: 'COMPILE_CACHE', ...variables },
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
  });
  node.on('message', () => node.kill('SIGKILL'));
  const [output, [, signal]] = await Promise.all([node.stderr!.toArray(), once(node, 'exit')]);
  expect(signal).toBe('SIGKILL');
  return /program\.part\.js was accepted/.test(output.join(''));
}

it('a killed node leaves a compile cache for the next start', async () => {
  expect([await startAndKill(), await startAndKill()]).toEqual([false, HAS_CACHE]);
});

it('the command of @dle/server leaves a compile cache too', async () => {
  const twice = [await startAndKill({}, OF_SERVER), await startAndKill({}, OF_SERVER)];
  expect(twice).toEqual([false, HAS_CACHE]);
});

it('NODE_COMPILE_CACHE names the folder, and a damaged cache is written again', async () => {
  const variables = { NODE_COMPILE_CACHE: mkdtempSync(join(place, 'named-')) };
  await startAndKill(variables);
  const found = readdirSync(variables.NODE_COMPILE_CACHE, { recursive: true, withFileTypes: true });
  for (const file of found.filter((one) => one.isFile())) {
    writeFileSync(join(file.parentPath, file.name), 'damage', { flag: 'a' });
  }
  expect([await startAndKill(variables), await startAndKill(variables)]).toEqual([
    false,
    HAS_CACHE,
  ]);
});

it('a node starts if it cannot write to the temporary directory', async () => {
  expect(await startAndKill({ TMPDIR: PROGRAM })).toBe(false);
});

it('a full disk gets no files of the cache, which Node would keep open', () => {
  // With this limit, files can be created but not written, as on a full disk.
  const words = ['-c', 'ulimit -f 0 && exec "$@"', 'sh', process.execPath, PROGRAM, '--version'];
  expect(spawnSync('sh', words, { env: { TMPDIR: place } }).status).toBe(0);
  const found = readdirSync(place, { recursive: true, withFileTypes: true });
  expect(found.filter((one) => one.isFile())).toEqual([]);
});

it.each([
  ['other users can write to it', 0o777, {}],
  ['it is switched off', 0o700, { NODE_DISABLE_COMPILE_CACHE: '1' }],
])('the cache stays unused if %s', async (_, mode, variables) => {
  mkdirSync(cache);
  chmodSync(cache, mode);
  await startAndKill(variables);
  expect(readdirSync(cache)).toEqual([]);
});
