/** An application loads only what it uses. Files and bytes stand for the time of its start. */
import { execFile } from 'node:child_process';
import {
  appendFileSync,
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, describe, expect, it } from 'vitest';
import { connect, createNode, DleNode } from '../dist/index.js';

const PACKAGE = join(import.meta.dirname, '..');
const place = mkdtempSync(join(tmpdir(), 'dle-loading-'));
afterAll(() => rmSync(place, { recursive: true }));
const newFolder = () => mkdtempSync(join(place, 'folder-'));

function node(words: readonly string[], env = {}) {
  const options = { cwd: PACKAGE, env: { ...process.env, ...env } };
  return promisify(execFile)(process.execPath, words, options);
}

const script = (code: string) => ['--input-type=module', '--eval', code];

/** Runs Node, and checks the files that it has compiled, as its coverage report lists them. */
async function expectToLoad(words: readonly string[], parts: string[], kilobytes: number) {
  const reports = newFolder();
  await node(words, { NODE_V8_COVERAGE: reports });
  const { result } = JSON.parse(readFileSync(join(reports, readdirSync(reports)[0]!), 'utf8'));
  const files = (result as { url: string }[])
    .filter(({ url }) => url.startsWith('file:') && !url.includes('eval'))
    .map(({ url }) => fileURLToPath(url));
  const large = files.flatMap(
    (file) => /^(client|storage|raft|server|cliui)\.part\.js$/.exec(basename(file))?.[1] ?? [],
  );
  expect(large.sort()).toEqual(parts);
  expect(files.length).toBeLessThan(20);
  expect(files.reduce((sum, file) => sum + statSync(file).size, 0) / 1000).toBeLessThan(kilobytes);
}

it.each([
  ['@dle/dle', ['client', 'storage'], 1_500],
  ['@dle/dle/client', ['client'], 770],
  ['@dle/dle/storage', ['storage'], 870],
  ['@dle/dle/raft', ['client', 'raft', 'storage'], 1_700],
])('%s loads only %j', (entry, parts, kilobytes) =>
  expectToLoad(script(`import '${entry}'`), parts, kilobytes),
);

it('only dle/level imports abstract-level, and it loads no client', async () => {
  const dist = join(PACKAGE, 'dist');
  const files = readdirSync(dist).filter((name) => /\.c?js$/.test(name));
  const code = (name: string) => readFileSync(join(dist, name), 'utf8');
  expect(files.filter((name) => code(name).includes('"abstract-level"'))).toEqual(['level.js']);
  expect(files.filter((name) => code(name).includes('./level.js'))).toEqual([]);
  expect(code('level.js')).not.toContain('client.part.js');
  const { stdout } = await node(['--print', "require('@dle/dle/level').DleLevel.name"]);
  expect(stdout).toBe('DleLevel\n');
});

it('require loads no more than import', () =>
  expectToLoad(['--eval', "require('@dle/dle')"], ['client', 'storage'], 1_500));

it('dle get loads neither the store, the server nor the layout of the help', async () => {
  await using started = await createNode({ port: 0, dataDir: newFolder() });
  await using client = await connect({ endpoints: [started.address] });
  await client.put('key', 'value');
  const words = ['bin/dle.js', 'get', 'key', '--endpoints', started.address];
  await expectToLoad(words, ['client'], 1_150);
});

it('dle-store loads neither the client nor the server', () =>
  expectToLoad(['bin/dle-store.js', newFolder(), 'put', 'key', 'value'], ['storage'], 1_150));

it('the thread for busy heartbeats does not load the server', () => {
  for (const file of ['beat-worker.js', 'beats.part.js']) {
    expect(readFileSync(join(PACKAGE, 'dist', file), 'utf8')).not.toContain('server.part.js');
  }
});

it('the help is laid out as without the bundle', async () => {
  const { stdout } = await node(['bin/dle-store.js', '--help']);
  expect(stdout).toBe((await node(['../../packages/storage/bin/dle-store.js', '--help'])).stdout);
});

