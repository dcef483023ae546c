import { rounds } from '@dle/common/test-support';
import { onVirtualTime } from '@dle/virtual/testing';
import { afterEach, expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

let cluster: VirtualCluster;

afterEach(() => cluster.close());

async function killAndRestart(): Promise<void> {
  cluster.killNode(1);
  await cluster.startNode(1);
}

it('a node that is killed again and again does not keep a segment for each run', async () => {
  cluster = await VirtualCluster.start(1);
  const { vfs } = cluster.disks[0]!;
  const runs = rounds(20);
  for (let run = 1; run <= runs; run++) {
    expect((await cluster.client.increment('runs')).value).toBe(run);
    await killAndRestart();
  }
  expect(vfs.usedBytes).toBeLessThan(1_200_000 + runs * 4_000);
});

/** Leaves bytes behind the last frame, as a write does that the power cuts off. */
async function tearLastWrite(): Promise<void> {
  const { vfs } = cluster.disks[0]!;
  cluster.killNode(1);
  vfs.restart();
  const path = vfs.paths.findLast((each) => each.endsWith('.segment'))!;
  vfs.flipBit(path, vfs.contentOf(path).length - 1, 0);
  await cluster.startNode(1);
}

it.each([
  ['a kill', 10, killAndRestart],
  ['a kill at the end of its allocated space', 1_000_000, killAndRestart],
  ['a torn write', 10, tearLastWrite],
])('a small node on a full disk reads and deletes after %s', async (_, bytes, end) => {
  cluster = await VirtualCluster.start(1);
  const { client } = cluster;
  const { vfs } = cluster.disks[0]!;
  const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
  for (const key of keys) await client.put(key, key);
  await client.put('last', new Uint8Array(bytes));
  for (const key of keys) {
    // Another file takes all space that becomes free.
    vfs.capacityBytes = vfs.usedBytes;
    await (key === 'a' ? end() : killAndRestart());
    expect(String(await client.get(key))).toBe(key);
    expect(await client.del(key)).toMatchObject({ existed: true });
  }
  vfs.capacityBytes = Number.POSITIVE_INFINITY;
  await client.put('again', 'value');
});
