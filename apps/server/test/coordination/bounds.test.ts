// @module-tag long

import { toBytes } from '@dle/common';
import type { SessionCall } from '@dle/protocol';
import { MAX_CALL_KEYS } from '@dle/protocol/internal';
import { onVirtualTime } from '@dle/virtual/testing';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { put, ScriptedNode, type TestSession, type Wish } from './support/scripted-node.js';

onVirtualTime();

const MIB = 1024 * 1024;

let node: ScriptedNode;
let session: TestSession;

beforeEach(async () => {
  node = await ScriptedNode.start();
  session = await node.openSession();
});

afterEach(() => node.close());

const LIMIT = { code: 'DLE_LIMIT', effect: 'none' };

function times<T>(count: number, make: (at: number) => T): T[] {
  return Array.from({ length: count }, (_, at) => make(at));
}

/** Sends transactions in requests of a thousand, and expects all to succeed. */
async function all(wishes: readonly Wish[]): Promise<void> {
  for (let from = 0; from < wishes.length; from += 1_000) {
    const reply = node.ask(wishes.slice(from, from + 1_000));
    await node.until(() => reply.isSettled);
    expect(reply.outcomes.filter(({ outcome }) => outcome.refusal !== undefined)).toEqual([]);
  }
}

it('refuses another session after ten thousand, and ends none of them', async () => {
  const open = { type: 'openSession', ttlMs: 600_000, random: 1 } as const;
  await all(times(9_999, () => ({ do: [open] })));
  await expect(node.txn({ do: [open] })).rejects.toMatchObject(LIMIT);
  node.coordinator.keepAlive(session.id);
  await node.txn({ call: session.call(), do: [{ type: 'closeSession' }] });
  await node.txn({ do: [open] });
  await expect(node.txn({ do: [open] })).rejects.toMatchObject(LIMIT);
  // A new leader counts the sessions in its store.
  await node.loseLead();
  await node.lead();
  await expect(node.openSession()).rejects.toMatchObject(LIMIT);
});

it('refuses a call that needs another slot after a hundred thousand', async () => {
  const sessions = [session, ...(await Promise.all(times(99, () => node.openSession())))];
  const use = (one: TestSession, slot: number): Wish => {
    return { call: one.call(slot), do: [put('k', '1')] };
  };
  for (const one of sessions) await all(times(1_000, (slot) => use(one, slot)));
  await expect(node.txn(use(session, 1_000))).rejects.toMatchObject(LIMIT);
  await node.txn(use(session, 0));
  await node.txn({ call: sessions[1]!.call(), do: [{ type: 'closeSession' }] });
  await node.txn(use(session, 1_000));
});

it('a session can own ten thousand keys, and one entry deletes them all', async () => {
  const own = (key: string): Wish => ({ call: session.call(), do: [put(key, '1', 'session')] });
  const some = times(MAX_CALL_KEYS - 1, (at) => put(`k${at}`, '1', 'session'));
  await node.txn({ call: session.call(), do: some });
  const two = { call: session.call(), do: [put('a', '1', 'session'), put('b', '1', 'session')] };
  await expect(node.txn(two)).rejects.toMatchObject(LIMIT);
  await node.txn(own('last'));
  await expect(node.txn(own('more'))).rejects.toMatchObject(LIMIT);
  const before = node.lastIndex;
  await node.txn({ call: session.call(), do: [{ type: 'closeSession' }] });
  expect(node.lastIndex).toBe(before + 1);
  expect(await node.keys()).toEqual([]);
  expect(await node.keys(true)).toEqual([]);
});

it('limits the bytes that a session owns, so that one entry can end it', async () => {
  const key = (at: number): string => `${at}`.padEnd(3_900, 'k');
  const ends: unknown[] = [];
  for (let from = 0; ends.length === 0; from += 100) {
    const wish = {
      call: session.call(),
      do: times(100, (at) => put(key(from + at), '', 'session')),
    };
    await node.txn(wish).catch((thrown: unknown) => ends.push(thrown));
  }
  expect(ends[0]).toMatchObject(LIMIT);
  expect((await node.keys()).length).toBeGreaterThan(900);
  await node.txn({ call: session.call(), do: [{ type: 'closeSession' }] });
  expect(await node.keys()).toEqual([]);
});

it('refuses another waiting call after ten thousand wait for locks', async () => {
  const sessions = await Promise.all(times(10, () => node.openSession()));
  const holder = node.lock(session.call(), 'l');
  await node.until(() => holder.isSettled);
  const calls = sessions.flatMap((one) => times(1_000, (slot): SessionCall => one.call(slot)));
  const waiting = calls.map((call) => node.lock(call, 'l'));
  expect(waiting.filter(({ isSettled }) => isSettled)).toEqual([]);
  const refused = node.lock(session.call(1), 'l');
  await node.until(() => refused.isSettled);
  expect(refused.error).toMatchObject(LIMIT);
  // Otherwise a holder could not take the second lock that it needs to finish.
  const free = node.lock(session.call(2), 'free');
  await node.until(() => free.isSettled);
  expect(free.token).toBeGreaterThan(0);
  await node.txn({ call: session.call(), do: [{ type: 'release', key: toBytes('l') }] });
  await node.until(() => waiting[0]!.isSettled);
  expect(waiting[0]!.token).toBeGreaterThan(0);
});

it('one call changes and reads at most ten thousand keys and 12 MiB', async () => {
  const value = 'x'.repeat(5 * MIB);
  const three = ['a', 'b', 'c'].map((key) => put(key, value));
  await expect(node.txn({ do: three })).rejects.toMatchObject(LIMIT);
  for (const one of three) await node.txn({ do: [one] });
  const gets = ['a', 'b', 'c'].map((key) => ({ type: 'get' as const, key: toBytes(key) }));
  await expect(node.txn({ do: gets })).rejects.toMatchObject(LIMIT);
  // Calls of one request share one answer, so the last one has to be repeated.
  const together = node.ask(gets.map((one) => ({ do: [one] })));
  await node.until(() => together.isSettled);
  const codes = together.outcomes.map(({ outcome }) => outcome.refusal?.code);
  expect(codes).toEqual([undefined, undefined, 'DLE_UNAVAILABLE']);

  await node.txn({ do: times(MAX_CALL_KEYS, (at) => put(`k${at}`, '1')) });
  await node.txn({ do: [put('more', '1')] });
  const range = { gte: toBytes('k'), lt: undefined };
  const half = { gte: toBytes('k'), lt: toBytes('k5') };
  const rest = { gte: toBytes('k5'), lt: undefined };
  const ranges = [half, rest].map((one) => ({ type: 'deleteRange' as const, range: one }));
  await expect(node.txn({ do: [{ type: 'deleteRange', range }] })).rejects.toMatchObject(LIMIT);
  await expect(node.txn({ do: ranges })).rejects.toMatchObject(LIMIT);
  expect(await node.keys()).toHaveLength(MAX_CALL_KEYS + 4);
});
