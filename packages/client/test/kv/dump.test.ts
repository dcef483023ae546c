import { DleError } from '@dle/common';
import { describe, expect, it, vi } from 'vitest';
import type { Client } from '../../src/index.js';
import {
  connectTo,
  createClient,
  failureOf,
  put,
  startCluster,
  startNode,
  transfer,
} from '../support/cluster.js';
import type { TestNode } from '../support/test-node.js';

describe('dump', () => {
  async function startWithPairs(count: number): Promise<TestNode> {
    const node = await startNode();
    for (let pair = 0; pair < count; pair++) {
      const key = Buffer.from(`key ${pair}`);
      node.store.pairs.set(key.toString(), { key, value: Buffer.from(`value ${pair}`) });
    }
    node.store.maxPageBytes = 100;
    return node;
  }

  async function collect(client: Client): Promise<string[]> {
    const found: string[] = [];
    for await (const { key, value } of client.dump()) found.push(`${key}: ${value}`);
    return found;
  }

  it('returns all pairs of many pages as they were at the start', async () => {
    const node = await startWithPairs(100);
    const client = createClient([node]);
    const found: string[] = [];
    for await (const { key, value } of client.dump()) {
      if (found.length === 0) await put(client, 'later');
      found.push(`${Buffer.from(key)}: ${Buffer.from(value)}`);
    }
    expect(found).toEqual(Array.from({ length: 100 }, (_, pair) => `key ${pair}: value ${pair}`));
    expect(node.asked.filter((asked) => asked === 'dump').length).toBeGreaterThan(10);
    expect(node.store.snapshots.size).toBe(0);
  });

  it('returns values that can be transferred to another thread', async () => {
    const node = await startWithPairs(3);
    node.store.pairs.set('large', { key: Buffer.from('large'), value: Buffer.alloc(60_000, 1) });
    node.store.pairs.set('last', { key: Buffer.from('last'), value: Buffer.alloc(50, 2) });
    node.store.maxPageBytes = 70_000;
    const lengths: number[] = [];
    for await (const { value } of createClient([node]).dump()) {
      lengths.push(value.length);
      transfer(value);
    }
    expect(lengths).toEqual([7, 7, 7, 60_000, 50]);
  });

  it('is empty for an empty store', async () => {
    expect(await collect(createClient([await startNode()]))).toEqual([]);
  });

  it('releases the snapshot if the loop ends early', async () => {
    const node = await startWithPairs(100);
    const client = createClient([node]);
    for await (const _ of client.dump()) break;
    // Requests on one connection arrive in order.
    await client.get('a');
    expect(node.asked).toEqual(['dump', 'release', 'get a']);
    expect(node.store.snapshots.size).toBe(0);
  });

  it('releases the snapshot if the first page arrives after the timeout', async () => {
    const node = await startWithPairs(100);
    const client = createClient([node]);
    await client.get('a');
    let answer = (): void => {};
    node.once(
      (request) =>
        new Promise((resolve) => {
          answer = () => resolve(node.store.answer(request));
        }),
    );
    expect(await failureOf(drain(client.dump({ timeoutMs: 20 })))).toMatchObject({
      code: 'DLE_TIMEOUT',
    });
    answer();
    await vi.waitFor(() => expect(node.asked).toContain('release'));
    expect(node.store.snapshots.size).toBe(0);
  });

  it('comes from the requested endpoint', async () => {
    const [leader, second] = await startCluster(2);
    const client = createClient([leader!]);
    for await (const _ of client.dump({ level: 'stale', endpoint: second!.address }));
    expect(second!.requests).toMatchObject([{ op: 'dump', level: 'stale' }]);
    expect(leader!.asked).toEqual([]);
  });

  it('fails if its node has stopped or released the cursor', async () => {
    const node = await startWithPairs(100);
    const other = await startNode({ store: node.store });
    const client = createClient([node, other], {}, { requestTimeoutMs: 300 });
    for (const fail of [() => node.store.snapshots.clear(), () => node.stop()]) {
      const pairs = client.dump({ endpoint: node.address });
      await pairs.next();
      await fail();
      const error = await failureOf(drain(pairs));
      expect(error).toMatchObject({ code: 'DLE_CURSOR_LOST', effect: 'none' });
    }
    expect(other.asked).toEqual([]);
  });

  it('restarts at another node after a failure', async () => {
    const node = await startWithPairs(100);
    const other = await startNode({ store: node.store });
    const client = createClient([node, other]);
    await connectTo(client, [node, other]);
    const pairs = client.dump();
    await pairs.next();
    node.behaviour = () => {
      throw new DleError('DLE_CURSOR_LOST', 'the data is damaged');
    };
    const lost = { code: 'DLE_CURSOR_LOST', message: 'the data is damaged' };
    expect(await failureOf(drain(pairs))).toMatchObject(lost);
    await drain(client.dump());
    expect(other.asked).toContain('dump');
  });

  it('does not repeat the request for a page that the node may have released', async () => {
    const node = await startWithPairs(100);
    const pairs = createClient([node]).dump();
    await pairs.next();
    node.once((_, rpc) => {
      rpc.close();
      return new Promise(() => {});
    });
    expect(await failureOf(drain(pairs))).toMatchObject({ code: 'DLE_CURSOR_LOST' });
    expect(node.asked.slice(0, 2)).toEqual(['dump', 'dump']);
    expect(node.asked.slice(2)).not.toContain('dump');
  });

  it('fails if a page has another index', async () => {
    const node = await startWithPairs(100);
    const pairs = createClient([node]).dump();
    await pairs.next();
    node.once((request) => {
      const { control, raw } = node.store.answer(request);
      return { control: { ...control, index: 99 }, raw: raw! };
    });
    expect(await failureOf(drain(pairs))).toMatchObject({ code: 'DLE_CURSOR_LOST' });
  });

  it('ends when it is aborted', async () => {
    const node = await startWithPairs(100);
    const controller = new AbortController();
    const pairs = createClient([node]).dump({ signal: controller.signal });
    await pairs.next();
    controller.abort();
    expect(await failureOf(drain(pairs))).toMatchObject({ code: 'DLE_ABORTED' });
  });
});

async function drain(pairs: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of pairs);
}
