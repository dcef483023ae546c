// @module-tag long

/** A process that is not the holder reads the files of the directory. */
import { once } from 'node:events';
import { cpSync, readdirSync, readlinkSync, renameSync } from 'node:fs';
import { createConnection } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { rounds } from '@dle/common/test-support';
import { freePorts } from '@dle/server/test-support';
import { expect, it, onTestFinished, vi } from 'vitest';
import { type Client, connect, createNode, LogStore, open } from '../../dist/index.js';
import { newDirectory, OBEY, opened, Program, whileStopped } from './support.js';

function openFiles(pid: number): string[] {
  return readdirSync(`/proc/${pid}/fd`).flatMap((descriptor) => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${descriptor}`);
    } catch {
      return [];
    }
  });
}

function removedFiles(pid: number, directory: string): string[] {
  return openFiles(pid).filter((path) => path.startsWith(directory) && path.endsWith('(deleted)'));
}

async function everythingIn(db: Client, keys: readonly string[]) {
  const outcome = (call: Promise<unknown>) => call.catch(({ code }) => code);
  const omitted: unknown[] = [];
  const onOmitted = (what: unknown) => void omitted.push(what);
  const range = (options = {}) =>
    Array.fromAsync(db.range({}, options), (entry) => ({
      key: entry.key,
      value: entry.label ?? entry.value,
      revision: entry.revision,
    }));
  const entry = async (key: string) => {
    const { value, revision, ttlMs } = await db.entry(key);
    return { value, revision, hours: ttlMs && Math.round(ttlMs / 3_600_000) };
  };
  return {
    values: await Promise.all(keys.map((key) => outcome(db.get(key)))),
    entries: await Promise.all(keys.map((key) => outcome(entry(key)))),
    exist: await Promise.all(keys.map((key) => db.has(key))),
    ranges: [
      await range(),
      await range({ reverse: true, limit: 3 }),
      await range({ keysOnly: true }),
    ],
    exported: await range({ onOmitted }),
    dump: await Array.fromAsync(db.dump({ onOmitted }), ({ expiresAt, ...pair }) => ({
      ...pair,
      expires: expiresAt !== undefined,
    })),
    count: await db.count(),
    bytes: (await db.measure({}, {})).bytes,
    omitted,
  };
}

it('the files give the answers of the node, without a key index and with one', async () => {
  const directory = newDirectory();
  await (await open(directory)).close();
  const [redisPort] = await freePorts(1);
  const node = await createNode({ dataDir: directory, port: 0, redisPort: redisPort! });
  onTestFinished(() => node.close());
  await using ofNode = await connect(node.address);
  const session = await ofNode.session();
  await ofNode.put('plain', 'value');
  await ofNode.put('empty', '');
  await ofNode.put('like a label', '(Redis hash)');
  await ofNode.put('large', 'x'.repeat(1_500_000));
  await ofNode.put('expiring', 'value', { ttlMs: 3_600_000 });
  await ofNode.put('touched', 'value', { ttlMs: 60_000 });
  await ofNode.touch('touched', { ttlMs: 7_200_000 });
  await ofNode.put('owned', 'value', { session });
  const redis = createConnection(redisPort!, '127.0.0.1').resume();
  redis.write('HSET hash field value\r\nSETRANGE paged 200000 a\r\nAPPEND paged b\r\n');
  redis.write('SETRANGE long 9000000 a\r\nSELECT 3\r\nSET elsewhere value\r\nQUIT\r\n');
  await once(redis, 'close');
  const keys = ['plain', 'empty', 'like a label', 'large', 'expiring', 'touched', 'owned'];
  keys.push('hash', 'paged', 'long', 'elsewhere', 'missing');
  const expected = await everythingIn(ofNode, keys);
  expect(expected.omitted.at(-1)).toEqual({ collections: 2, otherKeys: 1 });

  const db = await opened(directory, { readOnly: true });
  const before = node.internals.handled;
  expect(await everythingIn(db, keys)).toEqual(expected);
  for (const endsAt = Date.now() + 500; Date.now() < endsAt;) await db.get('plain');
  expect(await everythingIn(db, keys)).toEqual(expected);
  // Only the session is renewed.
  expect(node.internals.handled - before).toBeLessThan(5);
}, 60_000);

for (const [mode, tags] of [
  ['auto', 'long'],
  ['0', 'release'],
] as const) {
  it(`two processes that signal each other never read an old value, through compactions (DLE_NATIVE=${mode})`, {
    tags,
  }, async () => {
    const directory = newDirectory();
    const ask = (await Program.start(directory, OBEY, { DLE_NATIVE: mode })).asker();
    const reader = await Program.start(directory, OBEY, { DLE_NATIVE: mode });
    const read = reader.asker();
    const firstSegment = '0000000000000001.segment';
    await read('(async () => { for (let n = 0; n < 500; n++) await db.get("turn"); })()');
    for (let turn = 1, after = 0; after < rounds(50); turn++) {
      const value = `"${turn}".padEnd(150_000)`;
      await ask(
        `db.txn({ do: [{ put: "turn", value: "${turn}" }, { put: "at/${turn % 20}", value: ${value} }] })`,
      );
      const both = `db.getMany(["turn", "at/${turn % 20}"])`;
      expect(await read(`${both}.then((all) => all.map(({ value }) => +value))`)).toEqual([
        turn,
        turn,
      ]);
      expect(await read('db.count({ prefix: "at/" })')).toBe(Math.min(turn, 20));
      if (!readdirSync(`${directory}/node-1`).includes(firstSegment)) after++;
    }
    // The reader is idle now.
    await vi.waitFor(() => expect(removedFiles(reader.child.pid!, directory)).toEqual([]), 10_000);
  });
}

it('reads go on while the holder is stopped, and only a key at its deadline waits', async () => {
  const directory = newDirectory();
  const holder = await Program.start(directory);
  const db = await opened(directory);
  await db.put('user/ada', 'Lovelace');
  await db.put('session/long', 'kept', { ttlMs: 3_600_000 });
  await db.put('session/short', 'gone', { ttlMs: 500 });
  await whileStopped(holder, async () => {
    // These are the first reads of this process.
    expect(String(await db.get('user/ada'))).toBe('Lovelace');
    await sleep(600);
    expect((await db.entry('session/long')).ttlMs).toBeLessThan(3_599_400);
    expect(await db.has('user/ada')).toBe(true);
    expect(await db.count({ prefix: 'user/' })).toBe(1);
    for (const read of ['get', 'has'] as const) {
      const late = db[read]('session/short', { timeoutMs: 200 });
      await expect(late).rejects.toMatchObject({ code: 'DLE_TIMEOUT' });
    }
  });
  expect(await db.get('session/short')).toBeUndefined();
  expect(await db.count({ prefix: 'session/' })).toBe(1);
});

it('a range of several pages shows one moment, although its holder is killed and this process takes over', async () => {
  const directory = newDirectory();
  const holder = await Program.start(directory);
  const db = await opened(directory);
  const keys = Array.from({ length: 3_000 }, (_, at) => `order/${String(at).padStart(4, '0')}`);
  await Promise.all(keys.map((key) => db.put(key, key.padEnd(1_000))));
  const found: string[] = [];
  for await (const { key } of db.range({ prefix: 'order/' })) {
    if (found.push(`${key}`) > 1) continue;
    await holder.kill();
    await db.deleteRange({ prefix: 'order/' });
  }
  expect(found).toEqual(keys);
});

it('a hundred ranges can be open at once, and a closed client ends them', async () => {
  const directory = newDirectory();
  await Program.start(directory);
  const db = await open(directory);
  await Promise.all([1, 2, 3].map((key) => db.put(`${key}`, 'x'.repeat(600_000))));
  const ranges = Array.from({ length: 100 }, () => db.range({}));
  for (const range of ranges) expect(`${(await range.next()).value?.key}`).toBe('1');
  for (const range of ranges) expect(`${(await range.next()).value?.key}`).toBe('2');
  await db.close();
  await expect(ranges[0]!.next()).rejects.toMatchObject({ code: 'DLE_CLOSED' });
  await expect(db.get('1')).rejects.toMatchObject({ code: 'DLE_CLOSED' });
});

it('a loop of direct reads lets timers run, and obeys a signal', async () => {
  const directory = newDirectory();
  await Program.start(directory);
  const db = await opened(directory);
  for (const read of ['get', 'has', 'entry'] as const) {
    const signal = AbortSignal.timeout(150);
    const loop = async () => {
      for (;;) await db[read]('key', { signal });
    };
    await expect(loop()).rejects.toMatchObject({ code: 'DLE_ABORTED' });
  }
});

it('a process that reads the files loses its access when the database begins to need tokens', async () => {
  const directory = newDirectory();
  await Program.start(directory);
  const db = await opened(directory, { requestTimeoutMs: 2_000 });
  await db.put('key', 'value');
  for (const endsAt = Date.now() + 300; Date.now() < endsAt;) await db.get('key');
  await using _ = await createNode({
    dataDir: directory,
    port: 0,
    adminToken: 'a-token-of-the-administrator',
  });
  const refusal = { code: 'DLE_UNAUTHENTICATED' };
  await vi.waitFor(() => expect(db.get('key')).rejects.toMatchObject(refusal), 10_000);
  await expect((await opened(directory, { readOnly: true })).get('key')).rejects.toMatchObject(
    refusal,
  );
}, 30_000);

it('a read that has to catch up does not see a later write of its client', async () => {
  const directory = newDirectory();
  const ask = (await Program.start(directory, OBEY)).asker();
  const db = await opened(directory);
  for (const endsAt = Date.now() + 500; Date.now() < endsAt;) await db.get('token');
  for (let round = 0; round < rounds(2); round++) {
    await db.put('token', 'secret');
    await ask(
      'Promise.all(Array.from({ length: 30_000 }, (_, n) => db.put("at/" + n, "x".repeat(100)))).then(() => 0)',
    );
    const other = db.get('other');
    await new Promise(setImmediate);
    const [token] = await Promise.all([db.get('token'), db.del('token'), other]);
    expect(String(token)).toBe('secret');
  }
}, 60_000);

it('no read comes from another database at the path of the directory', async () => {
  const [directory, other] = [newDirectory(), newDirectory()];
  await (await Program.start(other, 'await db.put("name", "other")')).ended;
  await Program.start(directory);
  const clients = [await opened(directory), await opened(directory, { readOnly: true })];
  await clients[0]!.put('name', 'first');
  for (const db of clients) for (let count = 0; count < 500; count++) await db.get('name');
  renameSync(directory, `${directory}-old`);
  cpSync(other, directory, { recursive: true });
  const seen = new Set<string>();
  for (const endsAt = Date.now() + 3_000; Date.now() < endsAt; await sleep(50)) {
    for (const db of clients) seen.add(await db.get('name').then(String, ({ code }) => code));
  }
  seen.delete('first');
  expect([...seen]).toEqual(['DLE_IO']);
});

it('a range that was dropped frees its files', async () => {
  const directory = newDirectory();
  const holder = await Program.start(directory, OBEY);
  await holder.asker()('Promise.all([1, 2, 3].map((n) => db.put("at/" + n, "x".repeat(900_000))))');
  const reader = await Program.start(directory, OBEY, { NODE_OPTIONS: '--expose-gc' });
  const ask = reader.asker();
  await ask('(globalThis.range = db.range({})).next().then(() => 0)');
  await holder.kill();
  await ask('db.put("now", "the holder")');
  const marks = () => openFiles(reader.child.pid!).filter((path) => path.endsWith('/flushed'));
  expect(marks()).toHaveLength(2);
  await ask('delete globalThis.range');
  await vi.waitFor(async () => {
    await ask('gc()');
    expect(marks()).toHaveLength(1);
  }, 5_000);
});

it('thousands of keys at their deadline hold up no range without them', async () => {
  const directory = newDirectory();
  const holder = await Program.start(directory);
  const db = await opened(directory);
  await db.put('session/long', 'kept', { ttlMs: 3_600_000 });
  const put = (_: unknown, n: number) => ({ put: `cache/${n}`, value: '', ttlMs: 1_000 });
  await db.txn({ do: Array.from({ length: 2_000 }, put) });
  await whileStopped(holder, async () => {
    await sleep(1_100);
    expect(await db.count({ gte: 'session/' })).toBe(1);
    const late = db.count({ key: 'cache/999' }, { timeoutMs: 200 });
    await expect(late).rejects.toMatchObject({ code: 'DLE_TIMEOUT' });
  });
});

it('a busy process that has no key index yet waits only a moment for a stopped holder', async () => {
  const directory = newDirectory();
  const holder = await Program.start(directory, OBEY);
  const fill = 'Array.from({ length: 10_000 }, (_, n) => ({ put: part + "/" + n, value: "v" }))';
  await holder.asker()(
    `(async () => { for (let part = 0; part < 40; part++) await db.txn({ do: ${fill} }); })()`,
  );
  const db = await opened(directory);
  await whileStopped(holder, async () => {
    for (let n = 0; n < 2_000; n++) expect(String(await db.get(`7/${n}`))).toBe('v');
  });
}, 60_000);

it('a call with thousands of lookups waits for the key index', async () => {
  const directory = newDirectory();
  const definition = { key: ['id'], indexes: { byGroup: ['group'] } } as const;
  {
    await using db = await open(directory);
    const users = await db.table('users', definition);
    await db.transact((tx) => {
      for (let id = 0; id < 3_000; id++) void tx.put(users, { id, group: 1 });
    });
  }
  const keys = Array.from({ length: 3_000 }, (_, id) => id);
  for (const call of ['getMany', 'range']) {
    await using db = await open(directory, { readOnly: true });
    const users = await db.table('users', definition);
    using opens = vi.spyOn(LogStore, 'open');
    const read =
      call === 'range' ? Array.fromAsync(users.by.byGroup.range([1])) : users.getMany(keys);
    expect(await read).toHaveLength(3_000);
    expect(opens.mock.settledResults).toMatchObject([{ type: 'fulfilled' }]);
  }
});
