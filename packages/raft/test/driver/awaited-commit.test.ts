import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Message } from '../../src/index.js';
import { TestCluster, type TestNode } from './test-cluster.js';

/** No heartbeat falls into a test. */
const CONFIG = { heartbeatIntervalMs: 250, spareIntervalMs: 10 };
const SOON_MS = 15;
let cluster: TestCluster;
let leader: TestNode;
let followers: TestNode[];
let sent: Message[];

beforeEach(async () => {
  cluster = await TestCluster.start(CONFIG);
  leader = await cluster.settledLeader();
  followers = cluster.followers(leader);
  sent = [];
  cluster.loses = (message) => sent.push(message) < 0;
  while (!sent.some(({ type }) => type === 'heartbeat')) await cluster.clock.run(1);
  await cluster.clock.run(SOON_MS);
  sent.length = 0;
});

afterEach(() => cluster.stop());

const announcements = () =>
  sent.filter((one) => one.type === 'appendRequest' && one.lastIndex === one.previousIndex);

it.each([0, 1])('tells only the follower that awaits a commit, and once (%i)', async (at) => {
  followers[at]!.isAwaited = true;
  await cluster.answered(leader.put('key', 'value'));
  await cluster.clock.run(SOON_MS);
  expect([at, 1 - at].map((one) => followers[one]!.get('key'))).toEqual(['value', undefined]);
  await cluster.clock.run(100);
  expect(announcements().map(({ to }) => to)).toEqual([followers[at]!.id]);
});

it('tells a follower whose acknowledgement comes after the commit, if a read waits there', async () => {
  const slow = followers[0]!;
  const held: Message[] = [];
  // The answer to the heartbeat of the read often comes after the acknowledgement, to no effect.
  cluster.loses = (message) =>
    (message.type === 'heartbeatResponse' && message.from === slow.id) ||
    (message.type === 'appendRequest' && message.to === slow.id && held.push(message) > 0);
  const index = await cluster.answered(leader.put('key', 'value'));
  let seen: string | undefined;
  void slow.readIndex('follower').then(() => {
    seen = slow.get('key');
  });
  await cluster.clock.run(SOON_MS);
  expect(seen).toBeUndefined();
  cluster.loses = () => false;
  cluster.deliver(held[0]!, await leader.log.read(index as number, index as number));
  await cluster.clock.run(SOON_MS);
  expect(seen).toBe('value');
});

it('tells a follower of a commit that the flush of the leader completes', async () => {
  const [near, far] = followers as [TestNode, TestNode];
  near.isAwaited = true;
  cluster.cut.add(far.id);
  leader.flushDelayMs = 2 * SOON_MS;
  await cluster.answered(leader.put('key', 'value'));
  await cluster.clock.run(SOON_MS);
  expect(near.get('key')).toBe('value');
});

it('a new leader tells a follower that has waited since the former one', async () => {
  const [next, waiting] = followers as [TestNode, TestNode];
  waiting.isAwaited = true;
  await cluster.answered(leader.transfer(next.id));
  await cluster.answered(next.put('key', 'value'));
  await cluster.clock.run(SOON_MS);
  expect([waiting.get('key'), leader.get('key')]).toEqual(['value', undefined]);
});

it('costs no message while a client writes in a loop', async () => {
  for (const follower of followers) follower.isAwaited = true;
  for (let done = 0; done < 30; done++) {
    // The clock stands still during a write, so each is committed before the next millisecond.
    await leader.put('key', `${done}`);
    cluster.clock.pass(1);
  }
  expect(announcements()).toEqual([]);
  await cluster.clock.run(SOON_MS);
  expect(followers.map((one) => one.get('key'))).toEqual(['29', '29']);
});
