import { rangeResult, readResult } from '@dle/protocol';
import { onVirtualTime } from '@dle/virtual/testing';
import { describe, expect, it } from 'vitest';
import type { Client, KeyEntry, RangeOptions } from '../../src/index.js';
import { createClient, startNode, transfer } from '../support/cluster.js';
import type { TestNode } from '../support/test-node.js';

onVirtualTime();

/** Starts a node with the keys `k00` to `k99`. A page holds about four of them. */
async function startFilled(): Promise<{ node: TestNode; client: Client }> {
  const node = await startNode();
  const client = createClient([node]);
  for (let at = 0; at < 100; at++) await client.put(`k${String(at).padStart(2, '0')}`, `v${at}`);
  node.requests.length = 0;
  node.store.maxPageBytes = 80;
  return { node, client };
}

const lost = expect.objectContaining({ code: 'DLE_CURSOR_LOST', effect: 'none' });

async function collect(entries: AsyncIterable<KeyEntry>): Promise<string[]> {
  const found: string[] = [];
  for await (const { key, value, revision } of entries) found.push(`${key}=${value}@${revision}`);
  return found;
}

describe('a range', () => {
  it('returns all keys of many pages as they were at the start', async () => {
    const { node, client } = await startFilled();
    const found: string[] = [];
    for await (const { key, value, revision, asOf } of client.range({ prefix: 'k' })) {
      if (found.length === 0) await client.put('k50', 'later');
      found.push(`${key}=${value}@${revision}`);
      expect(asOf).toBe(100);
    }
    const expected = Array.from({ length: 100 }, (_, at) => {
      return `k${String(at).padStart(2, '0')}=v${at}@${at + 1}`;
    });
    expect(found).toEqual(expected);
    expect(node.asked.filter((asked) => asked === 'range').length).toBeGreaterThan(10);
    expect(node.store.snapshots.size).toBe(0);
  });

  it('sends its options to the node', async () => {
    const { node, client } = await startFilled();
    const options: RangeOptions = { limit: 2, reverse: true, level: 'stale' };
    expect(await collect(client.range({ gte: 'k10', lt: 'k20' }, options))).toEqual([
      'k19=v19@20',
      'k18=v18@19',
    ]);
    expect(await collect(client.range({ prefix: 'k9' }, { keysOnly: true, limit: 1 }))).toEqual([
      'k90=undefined@91',
    ]);
    expect(node.requests).toMatchObject([
      { op: 'range', level: 'stale', reverse: true, keysOnly: false, limit: 2 },
      { op: 'range', level: 'linearizable', reverse: false, keysOnly: true, limit: 1 },
    ]);
  });

  it('with few keys needs one request', async () => {
    const { node, client } = await startFilled();
    expect(await collect(client.range({ prefix: 'k0' }, { limit: 3 }))).toHaveLength(3);
    expect(await collect(client.range({ prefix: 'none' }))).toEqual([]);
    expect(node.asked).toEqual(['range', 'range']);
  });

  it('refuses invalid arguments without sending a request', async () => {
    const node = await startNode();
    const client = createClient([node]);
    const all = { prefix: '' };
    const wrong: AsyncGenerator<KeyEntry>[] = [
      client.range(null as never),
      client.range('k' as never),
      client.range({ key: 'a', lt: 'b' } as never),
      client.range({ after: 'b' } as never),
      client.range({ prefix: 7 as never }),
      client.range(all, { limit: -1 }),
      client.range(all, { limit: 1.5 }),
      client.range(all, { reversed: true } as never),
      client.range(all, { timeoutMs: 0 }),
      client.range(all, { signal: {} as never }),
      client.range(all, { reverse: 'yes' as never }),
      client.range(all, { keysOnly: 1 as never }),
      client.range(all, { level: 'fresh' as never }),
    ];
    for (const [place, entries] of wrong.entries()) {
      const error = await entries.next().then(
        () => `number ${place} is taken`,
        (thrown: unknown) => thrown,
      );
      expect(error).toMatchObject({ code: 'DLE_INVALID_ARGUMENT' });
    }
  });

  it('releases the cursor if the loop ends early', async () => {
    const { node, client } = await startFilled();
    for await (const _ of client.range({})) break;
    // Requests on one connection arrive in order.
    await client.get('a');
    expect(node.asked).toEqual(['range', 'release', 'get a']);
    expect(node.store.snapshots.size).toBe(0);
  });

  it('fails if its node is lost at any point', async () => {
    for (const seen of [1, 4, 5, 50, 96]) {
      const { node, client } = await startFilled();
      await createClient([await startNode({ store: node.store })]).get('a');
      const entries = client.range({}, { timeoutMs: 200 });
      for (let count = 0; count < seen; count++) await entries.next();
      await node.stop();
      await expect(collect(entries)).rejects.toThrow(lost);
    }
  });

  it('fails if a page has another revision or the cursor is lost', async () => {
    const { node, client } = await startFilled();
    const entries = client.range({});
    await entries.next();
    node.once((request) => {
      const { control, raw } = node.store.answer(request);
      return { control: { ...control, index: 99 }, raw: raw! };
    });
    await expect(collect(entries)).rejects.toThrow(lost);
    const forgotten = client.range({});
    await forgotten.next();
    node.store.snapshots.clear();
    await expect(collect(forgotten)).rejects.toThrow(lost);
  });

  it('ends when it is aborted, also between entries of one page', async () => {
    const { client } = await startFilled();
    const controller = new AbortController();
    const entries = client.range({}, { signal: controller.signal, limit: 3 });
    await entries.next();
    controller.abort(new Error('enough'));
    await expect(entries.next()).rejects.toMatchObject({
      code: 'DLE_ABORTED',
      cause: expect.objectContaining({ message: 'enough' }),
    });
  });

  it('returns values that can be transferred to another thread', async () => {
    const { client } = await startFilled();
    await client.put('k00', Buffer.alloc(60_000, 1));
    const found: number[] = [];
    for await (const { value } of client.range({}, { limit: 5 })) {
      found.push(value!.length);
      transfer(value!);
    }
    expect(found).toEqual([60_000, 2, 2, 2, 2]);
  });

  it('fails with DLE_FORMAT if a page is damaged', async () => {
    const { node, client } = await startFilled();
    node.once(() => rangeResult({ index: 1 }, [new Uint8Array(9)]));
    await expect(client.range({}).next()).rejects.toMatchObject({ code: 'DLE_FORMAT' });
  });
});

describe('getMany', () => {
  it('returns values that can be transferred separately', async () => {
    const node = await startNode();
    const entries = ['one', '', 'two'].map((text, place) => {
      return { value: Buffer.from(text), revision: place + 1, ttlMs: undefined };
    });
    node.behaviour = () => readResult({ index: 7, entries });
    const found = await createClient([node]).getMany(['a', 'b', 'c']);
    const texts = found.map(({ value }) => {
      const text = String(Buffer.from(value!));
      transfer(value!);
      return text;
    });
    expect(texts).toEqual(['one', '', 'two']);
  });

  it('refuses too many keys and too long keys without sending them', async () => {
    const node = await startNode();
    const client = createClient([node]);
    const code = 'DLE_LIMIT';
    await expect(client.getMany(Array(10_001).fill('k'))).rejects.toMatchObject({ code });
    const long = 'k'.repeat(4_000);
    await expect(client.getMany(Array(4_000).fill(long))).rejects.toMatchObject({ code });
    expect(node.connections).toBe(0);
  });
});
