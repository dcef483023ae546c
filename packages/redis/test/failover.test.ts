import { DleError } from '@dle/common';
import { expect, test } from 'vitest';
import type { Command } from '../src/index.js';
import { receive, send, startPort, type TestPort, words } from './support.js';

/** Three ports that ask each other. Each has its own keys. */
async function startCluster() {
  const nodes = new Map<number, TestPort>();
  /** Nodes that do not answer, that have no leader, and that answer only messages. */
  const [down, leaderless, old] = [new Set<number>(), new Set<number>(), new Set<number>()];
  const othersOf = (id: number) =>
    [...nodes].filter(([other]) => other !== id && !down.has(other) && !down.has(id));
  const start = async (id: number): Promise<void> => {
    const started: TestPort = await startPort({
      node: id,
      ask: async (question: Command, only?: number) =>
        othersOf(id)
          .filter(([other]) => only === undefined || other === only)
          .map(([other, { port }]) => {
            const isKnown = !old.has(other) || `${question[0]}` === 'publish';
            return isKnown ? port.answer(question) : [];
          }),
      catchUp: async () => {
        if (leaderless.has(id) || down.has(id)) throw new DleError('DLE_UNAVAILABLE', 'no leader');
        return 0;
      },
      endpoints: () => ({
        own: { host: 'host', port: id },
        others: othersOf(id).map(([node]) => ({
          host: 'host',
          port: node,
          node,
        })),
      }),
    });
    Object.defineProperty(started.backend, 'hasLeader', { get: () => !leaderless.has(id) });
    nodes.set(id, started);
  };
  for (const id of [1, 2, 3]) await start(id);
  const call = async (id: number, line: string): Promise<string> =>
    (await send(await nodes.get(id)!.connect(), line))[0]!;
  const listener = await nodes.get(3)!.connect();
  await send(listener, 'SUBSCRIBE +switch-master');
  await send(listener, 'SUBSCRIBE marks');
  /** Returns what a client has heard at node 3 during so many reviews. */
  const review = async (count: number): Promise<string[]> => {
    for (let round = 0; round < count; round++) {
      for (const [id, { port }] of nodes) if (!old.has(id)) await port.reviewNodes();
    }
    nodes.get(3)!.port.answer(words('publish marks end'));
    const heard: string[] = [];
    while (heard.at(-1) !== 'message marks end') {
      heard.push((await receive(listener, 1))[0]!.replace('message +switch-master ', ''));
    }
    return heard.slice(0, -1);
  };
  await review(1);
  return { nodes, down, leaderless, old, start, call, review };
}

const ASK = 'SENTINEL GET-MASTER-ADDR-BY-NAME';

const masterAt = async (call: (id: number, line: string) => Promise<string>, ...ids: number[]) =>
  (await Promise.all(ids.map((id) => call(id, `${ASK} dle`)))).join();

test('if the backend names no master, all ports name the first node that answers', async () => {
  const { down, call, review } = await startCluster();
  expect(await masterAt(call, 3, 2, 1)).toBe('host 1,host 1,host 1');
  await call(3, `${ASK} mine`);
  down.add(2);
  expect(await review(20)).toEqual([]);
  down.clear();
  down.add(1);
  // After a failure, the message comes late.
  const heard: string[] = [];
  const listen = async () => heard.push(...(await review(20)));
  await expect.poll(listen, { timeout: 10_000 }).toBe(2);
  expect(heard).toEqual(['dle host 1 host 2', 'mine host 1 host 2']);
  expect(await masterAt(call, 2, 3)).toBe('host 2,host 2');
  expect(await call(2, 'SENTINEL FAILOVER dle')).toMatch(/^-NOGOODSLAVE/);
});

test('a node without a leader names no master', async () => {
  const { leaderless, call } = await startCluster();
  leaderless.add(2);
  expect(await call(2, `${ASK} dle`)).toBe('*-1');
});

test('clients hear once of the master that the backend names, under all its names', async () => {
  const { nodes, call, review } = await startCluster();
  const name = (node: number) =>
    Object.assign(nodes.get(3)!.backend, {
      master: { node, epoch: node, host: 'host', port: node, names: ['mine'] },
      findMaster: async () => true,
    });
  name(2);
  expect(await masterAt(call, 3)).toBe('host 2');
  name(3);
  expect(await review(20)).toEqual(['mine host 2 host 3', 'dle host 2 host 3']);
});

test('a SCAN goes on after the loss of its node, also at a node that has started since', async () => {
  const { down, old, start, call } = await startCluster();
  const [cursor] = await call(1, 'MSET a 1 b 1 c 1').then(async () =>
    (await call(1, 'SCAN 0 COUNT 2')).split(' '),
  );
  down.add(1);
  await start(3);
  for (const id of [2, 3]) {
    await call(id, 'MSET a 1 b 1 c 1');
    expect(await call(id, `SCAN ${cursor}`)).toBe('0 c');
  }
  old.add(2);
  expect(await call(3, `SCAN ${cursor}`)).toBe('0 a b c');
});

test('a SCAN begins anew with a cursor of Redis, but refuses one of its own that is cut', async () => {
  const { call } = await startCluster();
  await call(1, 'MSET a 1 b 1 c 1');
  for (const cursor of ['77', '3000000000', '18446744073709551615'])
    expect(await call(1, `SCAN ${cursor}`)).toBe('0 a b c');
  const cut = Number.parseInt(await call(1, 'SCAN 0 COUNT 2'), 10) % 2 ** 32;
  expect(await call(1, `SCAN ${cut}`)).toMatch(cut < 2 ** 24 ? '0 a b c' : 'invalid cursor');
});
