// @module-tag long

import { spawn } from 'node:child_process';
import { expect, it } from 'vitest';
import { deadAddress, startNode } from './support/cluster.js';
import { eventually, startCoordinating } from './support/coordinating-node.js';

const CLIENT = new URL('../dist/index.js', import.meta.url).href;
const TESTING = new URL('../dist/testing/index.js', import.meta.url).href;

/** Runs `program`, which has the variable `client`, until it ends. */
function run(address: string, program: string) {
  const source = `
    import { Client, utf8 } from '${CLIENT}';
    const client = new Client('${address}');
    ${program}
  `;
  const child = spawn(process.execPath, ['--input-type=module', '--eval', source], {
    cwd: import.meta.dirname,
  });
  const output: Buffer[] = [];
  child.stdout.on('data', (chunk: Buffer) => output.push(chunk));
  child.stderr.on('data', (chunk: Buffer) => output.push(chunk));
  const ended = new Promise((resolve) => {
    child.on('close', (code) => resolve({ code, output: Buffer.concat(output).toString() }));
  });
  return { child, ended };
}

it('an application ends without closing its client', async () => {
  const { node, coordination } = await startCoordinating();
  const { ended } = run(
    node.address,
    `await client.put('a', '1');
    await client.increment('n');
    const session = await client.session();
    await (await client.lock('l')).release();
    await client.status('${node.address.replace('127.0.0.1', 'localhost')}');
    console.log('done');`,
  );
  expect(await ended).toEqual({ code: 0, output: 'done\n' });
  expect(coordination.sessions.size).toBe(2);
});

it('a watch without a loop keeps no application alive, even if no node answers', async () => {
  const { ended } = run(await deadAddress(), `client.watch({ prefix: '' });`);
  expect(await ended).toEqual({ code: 0, output: '' });
});

it('a live map keeps an application alive only while it has a listener', async () => {
  const node = await startNode();
  const { ended } = run(
    node.address,
    `const map = await client.live('k/', utf8);
    const remove = map.onChange(() => {
      console.log(map.get('a'));
      remove();
    });
    console.log(map.size);`,
  );
  await eventually(() => node.requests.some(({ op }) => op === 'watch'));
  node.store.change({ 'k/a': 'changed' });
  expect(await ended).toEqual({ code: 0, output: '0\nchanged\n' });
});

it('an application continues after it has closed its client', async () => {
  const { node, coordination } = await startCoordinating();
  const { ended } = run(
    node.address,
    `await client.increment('n');
    await client.lock('l');
    await Promise.all([client.close(), client.close()]);
    console.log('closed');`,
  );
  expect(await ended).toEqual({ code: 0, output: 'closed\n' });
  expect(coordination.sessions.size).toBe(0);
});

it('an application stays alive while it waits for a lock or holds one', async () => {
  const { client, node, coordination } = await startCoordinating();
  const first = await client.lock('l');
  const { ended } = run(
    node.address,
    `const session = await client.session({ ttlMs: 5_000 });
    const lock = await client.lock('l', { session });
    console.log('held');
    await new Promise((resolve) => lock.signal.addEventListener('abort', resolve));
    console.log(lock.signal.reason.code);`,
  );
  await eventually(() => coordination.waiting.length === 1);
  await first.release();
  await eventually(() => coordination.held.size === 1);
  coordination.sessions.clear();
  expect(await ended).toEqual({ code: 0, output: 'held\nDLE_LOCK_LOST\n' });
});

it('an application stays alive while it watches, and ends after the watch', async () => {
  const { node, client, usual } = await startCoordinating();
  const { revision } = await client.put('key', '');
  let questions = 0;
  node.behaviour = (request, rpc) => {
    if (request.op !== 'watch') return usual(request, rpc);
    if (++questions === 1) rpc.close();
    else void client.del('key');
    return node.store.watch(request);
  };
  const { ended } = run(
    node.address,
    `const { comparedWatch } = await import('${TESTING}');
    for await (const { changes } of comparedWatch(client, {}, { after: ${revision} })) {
      console.log(changes[0].type);
      break;
    }`,
  );
  expect(await ended).toEqual({ code: 0, output: 'del\n' });
});

it('an application without a catch closes its client while it watches', async () => {
  const { node } = await startCoordinating();
  const { child, ended } = run(
    node.address,
    `const follow = async (events) => {
      for await (const { changes } of events) console.log(changes.length);
      console.log('ended');
    };
    follow(client.watch({ key: 'none' }));
    follow(client.watch({ key: 'key' }, { initial: true }));
    process.stdin.once('data', () => client.close());`,
  );
  await eventually(() => node.requests.filter(({ op }) => op === 'watch').length === 2);
  child.stdin.end('close');
  expect(await ended).toEqual({ code: 0, output: '0\nended\nended\n' });
});

it('a call keeps the application alive while the leader is not ready', async () => {
  const { node, usual } = await startCoordinating();
  let failures = 5;
  node.behaviour = (request, rpc) => {
    if (request.op === 'txn' && failures-- > 0) throw new Error('not ready');
    return usual(request, rpc);
  };
  const { ended } = run(node.address, `console.log((await client.increment('n')).value);`);
  expect(await ended).toEqual({ code: 0, output: '1\n' });
});
