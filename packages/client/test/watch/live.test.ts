import { inspect } from 'node:util';
import { DleError } from '@dle/common';
import { describe, expect, it } from 'vitest';
import {
  bytes,
  type Client,
  type Codec,
  json,
  type Live,
  type LiveOptions,
  msgpack,
  utf8,
} from '../../src/index.js';
import { connectTo, createClient, failureOf, startNode, tick } from '../support/cluster.js';
import { eventually } from '../support/coordinating-node.js';
import { silence, type TestNode } from '../support/test-node.js';

interface Started {
  readonly node: TestNode;
  readonly client: Client;
}

async function start(): Promise<Started> {
  const node = await startNode();
  return { node, client: createClient([node]) };
}

function countOf({ requests }: TestNode, op: string): number {
  return requests.filter((one) => one.op === op).length;
}

/** Makes changes that the cluster has forgotten when the client reaches it again. */
async function changeUnseen(node: TestNode, change: () => void): Promise<void> {
  await node.stop();
  change();
  node.store.forget();
  await node.restart();
}

/** Records what the listeners of a map get, in one line for each change. */
function changesOf(live: Live<unknown>): string[] {
  const lines: string[] = [];
  live.onChange((changes) => {
    for (const { type, key, value } of changes) lines.push(`${type} ${key} ${value ?? ''}`.trim());
  });
  return lines;
}

it('a live map is complete when it resolves, and follows all changes', async () => {
  const { client } = await start();
  await client.put('flag/dark', 'true');
  await client.put('other', 'false');
  const flags = await client.live('flag/', json<boolean>());
  expect([flags.size, flags.get('dark'), flags.has('new')]).toEqual([1, true, false]);
  await flags.seen((await client.put('flag/new', 'false')).revision);
  await flags.seen((await client.del('flag/dark')).revision);
  expect([...flags]).toEqual([['new', false]]);
  expect([...flags.keys(), ...flags.values()]).toEqual(['new', false]);
  expect(inspect(flags)).toBe("Map(1) { 'new' => false }");
  const visited: unknown[] = [];
  flags.forEach((value, key, map) => {
    visited.push(value, key, map === flags);
  });
  expect(visited).toEqual([false, 'new', true]);
});

it('a live map without keys is complete, too', async () => {
  const { client } = await start();
  const { revision } = await client.put('other', '1');
  const flags = await client.live('flag/', utf8);
  expect([flags.size, flags.revision]).toEqual([0, revision]);
  await client.put('flag/dark', 'on');
  await flags.seen();
  expect(flags.get('dark')).toBe('on');
});

it('a live map of several pages waits for the last one', async () => {
  const { client, node } = await start();
  node.store.maxPageBytes = 1;
  for (let at = 0; at < 9; at++) await client.put(`k${at}`, `${at}`);
  expect((await client.live('k', utf8)).size).toBe(9);
});

it('readers see all changes of a revision together', async () => {
  const { client, node } = await start();
  const pair = await client.live('', utf8);
  const seen: string[] = [];
  pair.onChange((changes) => seen.push(`${changes.length} ${pair.get('a')} ${pair.get('b')}`));
  for (let at = 1; at <= 3; at++) node.store.change({ a: `${at}`, b: `${at}` });
  await pair.seen();
  expect(seen).toEqual(['2 1 1', '2 2 2', '2 3 3']);
});

it('maps with the same prefix share one watch, and end on their own', async () => {
  const { client, node } = await start();
  await client.put('flag/a', '1');
  const maps = await Promise.all([
    client.live('flag/', json()),
    client.space('flag/', json()).live(),
  ]);
  maps.push(await client.live('flag/', json()));
  await eventually(() => countOf(node, 'watch') > 0);
  expect([countOf(node, 'range'), countOf(node, 'watch')]).toEqual([1, 1]);
  const [first, second] = maps;
  const changes = changesOf(first!);
  await first!.close();
  await first!.close();
  await client.put('flag/a', '2');
  await second!.seen();
  expect([second!.get('a'), changes]).toEqual([2, []]);
  for (const map of maps) await map.close();
  await expect(second!.seen()).rejects.toMatchObject({ code: 'DLE_CLOSED' });
  expect((await client.live('flag/', json())).get('a')).toBe(2);
});

