// @module-tag long

import { testSeeds } from '@dle/common/test-support';
import { ProcessCluster } from '@dle/server/testing';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { Client } from '../../dist/index.js';
import { DleLevel } from '../../dist/level.js';

const PATIENCE = 60_000;
let cluster: ProcessCluster;
let client: Client;
let prefixes = 0;

beforeAll(async () => {
  cluster = await ProcessCluster.create();
  cluster.startAll();
  await cluster.leader(PATIENCE);
  client = new Client({ endpoints: cluster.endpoints, requestTimeoutMs: PATIENCE });
}, 2 * PATIENCE);

afterAll(async () => {
  await client.close();
  await cluster.destroy();
});

const newDatabase = () => new DleLevel(client, { prefix: `${++prefixes}/` });
const keysFrom = (first: number, count: number) =>
  Array.from({ length: count }, (_, at) => String(first + at).padStart(5, '0'));
const putsOf = (keys: string[], value = '') =>
  keys.map((key) => ({ type: 'put', key, value }) as const);

it('needs a prefix, and says what it does not support', async () => {
  for (const options of [undefined, { prefix: undefined }, { prefix: '' }]) {
    expect(() => new DleLevel(client, options as never)).toThrow(/needs a prefix/);
  }
  const db = newDatabase();
  await db.open();
  const missing = Object.entries(db.supports).filter(([, has]) => has === false);
  expect(missing.map(([name]) => name).sort()).toEqual([
    'createIfMissing',
    'errorIfExists',
    'explicitSnapshots',
    'getSync',
    'implicitSnapshots',
    'snapshots',
    'streams',
  ]);
  const refusal = expect.objectContaining({ code: 'LEVEL_NOT_SUPPORTED' });
  expect(() => db.getSync('a')).toThrow(refusal);
  expect(() => db.snapshot()).toThrow(refusal);
});

it('a batch has one revision, or is refused as a whole', async () => {
  const db = newDatabase();
  const refusal = {
    code: 'LEVEL_NOT_SUPPORTED',
    message: expect.stringMatching(/smaller batches/),
    cause: { code: 'DLE_LIMIT' },
  };
  await expect(db.batch(putsOf(keysFrom(0, 10_001)))).rejects.toMatchObject(refusal);
  const large = putsOf(keysFrom(0, 13), 'v'.repeat(2 ** 20));
  await expect(db.batch(large)).rejects.toMatchObject(refusal);
  const long = putsOf(['a', 'k'.repeat(4_096)]);
  await expect(db.batch(long)).rejects.toMatchObject({ code: 'LEVEL_INVALID_KEY' });
  expect(await db.keys().all()).toEqual([]);
  await db.batch([...putsOf(keysFrom(0, 10_000)), { type: 'del', key: '00000' }]);
  const revisions = await Array.fromAsync(
    client.range({ prefix: db.location }),
    ({ revision }) => revision,
  );
  expect([revisions.length, new Set(revisions).size]).toEqual([9_999, 1]);
});

it('getMany and clear take more keys than one call, and stay inside the prefix', async () => {
  const db = new DleLevel(client, { prefix: 'm/' });
  const neighbours = ['m', 'm.', 'm0'];
  for (const key of neighbours) await client.put(key, 'stays');
  await db.batch(putsOf(['', ...keysFrom(0, 6_000)], 'a'));
  await db.batch(putsOf(keysFrom(6_000, 6_000), 'b'));
  const values = await db.getMany(keysFrom(0, 12_000));
  expect(values.join('')).toBe('a'.repeat(6_000) + 'b'.repeat(6_000));
  await db.clear({ limit: 1_500, reverse: true });
  expect(await db.keys({ limit: 1, reverse: true }).all()).toEqual(['10499']);
  await db.clear();
  const left = await Array.fromAsync(client.range({ prefix: 'm' }), ({ key }) => String(key));
  expect(left).toEqual(neighbours);
});

