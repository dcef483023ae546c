// @module-tag long

import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';

const CLIENT = new URL('../../../../packages/client/dist/index.js', import.meta.url).href;

/** Runs a program with a client, and returns how it ended. */
function run(directory: string, endpoint: string, program: string) {
  const path = join(directory, 'program.mjs');
  writeFileSync(path, `import { Client, utf8 } from '${CLIENT}';\n${program}`);
  const options = { encoding: 'utf8', timeout: 30_000 } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, [path, endpoint], options);
  return { status, stdout, stderr };
}

/** Starts a node, and creates a directory for programs. Both are gone after the test. */
async function start(): Promise<{ directory: string; endpoint: string }> {
  const cluster = await ProcessCluster.create({ nodes: 1 });
  const directory = mkdtempSync(join(tmpdir(), 'dle-close-'));
  onTestFinished(async () => {
    rmSync(directory, { recursive: true });
    await cluster.destroy();
  });
  cluster.startAll();
  await cluster.leader();
  return { directory, endpoint: cluster.endpoints[0]! };
}

it('closing a client ends its waits for locks without an unhandled rejection', async () => {
  const { directory, endpoint } = await start();
  const begin = `
    const client = new Client(process.argv[2]);
    const session = await client.session();
    const space = client.space('s/', utf8);
    await client.lock('a');
    await space.lock('a');
    const work = async () => console.log('has run');`;
  const unawaited = `${begin}
    client.lock('a');
    client.lock('a', { session });
    client.lock('a').then(work).finally(() => {});
    client.withLock('a', work);
    client.campaign('a', 'me', { timeoutMs: 60_000 });
    space.lock('a');
    space.withLock('a', work);
    space.campaign('a', 'me');
    await client.get('a');
    await client.close();
    console.log('closed');`;
  expect(run(directory, endpoint, unawaited)).toEqual({
    status: 0,
    stdout: 'closed\n',
    stderr: '',
  });
  const inFunctions = `${begin}
    async function workForEver() {
      for (;;) await client.withLock('a', work);
    }
    workForEver();
    const late = client.lock('a');
    await client.get('a');
    await client.close();
    const code = await late.catch((error) => error.code);
    console.log(code, process.listenerCount('unhandledRejection'));
    setTimeout(() => Promise.reject(new Error('another one')), 10);`;
  expect(run(directory, endpoint, inFunctions)).toEqual({
    status: 1,
    stdout: 'DLE_CLOSED 0\n',
    stderr: expect.stringContaining('another one'),
  });
  const otherError = `
    new Client(process.argv[2]).lock('free').then(() => { throw new Error('of the application'); });`;
  expect(run(directory, endpoint, otherError)).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('of the application'),
  });
  const awaited = `${begin}
    const codes = [client.lock('a'), client.withLock('a', work), space.campaign('a', 'me')]
      .map((call) => call.then(() => 'done', (error) => error.code));
    await client.get('a');
    await client.close();
    console.log((await Promise.all(codes)).join(' '));`;
  expect(run(directory, endpoint, awaited)).toEqual({
    status: 0,
    stdout: 'DLE_CLOSED DLE_CLOSED DLE_CLOSED\n',
    stderr: '',
  });
  const afterwards = `${begin}
    await client.close();
    client.withLock('a', work);`;
  const late = run(directory, endpoint, afterwards);
  expect(late.status).toBe(1);
  expect(late.stderr).toContain('the client is closed');
  // This one comes last, because the process ends while it holds the lock.
  const inSameTurn = `${begin}
    client.lock('a').catch(() => {
      for (const text of ['the first', 'the second']) Promise.reject(new Error(text));
    });
    await client.get('a');
    await client.close();`;
  expect(run(directory, endpoint, inSameTurn)).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('Error: the first'),
  });
});

it('closing a client ends its live maps without an unhandled rejection', async () => {
  const { directory, endpoint } = await start();
  const program = `
    const client = new Client(process.argv[2]);
    const map = await client.live('a', utf8);
    client.live('b', utf8);
    map.seen(1_000_000);
    await client.close();
    console.log(map.size);
    client.live('b', utf8).catch((error) => console.log(error.code));`;
  expect(run(directory, endpoint, program)).toEqual({
    status: 0,
    stdout: '0\nDLE_CLOSED\n',
    stderr: '',
  });
});
