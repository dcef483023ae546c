import { DleError } from '@dle/common';
import { EMPTY_BYTES, PackedEntries } from '@dle/common/internal';
import { type ClientRequest, rangeResult, type WatchRequest, watchResult } from '@dle/protocol';
import { onVirtualTime } from '@dle/virtual/testing';
import { afterEach, describe, expect, it } from 'vitest';
import { Client, utf8, type WatchEvent } from '../../src/index.js';
import { comparedWatch } from '../../src/testing/index.js';
import { eventually, startCoordinating } from '../support/coordinating-node.js';
import { newMachine } from '../support/machine.js';
import { MemoryStore } from '../support/memory-store.js';
import { silence, TestNode } from '../support/test-node.js';

onVirtualTime();

const nodes: TestNode[] = [];
const clients: Client[] = [];

afterEach(async () => {
  for (const client of clients.splice(0)) await client.close();
  for (const node of nodes.splice(0)) await node.stop();
});

function connect(to: readonly TestNode[]): Client {
  const endpoints = to.map(({ address }) => address);
  const client = new Client(newMachine().components, { endpoints });
  clients.push(client);
  return client;
}

/** Starts nodes that share one store. */
async function start(count = 1): Promise<{ client: Client; nodes: readonly TestNode[] }> {
  const store = new MemoryStore();
  const started = await Promise.all(
    Array.from({ length: count }, (_, at) => TestNode.start({ node: at + 1, store })),
  );
  const members = started.map(({ node, address }) => ({ id: node, instance: '', address }));
  for (const node of started) node.statusOverrides = { members, leader: 1 };
  nodes.push(...started);
  return { client: connect(started), nodes: started };
}

/** Writes `count` revisions of a key. */
async function write(client: Client, count: number, key = 'key'): Promise<void> {
  for (let at = 0; at < count; at++) await client.put(key, `${at}`);
}

function questionsOf({ requests }: TestNode): number[] {
  return requests.filter((one): one is WatchRequest => one.op === 'watch').map((one) => one.after);
}

/** Returns the revisions of the next events, and ends the watch. */
async function revisions(events: ReturnType<Client['watch']>, count: number): Promise<number[]> {
  const taken: number[] = [];
  while (taken.length < count) taken.push((await events.next()).value!.revision);
  await events.return();
  return taken;
}

const gone = (): never => {
  throw new DleError('DLE_HISTORY_GONE', 'forgotten');
};

it('a watch returns all changes if the connection is lost before the first one', async () => {
  const { client, nodes } = await start();
  const [node] = nodes;
  await write(client, 9);
  node!.behaviour = (request, rpc) => {
    if (request.op !== 'watch' || questionsOf(node!).length > 1) return undefined;
    rpc.close();
    return silence(request, rpc);
  };
  expect(await revisions(comparedWatch(client, {}, { after: 7 }), 2)).toEqual([8, 9]);
  expect(questionsOf(node!)).toEqual([7, 7]);
});

it('each request of a watch continues after the last answer', async () => {
  const { client, nodes } = await start();
  const [node] = nodes;
  await write(client, 2);
  await write(client, 5, 'other');
  const events = comparedWatch(client, { key: 'key' }, { after: 0 });
  expect([(await events.next()).value!.revision, (await events.next()).value!.revision]).toEqual([
    1, 2,
  ]);
  const third = events.next();
  await write(client, 1);
  expect((await third).value!.revision).toBe(8);
  await events.return();
  expect(questionsOf(node!)).toEqual([0, 7]);
});

it.each([
  ['has forgotten the changes', 'DLE_HISTORY_GONE'],
  ['has too many watches', 'DLE_LIMIT'],
] as const)('another member is asked where the leader %s', async (_, code) => {
  const { client, nodes } = await start(3);
  await write(client, 5);
  const refuse: TestNode['behaviour'] = ({ op }) => {
    if (op !== 'watch') return undefined;
    throw new DleError(code, 'not here');
  };
  for (const node of nodes.slice(0, 2)) node.behaviour = refuse;
  expect(await revisions(comparedWatch(client, {}, { after: 4 }), 1)).toEqual([5]);
  nodes[2]!.behaviour = refuse;
  await expect(client.watch({}, { after: 4 }).next()).rejects.toMatchObject({ code });
});

it('a running watch waits for room at a full node', async () => {
  const { client, nodes } = await start();
  await write(client, 1);
  const events = client.watch({}, { after: 0 });
  await events.next();
  await write(client, 1);
  // The poll, the question to all members, and the poll above the limit.
  let refusals = 3;
  nodes[0]!.behaviour = ({ op }) => {
    if (op !== 'watch' || refusals-- <= 0) return undefined;
    throw new DleError('DLE_LIMIT', 'no room');
  };
  expect(await revisions(events, 1)).toEqual([2]);
});

