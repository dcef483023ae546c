import { DleError } from '@dle/common';
import { ManualClock } from '@dle/common/testing';
import { expect, test } from 'vitest';
import { DeferredAnswer, type Rpc } from '../../src/index.js';
import {
  connectedPair,
  failure,
  makeClient,
  startProxy,
  startServer,
  until,
} from '../support/world.js';

const never = () => new Promise<never>(() => {});

test('a side with a slow handler does not count as silent', async () => {
  const clock = new ManualClock();
  const silent: Rpc[] = [];
  const { rpc } = await connectedPair(
    { handler: { request: never } },
    { clock, handler: { silent: (one) => silent.push(one) } },
  );
  const answer = failure(rpc.request({}, undefined, { timeoutMs: 1_500 }));
  for (let check = 0; check < 6; check++) {
    clock.pass(250);
    // The pong ends the silence.
    await until(() => rpc.silentMs === 0);
  }
  expect(await answer).toMatchObject({ code: 'DLE_TIMEOUT' });
  expect(silent).toEqual([]);
});

test('a side that is too busy to read the pings does not count as silent', async () => {
  const clock = new ManualClock();
  const slow = new DeferredAnswer();
  let begun = 0;
  const request = () => (++begun === 1 ? slow : { control: {} });
  const { rpc } = await connectedPair(
    { clock, handler: { request }, maxHandlingBytes: 1 },
    { clock, handler: { silent: () => {} } },
  );
  const answers = [1, 2].map(() => rpc.request({}));
  await until(() => begun === 1);
  for (let check = 0; check < 6; check++) {
    clock.pass(250);
    await until(() => rpc.silentMs === 0);
  }
  expect(begun).toBe(1);
  slow.answer({ control: {} });
  await Promise.all(answers);
});

test('the silence of a side that owes an answer is reported and ends when it responds again', async () => {
  const clock = new ManualClock();
  const silent: Rpc[] = [];
  const { address, rpcs } = await startServer({ handler: { request: never } });
  const front = await startProxy(address);
  const client = makeClient([front.address], {
    clock,
    handler: { silent: (one) => silent.push(one) },
  });
  const rpc = await client.connect();
  clock.pass(4_000);
  expect(rpc.silentMs).toBe(0);
  front.proxy.both({ hold: true });
  const answer = failure(rpc.request({}));
  clock.pass(499);
  expect(silent).toEqual([]);
  clock.pass(501);
  expect(silent).toEqual([rpc]);
  expect(rpc.silentMs).toBe(1_000);
  front.proxy.both({});
  await until(() => rpc.silentMs === 0);
  expect(rpcs).toHaveLength(1);
  rpc.abandon(new DleError('DLE_CONNECTION_LOST', 'it hangs'));
  expect(await answer).toMatchObject({ code: 'DLE_CONNECTION_LOST', effect: 'unknown' });
});

test('a slow network gets time to transfer the sent data', async () => {
  const clock = new ManualClock();
  const { address } = await startServer({ handler: { request: never } });
  const front = await startProxy(address);
  const client = makeClient([front.address], { clock, handler: { silent: () => {} } });
  const rpc = await client.connect();
  front.proxy.both({ hold: true });
  const answer = failure(rpc.request({}, new Uint8Array(1024 * 1024)));
  await until(() => rpc.bufferedBytes === 0);
  clock.pass(2_000);
  expect(rpc.silentMs).toBe(2_000);
  expect(rpc.unexplainedSilentMs).toBe(0);
  clock.pass(4_000);
  expect(rpc.unexplainedSilentMs).toBeGreaterThan(1_000);
  rpc.close();
  await answer;
});
