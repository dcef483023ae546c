// @module-tag long

/** Bundles a program with a store, a node and a client, and runs it without installed packages. */
import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { BUILD_VERSION } from '@dle/common/internal';
import { freePorts } from '@dle/server/test-support';
import { nativeStatus } from '@dle/storage';
import { build as esbuild } from 'esbuild';
import { rolldown } from 'rolldown';
import { build as vite } from 'vite';
import { afterAll, expect, it } from 'vitest';
import webpack from 'webpack';

const DIST = join(import.meta.dirname, '../dist');
const PROGRAM = `
import { Client } from '${DIST}/client.js';
import { once } from 'node:events';
import { connect } from 'node:net';
import { createNode, open } from '${DIST}/index.js';
import { LogStore, nativeStatus } from '${DIST}/storage.js';

async function main(directory, redisPort) {
  const store = await LogStore.open(directory + '/store', { segmentSize: 65536 });
  const keys = Array.from({ length: 2_000 }, (_, index) => 'key ' + (index % 10));
  await Promise.all(keys.map((key) => store.put(key, 'x'.repeat(100))));
  await store.compact();
  const count = store.stats().keys;
  await store.close();

  const log = [];
  const logger = { debug() {}, info: (_, message) => log.push(message), warn() {}, error() {} };
  const node = await createNode({ port: 0, redisPort, dataDir: directory }, { logger });
  const { address, version } = node.status();
  const client = new Client({ endpoints: [address] });
  await client.put('greeting', 'hello');
  const greeting = new TextDecoder().decode(await client.get('greeting'));
  await client.close();
  const socket = connect(redisPort, '127.0.0.1');
  socket.write('EVAL "return 6 * 7" 0\\r\\n');
  const script = String(await once(socket, 'data')).trim();
  socket.destroy();
  await node.close();
  const db = await open(directory);
  if (String(await db.get('greeting')) !== greeting) throw new Error('open has other data');
  const logs = log.some((message) => message.startsWith('listening on'));
  console.log(JSON.stringify({ count, version, greeting, script, logs, native: nativeStatus() }));
}

main(process.argv[2], Number(process.argv[3]));
`;

const place = mkdtempSync(join(tmpdir(), 'dle-bundle-'));
const input = join(place, 'program.mjs');
writeFileSync(input, PROGRAM);
afterAll(() => rmSync(place, { recursive: true }));

/** Each bundler writes a program to `folder` and returns its file name. */
const BUNDLERS: Record<string, (folder: string) => Promise<string>> = {
  async 'esbuild, as a module'(folder) {
    const outfile = join(folder, 'program.mjs');
    await esbuild({ entryPoints: [input], bundle: true, platform: 'node', format: 'esm', outfile });
    return outfile;
  },
  async 'esbuild, in CommonJS'(folder) {
    const outfile = join(folder, 'program.cjs');
    const quiet = { logLevel: 'error' } as const;
    const common = { bundle: true, platform: 'node', format: 'cjs' } as const;
    await esbuild({ entryPoints: [input], ...common, ...quiet, outfile });
    return outfile;
  },
  async 'rolldown, as a module'(folder) {
    return runRolldown(join(folder, 'program.mjs'), 'esm');
  },
  async 'rolldown, in CommonJS'(folder) {
    return runRolldown(join(folder, 'program.cjs'), 'cjs');
  },
  async 'vite, for a server'(folder) {
    await vite({
      configFile: false,
      logLevel: 'error',
      root: place,
      ssr: { noExternal: true },
      build: {
        ssr: input,
        outDir: folder,
        rollupOptions: { output: { entryFileNames: 'program.mjs' } },
      },
    });
    return join(folder, 'program.mjs');
  },
};

async function runWebpack(folder: string): Promise<string> {
  const output = { path: folder, filename: 'program.cjs' };
  const options = { mode: 'production', target: 'node', entry: input } as const;
  const stats = await new Promise<webpack.Stats | undefined>((resolve, reject) => {
    webpack({ ...options, output }, (error, result) => (error ? reject(error) : resolve(result)));
  });
  expect(stats?.toJson({ all: false, errors: true, warnings: true })).toMatchObject({
    errors: [],
    warnings: [],
  });
  return join(folder, 'program.cjs');
}

async function runRolldown(file: string, format: 'esm' | 'cjs'): Promise<string> {
  const bundle = await rolldown({ input, platform: 'node', logLevel: 'silent' });
  // One of the two is minified, which rolldown does much faster than webpack.
  await bundle.write({ file, format, minify: format === 'cjs' });
  return file;
}

async function run(program: string): Promise<object> {
  const [port] = await freePorts(1);
  const data = mkdtempSync(join(place, 'data-'));
  // Remove NODE_PATH, so that the program cannot find any package.
  const options = { encoding: 'utf8', env: {}, cwd: data } as const;
  const { stdout, stderr } = spawnSync(process.execPath, [program, data, `${port}`], options);
  expect(stderr).toBe('');
  return JSON.parse(stdout);
}

const { path: addon = '' } = nativeStatus();
const isBuilt = existsSync(addon);

async function expectToWork(name: string, bundle: (folder: string) => Promise<string>) {
  const folder = join(place, name.replaceAll(/\W+/g, '-'));
  mkdirSync(folder);
  const program = await bundle(folder);
  if (isBuilt) copyFileSync(addon, join(folder, 'dle-storage.node'));
  expect(await run(program)).toMatchObject({
    count: 10,
    version: BUILD_VERSION,
    greeting: 'hello',
    script: ':42',
    logs: true,
    native: { loaded: isBuilt, path: join(folder, 'dle-storage.node') },
  });
}

it.each(Object.entries(BUNDLERS))('a bundle of %s works', expectToWork);

it('a bundle that webpack has minified works', { tags: 'release' }, () =>
  expectToWork('minified', runWebpack),
);

it('the bundle names the file to copy for the native addon', async () => {
  const folder = join(place, 'alone');
  const bundle = BUNDLERS['esbuild, in CommonJS']!;
  const reason = expect.stringMatching(`; copy .*/dle-storage.node to ${folder}$`);
  expect(await run(await bundle(folder))).toMatchObject({ native: { loaded: false, reason } });
});
