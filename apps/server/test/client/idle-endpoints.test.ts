import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

it('a read at an endpoint that does not lead does not time out after a pause', async () => {
  const cluster = await VirtualCluster.start(3);
  onTestFinished(() => cluster.close());
  const [follower] = await cluster.followers();
  await using client = cluster.clientOf(follower);
  await client.put('key', 'value');
  for (const level of ['follower', 'stale'] as const) {
    await world.sleep(30_000);
    expect(String(await client.get('key', { level }))).toBe('value');
  }
});
