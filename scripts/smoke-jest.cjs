/** Run by check-packages.ts with Jest in its default mode, which loads only CommonJS. */
const { mkdtempSync } = require('node:fs');
const { join } = require('node:path');
const { expect, test } = require('@jest/globals');

const entries = String(process.env.DLE_ENTRIES).split(' ');
/** @param {string} name of `dle/name` or `@dle/name` */
const load = (name) => require(String(entries.find((entry) => entry.endsWith(`dle/${name}`))));
const newFolder = () => mkdtempSync(join(process.cwd(), 'jest-data-'));

test.each(entries)('%s loads', (entry) => {
  expect(require(entry)).toBeDefined();
});

test.each(['client', 'storage'])('msgpack() of the %s keeps a byte order mark', (name) => {
  const codec = load(name).msgpack();
  const marked = '\ufeffname;city\n'.repeat(20);
  expect(codec.decode(codec.encode(marked))).toBe(marked);
});

test('a store keeps its values, with the native addon if there is one', async () => {
  const { LogStore, nativeStatus } = load('storage');
  expect(nativeStatus().loaded).toBe(process.env.DLE_NATIVE === 'require');
  const folder = newFolder();
  const store = await LogStore.open(folder, { segmentSize: 64 * 1024 });
  for (let at = 0; at < 20; at++) await store.put(`key/${at % 5}`, Buffer.alloc(20_000, at));
  await store.compact();
  await store.close();
  const again = await LogStore.open(folder);
  expect((await again.get('key/4'))[0]).toBe(19);
  await again.close();
}, 60_000);

test('a client uses a node in the same process', async () => {
  const { connect, DleError, msgpack } = load('client');
  const { createNode } = entries.includes('dle') ? require(entries[0]) : load('server');
  const node = await createNode({ port: 0, dataDir: newFolder() });
  const client = await connect(node.address);
  try {
    const users = client.space('user/', msgpack());
    const user = { name: 'Ada', since: new Date(0), tags: ['a'] };
    await users.put('1', user);
    expect(await users.get('1')).toEqual(user);
    expect((await client.withLock('lock', () => client.increment('n'))).value).toBe(1);
    await expect(client.put('n', '', { ifRevision: 0 })).rejects.toBeInstanceOf(DleError);
  } finally {
    await client.close();
    await node.close();
  }
}, 60_000);
