import { DleError, toBytes } from '@dle/common';
import { onVirtualTime } from '@dle/virtual/testing';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { put, type Reply, ScriptedNode, type TestSession } from './support/scripted-node.js';

onVirtualTime();

let node: ScriptedNode;
let session: TestSession;
let other: TestSession;

beforeEach(async () => {
  node = await ScriptedNode.start();
  [session, other] = [await node.openSession(), await node.openSession()];
});

afterEach(() => node.close());

const settled = (reply: Reply): Promise<unknown> => node.until(() => reply.isSettled);

async function lock(of: TestSession, slot = 0, value?: string): Promise<number> {
  const reply = node.lock(of.call(slot), 'l', value);
  await settled(reply);
  return reply.token!;
}

/** Returns whether the slot held the lock. */
async function release(of: TestSession, slot = 0, isRetry = false): Promise<boolean> {
  const wish = { call: of.call(slot), do: [{ type: 'release' as const, key: toBytes('l') }] };
  return (await node.txn(wish, isRetry)).results![0] as boolean;
}

const held = (token: number) => ({ type: 'held' as const, key: toBytes('l'), token });

it('gives a repeated lock call the same token', async () => {
  const call = session.call();
  const first = node.lock(call, 'l');
  const second = node.lock(call, 'l');
  await settled(second);
  await settled(first);
  expect(first.token).toBeGreaterThan(0);
  expect(second.token).toBe(first.token);
  await node.loseLead();
  await node.lead();
  const third = node.lock(call, 'l');
  await settled(third);
  expect(third.token).toBe(first.token);
});

it('grants a lock in order of arrival with rising tokens, and refuses writes of the previous holder', async () => {
  const first = await lock(session);
  const waiting = [node.lock(other.call(0), 'l'), node.lock(session.call(1), 'l')];
  expect(waiting.map(({ isSettled }) => isSettled)).toEqual([false, false]);
  await release(session);
  await settled(waiting[0]!);
  expect(waiting[0]!.token).toBeGreaterThan(first);
  const late = await node.txn({ if: [held(first)], do: [put('k', 'late')] });
  expect(late.failed).toEqual({ place: 0, revision: waiting[0]!.token });
  // Calls of one session exclude each other as well.
  expect(waiting[1]!.isSettled).toBe(false);
  await release(other);
  await settled(waiting[1]!);
  expect(waiting[1]!.token).toBeGreaterThan(waiting[0]!.token!);
});

it('does not grant a lock to a cancelled call', async () => {
  await lock(session);
  const given = other.call(0);
  const waiting = node.lock(given, 'l');
  expect(await release(other)).toBe(false);
  expect(waiting.isSettled).toBe(true);
  // A late copy of the cancelled call does not enter the queue again.
  const copy = node.lock(given, 'l');
  await settled(copy);
  expect(copy.error).toMatchObject({ code: 'DLE_INVALID_ARGUMENT' });
  await release(session);
  expect(waiting.token).toBeUndefined();
  expect(await lock(session)).toBeGreaterThan(0);
});

it('ignores a late copy of a release after a later call has acquired the lock', async () => {
  await lock(session);
  const call = session.call();
  const wish = { call, do: [{ type: 'release' as const, key: toBytes('l') }] };
  await node.txn(wish);
  await lock(other);
  const waiting = node.lock(session.call(), 'l');
  await node.txn(wish, true);
  await release(other);
  await settled(waiting);
  expect(waiting.token).toBeGreaterThan(0);
  await expect(node.txn(wish, true)).rejects.toMatchObject({ code: 'DLE_INVALID_ARGUMENT' });
  expect((await node.txn({ if: [held(waiting.token!)] })).failed).toBeUndefined();
});

it('does not grant a lock to a session that ended while it waited', async () => {
  await lock(session);
  const [ended, third] = [other, await node.openSession()];
  const waiting = [node.lock(ended.call(), 'l'), node.lock(third.call(), 'l')];
  await node.txn({ call: ended.call(1), do: [{ type: 'closeSession' }] });
  await release(session);
  await settled(waiting[1]!);
  expect(waiting[0]!.error).toMatchObject({ code: 'DLE_SESSION_ENDED' });
  expect(waiting[1]!.token).toBeGreaterThan(0);
});