describe('seen', () => {
  it('ends although no key of the map changes', async () => {
    const { client } = await start();
    await client.put('flag/a', '1');
    const flags = await client.live('flag/', utf8);
    const { revision } = await client.put('other', '1');
    await flags.seen();
    expect(flags.revision).toBe(revision);
    await flags.seen(revision);
  });

  it('waits until the watch of the map has reported the write', async () => {
    const { client, node } = await start();
    await client.put('flag/a', '1');
    const release = Promise.withResolvers<void>();
    node.behaviour = (request) => {
      // Only the watch of the map waits for changes.
      if (request.op !== 'watch' || request.waitMs === 0) return undefined;
      return release.promise.then(() => node.store.watch(request));
    };
    const flags = await client.live('flag/', utf8);
    const { revision } = await client.put('flag/a', '2');
    let hasSeen = false;
    const seen = flags.seen(revision).then(() => {
      hasSeen = true;
    });
    await eventually(() => countOf(node, 'watch') === 2);
    await client.get('flag/a');
    expect([hasSeen, flags.get('a')]).toEqual([false, '1']);
    const late = await failureOf(flags.seen(revision, { timeoutMs: 20 }));
    expect([late.code, flags.get('a')]).toEqual(['DLE_TIMEOUT', '1']);
    release.resolve();
    await seen;
    expect(flags.get('a')).toBe('2');
  });

  it('fails in time if the cluster cannot be reached', async () => {
    const { client, node } = await start();
    const flags = await client.live('flag/', utf8);
    await node.stop();
    for (const revision of [undefined, 1_000]) {
      const error = await failureOf(flags.seen(revision, { timeoutMs: 50 }));
      expect(error.code).toBe('DLE_TIMEOUT');
    }
    const signal = AbortSignal.abort();
    expect((await failureOf(flags.seen(1_000, { signal }))).code).toBe('DLE_ABORTED');
    const late = flags.seen(1_000);
    await client.close();
    expect((await failureOf(late)).code).toBe('DLE_CLOSED');
  });

  it('refuses anything but a revision', async () => {
    const { client } = await start();
    const flags = await client.live('flag/', utf8);
    const written = await client.put('flag/a', '1');
    const error = await failureOf(flags.seen(written as unknown as number));
    expect(error.code).toBe('DLE_INVALID_ARGUMENT');
  });
});

describe('after a gap', () => {
  it('a live map keeps its content until it has the new one, and reports the difference', async () => {
    const { client, node } = await start();
    const names = ['changed', 'deleted', 'same'];
    for (const name of names) await client.put(`k/${name}`, JSON.stringify([name]));
    const map = await client.live<string[]>('k/', json());
    const same = map.get('same');
    const changes = changesOf(map);
    await changeUnseen(node, () => {
      node.store.change({ 'k/changed': '["new"]', 'k/deleted': undefined, 'k/added': '["added"]' });
      node.store.maxPageBytes = 1;
    });
    // The last page waits.
    let answer = (): void => {};
    const isAllowed = new Promise<void>((resolve) => {
      answer = resolve;
    });
    node.behaviour = (request) => {
      if (request.op !== 'range' || request.cursor === undefined) return undefined;
      return isAllowed.then(() => node.store.answer(request));
    };
    await eventually(() => countOf(node, 'range') === 3);
    expect([...map.keys()]).toEqual(names);
    answer();
    await eventually(() => changes.length > 0);
    expect(changes).toEqual(['put added added', 'put changed new', 'del deleted']);
    expect([...map.keys()].sort()).toEqual(['added', 'changed', 'same']);
    expect(map.get('same')).toBe(same);
  });

  it('a live map that had no keys gets the new ones', async () => {
    const { client, node } = await start();
    const map = await client.live('k/', utf8);
    const changes = changesOf(map);
    await changeUnseen(node, () => node.store.change({ 'k/a': '1' }));
    await eventually(() => changes.length > 0);
    expect([changes, map.get('a')]).toEqual([['put a 1'], '1']);
  });
});

it('a live map continues after its node was away, and says how old it is', async () => {
  const { client, node } = await start();
  await client.put('k/a', '1');
  const map = await client.live('k/', utf8);
  expect(map.ageMs).toBeLessThan(10_000);
  await node.stop();
  const before = map.ageMs;
  await new Promise((resolve) => setTimeout(resolve, 20));
  expect(map.ageMs).toBeGreaterThan(before);
  expect(map.get('a')).toBe('1');
  node.store.change({ 'k/a': '2' });
  await node.restart();
  await eventually(() => map.get('a') === '2');
});

