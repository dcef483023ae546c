import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { type Client, type Lock, utf8 } from '../../src/index.js';
import { startCoordinating } from '../support/coordinating-node.js';

onVirtualTime();

/** This is longer than a session lives without a keep-alive. */
const WORK_MS = 60_000;

/** Closes the client, and resolves with the whole seconds that this has taken. */
async function secondsToClose(client: Client, timeoutMs = 600_000): Promise<number> {
  const began = world.now;
  await client.close({ timeoutMs });
  return Math.round((world.now - began) / 1_000);
}

it.each<[string, (client: Client) => Promise<Lock | undefined>]>([
  ['lock', (client) => client.lock('a')],
  ['tryLock', (client) => client.tryLock('a')],
  ['campaign', (client) => client.campaign('a', 'me')],
  ['a space', (client) => client.space('', utf8).lock('a')],
  ['a session', async (client) => client.lock('a', { session: await client.session() })],
])('close keeps a lock from %s until it is released', async (_, take) => {
  const { client, coordination } = await startCoordinating();
  const lock = (await take(client))!;
  const closed = secondsToClose(client);
  await world.sleep(WORK_MS);
  expect([lock.signal.aborted, coordination.sessions.size]).toEqual([false, 1]);
  await client.increment('under the lock');
  await lock.release();
  await client.increment('after the lock');
  expect(await closed).toBe(WORK_MS / 1_000);
});

it('close waits for a lock that is granted meanwhile', async () => {
  const { client } = await startCoordinating();
  const first = await client.lock('a');
  const waiting = client.lock('a');
  const closed = secondsToClose(client);
  await Promise.all([first.release(), first.release()]);
  await world.sleep(WORK_MS);
  await (await waiting).release();
  expect(await closed).toBe(WORK_MS / 1_000);
});

it.each([0, 5])('a leader that holds on resigns at the timeout of %d seconds', async (seconds) => {
  const { client, coordination } = await startCoordinating();
  const lock = await client.campaign('a', 'me');
  expect(await secondsToClose(client, seconds * 1_000)).toBe(seconds);
  expect(lock.signal.reason).toMatchObject({ code: 'DLE_LOCK_LOST' });
  expect(coordination.sessions.size).toBe(0);
});

it('close stops waiting when the lock is lost with the cluster', async () => {
  const { client, node } = await startCoordinating();
  await client.lock('a');
  const closed = secondsToClose(client);
  await node.stop();
  expect(await closed).toBeLessThanOrEqual(30);
});

it('close waits neither for an open session nor for the lock of a closed one', async () => {
  const { client } = await startCoordinating();
  const [session] = await Promise.all([client.session(), client.session()]);
  await client.lock('a', { session });
  await session.close();
  expect(await secondsToClose(client)).toBe(0);
});

it('close does not wait for a candidate that gives up, or for a leader that resigns', async () => {
  const { client } = await startCoordinating();
  const stopping = new AbortController();
  const lead = await client.campaign('a', 'first');
  const candidate = client.campaign('a', 'second', { signal: stopping.signal });
  await world.sleep(1_000);
  stopping.abort();
  await expect(candidate).rejects.toMatchObject({ code: 'DLE_ABORTED' });
  void lead.release();
  expect(await secondsToClose(client)).toBe(0);
});
