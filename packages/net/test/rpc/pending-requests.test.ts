import { DleError } from '@dle/common';
import { ManualClock } from '@dle/common/testing';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Reply } from '../../src/index.js';
import { MAX_PENDING_REQUESTS, PendingRequests } from '../../src/rpc/pending-requests.js';
import { failure } from '../support/world.js';

const reply: Reply = { control: {}, raw: new Uint8Array(0) };

function world() {
  const clock = new ManualClock();
  const line = { isBusy: false };
  const pending = new PendingRequests({ clock, isReceiving: () => line.isBusy });
  let frames = 0;
  function ask(
    timeoutMs: number,
    signal?: AbortSignal,
    patienceMs: number = timeoutMs,
  ): { id: number; answer: Promise<Reply> } {
    const id = pending.nextId();
    const options = { frame: ++frames, timeoutMs, patienceMs, signal };
    const answer = new Promise<Reply>((resolve, reject) =>
      pending.wait(id, { succeed: resolve, fail: reject }, options),
    );
    return { id, answer };
  }
  return { clock, line, pending, ask };
}

test('responses in any order reach their requests', async () => {
  const { pending, ask } = world();
  const asked = [ask(100), ask(100), ask(100)];
  for (const { id } of [...asked].reverse()) pending.succeed(id, { ...reply, control: { id } });
  const ids = await Promise.all(asked.map(async ({ answer }) => (await answer).control.id));
  expect(ids).toEqual(asked.map(({ id }) => id));
  expect(pending.size).toBe(0);
});

test('a response with an unknown or settled id is ignored', async () => {
  const { pending, ask } = world();
  const { id, answer } = ask(100);
  pending.succeed(id + 1, reply);
  pending.succeed(id, reply);
  pending.fail(id, new DleError('DLE_INTERNAL', 'too late'));
  expect(await answer).toBe(reply);
});

test('each request is settled exactly once, for random sequences of events', async () => {
  const answered = (chance: number) =>
    fc.record({ answers: fc.constant(true), chance: fc.nat(chance) });
  const asked = fc.constant({ answers: false, chance: 0 });
  await fc.assert(
    fc.property(fc.array(fc.oneof(asked, answered(1_000)), { maxLength: 300 }), (steps) => {
      const components = { clock: new ManualClock(), isReceiving: () => false };
      const pending = new PendingRequests(components);
      const waiting = new Map<number, number>();
      const told: string[] = [];
      let frame = 0;
      for (const { answers, chance } of steps) {
        const ids = [...waiting.keys()];
        const id = answers ? (ids[chance % Math.max(1, ids.length)] ?? 7) : pending.nextId();
        if (answers) {
          const number = waiting.get(id);
          expect(pending.has(id)).toBe(waiting.delete(id));
          pending.succeed(id, reply);
          expect(told.splice(0)).toEqual(number === undefined ? [] : [`succeeded ${number}`]);
        } else {
          expect(waiting.has(id)).toBe(false);
          const number = ++frame;
          const times = { timeoutMs: 100, patienceMs: 100 };
          const tell = (how: string) => () => told.push(`${how} ${number}`);
          const waiter = { succeed: tell('succeeded'), fail: tell('failed') };
          pending.wait(id, waiter, { frame: number, ...times, signal: undefined });
          waiting.set(id, number);
        }
        expect(pending.size).toBe(waiting.size);
      }
      pending.failAll(new DleError('DLE_CLOSED', 'over'), 0);
      expect(told.length).toBe(waiting.size);
      expect(new Set(told)).toEqual(
        new Set([...waiting.values()].map((number) => `failed ${number}`)),
      );
      expect(pending.size).toBe(0);
    }),
  );
});