it('ranges and seeks agree with a sorted list, also at the longest keys', async () => {
  const prefix = 'p'.repeat(4_094);
  const db = new DleLevel<string>(client, { prefix, keyEncoding: 'hex' });
  await Promise.all([client.put(prefix.slice(1), ''), client.put(`${prefix.slice(1)}q`, '')]);
  const all = ['', '00', '0000', '00ff', '01', '01ff', 'ff', 'ff00', 'ffff'];
  await db.batch(putsOf(all));
  const bytes = fc.constantFrom('00', '01', 'ff');
  const key = (maxLength: number) => fc.array(bytes, { maxLength }).map((some) => some.join(''));
  const bounds = { gt: key(3), gte: key(3), lt: key(3), lte: key(3), reverse: fc.boolean() };
  const ranges = fc.record(bounds, { requiredKeys: [] });
  const property = fc.property(ranges, key(2), async (range, target) => {
    const { gt, gte, lt, lte, reverse } = range;
    const isInside = (one: string) =>
      (gte === undefined ? gt === undefined || one > gt : one >= gte) &&
      (lte === undefined ? lt === undefined || one < lt : one <= lte);
    const expected = (reverse ? all.toReversed() : all).filter(isInside);
    expect(await db.keys(range).all()).toEqual(expected);
    const keys = db.keys(range);
    keys.seek(target);
    const isBehind = (one: string) => (reverse ? one <= target : one >= target);
    expect(await keys.all()).toEqual(isInside(target) ? expected.filter(isBehind) : []);
  });
  await fc.assert(property, { seed: testSeeds(1)[0]!, numRuns: 200 });
});

it('close waits for the writes in progress, whose bytes the program may reuse', async () => {
  const own = cluster.client() as unknown as Client;
  const db = new DleLevel<string, Buffer>(own, { prefix: 'closed/', valueEncoding: 'buffer' });
  await db.open();
  const bytes = Buffer.from('1');
  const written = db.put('a', bytes);
  bytes.write('2');
  await db.close();
  await own.close();
  await written;
  expect(String(await client.get('closed/a'))).toBe('1');
});

/** Kills the leader, and starts it again when another node leads. */
async function failOver(): Promise<void> {
  const leader = cluster.server(await cluster.leader(PATIENCE));
  await leader.stop('SIGKILL');
  await cluster.leader(PATIENCE);
  leader.start();
}

it('each write is applied once, although the leader is killed', async () => {
  const db = newDatabase();
  const { revision } = await client.put('start', '');
  const written: string[] = [];
  let isOver = false;
  const writers = keysFrom(0, 30).map(async (name) => {
    for (let count = 0; !isOver; count++) {
      const key = `${name}/${count}`;
      await (count % 2 === 0 ? db.put(key, '') : db.batch(putsOf([key])));
      written.push(db.location + key);
    }
  });
  await vi.waitUntil(() => written.length > 100, PATIENCE);
  await failOver();
  isOver = true;
  await Promise.all(writers);
  await db.put('end', '');
  const applied: string[] = [];
  for await (const { changes } of client.watch({ prefix: db.location }, { after: revision })) {
    if (String(changes[0]?.key).endsWith('end')) break;
    applied.push(...changes.map(({ key }) => String(key)));
  }
  expect(applied.sort()).toEqual(written.sort());
});

it.each([false, true])('an iterator goes on if its node dies (reverse: %s)', async (reverse) => {
  await cluster.converged(PATIENCE);
  const db = newDatabase();
  const keys = keysFrom(0, 60);
  await db.batch(putsOf(keys, 'v'.repeat(100_000)));
  // The worst moment is between two pages of a range.
  const range = client.range.bind(client);
  const spy = vi.spyOn(client, 'range').mockImplementationOnce(async function* (...given) {
    const entries = range(...given);
    yield (await entries.next()).value!;
    await failOver();
    yield* entries;
  });
  const found = await db.iterator({ reverse }).all();
  spy.mockRestore();
  expect(found.map(([key]) => key)).toEqual(reverse ? keys.toReversed() : keys);
});
