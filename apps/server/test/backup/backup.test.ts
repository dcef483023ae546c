// @module-tag long

import { randomUUID } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@dle/client';
import { isDleError, SeededRandom } from '@dle/common';
import { randomBelow } from '@dle/common/internal';
import { rounds } from '@dle/common/test-support';
import { Thresholds, thresholds } from '@dle/redis/internal';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { restoreBackup, verifyBackup } from '../../src/cluster/backup/restore.js';
import { writeBackup } from '../../src/cluster/backup/write-backup.js';
import { createNode, type DleNode } from '../../src/index.js';
import { hashOf } from '../../src/state/access/access.js';
import { logoutsKey } from '../../src/state/records/system-keys.js';
import { PageSweeper } from '../../src/state/redis-values/page-sweeper.js';
import { freePorts } from '../../src/testing/process-cluster.js';
import { eventually } from '../support/eventually.js';

const RECORDS = 3_000;
const ELEMENTS = Array.from({ length: 500 }, (_, at) => `element ${at}`);

let root: string;
let node: DleNode;
let client: Client;
let redisLogin: { port: number; password: string };
let file: string;
let logouts: Uint8Array;

beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), 'dle-backup-'));
  const [port, redisPort] = await freePorts(2);
  node = await createNode({ port: port!, redisPort: redisPort!, dataDir: join(root, 'data') });
  client = new Client(node.address);
  const value = Buffer.alloc(1_000, 'v');
  await Promise.all(
    Array.from({ length: RECORDS }, (_, at) => client.put(`key/${at}`, `${at} ${value}`)),
  );
  await client.put('short', 'lived', { ttlMs: 3_600_000 });
  const redis = new Redis({ port: redisPort!, db: 2 });
  await redis.rpush('list', ...ELEMENTS);
  redis.disconnect();
  await client.access.createToken().then(({ token }) => {
    client = new Client({ endpoints: [node.address], token });
    redisLogin = { port: redisPort!, password: token };
    logouts = logoutsKey(hashOf(token));
  });
  await client.access.logOut('0'.repeat(24));
  file = join(root, 'all.backup');
});
afterAll(async () => {
  await client.close();
  await node.close();
  rmSync(root, { recursive: true });
});

async function codeOf(call: Promise<unknown>): Promise<unknown> {
  return call.then(
    () => 'done',
    (error: unknown) => (isDleError(error) ? error.code : error),
  );
}

async function restored(more: {
  keepsTokens: boolean;
}): Promise<{ node: DleNode; client: Client; redisPort: number; dataDir: string }> {
  const dataDir = mkdtempSync(join(root, 'restored-'));
  const [port, redisPort] = (await freePorts(2)) as [number, number];
  const address = `127.0.0.1:${port}`;
  await restoreBackup(file, join(dataDir, 'node-5'), { id: 5, address, ...more });
  const other = await createNode({ id: 5, port, redisPort, dataDir });
  const reader = new Client(address);
  onTestFinished(async () => {
    await reader.close();
    await other.close();
  });
  return { node: other, client: reader, redisPort, dataDir };
}