describe('a value that cannot be decoded', () => {
  const errors: string[] = [];
  const onError: LiveOptions['onError'] = (key, { code }) => errors.push(`${key} ${code}`);

  it('is reported when the other changes of its revision are there', async () => {
    const { client, node } = await start();
    const seen: unknown[] = [];
    const map: Live<unknown> = await client.live('k/', json(), {
      onError: () => seen.push(map.get('b')),
    });
    node.store.change({ 'k/a': '{', 'k/b': '2' });
    await map.seen();
    expect(seen).toEqual([2]);
  });

  it('is left out and reported to each map, and the others are there', async () => {
    const { client, node } = await start();
    node.store.change({ 'k/good': '1', 'k/bad': '{' });
    const map = await client.live('k/', json(), { onError });
    expect([[...map], errors.splice(0)]).toEqual([[['good', 1]], ['bad DLE_FORMAT']]);
    const changes = changesOf(map);
    node.store.change({ 'k/good': '{', 'k/bad': '{{', 'k/new': '2' });
    await map.seen();
    expect([...map]).toEqual([['new', 2]]);
    expect(changes.splice(0)).toEqual(['del good', 'put new 2']);
    expect(errors.splice(0)).toEqual(['good DLE_FORMAT', 'bad DLE_FORMAT']);
    node.store.change({ 'k/good': '3', 'k/bad': undefined });
    await map.seen();
    expect(changes).toEqual(['put good 3']);
    node.store.change({ 'k/good': '{' });
    await map.seen();
    await client.live('k/', json(), { onError });
    expect(errors.splice(0)).toEqual(['good DLE_FORMAT', 'good DLE_FORMAT']);
  });

  it('may have a key that is not UTF-8', async () => {
    const { client } = await start();
    const map = await client.live('k/', json(), { onError });
    const key = Buffer.concat([Buffer.from('k/'), Buffer.of(0xff)]);
    await client.put(key, '1');
    await client.del(key);
    await client.put('k/a', '1');
    await map.seen();
    expect([map.size, errors.splice(0)]).toEqual([1, ['undefined DLE_FORMAT']]);
  });

  it('is a single warning of the process without onError', async () => {
    const warnings: string[] = [];
    const listen = ({ message }: Error): void => void warnings.push(message);
    process.on('warning', listen);
    const { client, node } = await start();
    node.store.change({ 'k/a': '{', 'k/b': '{' });
    await client.live('k/', json());
    await eventually(() => warnings.length > 0);
    await tick();
    process.off('warning', listen);
    expect(warnings).toEqual([expect.stringContaining('the value of "a" cannot be decoded')]);
  });
});

describe('what a reader does to a value has no effect on others:', () => {
  it('plain values are frozen', async () => {
    const { client } = await start();
    await client.put('k/a', '{"list":[{"deep":1}]}');
    const map = await client.live<{ list: { deep: number }[] }>('k/', json());
    const value = map.get('a')!;
    expect(() => value.list.push({ deep: 2 })).toThrow(TypeError);
    expect(() => {
      value.list[0]!.deep = 2;
    }).toThrow(TypeError);
    expect(map.get('a')).toBe(value);
  });

  it.each([
    ['bytes', bytes, (value: Uint8Array) => value.fill(0)],
    ['bytes in an object', msgpack(), ({ raw }: { raw: Uint8Array }) => raw.fill(0)],
    ['a date', msgpack(), ({ date }: { date: Date }) => date.setTime(0)],
    [
      'an object of a class',
      { encode: String, decode: (raw: Uint8Array) => new Set(raw) },
      (set: Set<number>) => set.clear(),
    ],
  ] as [string, Codec<unknown>, (value: unknown) => void][])('%s', async (_, codec, spoil) => {
    const { client } = await start();
    const value = { raw: Uint8Array.of(1, 2), date: new Date(1) };
    await client.put('k/a', codec === bytes ? value.raw : msgpack().encode(value));
    const map = await client.live('k/', codec);
    const before = structuredClone(map.get('a'));
    spoil(map.get('a'));
    expect(map.get('a')).toEqual(before);
  });
});

