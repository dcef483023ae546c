import { DleError } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { describe, expect, it } from 'vitest';
import type { CallOptions, Client } from '../../src/index.js';
import {
  connectTo,
  createClient,
  deadAddress,
  failureOf,
  put,
  startCluster,
  startNode,
  tick,
} from '../support/cluster.js';
import { silence } from '../support/test-node.js';

onVirtualTime();

describe('failing over', () => {
  it('uses another endpoint if the first one is down', async () => {
    const [leader, follower] = await startCluster(2);
    const client = createClient([await deadAddress(), follower!, leader!]);
    await put(client, 'a');
    expect(leader!.store.pairs.size).toBe(1);
  });

  it('finds the new leader after the old one has stopped', async () => {
    const [leader, second, third] = await startCluster();
    const client = createClient([leader!, second!, third!]);
    await connectTo(client, [leader!, second!, third!]);
    await put(client, 'a');
    await leader!.stop();
    second!.leader = undefined;
    third!.leader = second!.address;
    for (const key of ['b', 'c']) await put(client, key);
    expect(second!.store.pairs.size).toBe(3);
  });

  it('reconnects to a restarted node', async () => {
    const node = await startNode();
    const client = createClient([node]);
    await put(client, 'a');
    await node.stop();
    const during = put(client, 'b');
    await node.restart();
    await during;
    expect(node.asked).toEqual(['put a', 'put b']);
  });

  it('lists the error of every endpoint after a timeout, with effect none', async () => {
    const dead = await deadAddress();
    const refusing = await startNode();
    refusing.behaviour = () => {
      throw new DleError('DLE_UNAVAILABLE', 'no leader now', { retryable: true });
    };
    const client = createClient([dead, refusing], {}, { requestTimeoutMs: 300 });
    const calls = [put(client, 'a'), client.get('a'), client.del('a')];
    for (const error of await Promise.all(calls.map(failureOf))) {
      expect(error).toMatchObject({ code: 'DLE_TIMEOUT', effect: 'none', retryable: true });
      expect(error.message).toContain('300 ms');
      expect(error.message).toMatch(new RegExp(`${dead} \\(.*connection refused`));
      expect(error.message).toContain(`${refusing.address} (DLE_UNAVAILABLE: no leader now)`);
    }
  });

  it('retries until there is a leader', async () => {
    const node = await startNode();
    let refusals = 3;
    node.behaviour = () => {
      if (refusals-- === 0) return undefined;
      throw new DleError('DLE_UNAVAILABLE', 'no leader now', { retryable: true });
    };
    await put(createClient([node]), 'a');
    expect(node.asked).toEqual(Array(4).fill('put a'));
  });

  it('does not start the next call at a node that refused the last one', async () => {
    const [refusing, other] = [await startNode(), await startNode()];
    refusing.behaviour = () => {
      throw new DleError('DLE_UNAVAILABLE', 'being formed', { retryable: true });
    };
    const client = createClient([refusing, other]);
    await connectTo(client, [refusing, other]);
    for (const key of ['a', 'b']) await client.get(key, { level: 'stale' });
    expect(refusing.asked).toEqual(['get a']);
    expect(other.asked).toEqual(['get a', 'get b']);
  });

  it('leaves a removed node even if the endpoint before it is down', async () => {
    const [removed, leader] = [await startNode(), await startNode()];
    removed!.behaviour = () => {
      throw new DleError('DLE_MEMBER_REMOVED', 'this node is none', { retryable: true });
    };
    const client = createClient([await deadAddress(), removed!, leader!]);
    await connectTo(client, [removed!, leader!]);
    await put(client, 'a');
    expect(removed!.asked).toEqual(['put a']);
    expect(leader!.asked).toEqual(['put a']);
  });

  it('retries at an overloaded leader, not at the other nodes', async () => {
    const [leader, follower] = await startCluster(2);
    leader!.once(() => {
      throw new DleError('DLE_OVERLOADED', 'too much', { retryable: true });
    });
    const client = createClient([leader!, follower!]);
    await connectTo(client, [leader!, follower!]);
    await put(client, 'a');
    expect(leader!.asked).toEqual(['put a', 'put a']);
    expect(follower!.asked).toEqual([]);
  });

  it('does not retry after a permanent error', async () => {
    const node = await startNode();
    node.behaviour = () => {
      throw new DleError('DLE_DISK_FULL', 'full');
    };
    expect(await failureOf(put(createClient([node]), 'a'))).toMatchObject({
      code: 'DLE_DISK_FULL',
    });
    expect(node.asked).toEqual(['put a']);
  });

  it('repeats a read at another node if the connection is lost or the node hangs', async () => {
    const [hanging, cut, whole] = await startCluster();
    const client = createClient([hanging!, cut!, whole!]);
    await connectTo(client, [hanging!, cut!, whole!]);
    hanging!.behaviour = silence;
    cut!.behaviour = (_, rpc) => {
      rpc.close();
      return new Promise(() => {});
    };
    whole!.leader = undefined;
    expect(await client.get('a')).toBeUndefined();
    expect([hanging!, whole!].map(({ asked }) => asked.length)).toEqual([1, 1]);
    // The client may have reconnected to it in the meantime.
    expect(cut!.asked.length).toBeGreaterThanOrEqual(1);
    await put(client, 'b');
    expect(whole!.asked).toEqual(['get a', 'put b']);
  });

  it('returns to a node that has paused if the other one cannot serve', async () => {
    const [leader, useless] = await startCluster(2);
    const client = createClient([leader!, useless!]);
    await connectTo(client, [leader!, useless!]);
    useless!.behaviour = () => {
      throw new DleError('DLE_UNAVAILABLE', 'not in a cluster yet', { retryable: true });
    };
    leader!.behaviour = silence;
    await failureOf(client.get('a', { timeoutMs: 4_000 }));
    leader!.behaviour = () => undefined;
    expect(await client.get('a', { timeoutMs: 60_000 })).toBeUndefined();
  });

  it('does not avoid the only working node after one timeout', async () => {
    const [removed, leader] = [await startNode(), await startNode()];
    removed.behaviour = () => {
      throw new DleError('DLE_MEMBER_REMOVED', 'this node is none', { retryable: true });
    };
    const client = createClient([removed, leader]);
    await put(client, 'a');
    leader.once(silence);
    await failureOf(client.get('a', { timeoutMs: 10 }));
    await put(client, 'b', { timeoutMs: 200 });
    expect(leader.asked).toEqual(['put a', 'get a', 'put b']);
  });

  it('sends no write to a node that hangs while the others refuse', async () => {
    const [leader, follower] = await startCluster(2);
    const client = createClient([leader!, follower!]);
    await connectTo(client, [leader!, follower!]);
    leader!.behaviour = silence;
    leader!.answersStatus = false;
    follower!.behaviour = () => {
      throw new DleError('DLE_UNAVAILABLE', 'no leader now', { retryable: true });
    };
    await failureOf(client.get('a', { timeoutMs: 10 }));
    const write = put(client, 'b');
    await world.sleep(1_500);
    follower!.leader = undefined;
    follower!.behaviour = () => undefined;
    await write;
    expect(leader!.asked).toEqual(['get a']);
  });

  it('sends new calls to another node while a node leaves all requests unanswered', async () => {
    const [leader, other] = await startCluster(2);
    const client = createClient([leader!, other!]);
    await connectTo(client, [leader!, other!]);
    await put(client, 'a');
    leader!.behaviour = silence;
    other!.leader = undefined;
    const stuck = failureOf(put(client, 'b'));
    const seen = world.sleep(2_500);
    await seen;
    await put(client, 'c');
    expect(other!.asked).toEqual(['put c']);
    expect(await stuck).toMatchObject({ code: 'DLE_OUTCOME_UNKNOWN' });
  });
});

