// @module-tag long

import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
/** Two databases are never mistaken for one: they share no directory and no port. */
import { temporaryFolder } from '@dle/common/test-support';
import { freePorts } from '@dle/server/test-support';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { connect, createNode, LogStore } from '../dist/index.js';
import { RaftMember } from '../dist/raft.js';
import { shell } from './support/shell.js';

const SERVER = join(import.meta.dirname, '../bin/dle-server.js');
const SAMPLE = join(import.meta.dirname, '../../server/test/backup/testdata/sample.backup');

let root: string;
beforeEach(() => {
  root = temporaryFolder(onTestFinished);
});

/** Each opens a database of its kind in a directory, writes to it, and closes it. */
const USES = {
  async store(directory: string) {
    await using store = await LogStore.open(directory);
    await store.put('key', 'value');
  },
  async node(dataDir: string) {
    await using node = await createNode({ port: 0, dataDir });
    await using client = await connect(node.address);
    await client.put('key', 'value');
  },
  async RaftMember(directory: string) {
    const address = `127.0.0.1:${(await freePorts(1))[0]}`;
    const machine = { apply: () => {}, snapshot: () => '', restore: () => {} };
    await using member = await RaftMember.start({ address, peers: [address], directory, machine });
    await member.propose('command');
  },
};
const KINDS = Object.keys(USES) as (keyof typeof USES)[];
const files = () => readdirSync(root, { recursive: true }).sort();

it.each(KINDS)(
  'no empty database of another kind starts in the directory of a %s',
  async (kind) => {
    await USES[kind](root);
    const before = files();
    for (const other of KINDS.filter((one) => one !== kind)) {
      await expect(USES[other](root)).rejects.toMatchObject({
        code: 'DLE_INVALID_ARGUMENT',
        message: expect.stringMatching(`holds [\\w ]+ ${kind}:`),
      });
    }
    expect(files()).toEqual(before);
  },
);

it.each([
  ['store', 'node'],
  ['RaftMember', 'node'],
  ['node', 'store'],
  ['node', 'RaftMember'],
] as const)('a folder node-1 with the data of a %s is refused by a %s', async (kind, other) => {
  const placeOf = (one: string) => (one === 'node' ? root : join(root, 'node-1'));
  await USES[kind](placeOf(kind));
  await expect(USES[other](placeOf(other))).rejects.toThrow(
    /store|RaftMember|member of a cluster|folder of a node/,
  );
  if (kind !== 'RaftMember') await USES[kind](placeOf(kind));
});

it('a store may have other stores below it, whatever their names', async () => {
  for (const name of ['log', 'node-1', '.']) await USES.store(join(root, name));
  expect(await LogStore.exists(root)).toBe(true);
});

it.each([
  ['dle-server', `"$NODE" "${SERVER}"`],
  ['dle up', 'dle up --detach'],
  ['dle restore', `dle restore "${SAMPLE}"`],
])('%s refuses the directory of a store', async (_, command) => {
  await USES.store(join(root, 'data'));
  const before = files();
  expect((await shell(root, command)).err).toContain('holds an embedded store');
  expect(files()).toEqual(before);
});

it('workers of node:cluster share no port', async () => {
  const [taken] = await freePorts(1);
  const program = `
    import cluster from 'node:cluster';
    import { once } from 'node:events';
    import { createNode } from '${new URL('../dist/index.js', import.meta.url)}';
    if (cluster.isWorker) {
      const start = (name, options) =>
        createNode({ port: 0, dataDir: name + process.pid, ...options }).then(
          (node) => node.address,
          (error) => error.code,
        );
      process.send([await start('any'), await start('redis', { redisPort: ${taken} })]);
    } else {
      const first = await once(cluster.fork(), 'message');
      const second = await once(cluster.fork(), 'message');
      console.log(JSON.stringify([first[0], second[0]]));
      for (const worker of Object.values(cluster.workers)) worker.process.kill('SIGKILL');
    }`;
  writeFileSync(join(root, 'workers.mjs'), program);
  const [first, second] = JSON.parse((await shell(root, '"$NODE" workers.mjs')).out);
  expect(second[0]).not.toBe(first[0]);
  expect([first[1], second[1]]).toEqual([expect.stringContaining(':'), 'DLE_ADDRESS_IN_USE']);
});