describe('a backup', () => {
  it('holds the state of one moment while writes continue, and can be restored as a new cluster', async () => {
    let isOver = false;
    const writing = (async () => {
      for (let turn = 0; !isOver; turn++) {
        await client.txn({
          do: [
            { put: 'a', value: `${turn}` },
            { put: 'z', value: `${turn}` },
          ],
        });
      }
    })();
    const written = await writeBackup(client, file);
    isOver = true;
    await writing;
    expect(written.records).toBeGreaterThan(RECORDS);
    const before = node.status();
    const { node: other, client: reader } = await restored({ keepsTokens: false });
    expect(`${await reader.get('a')}`).toBe(`${await reader.get('z')}`);
    let count = 0;
    for await (const { value } of reader.range({ prefix: 'key/' }))
      count += value!.length > 1_000 ? 1 : 0;
    expect(count).toBe(RECORDS);
    const { ttlMs, revision } = await reader.entry('short');
    expect(ttlMs).toBeGreaterThan(3_000_000);
    expect(revision).toBe((await client.entry('short')).revision);
    const { revision: next } = await reader.put('new', 'value');
    expect(next).toBeGreaterThan(written.index + 999_999_999);
    expect(other.status().cluster).not.toBe(before.cluster);
    expect((await reader.access.list()).tokens).toEqual([]);
    expect(await other.internals.store!.get(logouts)).toBeUndefined();
  });

  it('does not bring back a key whose time has run out since', async () => {
    await client.put('login', 'ada', { ttlMs: 3_000 });
    await writeBackup(client, file);
    await eventually('the expiry', async () => (await client.get('login')) === undefined);
    const { client: reader } = await restored({ keepsTokens: false });
    expect(await reader.get('login')).toBeUndefined();
    expect(`${await reader.get('short')}`).toBe('lived');
  });

  it('holds the collections of Redis clients', async () => {
    const { redisPort } = await restored({ keepsTokens: false });
    const redis = new Redis({ port: redisPort, db: 2 });
    onTestFinished(() => redis.disconnect());
    await redis.rpush('new', ...ELEMENTS.toReversed());
    expect(await redis.lrange('list', 0, -1)).toEqual(ELEMENTS);
  });

  it('restores tokens on request', async () => {
    const { node: other, client: reader } = await restored({ keepsTokens: true });
    expect(await codeOf(reader.get('short'))).toBe('DLE_UNAUTHENTICATED');
    expect(await other.internals.store!.get(logouts)).toBeDefined();
  });

  it('and its restore keep nothing that was erased before it', async () => {
    const sweeping = vi.spyOn(PageSweeper.prototype, 'review').mockResolvedValue();
    thresholds.freedPages = 4;
    onTestFinished(() => {
      sweeping.mockRestore();
      Object.assign(thresholds, new Thresholds());
    });
    const redis = new Redis(redisLogin);
    onTestFinished(() => redis.disconnect());
    // Compression cannot hide random text.
    const secrets = new Map<string, string>();
    const secret = (what: string): string => secrets.getOrInsert(what, randomUUID());
    const many = (count: number, each: (at: number) => string[]): string[] =>
      Array.from({ length: count }, (_, at) => each(at)).flat();
    const padded = (what: string, bytes: number): string => secret(what).padEnd(bytes, '.');

    await redis.config('SET', 'notify-keyspace-events', 'KA');
    await redis.hset('deleted', ...many(2_000, (at) => [`${at}`, secret('page')]));
    await redis.hset('replaced', 'field', secret('head'));
    await redis.rpush('trimmed', ...many(2_000, (at) => [at < 3 ? `${at}` : secret('trimmed')]));
    await redis.hset('hash', ...many(300, (at) => [`${at}`, at % 9 ? `${at}` : secret('patched')]));
    await redis.set('string', padded('base', 20_000));
    await redis.setrange('string', 10_000, secret('replaced bytes'));
    await redis.set('ended', padded('ended base', 20_000));
    await redis.append('ended', secret('ended page'));
    await redis.set('large', padded('overflow', 5_000_000));
    await redis.set('small', secret('reply'));
    await redis.rpush(secret('key in events'), secret('receipt'));
    await client.put('taken', secret('result'));

    await client.txn({ do: [{ get: 'taken' }, { del: 'taken' }] });
    await client.put('replaced', 'plain');
    await redis.del('deleted', 'ended');
    await redis.ltrim('trimmed', 0, 2);
    await redis.hdel('hash', ...many(300, (at) => (at % 9 ? [] : [`${at}`])));
    for (const at of [0, 10_000]) await redis.setrange('string', at, '-'.repeat(36));
    await redis.getdel('large');
    await redis.getdel('small');
    const { counts } = node.internals.consensus!.replica;
    expect([counts.dropped, counts.endedStrings]).toEqual([2, 1]);
    await redis.lpop(secret('key in events'));
    await writeBackup(client, file);

    const { dataDir, redisPort } = await restored({ keepsTokens: false });
    const paths = readdirSync(dataDir, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => join(parentPath, name));
    const found = [file, ...paths].flatMap((path) => {
      const bytes = readFileSync(path);
      return [...secrets].flatMap(([what, text]) => (bytes.includes(text) ? what : []));
    });
    expect(found).toEqual([]);
    const other = new Redis({ port: redisPort });
    onTestFinished(() => other.disconnect());
    const changeAndRead = (one: Redis) =>
      one
        .multi()
        .hset('hash', '1', 'new')
        .rpush('trimmed', 'new')
        .setrange('string', 10_001, 'new')
        .hgetall('hash')
        .lrange('trimmed', 0, -1)
        .get('string')
        .exec();
    expect(await changeAndRead(other)).toEqual(await changeAndRead(redis));
  });

  it('continues after an interruption', async () => {
    const path = join(root, 'broken.backup');
    const stop = new AbortController();
    let parts = 0;
    const first = writeBackup(
      client,
      path,
      () => {
        if (++parts === 2) stop.abort();
      },
      stop.signal,
    );
    expect(await codeOf(first)).toBe('DLE_ABORTED');
    await client.put('later', 'value');
    const indexes = new Set<number>();
    let firstBytes = 0;
    const written = await writeBackup(client, path, ({ bytes }) => {
      firstBytes ||= bytes;
    });
    indexes.add(written.index);
    expect(firstBytes).toBeGreaterThan(2_000_000);
    expect(written.index).toBeLessThan((await client.entry('later')).revision);
    expect((await verifyBackup(path)).records).toBe(written.records);
  });

  it('is refused if it is incomplete or one byte has changed', async () => {
    const bytes = readFileSync(file);
    const path = join(root, 'changed.backup');
    const random = new SeededRandom(7);
    for (let round = 0; round < rounds(12); round++) {
      const at = randomBelow(random, bytes.length);
      const changed = Buffer.from(bytes);
      changed[at]! ^= 1 << randomBelow(random, 8);
      writeFileSync(path, round % 3 === 0 ? bytes.subarray(0, at) : changed);
      expect(['DLE_CORRUPT', 'DLE_FORMAT'], `byte ${at}`).toContain(
        await codeOf(verifyBackup(path)),
      );
    }
    expect(statSync(file).size).toBe(bytes.length);
    expect(await codeOf(verifyBackup(file))).toBe('done');
  });
});
