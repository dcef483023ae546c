import { ManualClock } from '@dle/common/testing';
import { expect, test } from 'vitest';
import { Keepalive } from '../../src/rpc/keepalive.js';

function world(): { clock: ManualClock; keepalive: Keepalive; log: string[] } {
  const clock = new ManualClock();
  const log: string[] = [];
  const keepalive = new Keepalive(
    { clock, ping: () => log.push('ping'), dead: (silentMs) => log.push(`dead ${silentMs}`) },
    { intervalMs: 100 },
  );
  keepalive.start();
  return { clock, keepalive, log };
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test('a connection with traffic needs no pings', async () => {
  const { clock, keepalive, log } = world();
  for (let tick = 0; tick < 10; tick++) {
    keepalive.hasReceived = true;
    keepalive.hasSent = true;
    clock.pass(100);
    await turn();
  }
  expect(log).toEqual([]);
});

test('a silent connection is pinged, and counts as dead after two silent intervals', async () => {
  const { clock, log } = world();
  clock.pass(100);
  expect(log).toEqual([]);
  clock.pass(100);
  expect(log).toEqual(['ping']);
  clock.pass(100);
  expect(log).toEqual(['ping', 'ping']);
  await turn();
  expect(log).toEqual(['ping', 'ping', 'dead 200']);
});

test('a connection that answers pings stays alive', async () => {
  const { clock, keepalive, log } = world();
  clock.pass(200);
  for (let tick = 0; tick < 10; tick++) {
    keepalive.hasReceived = true;
    clock.pass(100);
    await turn();
  }
  expect(log.filter((line) => line !== 'ping')).toEqual([]);
});

test('a side that only receives sends a ping each interval', () => {
  const { clock, keepalive, log } = world();
  clock.pass(100);
  for (let tick = 0; tick < 3; tick++) {
    keepalive.hasReceived = true;
    clock.pass(100);
  }
  expect(log).toEqual(['ping', 'ping', 'ping']);
});

test('data that arrived while the process was stopped keeps the connection alive', async () => {
  const { clock, keepalive, log } = world();
  clock.pass(300);
  // The timer was late. The data in the socket is read in the same event-loop turn.
  keepalive.hasReceived = true;
  await turn();
  expect(log.some((line) => line.startsWith('dead'))).toBe(false);
});

test('a side that is too busy to read sends pings and does not close the connection', async () => {
  const { clock, keepalive, log } = world();
  keepalive.isPaused = true;
  clock.pass(1_000);
  await turn();
  expect(log).toEqual(Array(9).fill('ping'));
  keepalive.isPaused = false;
  clock.pass(200);
  await turn();
  expect(log.at(-1)).toBe('dead 200');
});

test('the keepalive does nothing after stop', async () => {
  const { clock, keepalive, log } = world();
  clock.pass(300);
  keepalive.stop();
  await turn();
  expect(log).toEqual(['ping', 'ping']);
  expect(clock.delays).toEqual([]);
});
