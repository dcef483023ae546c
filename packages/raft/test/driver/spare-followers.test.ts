import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Message } from '../../src/index.js';
import { TestCluster, type TestNode } from './test-cluster.js';

const INTERVAL_MS = 10;
let cluster: TestCluster;
let leader: TestNode;
let sent: Message[];

beforeEach(async () => {
  cluster = await TestCluster.start({ spareIntervalMs: INTERVAL_MS });
  leader = await cluster.settledLeader();
  sent = [];
  cluster.loses = (message) => sent.push(message) < 0;
});

afterEach(() => cluster.stop());

/** Returns how many milliseconds a call takes. */
async function timeOf(call: Promise<unknown>): Promise<number> {
  const began = cluster.clock.now();
  let ms: number | undefined;
  void call.then(() => {
    ms = cluster.clock.now() - began;
  });
  while (ms === undefined) await cluster.clock.run(1);
  return ms;
}

/** Makes calls one after the other, and returns the followers with the busier one first. */
async function load(type: Message['type'], call: () => Promise<unknown>) {
  for (let done = 0; done < 100; done++) await timeOf(call());
  const counted = cluster.followers(leader).map((node) => ({
    node,
    count: sent.filter((message) => message.type === type && message.to === node.id).length,
  }));
  const [needed, spare] = counted.sort((one, other) => other.count - one.count);
  return { needed: needed!, spare: spare! };
}

let puts = 0;
const put = () => leader.put('k', `${++puts}`);
const KINDS = [
  ['appendRequest', put],
  ['heartbeat', () => leader.readIndex()],
] as const;

it.each(KINDS)('sends a spare follower few of its %ss', async (type, call) => {
  const { needed, spare } = await load(type, call);
  expect(needed.count).toBeGreaterThan(90);
  expect(spare.count).toBeLessThan(35);
});

it('gives a spare follower the last write, although no other follows', async () => {
  const { spare } = await load('appendRequest', put);
  await cluster.clock.run(INTERVAL_MS);
  expect(spare.node.store.log.lastIndex).toBe(leader.store.log.lastIndex);
});

it.each(KINDS)('turns to the spare if the other follower is lost (%s)', async (type, call) => {
  const usualMs = await timeOf(call());
  const { needed } = await load(type, call);
  cluster.cut.add(needed.node.id);
  expect(await timeOf(call())).toBeLessThanOrEqual(usualMs + INTERVAL_MS);
  for (let done = 0; done < 20; done++) expect(await timeOf(call())).toBeLessThanOrEqual(usualMs);
});

it('lets no read at the spare follower wait for the interval', async () => {
  const { spare } = await load('appendRequest', put);
  for (let done = 0; done < 10; done++) {
    await timeOf(put());
    expect(await timeOf(spare.node.readIndex('follower'))).toBeLessThan(3);
    expect(spare.node.get('k')).toBe(`${puts}`);
  }
});
