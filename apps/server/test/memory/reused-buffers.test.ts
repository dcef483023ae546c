// @module-tag long

import { takeLarge } from '@dle/common/internal';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { type Harm, startHarmedCluster } from '../health/harms.js';

onVirtualTime();

const BYTES = 200_000;
const valueFor = (key: unknown): Buffer => Buffer.alloc(BYTES, `${key},`);

it('three nodes together allocate a large value once, for its request', async () => {
  const { client } = (await startHarmedCluster(3)).cluster;
  for (let at = 0; at < 20; at++) await client.put('key', valueFor(at));
  const allocations = vi.spyOn(Buffer, 'allocUnsafeSlow');
  onTestFinished(() => allocations.mockRestore());
  for (let at = 0; at < 40; at++) await client.put('key', valueFor(at));
  const ofValues = allocations.mock.calls.filter(([size]) => size >= BYTES && size < 1.1 * BYTES);
  expect(ofValues.length).toBeLessThan(1.5 * 40);
});

it.for<[Harm, number, boolean]>([
  ['a slow network', 3, false],
  ['a slow disk', 3, false],
  ['a slow disk', 1, false],
  ['a disk that hangs', 1, false],
  ['too little CPU', 2, true],
])('large values stay whole with %s at node %d; watched: %s', async ([name, id, isWatched]) => {
  const { cluster, harm, connect } = await startHarmedCluster(3);
  const [redis, impatient] = [connect(2), cluster.newClient()];
  const [written, wrong] = [[] as string[], [] as string[]];
  const watch = async (): Promise<void> => {
    for await (const event of cluster.client.watch({ prefix: '' })) {
      await world.sleep(20);
      for (const { key, value } of event.changes) {
        if (`${key}` === 'end') return;
        if (!valueFor(key).equals(value!)) wrong.push(`${key} in the watch`);
      }
    }
  };
  const watching = isWatched && watch();
  const heal = harm(id, name);
  const ways = [
    (key: string) => cluster.client.put(key, valueFor(key)),
    (key: string) => redis.set(key, valueFor(key)),
    (key: string) => impatient.put(key, valueFor(key), { timeoutMs: 2 }),
  ];
  const writing = ways.map(async (write, way) => {
    for (let at = 0; at < 25; at++) {
      const key = `${way}/${at}`;
      await write(key).then(
        () => written.push(key),
        () => {},
      );
      // This spoils a buffer that is free too early.
      takeLarge(BYTES)?.fill(0);
    }
  });
  await Promise.all(writing);
  heal();
  await cluster.client.put('end', valueFor('end'), { exactlyOnce: true });
  await Promise.all([watching, impatient.close(), cluster.converged()]);
  expect(written.length).toBeGreaterThan(40);
  for (const [at, endpoint] of cluster.addresses.entries()) {
    const found: string[] = [];
    for await (const { key, value } of cluster.client.dump({ endpoint, level: 'stale' })) {
      (valueFor(key).equals(value) ? found : wrong).push(`${key}`);
    }
    expect(found).toEqual(expect.arrayContaining(written));
    // Checksums and retries would hide spoiled bytes from the clients.
    expect(
      cluster.logOf(at + 1).filter(({ message }) => /checksum|damage|invalid/.test(message)),
    ).toEqual([]);
  }
  expect(wrong).toEqual([]);
});
