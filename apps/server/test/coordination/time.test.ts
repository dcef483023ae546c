import { DleError, toBytes } from '@dle/common';
import { EMPTY_BYTES } from '@dle/common/internal';
import { onVirtualTime } from '@dle/virtual/testing';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { encodeLifetime } from '../../src/state/records/lifetime-records.js';
import {
  CLOCK_KEY,
  deadlineKey,
  encodeNumber,
  lifetimeKey,
} from '../../src/state/records/system-keys.js';
import { del, put, revisionIs, ScriptedNode } from './support/scripted-node.js';

onVirtualTime();

let node: ScriptedNode;

beforeEach(async () => {
  node = await ScriptedNode.start();
});

afterEach(() => {
  vi.restoreAllMocks();
  return node.close();
});

/** Advances the clock until the key is gone, and returns the elapsed time. */
async function lifeOf(key: string): Promise<number> {
  const began = node.clock.now();
  while (node.text(key) !== undefined) await node.live(250);
  return node.clock.now() - began;
}

async function ttlOf(key: string): Promise<number> {
  const { results } = await node.txn({ do: [{ type: 'get', key: toBytes(key) }] });
  return (results![0] as { ttlMs: number }).ttlMs;
}

it('deletes a key after its time to live, and not before', async () => {
  await node.txn({ do: [put('k', '1', 5_000)] });
  expect(await ttlOf('k')).toBeLessThanOrEqual(5_000);
  const lived = await lifeOf('k');
  expect(lived).toBeGreaterThanOrEqual(5_000);
  expect(lived).toBeLessThan(7_000);
  expect(await node.keys(true)).toEqual(['\xffdlec']);
});

it('a time to live does not run a ninth late, however it was set', async () => {
  const ttlMs = 18_000;
  await node.txn({ do: [put('put', '1', ttlMs), put('touched', '1', 1_000)] });
  await node.txn({
    do: [
      { type: 'increment', key: toBytes('counter'), by: 1, ttlMs },
      { type: 'touch', key: toBytes('touched'), ttlMs },
      { type: 'append', key: toBytes('log'), value: toBytes('1'), lifetime: ttlMs },
    ],
  });
  await node.live(ttlMs - 250);
  expect(await node.keys()).toHaveLength(4);
  expect(await ttlOf('put')).toBeLessThanOrEqual(250);
  await node.live(1_000);
  expect(await node.keys()).toEqual([]);
});

it('a move drops neither a time to live nor a session', async () => {
  const session = await node.openSession(60_000);
  await node.txn({ call: session.call(), do: [put('a1', '1', 2_000), put('a2', '1', 'session')] });
  await node.txn({ do: [put('a3', '1'), put('b3', '1', 1_000)] });
  const move = { type: 'move', from: toBytes('a'), to: toBytes('b') } as const;
  for (let moved = 0; moved < 3; moved++) await node.txn({ do: [move] });
  await node.live(1_750);
  expect(await node.keys()).toEqual(['b1', 'b2', 'b3']);
  await node.live(1_000);
  await node.txn({ call: session.call(), do: [{ type: 'closeSession' }] });
  expect([await node.keys(), await node.keys(true)]).toEqual([['b3'], ['\xffdlec']]);
});

it('a plain put ends the time to live of a key, unless it asks to keep it', async () => {
  await node.txn({ do: [put('plain', '1', 2_000), put('kept', '1', 2_000)] });
  node.put('plain', '2');
  await node.txn({ do: [put('kept', '2', 'keep')] });
  await node.live(4_000);
  expect([node.text('plain'), node.text('kept')]).toEqual(['2', undefined]);
  await node.txn({ do: [put('plain', '3', 'keep')] });
  await node.live(4_000);
  expect(node.text('plain')).toBe('3');
});

it('keeps a key that is written again in the turn in which it expires', async () => {
  await node.txn({ do: [put('k', '1', 2_000)] });
  await node.live(1_750);
  // The leader has found the key expired, but has not evaluated the delete yet.
  let renewal: ReturnType<ScriptedNode['txn']> | undefined;
  const { store } = node;
  const keys = store.keys.bind(store);
  store.keys = (options) => {
    renewal ??= node.txn({ do: [put('k', '2', 60_000)] });
    return keys(options);
  };
  await node.live(2_000);
  await renewal;
  expect(node.text('k')).toBe('2');
  expect(await ttlOf('k')).toBeGreaterThan(50_000);
});

it('keeps a deadline that was not applied yet when other keys expired', async () => {
  await node.txn({ do: [put('first', '1', 1_000)] });
  await node.live(1_000);
  node.isQuick = false;
  const second = node.ask([{ do: [put('second', '1', 1_000)] }]);
  await node.live(1_000);
  expect(second.isSettled).toBe(false);
  node.isQuick = true;
  await node.commit();
  await node.live(4_000);
  expect([node.text('first'), node.text('second')]).toEqual([undefined, undefined]);
});

