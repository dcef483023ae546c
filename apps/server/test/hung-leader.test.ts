// @module-tag long

import { Client } from '@dle/client';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ProcessCluster } from '../src/testing/index.js';

let cluster: ProcessCluster;

beforeAll(async () => {
  cluster = await ProcessCluster.create();
  cluster.startAll();
  await cluster.leader();
});

afterAll(() => cluster.destroy());

/** Less than any request timeout. A request that ends earlier has not waited for one. */
const MOST_MS = 4_000;

it.each([
  ['all nodes', (all: string[]) => all],
  ['a follower alone', (all: string[], leader: number) => [all[leader % 3]!]],
])(
  'a leader that hangs does not delay the writes of a client that knows %s',
  async (_, endpointsOf) => {
    const leader = await cluster.leader();
    const client = new Client({ endpoints: endpointsOf(cluster.endpoints, leader) });
    for (let n = 0; n < 20; n++) await client.put('before', 'it');
    cluster.server(leader).pause();
    const codes = new Set<string>();
    let slowestMs = 0;
    const put = async (key: string): Promise<boolean> => {
      const begun = performance.now();
      const result = await client.put(key, 'v').catch((error: { code: string }) => error);
      slowestMs = Math.max(slowestMs, performance.now() - begun);
      if ('code' in result) codes.add(result.code);
      return 'index' in result;
    };
    // First several requests at once, as if sent when the leader hung. Then one after the other,
    // until another node leads.
    await Promise.all(['a', 'b', 'c'].map(put));
    while (!(await put('after')));
    cluster.server(leader).resume();
    await client.close();
    expect(slowestMs).toBeLessThan(MOST_MS);
    expect([...codes].filter((code) => code !== 'DLE_OUTCOME_UNKNOWN')).toEqual([]);
    await cluster.converged();
  },
);
