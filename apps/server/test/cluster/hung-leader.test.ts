import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { endpointOf, VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

/** Less than any request timeout. A request that ends earlier has not waited for one. */
const MAX_WRITE_MS = 2_500;

it.each([
  ['all nodes', () => [1, 2, 3]],
  ['a follower alone', (leader: number) => [(leader % 3) + 1]],
])('a leader that hangs does not delay the writes of a client that knows %s', async (_, idsOf) => {
  const cluster = await VirtualCluster.start(3);
  const leader = await cluster.leader();
  const client = cluster.newClient({ endpoints: idsOf(leader).map(endpointOf) });
  for (let n = 0; n < 20; n++) await client.put('before', 'it');
  cluster.processOf(leader).pause();
  const codes = new Set<string>();
  let slowestMs = 0;
  const put = async (key: string): Promise<boolean> => {
    const begun = world.now;
    const result = await client.put(key, 'v').catch((error: { code: string }) => error);
    slowestMs = Math.max(slowestMs, world.now - begun);
    if ('code' in result) codes.add(result.code);
    return 'index' in result;
  };
  // First several requests at once, as if sent when the leader hung. Then one after the other,
  // until another node leads.
  await Promise.all(['a', 'b', 'c'].map(put));
  while (!(await put('after')));
  cluster.processOf(leader).resume();
  expect(slowestMs).toBeLessThan(MAX_WRITE_MS);
  expect([...codes].filter((code) => code !== 'DLE_OUTCOME_UNKNOWN')).toEqual([]);
  await cluster.converged();
  await cluster.close();
});