it('a client with many watches does not move them all to the leader', async () => {
  const { nodes } = await start(2);
  const [follower, leader] = nodes as [TestNode, TestNode];
  const answer = watchResult({ through: 1, changes: [], leader: leader.address });
  follower.behaviour = (request, rpc) =>
    request.op === 'watch' && request.after === 0 ? answer : silence(request, rpc);
  const client = connect([follower]);
  for (let at = 0; at < 1_000; at++) void client.watch({}, { after: 0 }).next();
  await eventually(() => questionsOf(follower).length + questionsOf(leader).length === 2_000);
  expect(questionsOf(leader)).toEqual([]);
});

it('a watch returns the state again only if changes are lost', async () => {
  const { client, nodes } = await start();
  const [node] = nodes;
  await client.put('a', '1');
  node!.behaviour = ({ op }) => {
    if (op !== 'watch') return undefined;
    const asked = questionsOf(node!).length;
    return asked === 2 || asked === 3 ? gone() : undefined;
  };
  const events = comparedWatch(client, {}, { after: 0, initial: true });
  const taken: WatchEvent[] = [(await events.next()).value!];
  await client.put('b', '2');
  taken.push((await events.next()).value!);
  await client.put('c', '3');
  taken.push((await events.next()).value!);
  await events.return();
  expect(taken.map(({ reset, revision }) => [reset, revision])).toEqual([
    [false, 1],
    [true, 2],
    [false, 3],
  ]);
  expect(taken[1]!.changes.map(({ key, value }) => `${key}=${value}`)).toEqual(['a=1', 'b=2']);
});

it('a watch reads the state from the start if its node is lost', async () => {
  const { client, nodes } = await start();
  const [node] = nodes;
  node!.store.maxPageBytes = 1;
  await client.put('a', '1');
  await client.put('b', '2');
  let lost = 0;
  node!.behaviour = (request) => {
    if (request.op === 'range' && request.cursor !== undefined && lost++ === 0) {
      throw new DleError('DLE_CURSOR_LOST', 'gone');
    }
    return undefined;
  };
  const events = comparedWatch(client, {}, { initial: true });
  const { changes, reset } = (await events.next()).value!;
  await events.return();
  expect(reset).toBe(true);
  expect(changes.map(({ key }) => `${key}`)).toEqual(['a', 'b']);
});

it('the first state of an empty range has no keys', async () => {
  const { client } = await start();
  const { revision } = await client.put('other', '');
  const events = comparedWatch(client, { prefix: 'none/' }, { initial: true });
  expect((await events.next()).value).toEqual({ revision, reset: true, changes: [] });
  await events.return();
});

describe('a watch with `until`', () => {
  async function eventsOf(events: AsyncIterable<WatchEvent>): Promise<string[]> {
    return Array.fromAsync(events, ({ revision, changes }) => `${revision}:${changes.length}`);
  }

  it('ends at this revision, even if the last changes are those of other keys', async () => {
    const { client, nodes } = await start();
    await write(client, 2);
    await write(client, 3, 'other');
    const range = { key: 'key' };
    expect(await eventsOf(client.watch(range, { after: 0, until: 4 }))).toEqual([
      '1:1',
      '2:1',
      '5:0',
    ]);
    expect(await eventsOf(client.watch(range, { after: 5, until: 5 }))).toEqual([]);
    expect(questionsOf(nodes[0]!)).toEqual([0]);
  });

  it('waits for a revision that the cluster does not have yet', async () => {
    const { client, nodes } = await start();
    const events = eventsOf(client.watch({}, { after: 0, until: 2 }));
    await eventually(() => questionsOf(nodes[0]!).length > 1);
    await write(client, 1);
    await eventually(() => questionsOf(nodes[0]!).length > 2);
    await write(client, 1);
    expect(await events).toEqual(['1:1', '2:1', '2:0']);
  });

  it('refuses anything but a revision', async () => {
    const { client } = await start();
    const call = (): unknown => client.watch({}, { until: '1' as unknown as number });
    expect(call).toThrow(expect.objectContaining({ code: 'DLE_INVALID_ARGUMENT' }));
  });
});

it('a watch refuses a state that is too large for one event', async () => {
  const { client, nodes } = await start();
  const entries = new PackedEntries();
  entries.push({ key: Buffer.from('key'), value: new Uint8Array(4_000_000), index: 1 });
  const parts = entries.pages.map(({ bytes }) => bytes);
  nodes[0]!.behaviour = ({ op }: ClientRequest) => {
    return op === 'range' ? rangeResult({ cursor: 'next', index: 1 }, parts) : undefined;
  };
  const events = client.watch({}, { initial: true });
  await expect(events.next()).rejects.toMatchObject({ code: 'DLE_LIMIT' });
});

