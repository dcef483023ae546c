import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

/** Starts a node that answers one request of a backup later than a client waits for it. */
async function startSlowNode(slowRequest: number) {
  const cluster = new VirtualCluster(1);
  onTestFinished(() => cluster.close());
  await cluster.startNode(1);
  for (const key of 'abcd') await cluster.client.put(key, Buffer.alloc(700_000));
  const { backups } = cluster.node(1).internals.consensus!.replica;
  const read = backups.read.bind(backups);
  const cursors: string[] = [];
  vi.spyOn(backups, 'read').mockImplementation(async (...request) => {
    const part = await read(...request);
    if (cursors.push(part.cursor) === slowRequest) await world.sleep(3_000);
    return part;
  });
  const resume = () =>
    cluster.client.backup({ from: { cursor: cursors[0]!, after: Buffer.from('a') } }).next();
  return { cluster, resume };
}

it.each(['asks again', 'leaves'])(
  'a late first part of a backup keeps no snapshot, if its client %s',
  async (action) => {
    const { cluster, resume } = await startSlowNode(1);
    await using client = cluster.newClient();
    const first = Promise.allSettled([client.backup().next()]);
    await world.sleep(1_000);
    if (action === 'leaves') await client.close();
    await first;
    await world.sleep(3_000);
    await expect(resume()).rejects.toMatchObject({ code: 'DLE_CURSOR_LOST' });
  },
);

it('a backup can go on after a late second part', async () => {
  const { cluster, resume } = await startSlowNode(2);
  const parts = cluster.client.backup();
  await parts.next();
  await parts.next();
  await world.sleep(3_000);
  await expect(resume()).resolves.toMatchObject({ done: false });
});
