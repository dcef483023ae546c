import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { eventually, startCoordinating } from '../support/coordinating-node.js';

onVirtualTime();

/** More than a session has slots for locks. */
const MANY = 600;

function times<T>(make: (at: number) => T): T[] {
  return Array.from({ length: MANY }, (_, at) => make(at));
}

it('each of many holders gets a second lock, and no session stays open for them', async () => {
  const { client, coordination } = await startCoordinating();
  let held = 0;
  let letGo = (): void => {};
  const all = new Promise<void>((resolve) => {
    letGo = resolve;
  });
  const served = times((at) =>
    client.withLock(`user/${at}`, async () => {
      if (++held === MANY) letGo();
      await all;
      await client.withLock(`account/${at}`, async () => {});
    }),
  );
  await Promise.all(served);
  expect(coordination.held.size).toBe(0);
  await eventually(() => coordination.sessions.size === 1);
});

it('a holder gets a second lock while many calls wait for its first one', async () => {
  const { client, coordination } = await startCoordinating();
  const session = await client.session();
  const first = await client.lock('first', { session });
  const order: number[] = [];
  const waiting = times((at) =>
    client.withLock('first', async () => void order.push(at), { session }),
  );
  await eventually(() => coordination.waiting.length >= 500);
  const second = await client.lock('second', { session });
  await second.release();
  await first.release();
  await Promise.all(waiting);
  expect(order).toEqual(times((at) => at));
});

it('locks end with their session, however many it holds', async () => {
  const { client, coordination } = await startCoordinating();
  const session = await client.session();
  const locks = await Promise.all(times((at) => client.lock(`${at}`, { session })));
  expect(coordination.sessions.size).toBe(2);
  await session.close();
  expect(locks.filter(({ signal }) => !signal.aborted)).toEqual([]);
  expect(coordination.sessions.size).toBe(0);
});

it('a call that waits behind many others ends at its timeout and when it is aborted', async () => {
  const { client, coordination } = await startCoordinating();
  await client.lock('a');
  const waiting = times(() => client.lock('a').catch(() => {}));
  await eventually(() => coordination.waiting.length >= 500);
  const late = client.lock('a', { timeoutMs: 50 });
  await expect(late).rejects.toMatchObject({ code: 'DLE_TIMEOUT', effect: 'none' });
  const controller = new AbortController();
  world.clock.setTimer(() => controller.abort(), 50);
  const aborted = client.lock('a', { signal: controller.signal });
  await expect(aborted).rejects.toMatchObject({ code: 'DLE_ABORTED' });
  await client.close();
  await Promise.all(waiting);
});