describe('a write of unknown outcome', () => {
  const writes = [
    ['put', (client: Client, options?: CallOptions) => client.put('a', 'v', options)],
    ['del', (client: Client, options?: CallOptions) => client.del('a', options)],
  ] as const;

  it.each(writes)(
    '%s: reports that the client was closed before the answer arrived',
    async (name, write) => {
      const [node] = await startCluster(1);
      const client = createClient([node!]);
      await connectTo(client, [node!]);
      node!.behaviour = silence;
      const failure = failureOf(write(client));
      await world.until('the request', () => node!.asked.length > 0);
      await client.close({ timeoutMs: 0 });
      expect(await failure).toMatchObject({
        code: 'DLE_OUTCOME_UNKNOWN',
        message:
          `the ${name} was sent to ${node!.address}, and it is not known whether it took effect ` +
          '(the client was closed before the answer arrived)',
      });
    },
  );

  it.each(writes)('%s: is sent once if the connection is lost', async (name, write) => {
    const [leader, follower] = await startCluster(2);
    const client = createClient([leader!, follower!]);
    await connectTo(client, [leader!, follower!]);
    leader!.behaviour = (_, rpc) => {
      rpc.close();
      return new Promise(() => {});
    };
    const error = await failureOf(write(client));
    expect(error).toMatchObject({ code: 'DLE_OUTCOME_UNKNOWN', effect: 'unknown' });
    expect(error.message).toContain(leader!.address);
    expect([...leader!.asked, ...follower!.asked]).toEqual([`${name} a`]);
  });

  it.each(writes)('%s: is sent once if the node does not answer in time', async (name, write) => {
    const node = await startNode();
    node.behaviour = silence;
    const error = await failureOf(write(createClient([node]), { timeoutMs: 300_000 }));
    expect(error).toMatchObject({ code: 'DLE_OUTCOME_UNKNOWN', effect: 'unknown' });
    expect(node.asked).toEqual([`${name} a`]);
  });

  it.each(writes)('%s: is sent once if the node does not know the outcome', async (name, write) => {
    const node = await startNode();
    for (const code of ['DLE_OUTCOME_UNKNOWN', 'DLE_CONNECTION_LOST', 'DLE_INTERNAL'] as const) {
      node.once(() => {
        throw new DleError(code, 'gone', { effect: 'unknown', retryable: true });
      });
      const error = await failureOf(write(createClient([node])));
      expect(error).toMatchObject({ code: 'DLE_OUTCOME_UNKNOWN', effect: 'unknown' });
    }
    expect(node.asked).toEqual(Array(3).fill(`${name} a`));
  });

  it.each(writes)('%s: has an unknown outcome after an invalid answer', async (_, write) => {
    const node = await startNode();
    node.behaviour = () => ({ control: { index: 'one' } });
    const error = await failureOf(write(createClient([node])));
    expect(error).toMatchObject({ code: 'DLE_OUTCOME_UNKNOWN', effect: 'unknown' });
  });

  it.each(writes)(
    '%s: has an unknown outcome if it is aborted after it was sent',
    async (_, write) => {
      const node = await startNode();
      const controller = new AbortController();
      node.behaviour = () => {
        controller.abort();
        return new Promise(() => {});
      };
      const error = await failureOf(write(createClient([node]), { signal: controller.signal }));
      expect(error).toMatchObject({ code: 'DLE_ABORTED', effect: 'unknown' });
    },
  );
});

describe('aborting a call', () => {
  it('has no effect before the call was sent', async () => {
    const node = await startNode();
    const signal = AbortSignal.abort();
    const error = await failureOf(put(createClient([node]), 'a', { signal }));
    expect(error).toMatchObject({ code: 'DLE_ABORTED', effect: 'none' });
    expect(node.asked).toEqual([]);
  });

  it('ends the wait for a connection', async () => {
    const controller = new AbortController();
    const call = put(createClient([await deadAddress()]), 'a', { signal: controller.signal });
    await tick();
    controller.abort();
    expect(await failureOf(call)).toMatchObject({ code: 'DLE_ABORTED', effect: 'none' });
  });

  it('has no effect for a read', async () => {
    const node = await startNode();
    const controller = new AbortController();
    node.behaviour = () => {
      controller.abort();
      return new Promise(() => {});
    };
    const error = await failureOf(createClient([node]).get('a', { signal: controller.signal }));
    expect(error).toMatchObject({ code: 'DLE_ABORTED', effect: 'none' });
  });
});
