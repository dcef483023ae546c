import { toBytes } from '@dle/common';
import type { Reply, Rpc } from '@dle/net';
import { type Envelope, encodeTransactions, newPut, putRequest, waitRequest } from '@dle/protocol';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

const VALUE = new Uint8Array(7 * 1024 * 1024);

const ask = (rpc: Rpc, { control, raw }: Envelope): Promise<Reply> => rpc.request(control, raw);

it('large transactions that wait do not hold up the put for which they wait', async () => {
  const cluster = await VirtualCluster.start(3);
  onTestFinished(() => cluster.close());
  const leader = await cluster.leader();
  for (const id of [leader, (leader % 3) + 1]) {
    const rpc = await cluster.connect(id);
    const began = world.now;
    const go = toBytes(`go/${id}`);
    const waiting = [1, 2, 3].map((place) => {
      const key = toBytes(`large/${place}`);
      const transaction = {
        call: undefined,
        conditions: [{ type: 'exists', key: go } as const],
        whenMet: [{ type: 'get', key } as const],
        otherwise: [{ ...newPut(key, VALUE), type: 'put', lifetime: 'unlimited' } as const],
      };
      const bytes = encodeTransactions([transaction], VALUE.length);
      return ask(rpc, waitRequest(bytes, false, 30_000));
    });
    await ask(rpc, putRequest([newPut(go, toBytes('x'))]));
    await Promise.all(waiting);
    expect(world.now - began).toBeLessThan(1_000);
    expect(await cluster.client.get('large/1')).toBeUndefined();
  }
});

it('a transaction waits at a follower whose lease for writes is over', async () => {
  const cluster = await VirtualCluster.start(3);
  onTestFinished(() => cluster.close());
  const rpc = await cluster.connect((await cluster.followers())[0]);
  const key = toBytes('key');
  await world.sleep(1_000);
  await ask(rpc, putRequest([newPut(key, toBytes('x'))]));
  await world.sleep(5_000);
  const conditions = [{ type: 'exists', key } as const];
  const whenMet = [{ type: 'delete', key } as const];
  const bytes = encodeTransactions([{ call: undefined, conditions, whenMet, otherwise: [] }]);
  await ask(rpc, waitRequest(bytes, false, 1_000));
  expect(await cluster.client.get('key')).toBeUndefined();
});
