// @module-tag long

import { testSeeds } from '@dle/common/test-support';
import { Dice } from '@dle/common/testing';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

let cluster: VirtualCluster;

afterEach(() => cluster.close());

it.each([10, 100_000])('writes no value of %i bytes, and watches see nothing', async (bytes) => {
  cluster = await VirtualCluster.start(1);
  const { client } = cluster;
  const value = 'v'.repeat(bytes);
  const { revision } = await client.put('key', value, { ttlMs: 1_000 });
  const touched = await client.touch('key', { ttlMs: 60_000 });
  expect(touched.existed).toBe(true);
  const written: string[] = [];
  cluster
    .node(1)
    .internals.store.log.entries.visit(revision + 1, touched.revision, (batch, ...part) => {
      batch
        .slice(...part)
        .forEachRecord((record) => void written.push(`${Buffer.from(record.value)}`));
    });
  expect(written).not.toEqual([]);
  expect(written.join()).not.toContain('vvvvvvvvvv');
  await world.sleep(5_000);
  const entry = await client.entry('key');
  expect([String(entry.value) === value, entry.revision]).toEqual([true, revision]);
  expect(entry.ttlMs).toBeGreaterThan(50_000);
  for await (const { changes } of client.watch({}, { after: revision })) {
    if (changes.length === 0) continue;
    expect(changes.map(({ type }) => type)).toEqual(['del']);
    break;
  }
  expect(await client.touch('key', { ttlMs: 60_000 })).toMatchObject({ existed: false });
});

it('never shortens the life of a key', async () => {
  cluster = await VirtualCluster.start(1);
  const { client } = cluster;
  const session = await client.session();
  await client.put('forever', 'x');
  await client.put('long', 'x', { ttlMs: 60_000 });
  await client.put('owned', 'x', { session });
  const keys = ['forever', 'long', 'owned', 'missing'];
  const touched = await Promise.all(keys.map((key) => client.touch(key, { ttlMs: 100 })));
  expect(touched.map(({ existed }) => existed)).toEqual([true, true, true, false]);
  await world.sleep(5_000);
  expect(await client.count()).toBe(3);
  await client.touch('owned', { ttlMs: 60_000 });
  await session.close();
  expect(await client.has('owned')).toBe(false);
});

it('keeps its place among the writes of its client', async () => {
  cluster = await VirtualCluster.start(3);
  const client = cluster.clientBeside((await cluster.followers())[0]);
  const ttlMs = 60_000;
  const [early, , between, , late] = await Promise.all([
    client.touch('key', { ttlMs }),
    client.put('key', 'x'),
    client.touch('key', { ttlMs }),
    client.del('key'),
    client.touch('key', { ttlMs }),
    client.put('key', 'y', { ttlMs: 1_000 }),
    client.touch('key', { ttlMs }),
    client.touch('key', { ttlMs: 2 * ttlMs }),
  ]);
  expect([early.existed, between.existed, late.existed]).toEqual([false, true, false]);
  expect((await client.entry('key')).ttlMs).toBeGreaterThan(ttlMs);
});

it('outlasts a failover, a compaction and a restart', async () => {
  cluster = await VirtualCluster.start(3, { segmentSize: 16 * 1024, logRetentionBytes: 4_096 });
  const { client } = cluster;
  const { revision } = await client.put('key', 'x', { ttlMs: 2_000 });
  await client.touch('key', { ttlMs: 60_000 });
  const leader = await cluster.leader();
  cluster.killNode(leader);
  for (let at = 0; at < 200; at++)
    await client.put('filler', 'x'.repeat(1_000), { exactlyOnce: true });
  await world.sleep(10_000);
  await cluster.startNode(leader);
  await world.until('the old leader', () =>
    client.transferLeadership(leader).catch(() => undefined),
  );
  expect(await client.entry('key')).toMatchObject({ revision, ttlMs: expect.any(Number) });
  await world.sleep(70_000);
  expect(await client.has('key')).toBe(false);
});

it('refuses bad arguments, and a second change of its key in a transaction', async () => {
  cluster = await VirtualCluster.start(1);
  const { client } = cluster;
  await client.put('from/a', 'x');
  await client.put('to/a', 'x', { ttlMs: 10_000 });
  const calls = [
    ...[undefined, 5_000, {}, { ttlMs: 0 }, { ttlMs: 'keep' }, { ttlMs: 1, ifRevision: 1 }].map(
      (options) => client.touch('key', options as never),
    ),
    client.touch(Buffer.from('\xffdlec', 'latin1'), { ttlMs: 1 }),
    client.txn({ do: [{ touch: 'key' } as never] }),
    client.txn({ do: [{ touch: 'key', ttlMs: 1 }, { del: 'key' }] }),
    client.txn({
      do: [
        { touch: 'to/a', ttlMs: 60_000 },
        { move: 'from/', to: 'to/' },
      ],
    }),
  ];
  const codes = await Promise.all(calls.map((call) => call.catch(({ code }) => code)));
  expect(codes).toEqual(calls.map(() => 'DLE_INVALID_ARGUMENT'));
});

it.each(testSeeds(3))(
  'keys live as long as a model says, and leave nothing (seed %i)',
  async (seed) => {
    cluster = await VirtualCluster.start(1);
    const { client } = cluster;
    const dice = new Dice(seed, 0);
    const model = new Map<string, { revision: number; endsAt: number; goneAt: number }>();
    const ends = (began: number, ttlMs: number) => ({
      endsAt: began + ttlMs,
      goneAt: world.now + ttlMs + 1,
    });
    for (let round = 0; round < 400; round++) {
      const key = `k${dice.between(1, 4)}`;
      const { revision } = await client.entry(key);
      const known = model.get(key);
      if (revision !== 0) expect(revision).toBe(known?.revision);
      if (world.now < (known?.endsAt ?? 0)) expect(revision).not.toBe(0);
      const [began, ttlMs] = [world.now, dice.between(1, 3_000)];
      if (dice.chance(0.6)) {
        const { existed } = await client.touch(key, { ttlMs });
        if (existed) expect(began).toBeLessThan(known!.goneAt);
        else expect(world.now).toBeGreaterThanOrEqual(known?.endsAt ?? 0);
        const { endsAt, goneAt } = ends(began, ttlMs);
        if (existed) {
          model.set(key, {
            revision,
            endsAt: Math.max(endsAt, known!.endsAt),
            goneAt: Math.max(goneAt, known!.goneAt),
          });
        }
      } else if (dice.chance(0.1)) {
        const forever = Number.POSITIVE_INFINITY;
        model.set(key, { ...(await client.put(key, '1')), ...ends(began, forever) });
      } else if (began + 100 < (known?.endsAt ?? 0) && dice.chance(0.5)) {
        model.set(key, { ...known!, revision: (await client.increment(key)).revision });
      } else model.set(key, { ...(await client.put(key, '1', { ttlMs })), ...ends(began, ttlMs) });
      await world.sleep(dice.between(0, 400));
    }
    await Promise.all([...model.keys()].slice(2).map((key) => client.del(key)));
    await Promise.all([...model.keys()].slice(0, 2).map((key) => client.put(key, '1')));
    await world.sleep(10_000);
    const { counts } = cluster.node(1).internals.consensus!.replica;
    expect([counts.keys, counts.mayHaveLifetimes, counts.deadlines]).toEqual([2, false, 0]);
  },
);
