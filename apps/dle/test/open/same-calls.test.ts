// @module-tag long

/** Every call means the same in a cluster, in a directory, and in one that another process holds. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { rounds, testSeeds } from '@dle/common/test-support';
import { STEADY_ELECTION_MS } from '@dle/server/test-support';
import { ProcessCluster } from '@dle/server/testing';
import * as fc from 'fast-check';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { type Client, DELETE_KEY, json, open, utf8 } from '../../dist/index.js';
import { opened, PACKAGE } from './support.js';

const root = mkdtempSync(join(tmpdir(), 'dle-same-'));
let cluster: ProcessCluster | undefined;
let holder: ChildProcess | undefined;
afterAll(async () => {
  if (holder?.kill('SIGKILL')) await once(holder, 'exit');
  await cluster?.destroy();
  rmSync(root, { recursive: true, force: true });
});

const PLACES = {
  'a cluster': async () => {
    // On a busy machine, a value of 8 MiB would cause an election, and plain puts would fail.
    vi.stubEnv('DLE_ELECTION_TIMEOUT_MS', `${STEADY_ELECTION_MS}`);
    cluster = await ProcessCluster.create();
    cluster.startAll();
    vi.unstubAllEnvs();
    await cluster.leader();
    return `dle://${cluster.endpoints}`;
  },
  'a directory': async () => join(root, 'own'),
  'a directory that another process holds': async () => {
    const code = `await (await import('${PACKAGE}')).open(process.argv[1]);
      console.log('open'); process.stdin.resume()`;
    holder = spawn(process.execPath, ['--input-type=module', '--eval', code, join(root, 'other')]);
    await once(holder.stdout!, 'data');
    return join(root, 'other');
  },
};

const codeOf = (call: Promise<unknown>): Promise<unknown> => call.then(String, ({ code }) => code);

describe.each(Object.keys(PLACES) as (keyof typeof PLACES)[])('in %s', (name) => {
  let place: string;
  let db: Client;
  beforeAll(async () => {
    place = await PLACES[name]();
    db = await open(place);
  });
  afterAll(() => db.close());
  beforeEach(async () => void (await db.deleteRange({}, { inParts: true })));

  it('random writes that nobody awaits, and the reads after them, agree with a map', async () => {
    const key = fc.constantFrom('', 'a', 'a/1', 'a/2', 'ab', 'b', 'ü');
    const write = fc.tuple(fc.constantFrom('put', 'ttl', 'del', 'increment'), key, fc.nat(99));
    const range = fc.record({ prefix: key, gt: key, lte: key }, { requiredKeys: [] });
    const space = db.space('model/', json<number>());
    const model = new Map<string, number>();
    const property = fc.property(fc.array(write), range, async (writes, bounds) => {
      const results = writes.map(async ([call, at, value]) => {
        const before = model.get(at);
        if (call === 'del') model.delete(at);
        else model.set(at, call === 'increment' ? (before ?? 0) + value : value);
        const after = model.get(at);
        if (call === 'del') expect((await space.del(at)).existed).toBe(before !== undefined);
        else if (call === 'increment') expect((await space.increment(at, value)).value).toBe(after);
        else await space.put(at, value, call === 'ttl' ? { ttlMs: 600_000 } : {});
      });
      await Promise.all(results);
      const { prefix = '', gt, lte } = bounds;
      const expected = [...model]
        .filter(([at]) => at.startsWith(prefix) && !(at <= gt!) && !(at > lte!))
        .sort(([one], [other]) => (one < other ? 1 : -1));
      const listed = await Array.fromAsync(space.range(bounds, { reverse: true, limit: Infinity }));
      expect(listed.map((entry) => [entry.key, entry.value])).toEqual(expected);
      expect(await space.count(bounds)).toBe(expected.length);
      expect([await space.get(prefix), await space.has(prefix)]).toEqual([
        model.get(prefix),
        model.has(prefix),
      ]);
    });
    await fc.assert(property, { seed: testSeeds(1)[0]!, numRuns: rounds(25) });
  });

  it('a reader owns what it gets, at every level and size', async () => {
    for (const size of [0, 10, 5_000, 8 * 2 ** 20]) {
      const value = Buffer.alloc(size, 7);
      const { revision } = await db.put('key', value);
      for (const level of ['linearizable', 'lease', 'follower'] as const) {
        (await db.get('key', { level }))!.fill(0);
        (await Array.fromAsync(db.range({}, { level })))[0]!.value!.fill(0);
        const [entry] = await db.getMany(['key', 'none'], { level });
        expect([value.equals(entry!.value!), entry!.revision]).toEqual([true, revision]);
      }
    }
  });

  it('a range and a dump of several pages show one moment', async () => {
    const keys = Array.from({ length: 40 }, (_, at) => `page/${100 + at}`);
    for (const read of [() => db.range({ prefix: 'page/' }), () => db.dump()]) {
      await Promise.all(keys.map((key) => db.put(key, 'v'.repeat(100_000))));
      const seen: string[] = [];
      for await (const { key } of read()) {
        if (seen.push(String(key)) === 1) await db.deleteRange({ prefix: 'page/' });
      }
      expect(seen).toEqual(keys);
    }
  });

  it('wrong calls fail with the same codes', async () => {
    await db.put('text', 'no number');
    const closed = await open(place);
    await closed.close();
    const signal = AbortSignal.abort();
    const codes = await Promise.all([
      codeOf(db.get('k'.repeat(4_097))),
      codeOf(db.put('key', Buffer.alloc(8 * 2 ** 20 + 1))),
      codeOf(db.put(Uint8Array.of(0xff, 0x64, 0x6c, 0x65), '')),
      codeOf(db.put('key', '', { ttl: 1 } as object)),
      codeOf(db.del('key', { ttlMs: 1 } as object)),
      codeOf(db.get('key', { level: 'fresh' } as object)),
      codeOf(db.put('text', '', { ifRevision: 0 })),
      codeOf(db.get('text', { signal })),
      codeOf(db.put('key', '', { signal })),
      codeOf(Array.fromAsync(db.range({}, { signal }))),
      codeOf(closed.get('key')),
      codeOf(closed.put('key', '')),
      codeOf(closed.del('key')),
    ]);
    const invalid = Array(4).fill('DLE_INVALID_ARGUMENT');
    const ended = [...Array(3).fill('DLE_ABORTED'), ...Array(3).fill('DLE_CLOSED')];
    const tooLarge = ['DLE_KEY_TOO_LARGE', 'DLE_VALUE_TOO_LARGE'];
    expect(codes).toEqual([...tooLarge, ...invalid, 'DLE_CONFLICT', ...ended]);
    expect(await db.count()).toBe(1);
  });

  it('ten thousand puts at once each get a revision of their own, in order', async () => {
    const puts = Array.from({ length: 10_000 }, (_, at) => db.put(`key/${at % 100}`, `${at}`));
    const revisions = (await Promise.all(puts)).map(({ revision }) => revision);
    expect(revisions.every((revision, at) => at === 0 || revision > revisions[at - 1]!)).toBe(true);
    const values = await Promise.all(puts.map((_, at) => db.get(`key/${at % 100}`)));
    expect(values.every((value, at) => Number(value) === 9_900 + (at % 100))).toBe(true);
  });

  it('a key expires for reads and watches, unless it is touched or put again', async () => {
    const events = db.watch({ key: 'expires' });
    await Promise.all(
      ['expires', 'touched', 'put'].map((key) => db.put(key, '', { ttlMs: 1_500 })),
    );
    await Promise.all([db.touch('touched', { ttlMs: 600_000 }), db.put('put', '')]);
    for await (const { changes } of events) if (changes[0]?.value === undefined) break;
    expect(await db.get('expires')).toBeUndefined();
    expect((await Array.fromAsync(db.range({}))).map(({ key }) => String(key))).toEqual([
      'put',
      'touched',
    ]);
  });

  it('updates and transactions of two clients are atomic', async () => {
    const clients = [db, await opened(place)];
    const claims = clients.map(async (client, id) => {
      const [users, mails] = [client.space('user/', json<object>()), client.space('mail/', utf8)];
      for (let n = 0; n < 10; n++) await client.update('n', (found) => `${Number(found ?? 0) + 1}`);
      const { succeeded } = await client.txn({
        if: [{ space: mails, key: 'ada', absent: true }],
        do: [
          { space: users, put: `${id}`, value: {} },
          { space: mails, put: 'ada', value: `${id}` },
        ],
      });
      return succeeded;
    });
    expect((await Promise.all(claims)).sort()).toEqual([false, true]);
    expect([Number(await db.get('n')), await db.count({ prefix: 'user/' })]).toEqual([20, 1]);
    await db.update('n', () => DELETE_KEY);
    expect(await db.has('n')).toBe(false);
  });

  it('a lock excludes, fences, and ends with its client, as do the keys of a session', async () => {
    const other = await opened(place);
    const first = await other.lock('lock');
    await other.put('present', '', { session: await other.session() });
    expect(await db.tryLock('lock')).toBeUndefined();
    expect(await Array.fromAsync(db.locks())).toHaveLength(1);
    const waiting = db.lock('lock');
    await other.close();
    await using second = await waiting;
    expect(second.token).toBeGreaterThan(first.token);
    expect(await codeOf(db.put('key', '', { whileHeld: first }))).toBe('DLE_LOCK_LOST');
    await expect.poll(() => db.has('present')).toBe(false);
  });

  it('a job, a live map and a replica reach another client', async () => {
    const other = await opened(place);
    const done = await db.live('done/', utf8);
    await other
      .queue('jobs', utf8)
      .work(async (job, run) => run.done({ put: `done/${job}`, value: job }));
    await db.queue('jobs', utf8).add('mail');
    await expect.poll(() => done.get('mail'), { timeout: 10_000 }).toBe('mail');
    await done.close();
    const replicaAt = (client: Client) => {
      let total = 0;
      return client.replicate<number, number>('sum', {
        apply: (amount) => (total += amount),
        snapshot: () => String(total),
        restore: (bytes) => (total = Number(bytes)),
      });
    };
    const [one, two] = await Promise.all([replicaAt(db), replicaAt(other)]);
    expect([await one.submit(2), await two.submit(3)]).toEqual([2, 5]);
    await one.close();
  });

  it('a close with a timeout completes the writes in progress', async () => {
    const other = await open(place);
    const written = other.put('key', 'value');
    await Promise.all([other.close({ timeoutMs: 10_000 }), written]);
    expect(String(await db.get('key'))).toBe('value');
    expect((await db.status()).leader).toBeDefined();
  });
});