it('makes a new session wait for a lock that an earlier session still holds', async () => {
  await lock(session, 0, 'me');
  const successor = await node.openSession();
  const waiting = node.lock(successor.call(), 'l', 'me again');
  await node.live(1_000);
  expect(waiting.isSettled).toBe(false);
  await node.txn({ call: session.call(1), do: [{ type: 'closeSession' }] });
  await settled(waiting);
  expect(waiting.token).toBeGreaterThan(0);
  expect(node.text('l')).toBe('me again');
});

it('keeps a lock after a plain write to its name', async () => {
  const token = await lock(session, 0, 'me');
  node.put('l', 'plain');
  const waiting = node.lock(other.call(), 'l');
  expect((await node.txn({ if: [held(token)] })).failed).toBeUndefined();
  expect(waiting.isSettled).toBe(false);
  await release(session);
  await settled(waiting);
  // The value belongs to the plain put, so the release does not delete it.
  expect(node.text('l')).toBe('plain');
});

it('releases a lock while all slots of the session wait for it', async () => {
  await lock(session);
  const waiting = Array.from({ length: 1_023 }, (_, at) => node.lock(session.call(at + 1), 'l'));
  expect(await release(session)).toBe(true);
  await settled(waiting[0]!);
  expect(waiting[0]!.token).toBeGreaterThan(0);
});

it('answers a waiting call after ten seconds, and keeps its place in the queue', async () => {
  await lock(session);
  const [first, second] = [other.call(0), other.call(1)];
  const waiting = node.lock(first, 'l');
  await node.live(9_000);
  node.lock(second, 'l');
  await node.live(1_500);
  expect([waiting.isSettled, waiting.token]).toEqual([true, undefined]);
  const again = node.lock(first, 'l');
  await release(session);
  await settled(again);
  expect(again.token).toBeGreaterThan(0);
});

it('removes a waiting call that the client does not repeat', async () => {
  await lock(session);
  node.lock(other.call(0), 'l');
  await node.live(26_000);
  await release(session);
  expect(await lock(session)).toBeGreaterThan(0);
});

it('grants a lock as soon as the disk is no longer full', async () => {
  await lock(session);
  const waiting = node.lock(other.call(), 'l');
  node.refusal = new DleError('DLE_DISK_FULL', 'the disk is full', { retryable: true });
  expect(await release(session)).toBe(true);
  await node.live(1_000);
  expect(waiting.isSettled).toBe(false);
  node.refusal = undefined;
  await node.live(1_000);
  expect(waiting.token).toBeGreaterThan(0);
});

it('fails waiting calls when the leader changes, so that clients repeat them', async () => {
  await lock(session);
  const call = other.call();
  const waiting = node.lock(call, 'l');
  await node.loseLead();
  expect(waiting.error).toMatchObject({ code: 'DLE_UNAVAILABLE', retryable: true });
  await node.lead();
  const again = node.lock(call, 'l');
  await release(session);
  await settled(again);
  expect(again.token).toBeGreaterThan(0);
});

it('skips the many waiting calls of an ended session in short turns', async () => {
  await lock(session);
  const ended = Array.from({ length: 200 }, (_, slot) => node.lock(other.call(slot), 'l'));
  const next = node.lock(session.call(1), 'l');
  await node.txn({ call: other.call(200), do: [{ type: 'closeSession' }] });
  const getEntry = node.store.getEntry.bind(node.store);
  vi.spyOn(node.store, 'getEntry').mockImplementation((key) => {
    node.clock.spend(1);
    return getEntry(key);
  });
  node.ask([{ call: session.call(0), do: [{ type: 'release', key: toBytes('l') }] }]);
  const began = node.clock.now();
  node.clock.oneTurn();
  expect(node.clock.now() - began).toBeLessThan(50);
  await settled(next);
  expect(next.token).toBeGreaterThan(0);
  expect(new Set(ended.map(({ error }) => error?.code))).toEqual(new Set(['DLE_SESSION_ENDED']));
});
