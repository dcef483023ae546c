import { type Clock, systemClock } from '@dle/common';
import { expect, it, onTestFinished } from 'vitest';
import { Client } from '../../src/index.js';
import { CallQueue, type QueuedCall } from '../../src/transport/call-queue.js';
import { silence, TestNode } from '../support/test-node.js';

const MAX_OPERATIONS = 4_096;

/**
 * Creates a queue with a clock that only `pass` advances, and records the started and the expired
 * calls.
 */
function createQueue() {
  let now = 0;
  let due = (): void => {};
  const setTimer: Clock['setTimer'] = (callback) => {
    due = callback;
    return () => {};
  };
  const queue = new CallQueue({ clock: { ...systemClock, now: () => now, setTimer } });
  const started: QueuedCall[] = [];
  const expired: QueuedCall[] = [];
  const add = (bytes = 1, timeoutMs = 1_000, signal?: AbortSignal, operations = 1): QueuedCall => {
    const call: QueuedCall = {
      operations,
      bytes,
      timeoutMs,
      signal,
      queuedAt: 0,
      run: () => void started.push(call),
      expire: () => void expired.push(call),
    };
    if (queue.tryStart(call)) started.push(call);
    return call;
  };
  const pass = (ms: number): void => {
    now += ms;
    due();
  };
  const end = (isAnswered: boolean): void => queue.finish(started.shift()!, isAnswered);
  return { queue, started, expired, add, pass, end };
}

it('the queue starts calls in order and limits their number', () => {
  const { started, add, end } = createQueue();
  const calls = Array.from({ length: 10_000 }, () => add());
  for (const call of calls) {
    expect(started.length).toBeLessThanOrEqual(MAX_OPERATIONS);
    expect(started[0]).toBe(call);
    end(true);
  }
  expect(started).toEqual([]);
});

it('the queue limits the total size, and starts a call above the limit alone', () => {
  const { started, add, end } = createQueue();
  for (const megabytes of [8, 7, 8, 20, 1]) add(megabytes * 1024 * 1024);
  const sizes = [];
  for (; started.length > 0; end(true)) sizes.push(started.length);
  expect(sizes).toEqual([2, 2, 1, 1, 1]);
});

it('a group of puts counts each put', () => {
  const { started, add } = createQueue();
  for (let group = 0; group < 100; group++) add(16_384, 1_000, undefined, 1_000);
  expect(started).toHaveLength(4);
});

it('a queued call does not time out while other calls are answered', () => {
  const { started, expired, add, pass, end } = createQueue();
  for (let call = 0; call < MAX_OPERATIONS + 100; call++) add();
  for (let second = 0; second < 50; second++) {
    for (let look = 0; look < 9; look++) pass(100);
    end(true);
  }
  expect(expired).toEqual([]);
  for (let look = 0; look < 9; look++) pass(100);
  expect(expired).toEqual([]);
  pass(100);
  expect(expired).toHaveLength(50);
  expect(started).toHaveLength(MAX_OPERATIONS);
});

it('time in which the process was busy does not count towards a timeout', () => {
  const { expired, add, pass } = createQueue();
  for (let call = 0; call <= MAX_OPERATIONS; call++) add();
  pass(60_000);
  expect(expired).toEqual([]);
});

it('an aborted call leaves the queue', () => {
  const { expired, add, pass } = createQueue();
  for (let call = 0; call < MAX_OPERATIONS; call++) add();
  const controller = new AbortController();
  const [given] = [add(1, 1_000, controller.signal), add()];
  controller.abort();
  pass(100);
  expect(expired).toEqual([given]);
});

it('closing a client rejects queued calls, and status requests skip the queue', async () => {
  const node = await TestNode.start();
  onTestFinished(() => node.stop());
  const client = new Client({ endpoints: [node.address] });
  node.behaviour = silence;
  const gets = Array.from({ length: 6_000 }, () => client.get('a'));
  const ended = Promise.allSettled(gets);
  expect(await client.status()).toMatchObject({ node: 1 });
  await client.close();
  for (const result of await ended) {
    expect(result).toMatchObject({ status: 'rejected', reason: { code: 'DLE_CLOSED' } });
  }
});
