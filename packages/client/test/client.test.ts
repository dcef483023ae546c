import { DleError, MAX_KEY_BYTES, MAX_VALUE_BYTES } from '@dle/common';
import { putResult } from '@dle/protocol';
import { describe, expect, it } from 'vitest';
import { type CallOptions, Client } from '../src/index.js';
import {
  connectTo,
  createClient,
  deadAddress,
  failureOf,
  put,
  startCluster,
  startNode,
  tick,
  transfer,
} from './support/cluster.js';
import { silence } from './support/test-node.js';

describe('Client', () => {
  it('puts, gets and deletes any bytes', async () => {
    const client = createClient([await startNode()]);
    const everyByte = Uint8Array.from({ length: 256 }, (_, byte) => byte);
    expect(await client.put('Zürich', everyByte)).toEqual({ revision: 1, index: 1 });
    expect(new Uint8Array((await client.get(Buffer.from('Zürich')))!)).toEqual(everyByte);
    await client.put(everyByte, 'text');
    expect(await new Response(await client.get(everyByte)).text()).toBe('text');
    await client.put('', '');
    expect(await client.get('')).toHaveLength(0);
    expect(await client.del('Zürich')).toEqual({ revision: 4, index: 4, existed: true });
    expect(await client.del('Zürich')).toEqual({ revision: 5, index: 5, existed: false });
    expect(await client.get('Zürich')).toBeUndefined();
  });

  it('refuses keys and values over the limits, and invalid strings, without sending them', async () => {
    const node = await startNode();
    const client = createClient([node]);
    const longKey = 'k'.repeat(MAX_KEY_BYTES + 1);
    const large = new Uint8Array(MAX_VALUE_BYTES + 1);
    expect(await failureOf(client.put(longKey, ''))).toMatchObject({ code: 'DLE_KEY_TOO_LARGE' });
    expect(await failureOf(client.get(longKey))).toMatchObject({ code: 'DLE_KEY_TOO_LARGE' });
    expect(await failureOf(client.put('', large))).toMatchObject({ code: 'DLE_VALUE_TOO_LARGE' });
    for (const bad of ['\ud800', 7 as never]) {
      expect(await failureOf(client.put(bad, ''))).toMatchObject({ code: 'DLE_INVALID_ARGUMENT' });
    }
    expect(node.connections).toBe(0);
  });

  it('can be created with options only', async () => {
    const { address } = await startNode();
    for (const client of [
      new Client({ endpoints: [address] }),
      new Client(null as never, { endpoints: [address] }),
    ]) {
      await client.put('a', 'v', null as never);
      await client.close();
    }
    expect(() => new Client(undefined as never)).toThrow(/endpoints must be/);
    expect(() => new Client({} as never)).toThrow(/endpoints must be/);
  });

  it('names unknown options in the error', async () => {
    const endpoints = ['host:1'];
    expect(() => new Client({ endpoints, requestTimeout: 1 } as never)).toThrow(/"requestTimeout"/);
    expect(() => new Client({}, { endpoints, timeoutMs: 1 } as never)).toThrow(/"timeoutMs"/);
    const client = createClient([await startNode()]);
    const wrong = { timeout: 1 } as never;
    const calls = [
      client.put('a', '', wrong),
      client.del('a', wrong),
      client.get('a', wrong),
      client.get('a', { endpoint: 'host:1' } as never),
      client.status(undefined, wrong),
      client.addMember(2, 'host:1', wrong),
      client.replaceMember(2, 3, 'host:1', wrong),
      client.transferLeadership(1, wrong),
      client.dump(wrong).next(),
    ];
    for (const error of await Promise.all(calls.map(failureOf))) {
      expect(error).toMatchObject({ code: 'DLE_INVALID_ARGUMENT', effect: 'none' });
      expect(error.message).toMatch(/there is no option "(timeout|endpoint)"/);
    }
  });

  it('refuses invalid options', () => {
    for (const endpoints of [[], ['nowhere'], ['host:0'], Array(65).fill('host:1')]) {
      expect(() => new Client({}, { endpoints })).toThrow(DleError);
    }
    for (const requestTimeoutMs of [0, -1, Number.NaN, 2 ** 31]) {
      expect(() => new Client({}, { endpoints: ['host:1'], requestTimeoutMs })).toThrow(/timeout/);
    }
  });

  it('sends the puts of one turn in one request, and returns an index for each', async () => {
    const node = await startNode();
    const client = createClient([node]);
    await connectTo(client, [node]);
    const keys = Array.from({ length: 100 }, (_, number) => `key ${number}`);
    const results = await Promise.all(keys.map((key) => put(client, key)));
    expect(results).toEqual(keys.map((_, number) => ({ revision: number + 1, index: number + 1 })));
    expect(node.requests).toHaveLength(1);
    expect(node.asked).toEqual(keys.map((key) => `put ${key}`));
  });

  it('separates puts with different options, large puts and deletes', async () => {
    const node = await startNode();
    const client = createClient([node]);
    await connectTo(client, [node]);
    const { signal } = new AbortController();
    const large = new Uint8Array(20_000);
    await Promise.all([
      put(client, 'a'),
      put(client, 'b', { timeoutMs: 9_000 }),
      put(client, 'c', { timeoutMs: 9_000, signal }),
      client.put('d', large),
      put(client, 'e'),
      client.del('e'),
      put(client, 'f'),
    ]);
    expect(node.requests).toHaveLength(7);
    expect(node.asked).toEqual(['put a', 'put b', 'put c', 'put d', 'put e', 'del e', 'put f']);
    expect(await client.get('d')).toHaveLength(large.length);
  });

  it('aborts one put without affecting the others of the same turn', async () => {
    const node = await startNode();
    const client = createClient([node]);
    await connectTo(client, [node]);
    node.behaviour = (request) =>
      request.op === 'put' && request.puts.count === 1 ? new Promise(() => {}) : undefined;
    const controller = new AbortController();
    const others = [put(client, 'a'), put(client, 'b')];
    const given = failureOf(put(client, 'c', { signal: controller.signal }));
    await Promise.all(others);
    controller.abort();
    expect(await given).toMatchObject({ code: 'DLE_ABORTED', effect: 'unknown' });
  });

  it('refuses an invalid signal without affecting other calls', async () => {
    const client = createClient([await startNode()]);
    for (const signal of [new AbortController(), null]) {
      const options = { signal } as unknown as CallOptions;
      const [wrong, right] = [client.put('a', '1', options), client.put('b', '2')];
      expect(await failureOf(wrong)).toMatchObject({ code: 'DLE_INVALID_ARGUMENT' });
      await right;
      expect(await failureOf(client.get('b', options))).toMatchObject({
        code: 'DLE_INVALID_ARGUMENT',
      });
    }
  });

  it('sends a thousand requests with one signal over one connection', async () => {
    const warnings: Error[] = [];
    const onWarning = (warning: Error) => warnings.push(warning);
    process.on('warning', onWarning);
    const node = await startNode();
    const client = createClient([node]);
    const { signal } = new AbortController();
    const keys = Array.from({ length: 1_000 }, (_, number) => `key ${number}`);
    await Promise.all(keys.map((key) => put(client, key, { signal })));
    process.off('warning', onWarning);
    expect(warnings).toEqual([]);
    expect(node.store.pairs.size).toBe(1_000);
    expect(node.connections).toBe(1);
  });

  it('rejects pending and later calls when it is closed at once', async () => {
    const node = await startNode();
    node.behaviour = silence;
    const client = createClient([node]);
    const waiting = createClient([await deadAddress()], {}, { requestTimeoutMs: 1_000_000 });
    const sent = failureOf(client.put('a', ''));
    const unsent = failureOf(waiting.put('a', ''));
    while (node.requests.length === 0) await tick();
    await Promise.all([client, waiting].map((one) => one.close({ timeoutMs: 0 })));
    expect(await sent).toMatchObject({ code: 'DLE_OUTCOME_UNKNOWN', effect: 'unknown' });
    expect(await unsent).toMatchObject({ code: 'DLE_CLOSED', effect: 'none' });
    expect(await failureOf(client.get('a'))).toMatchObject({ code: 'DLE_CLOSED' });
  });
});