it('a listener that fails disturbs neither the map nor the other listeners', async () => {
  const { client } = await start();
  const warnings: string[] = [];
  const listen = ({ message }: Error): void => void warnings.push(message);
  process.on('warning', listen);
  const map = await client.live('k/', utf8);
  map.onChange(() => {
    throw new Error('first');
  });
  map.onChange(() => Promise.reject(new Error('second')));
  const changes = changesOf(map);
  const remove = map.onChange(() => changes.push('removed'));
  remove();
  await client.put('k/a', '1');
  await map.seen();
  await eventually(() => warnings.length === 2);
  process.off('warning', listen);
  expect([changes, map.get('a')]).toEqual([['put a 1'], '1']);
});

describe('closing the client', () => {
  it.each(['range', 'watch'])('ends a live map that waits for a %s', async (op) => {
    const unhandled: unknown[] = [];
    const listen = (reason: unknown): void => void unhandled.push(reason);
    const { node } = await start();
    const client = createClient([node]);
    await client.put('k/a', '1');
    node.behaviour = (request, rpc) => (request.op === op ? silence(request, rpc) : undefined);
    process.on('unhandledRejection', listen);
    void client.live('k/', utf8);
    await eventually(() => countOf(node, op) > 0);
    await client.close();
    await tick();
    process.off('unhandledRejection', listen);
    expect(unhandled.filter((one) => !(one instanceof DleError))).toEqual([]);
    expect((await failureOf(client.live('k/', utf8))).code).toBe('DLE_CLOSED');
  });
});

describe('a live map fails to open', () => {
  it('if the cluster cannot be reached, and later succeeds', async () => {
    const { node } = await start();
    const client = createClient([node], {}, { requestTimeoutMs: 1_000 });
    await node.stop();
    expect((await failureOf(client.live('k/', utf8))).code).toBe('DLE_TIMEOUT');
    await node.restart();
    await connectTo(client, [node]);
    expect((await client.live('k/', utf8)).size).toBe(0);
  });

  it('if it is aborted, which does not concern others', async () => {
    const { client, node } = await start();
    const controller = new AbortController();
    node.behaviour = (request, rpc) => (request.op === 'range' ? silence(request, rpc) : undefined);
    const aborted = client.live('k/', utf8, { signal: controller.signal });
    const other = client.live('k/', utf8);
    await eventually(() => countOf(node, 'range') === 1);
    controller.abort();
    expect((await failureOf(aborted)).code).toBe('DLE_ABORTED');
    node.behaviour = () => undefined;
    await node.stop();
    await node.restart();
    expect((await other).size).toBe(0);
  });

  it('with arguments that are wrong', async () => {
    const { client } = await start();
    for (const call of [
      () => client.live(1 as never, utf8),
      () => client.live('k/', undefined as never),
      () => client.live('k/', utf8, { onerror: 1 } as never),
      () => client.live('k/', utf8, { onError: 1 } as never),
      async () => (await client.live('k/', utf8)).onChange(1 as never),
    ]) {
      expect((await failureOf(call())).code).toBe('DLE_INVALID_ARGUMENT');
    }
  });
});

it('a live map reports that it cannot follow, keeps its content, and tries again', async () => {
  const { client, node } = await start();
  await client.put('k/a', '1');
  const errors: unknown[] = [];
  const onError: LiveOptions['onError'] = (key, { code }) => errors.push([key, code]);
  const map = await client.live('k/', utf8, { onError });
  const changes = changesOf(map);
  await client.put('k/a', '2');
  await map.seen();
  node.behaviour = ({ op }) => {
    if (op === 'watch') throw new DleError('DLE_FORBIDDEN', 'the token was revoked');
    return undefined;
  };
  node.store.change({ 'k/b': '' });
  await eventually(() => errors.length > 0);
  expect([errors[0], map.get('a')]).toEqual([[undefined, 'DLE_FORBIDDEN'], '2']);
  node.behaviour = () => undefined;
  node.store.change({ 'k/a': '3' });
  await eventually(() => map.get('a') === '3');
  // It continues where it was, and repeats nothing.
  expect(changes).toEqual(['put a 2', 'put b', 'put a 3']);
  expect(countOf(node, 'range')).toBe(1);
});

it('a map ends with its signal', async () => {
  const { client } = await start();
  const controller = new AbortController();
  const map = await client.live('k/', utf8, { signal: controller.signal });
  controller.abort();
  expect((await failureOf(map.seen())).code).toBe('DLE_CLOSED');
});