it('an invalid answer ends a watch', async () => {
  const { client, nodes } = await start();
  for (const answer of [
    { control: {}, raw: EMPTY_BYTES },
    { control: { through: 5 }, raw: Uint8Array.of(1, 2, 3) },
  ]) {
    nodes[0]!.behaviour = ({ op }) => (op === 'watch' ? answer : undefined);
    const event = client.watch({}, { after: 1 }).next();
    await expect(event).rejects.toMatchObject({ code: 'DLE_FORMAT' });
  }
});

it('a loop that was left soon does not occupy a node for long', async () => {
  const { client, nodes } = await start();
  const [node] = nodes;
  const events = client.watch({ key: 'none' }, { after: 0 });
  const event = events.next();
  const { waitMs } = await eventually(() =>
    node!.requests.find((one): one is WatchRequest => one.op === 'watch'),
  );
  await events.return();
  expect((await event).done).toBe(true);
  expect(waitMs).toBeLessThanOrEqual(1_000);
});

describe('a watch that has to ask again where it starts', () => {
  it('returns the writes that the application began after its loop', async () => {
    const { client, nodes } = await start();
    const [node] = nodes;
    await write(client, 3);
    node!.once((request, rpc) => {
      rpc.close();
      return silence(request, rpc);
    });
    const events = comparedWatch(client, {}, { since: 3 });
    const event = events.next();
    await client.put('key', 'first');
    await client.put('key', 'second');
    expect((await event).value!.changes.map(({ value }) => `${value}`)).toEqual(['first']);
    await events.return();
    expect(node!.requests.slice(3, 6).map(({ op }) => op)).toEqual(['read', 'read', 'put']);
  });

  it('delays every kind of write that begins after its loop, and no others', async () => {
    const { node, client, usual } = await startCoordinating();
    const session = await client.session();
    const held = await client.lock('held', { session });
    let answer = (): void => {};
    const isAnswered = new Promise<void>((resolve) => {
      answer = resolve;
    });
    node.behaviour = (request, rpc) => {
      if (request.op !== 'read') return usual(request, rpc);
      return isAnswered.then(() => node.store.answer(request));
    };
    const events = client.watch({ key: 'a' });
    const event = events.next();
    await eventually(() => node.requests.some(({ op }) => op === 'read'));
    const before = node.requests.length;
    const writes = [
      client.put('a', '1'),
      client.del('b'),
      client.increment('n'),
      client.campaign('c', 'me', { session }),
      held.release(),
    ];
    await client.get('a');
    expect(node.requests.slice(before).map(({ op }) => op)).toEqual(['get']);
    answer();
    await Promise.all(writes);
    expect((await event).value!.changes.map(({ value }) => `${value}`)).toEqual(['1']);
    await events.return();
  });

  it('does not keep a write beyond its timeout, and the write has no effect', async () => {
    const { client, nodes } = await start();
    const [node] = nodes;
    node!.behaviour = (request, rpc) => (request.op === 'read' ? silence(request, rpc) : undefined);
    const events = client.watch({});
    const event = events.next();
    const late = client.put('key', 'late', { timeoutMs: 50 });
    await expect(late).rejects.toMatchObject({ code: 'DLE_TIMEOUT', effect: 'none' });
    const next = client.put('key', 'next');
    await events.return();
    expect((await event).done).toBe(true);
    await next;
    expect(node!.requests.filter(({ op }) => op === 'put')).toHaveLength(1);
  });
});

describe('closing the client', () => {
  const loops: [string, (client: Client) => AsyncIterable<unknown>][] = [
    ['a watch', (client) => client.watch({})],
    ['a watch that reads the state', (client) => client.watch({}, { initial: true })],
    ['a watch of a space', (client) => client.space('a', utf8).watch()],
  ];

  it.each(loops)('ends the loop of %s without an error', async (_, loopOf) => {
    const { client, nodes } = await start();
    const [node] = nodes;
    // Closes while the watch asks for its start, and while it waits for a change.
    for (const asks of [['read', 'range'], ['watch']]) {
      const own = connect([node!]);
      node!.behaviour = (request, rpc) =>
        asks.includes(request.op) ? silence(request, rpc) : undefined;
      const ended = (async () => {
        for await (const _event of loopOf(own));
      })();
      const count = node!.requests.length;
      await eventually(() => node!.requests.slice(count).some(({ op }) => asks.includes(op)));
      await own.close();
      await ended;
    }
    await client.close();
    const late = (async () => {
      for await (const _event of loopOf(client));
    })();
    await expect(late).rejects.toMatchObject({ code: 'DLE_CLOSED' });
  });

  it('fails a range and a dump, so that an incomplete result is noticed', async () => {
    const { client, nodes } = await start();
    nodes[0]!.store.maxPageBytes = 1;
    await client.put('a', '1');
    await client.put('b', '2');
    for (const read of [(one: Client) => one.range({}), (one: Client) => one.dump()]) {
      const own = connect(nodes);
      const pairs = read(own);
      await pairs.next();
      await own.close();
      await expect(pairs.next()).rejects.toMatchObject({ code: 'DLE_CLOSED' });
    }
  });
});