describe('values', () => {
  it.each([0, 20, 500, 20_000, 100_000])(
    'of %i bytes survive when another value is transferred to a thread',
    async (length) => {
      const node = await startNode();
      const client = createClient([node]);
      await Promise.all(
        ['a', 'b', 'c', 'd'].map((key) => client.put(key, Buffer.alloc(length, key))),
      );
      const values = await Promise.all(['a', 'b', 'c', 'd'].map((key) => client.get(key)));
      transfer(values[1]!);
      for (const at of [0, 2, 3])
        expect(Buffer.alloc(length, 'abcd'[at]).equals(values[at]!)).toBe(true);
      await client.put('e', values[0]!);
      expect(await client.get('b')).toHaveLength(length);
    },
  );
});

describe('status', () => {
  it('comes from the requested node, even if it is not an endpoint', async () => {
    const [leader, second] = await startCluster(2);
    const client = createClient([leader!]);
    expect(await client.status()).toEqual(leader!.status());
    expect(await client.status(leader!.address)).toEqual(leader!.status());
    expect(await client.status(second!.address)).toEqual(second!.status());
  });

  it('fails for a stopped node although other nodes are running', async () => {
    const dead = await deadAddress();
    const client = createClient([await startNode(), dead]);
    const error = await failureOf(client.status(dead, { timeoutMs: 100 }));
    expect(error.code).toBe('DLE_TIMEOUT');
    expect(error.message).toMatch(new RegExp(`${dead} \\(.*connection refused`));
  });

  it('returns pairs that do not keep their page in memory', async () => {
    const client = createClient([await startNode()]);
    for (let key = 0; key < 50; key++) await client.put(`key ${key}`, 'x'.repeat(500));
    for await (const { key, value } of client.dump()) {
      expect(key.buffer.byteLength + value.buffer.byteLength).toBeLessThan(10_000);
    }
  });

  it('fails with DLE_FORMAT if it is invalid', async () => {
    const node = await startNode();
    node.statusOverrides = { term: -1 };
    expect(await failureOf(createClient([node]).status())).toMatchObject({ code: 'DLE_FORMAT' });
  });
});

describe('invalid answers', () => {
  it('to a read is an error and not a value', async () => {
    const node = await startNode();
    node.behaviour = () => putResult({ index: 1 });
    expect(await failureOf(createClient([node]).get('a'))).toMatchObject({ code: 'DLE_FORMAT' });
  });
});
