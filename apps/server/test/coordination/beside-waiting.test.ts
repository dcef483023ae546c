import { isDleError, toBytes } from '@dle/common';
import { LeapClock } from '@dle/common/testing';
import type { Reply, Rpc } from '@dle/net';
import { type Envelope, encodeTransactions, newPut, putRequest, waitRequest } from '@dle/protocol';
import { expect, it, onTestFinished } from 'vitest';
import { MemoryCluster } from '../support/memory-cluster.js';
import { connect } from '../support/raw-connection.js';

const VALUE = new Uint8Array(7 * 1024 * 1024);

/** Sends the request again if the leader changes. It may take effect twice. */
async function ask(rpc: Rpc, { control, raw }: Envelope): Promise<Reply> {
  for (;;) {
    try {
      return await rpc.request(control, raw);
    } catch (thrown) {
      if (!isDleError(thrown, 'DLE_UNAVAILABLE', 'DLE_OUTCOME_UNKNOWN')) throw thrown;
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }
}

it('large transactions that wait do not hold up the put for which they wait', async () => {
  const cluster = await MemoryCluster.start(3, {}, new LeapClock(1));
  onTestFinished(() => cluster.close());
  const leader = await cluster.leader();
  for (const id of [leader, (leader % 3) + 1]) {
    const rpc = await connect(cluster.addresses[id - 1]!);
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
    expect(await cluster.client.get('large/1')).toBeUndefined();
  }
}, 20_000);
