import { DleError } from '@dle/common';
import { ManualClock } from '@dle/common/testing';
import { readResult } from '@dle/protocol';
import { UNKNOWN_OP } from '@dle/protocol/internal';
import { describe, expect, it } from 'vitest';
import type { Client } from '../../src/index.js';
import { createClient, failureOf, startNode, transfer } from '../support/cluster.js';
import { silence, type TestNode } from '../support/test-node.js';

/** Its time stands still, and its turns are real. */
class StillClock extends ManualClock {
  override defer(callback: () => void): void {
    setImmediate(callback);
  }
}

async function setUp(): Promise<{ node: TestNode; client: Client; clock: StillClock }> {
  const node = await startNode();
  node.store.change({ a: 'A', b: 'B', empty: '', large: new Uint8Array(20_000) });
  const clock = new StillClock();
  return { node, client: createClient([node], { clock }), clock };
}

async function getAll(client: Client, ...keys: string[]): Promise<(string | undefined)[]> {
  const values = await Promise.all(keys.map((key) => client.get(key)));
  return values.map((value) => value?.toString());
}

describe('the gets of one turn', () => {
  it('share a request, and each gets its own value', async () => {
    const { node, client } = await setUp();
    const found = await getAll(client, 'b', 'absent', 'a', 'empty', 'b');
    expect(found).toEqual(['B', undefined, 'A', '', 'B']);
    expect(node.asked).toEqual(['read']);
    const [a, b] = await Promise.all([client.get('a'), client.get('b')]);
    transfer(a!);
    expect(String(b)).toBe('B');
  });

  it('keep their own levels and signals', async () => {
    const { node, client } = await setUp();
    const aborted = failureOf(client.get('a', { signal: AbortSignal.abort() }));
    await Promise.all([client.get('a', { level: 'stale' }), getAll(client, 'a', 'b')]);
    expect(await aborted).toMatchObject({ code: 'DLE_ABORTED' });
    expect(node.requests).toMatchObject([
      { op: 'get', level: 'stale' },
      { op: 'read', level: 'linearizable' },
    ]);
  });

  it('do not fail because one of them is refused', async () => {
    const { node, client } = await setUp();
    node.behaviour = (request) => {
      if (request.op === 'get' && String(request.key) === 'a') return undefined;
      throw new DleError('DLE_FORBIDDEN', 'the role may not read b');
    };
    const [a, b] = await Promise.all([client.get('a'), failureOf(client.get('b'))]);
    expect([String(a), b.code]).toEqual(['A', 'DLE_FORBIDDEN']);
  });

  it('go one by one for a while to a node of the first release', async () => {
    const { node, client, clock } = await setUp();
    node.once(() => {
      throw new DleError('DLE_INVALID_ARGUMENT', `${UNKNOWN_OP}read`);
    });
    for (const _ of [1, 2]) expect(await getAll(client, 'a', 'b')).toEqual(['A', 'B']);
    clock.pass(1_000);
    await getAll(client, 'a', 'b');
    expect(node.asked).toEqual(['read', 'get a', 'get b', 'get a', 'get b', 'read']);
  });

  it('go one by one after large values', async () => {
    const { node, client } = await setUp();
    for (const _ of [1, 2]) await getAll(client, 'large', 'a');
    expect(node.asked).toEqual(['read', 'get large', 'get a']);
  });

  it('do not use an answer with too few entries', async () => {
    const { node, client } = await setUp();
    const entries = [{ value: Buffer.from('B'), revision: 1, ttlMs: undefined }];
    node.once(() => readResult({ index: 1, entries }));
    expect(await getAll(client, 'a', 'b')).toEqual(['A', 'B']);
  });

  it('get no more time when they continue one by one', async () => {
    const { node, client, clock } = await setUp();
    node.behaviour = (request, rpc) => {
      clock.pass(300);
      return silence(request, rpc);
    };
    const failures = ['a', 'b'].map((key) => failureOf(client.get(key, { timeoutMs: 300 })));
    for (const { code } of await Promise.all(failures)) expect(code).toBe('DLE_TIMEOUT');
    expect(node.asked).toEqual(['read']);
  });
});