it('keeps the deadline of a key through many changes of the leader', async () => {
  await node.txn({ do: [put('k', '1', 20_000)] });
  const began = node.clock.now();
  while (node.text('k') !== undefined) {
    await node.live(3_000);
    await node.loseLead();
    await node.live(500);
    await node.lead();
  }
  expect(node.clock.now() - began).toBeGreaterThanOrEqual(20_000);
  expect(node.clock.now() - began).toBeLessThan(30_000);
});

it('restarts do not delay the end of a key', async () => {
  vi.spyOn(Date, 'now').mockImplementation(() => Math.floor(node.clock.now()));
  await node.txn({ do: [put('k', '1', 60_000)] });
  const began = node.clock.now();
  for (let restart = 0; restart < 3; restart++) {
    // The worst moment: the leader is about to write its time into the log, after ten seconds.
    await node.live(9_500);
    node.stop();
    node.clock.pause(2_000);
    await node.restart();
    await node.lead();
  }
  await lifeOf('k');
  expect(node.clock.now() - began).toBeGreaterThanOrEqual(60_000);
  expect(node.clock.now() - began).toBeLessThan(66_000);
});

it('a new leader counts the time since the last stamp', async () => {
  await node.txn({ do: [put('k', '1', 9_000)] });
  await node.live(8_000);
  await node.loseLead();
  await node.lead();
  expect(await lifeOf('k')).toBeLessThan(4_000);
});

it('stamps the time of a new leader with its first deadline', async () => {
  await node.txn({ do: [put('k', '1', 60_000)] });
  await node.loseLead();
  await node.lead();
  const { revision } = await node.txn({ do: [put('other', '1', 60_000)] });
  expect(node.store.getEntry(CLOCK_KEY)!.index).toBe(revision);
});

it('continues from the newest stamp of another leader, not from the highest time', async () => {
  await node.live(50_000);
  await node.txn({ do: [put('mine', '1', 60_000)] });
  // The other leader writes a stamp that is older than the time at this node.
  const key = toBytes('k');
  await node.loseLead(0, (entries) => {
    entries.put(key, toBytes('1'));
    entries.put(CLOCK_KEY, encodeNumber(1_000));
    entries.put(lifetimeKey(key), encodeLifetime({ clock: 'slow', due: 11_000 }));
    entries.put(deadlineKey({ clock: 'slow', due: 11_000 }, key), EMPTY_BYTES);
    entries.endEntry();
  });
  await node.live(1_000);
  await node.lead();
  // This deadline is on the conservative clock, which takes eleven seconds for these ten.
  await node.live(9_750);
  expect(node.text('k')).toBe('1');
  await node.live(2_250);
  expect(node.text('k')).toBeUndefined();
});

it('expires keys even if the first attempts fail', async () => {
  await node.txn({ do: [put('k', '1', 1_000)] });
  const { store } = node;
  const keys = store.keys.bind(store);
  let failures = 0;
  store.keys = (options) => {
    if (failures++ < 10) throw new DleError('DLE_IO', 'a read has failed');
    return keys(options);
  };
  await node.live(12_000);
  expect(failures).toBeGreaterThan(10);
  expect(node.failures).toHaveLength(10);
  expect(node.text('k')).toBeUndefined();
});

it('expires keys on a full disk', async () => {
  await node.txn({ do: [put('k', '1', 1_000)] });
  node.refusal = new DleError('DLE_DISK_FULL', 'the disk is full', { retryable: true });
  await node.live(4_000);
  expect(node.text('k')).toBeUndefined();
});

it('drops the deletes of a leader that has lost its role', async () => {
  await node.txn({ do: [put('k', '1', 1_000)] });
  node.isQuick = false;
  await node.live(1_500);
  await node.commit();
  await node.live(500);
  // Only this leader has the delete in its log.
  await node.loseLead();
  node.isQuick = true;
  await node.lead();
  const { revision } = (await node.txn({ do: [{ type: 'get', key: toBytes('k') }] }))
    .results![0] as { revision: number };
  await node.txn({ if: [revisionIs('k', revision)], do: [put('k', '2')] });
  await node.live(5_000);
  expect(node.text('k')).toBe('2');
});

it('expires two thousand keys in entries of at most five hundred', async () => {
  const keys = Array.from({ length: 2_000 }, (_, at) => `k${at}`);
  await node.txn({ do: keys.map((key) => put(key, '1', 1_000)) });
  const before = node.lastIndex;
  while ((await node.keys()).length > 0) await node.live(500);
  const deletes = new Map<number, number>();
  const batch = await node.store.log.read(before + 1, node.lastIndex);
  batch.forEachRecord(({ index, key }) => {
    if (key[0] === 0x6b) deletes.set(index, (deletes.get(index) ?? 0) + 1);
  });
  expect([...deletes.values()]).toEqual([500, 500, 500, 500]);
});