describe('createNode, which loads the server,', () => {
  it('reads its options before it returns', async () => {
    const options = { id: 7, port: 0, dataDir: newFolder() };
    const starting = createNode(options);
    options.id = 8;
    await using started = await starting;
    expect(started).toBeInstanceOf(DleNode);
    expect(readdirSync(options.dataDir)).toEqual(['node-7']);
  });

  const start = () => `
    const node = await createNode({ port: 0, dataDir: ${JSON.stringify(newFolder())} });
    await node.close();
    await node.closed;
    console.log(node instanceof DleNode);`;

  it('works where require cannot load an ES module', async () => {
    const code = `import { createNode, DleNode } from '@dle/dle'; ${start()}`;
    const words = ['--no-experimental-require-module', ...script(code)];
    expect(await node(words)).toEqual({ stdout: 'true\n', stderr: '' });
  });

  it('throws the DleError of the application under tsx', { tags: 'long' }, async () => {
    const code = `
      import { createNode, DleError } from '@dle/dle';
      await createNode({ port: -1 }).catch((thrown) => {
        console.log(thrown.constructor === DleError);
      });`;
    const tsx = import.meta.resolve('tsx');
    expect((await node(['--import', tsx, ...script(code)])).stdout).toBe('true\n');
  });

  it.for([1, 4, 8])(
    'works %i turns after an import of the server began',
    { tags: 'long' },
    async (turns) => {
      const code = `
      import { setImmediate } from 'node:timers/promises';
      import { createNode, DleNode } from '@dle/dle';
      const importing = import('@dle/dle/server');
      for (let turn = 0; turn < ${turns}; turn++) await setImmediate();
      ${start()}
      await importing;`;
      expect((await node(script(code))).stdout).toBe('true\n');
    },
  );
});

it('the bundle refuses to run after a package in it was built again', async () => {
  const check = 'bundle/refuse-stale.mjs';
  expect(readFileSync(join(PACKAGE, 'dist/index.js'), 'utf8')).toContain(check);
  const stamp = 'dist/.bundled.json';
  const { paths } = JSON.parse(readFileSync(join(PACKAGE, stamp), 'utf8'));
  const clone = newFolder();
  const copy = join(clone, 'apps/dle');
  for (const path of [...paths, stamp, 'bundle', '../../scripts/bundle-stamp.mjs']) {
    cpSync(join(PACKAGE, path), join(copy, path), { recursive: true });
  }
  await node([join(copy, check)]);
  appendFileSync(join(clone, 'packages/net/dist/.tsbuildinfo'), ' ');
  await expect(node([join(copy, check)])).rejects.toThrow('the bundle of dle is out of date');
});

it('the bundle comes with the licences of the libraries in it', () => {
  const licences = readFileSync(join(PACKAGE, 'dist/third-party-licenses.txt'), 'utf8');
  for (const name of ['yargs', 'yargs-parser', 'cliui', 'zod', 'msgpackr', 'crc-32']) {
    expect(licences).toMatch(new RegExp(`^${name} \\d.*\\n\\n[^]*?Copyright`, 'm'));
  }
});

it('any abstract-level may be installed, and dle/level says when it is too old', async () => {
  const manifest = JSON.parse(readFileSync(join(PACKAGE, '../../package.json'), 'utf8'));
  expect(manifest.peerDependencies).toEqual({ 'abstract-level': '*' });
  const old = ['Level', 'ChainedBatch', 'Iterator', 'KeyIterator', 'ValueIterator']
    .map((name) => `export class Abstract${name} {}`)
    .join('');
  const url = (code: string) => JSON.stringify(`data:text/javascript,${encodeURIComponent(code)}`);
  const hook = `export const resolve = (name, context, next) =>
    next(name === 'abstract-level' ? ${url(old)} : name, context)`;
  const program = `(await import('node:module')).register(${url(hook)});
    await import('${new URL('../dist/level.js', import.meta.url)}')`;
  await expect(node(['--input-type=module', '--eval', program])).rejects.toThrow(
    'dle/level needs abstract-level 3.1 or newer',
  );
});
