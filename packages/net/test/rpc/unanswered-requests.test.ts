import { DleError } from '@dle/common';
import { rounds, testSeeds } from '@dle/common/test-support';
import { Dice } from '@dle/common/testing';
import { expect, test } from 'vitest';
import { DeferredAnswer, type Rpc, type TcpServerOptions } from '../../src/index.js';
import { makeClient, startServer, until } from '../support/world.js';

const MIB = 1024 * 1024;
const request = new Uint8Array(MIB);

interface Unanswered {
  readonly answer: DeferredAnswer;
  readonly rpc: Rpc;
}

/** Starts a server that answers only when the test does. */
async function startSilent(options: Partial<TcpServerOptions> = {}) {
  const unanswered = new Set<Unanswered>();
  let begun = 0;
  const settle = (one: Unanswered): void => {
    unanswered.delete(one);
    one.answer.answer({ control: {} });
  };
  const handler = {
    request: (_: unknown, raw: Uint8Array, rpc: Rpc) => {
      if (raw.length === 0) return { control: {} };
      const answer = new DeferredAnswer();
      unanswered.add({ answer, rpc });
      begun++;
      return answer;
    },
  };
  const started = await startServer({ handler, ...options });
  return { ...started, unanswered, settle, begun: () => begun };
}

test('requests that wait for others do not keep these from being read', async () => {
  const { address, unanswered, settle, server } = await startSilent({ maxHandlingBytes: 2 * MIB });
  const rpc = await makeClient([address]).connect();
  const answers = Array.from({ length: 10 }, () => rpc.request({}, request));
  for (let seen = 1; seen <= answers.length; seen++) {
    await until(() => unanswered.size >= seen);
    for (const { answer } of unanswered) answer.wait();
  }
  await rpc.request({});
  for (const one of unanswered) settle(one);
  await Promise.all(answers);
  expect(server.stats().usedBytes).toBe(0);
});

test('memory is counted once for each request, until the handler has answered', async () => {
  for (const seed of testSeeds(rounds(5))) {
    const dice = new Dice(seed);
    const { address, server, unanswered, settle, begun } = await startSilent();
    const clients = Array.from({ length: 4 }, () => makeClient([address]));
    let sent = 0;
    let bytesOfOne = 0;
    for (let step = 0; step < 60; step++) {
      const client = clients[dice.below(clients.length)]!;
      const rpc = await client.connect();
      const one = [...unanswered][dice.below(unanswered.size + 1)];
      // The handler still has the requests of a closed connection.
      if (dice.chance(0.1)) rpc.abandon(new DleError('DLE_CONNECTION_LOST', 'broken'));
      else if (one !== undefined && dice.chance(0.4)) settle(one);
      else if (one !== undefined && dice.chance(0.3)) one.answer.wait();
      else {
        rpc.request({}, request.subarray(0, 1_000)).catch(() => {});
        sent++;
        await until(() => begun() === sent);
        bytesOfOne ||= server.stats().usedBytes;
      }
      const held = (): boolean => server.stats().usedBytes === unanswered.size * bytesOfOne;
      await until(held);
    }
    for (const one of unanswered) settle(one);
    await until(() => server.stats().usedBytes === 0);
  }
});

test('all connections together run a quarter of the memory in small requests, beside long polls', async () => {
  const { address, server, unanswered, settle } = await startSilent({ maxSharedBytes: 4 * MIB });
  const rpcs = await Promise.all(Array.from({ length: 10 }, () => makeClient([address]).connect()));
  const ask = (rpc: Rpc, length: number) =>
    Array.from({ length }, () => rpc.request({}, request.subarray(0, 1)));
  const answers = ask(rpcs[0]!, 1_500);
  await until(() => unanswered.size === 1_500);
  const polls = [...unanswered];
  const pollBytes = server.stats().usedBytes;
  for (const { answer } of polls) answer.wait();
  unanswered.clear();

  answers.push(...rpcs.flatMap((rpc) => ask(rpc, 1_000)));
  await until(() => server.stats().usedBytes - pollBytes > MIB);
  // A client with few requests is still served.
  await (await makeClient([address]).connect()).request({});
  let most = 0;
  for (let left = 10_000; left > 0;) {
    await until(() => unanswered.size >= Math.min(left, 1_500));
    most = Math.max(most, server.stats().usedBytes - pollBytes);
    left -= unanswered.size;
    for (const one of [...unanswered]) settle(one);
  }
  expect(most).toBeLessThan(1.25 * MIB);
  for (const one of polls) settle(one);
  await Promise.all(answers);
});

test('large requests in progress hold up no small one of their connection', async () => {
  const { address, unanswered, settle } = await startSilent({ maxSharedBytes: 8 * MIB });
  const rpc = await makeClient([address]).connect();
  const answers = Array.from({ length: 4 }, () => rpc.request({}, request));
  await rpc.request({});
  expect(unanswered.size).toBe(4);
  for (const one of unanswered) settle(one);
  await Promise.all(answers);
});