it('ends no session when the process of the leader was paused', async () => {
  const session = await node.openSession(5_000);
  await node.txn({ call: session.call(), do: [put('k', '1', 'session')] });
  node.clock.pause(600_000);
  await node.live(3_000);
  expect(node.text('k')).toBe('1');
  node.coordinator.keepAlive(session.id);
  await node.live(5_000);
  expect(node.text('k')).toBe('1');
  await node.live(2_000);
  expect(node.text('k')).toBeUndefined();
});

it('does not end a session early, whenever its last request arrived', async () => {
  const session = await node.openSession(5_000);
  await node.txn({ call: session.call(), do: [put('k', '1', 'session')] });
  // The requests arrive just before a step of the session clock, and then late.
  for (const ms of [499, 497, 1_003, 499]) {
    node.clock.pause(ms);
    node.coordinator.keepAlive(session.id);
    const heardAt = node.clock.now();
    while (node.clock.now() < heardAt + 4_990) await node.live(10);
    expect(node.text('k')).toBe('1');
  }
});

it('does not end a session early if the clock of its client is slow', async () => {
  const session = await node.openSession(10_000);
  await node.txn({ call: session.call(), do: [put('k', '1', 'session')] });
  // The clock of the client is ten percent slower than that of the leader.
  await node.live(10_000 / 0.9 - 50);
  expect(node.text('k')).toBe('1');
  await node.live(1_000);
  expect(node.text('k')).toBeUndefined();
});

it('gives sessions their full time under a new leader', async () => {
  const session = await node.openSession(5_000);
  await node.txn({ call: session.call(), do: [put('k', '1', 'session')] });
  await node.live(4_000);
  await node.loseLead();
  await node.lead();
  await node.live(4_500);
  expect(node.text('k')).toBe('1');
  await node.live(3_000);
  expect(await node.keys()).toEqual([]);
  expect((await node.keys(true)).filter((key) => !key.startsWith('\xffdlec'))).toEqual([]);
});

it('ends a session that is silent within its time and a few seconds after a change of the leader', async () => {
  const session = await node.openSession(30_000);
  await node.txn({ call: session.call(), do: [put('k', '1', 'session')] });
  // The worst moment: the session was about to end.
  await node.live(29_500);
  await node.loseLead();
  await node.lead();
  const changedAt = node.clock.now();
  while (node.text('k') !== undefined) await node.live(250);
  expect(node.clock.now() - changedAt).toBeLessThanOrEqual(35_000);
});

it('refuses to keep a session alive that has ended', async () => {
  const session = await node.openSession(5_000);
  await node.live(7_000);
  expect(() => node.coordinator.keepAlive(session.id)).toThrow('the session has ended');
});

it('asks the client to try again while the end of a session is not committed', async () => {
  const session = await node.openSession(5_000);
  node.isQuick = false;
  node.ask([{ call: session.call(), do: [{ type: 'closeSession' }] }]);
  await node.live(250);
  expect(() => node.coordinator.keepAlive(session.id)).toThrow('about to end');
  await node.loseLead();
  node.isQuick = true;
  await node.lead();
  node.coordinator.keepAlive(session.id);
});

it('does not restore a time to live that a plain put has ended', async () => {
  await node.txn({ do: [put('k', '1', 2_000)] });
  node.put('k', '2');
  await node.txn({ do: [put('k', '3', 'keep')] });
  expect(await ttlOf('k')).toBeUndefined();
  await node.live(4_000);
  expect(node.text('k')).toBe('3');
});

it('keeps a key that a plain put has taken from a session when the session ends', async () => {
  const session = await node.openSession(5_000);
  const owned = [put('a', '1', 'session'), put('b', '1', 'session'), put('c', '1', 'session')];
  await node.txn({ call: session.call(), do: owned });
  node.put('a', '2');
  await node.txn({ do: [del('b')] });
  await node.txn({ call: session.call(), do: [{ type: 'closeSession' }] });
  expect(await node.keys()).toEqual(['a']);
});

it('keeps a value that an earlier release has put without removing the old lifetime', async () => {
  await node.txn({ do: [put('k', '1', 1_000)] });
  await node.loseLead(0, (entries) => {
    entries.put(toBytes('k'), toBytes('2'));
    entries.endEntry();
  });
  await node.lead();
  node.clock.pause(2_000);
  expect(await ttlOf('k')).toBeUndefined();
  await node.live(1_000);
  expect(node.text('k')).toBe('2');
  expect(await node.keys(true)).toEqual(['\xffdlec']);
});