describe('deadlines', () => {
  test('requests have separate deadlines and share one timer', async () => {
    const { clock, pending, ask } = world();
    const late: string[] = [];
    for (const timeoutMs of [300, 100, 200]) {
      ask(timeoutMs).answer.catch((error: DleError) => late.push(`${error.code} ${timeoutMs}`));
    }
    expect(clock.delays).toEqual([100]);
    for (const expected of [['DLE_TIMEOUT 100'], ['DLE_TIMEOUT 200'], ['DLE_TIMEOUT 300']]) {
      clock.pass(99);
      await new Promise(setImmediate);
      expect(late).toEqual([]);
      clock.pass(1);
      await new Promise(setImmediate);
      expect(late.splice(0)).toEqual(expected);
    }
    expect(pending.size).toBe(0);
    expect(clock.delays).toEqual([]);
  });

  test('a response that arrived while the process was busy is accepted after the deadline', async () => {
    const { clock, pending, ask } = world();
    const { id, answer } = ask(50);
    // The event loop runs timers before it reads from sockets.
    clock.pass(60);
    pending.succeed(id, reply);
    expect(await answer).toBe(reply);
  });

  test('a shorter deadline that is set later is met', async () => {
    const { clock, ask } = world();
    ask(1_000).answer.catch(() => {});
    const { answer } = ask(10);
    clock.pass(10);
    expect(await failure(answer)).toMatchObject({ code: 'DLE_TIMEOUT', effect: 'unknown' });
  });

  test('a deadline that is set after the timer has fired is met', async () => {
    const { clock, pending, ask } = world();
    pending.succeed(ask(50).id, reply);
    clock.pass(60);
    const { answer } = ask(50);
    clock.pass(50);
    expect(await failure(answer)).toMatchObject({ code: 'DLE_TIMEOUT' });
  });
});

test('when the connection is lost, only unsent requests fail with effect none', async () => {
  const { clock, pending, ask } = world();
  const [first, second, third] = [ask(100), ask(100), ask(100)];
  const reason = new DleError('DLE_BAD_FRAME', 'why');
  pending.failAll(reason, 2);
  for (const [asked, effect] of [
    [first, 'unknown'],
    [second, 'unknown'],
    [third, 'none'],
  ] as const) {
    expect(await failure(asked!.answer)).toMatchObject({
      code: 'DLE_CONNECTION_LOST',
      effect,
      retryable: true,
      cause: reason,
    });
  }
  expect(clock.delays).toEqual([]);
});

test('a settled request has no listener on its signal', async () => {
  const { pending, ask } = world();
  const controller = new AbortController();
  const { id, answer } = ask(100, controller.signal);
  pending.succeed(id, reply);
  await answer;
  const second = ask(100, controller.signal);
  controller.abort();
  expect(await failure(second.answer)).toMatchObject({ code: 'DLE_ABORTED', effect: 'unknown' });
});

test('requests above the limit fail with DLE_OVERLOADED', () => {
  const { pending, ask } = world();
  const { id } = ask(100);
  for (let more = 1; more < MAX_PENDING_REQUESTS; more++) ask(100).answer.catch(() => {});
  expect(() => pending.nextId()).toThrow(
    expect.objectContaining({ code: 'DLE_OVERLOADED', effect: 'none', retryable: true }),
  );
  pending.succeed(id, reply);
  expect(pending.nextId()).toBe(MAX_PENDING_REQUESTS + 1);
});

test('the shorter timeout is extended while a frame is received, up to the full timeout', async () => {
  const { clock, line, ask } = world();
  const quiet = ask(5_000, undefined, 100);
  await clock.pass(100);
  expect(await failure(quiet.answer)).toMatchObject({ code: 'DLE_TIMEOUT' });
  line.isBusy = true;
  const [served, late] = [ask(5_000, undefined, 100), ask(1_000, undefined, 100)];
  await clock.pass(1_000);
  expect(await failure(late.answer)).toMatchObject({ code: 'DLE_TIMEOUT' });
  line.isBusy = false;
  await clock.pass(250);
  expect(await failure(served.answer)).toMatchObject({ code: 'DLE_TIMEOUT' });
});
