import { setImmediate } from 'node:timers/promises';
import { ManualClock } from '@dle/common/testing';
import { expect, it } from 'vitest';
import { ClientWatch, type ClientWatchComponents } from '../../src/node/client-watch.js';

async function review(shared: object, endSessionsOf: () => boolean): Promise<void> {
  const node = { maxConnections: 20, consensus: { coordinator: { endSessionsOf } } };
  const { signal } = new AbortController();
  const components = { clock: new ManualClock(), shared, node, signal };
  new ClientWatch(components as unknown as ClientWatchComponents).review();
  await setImmediate();
}

it('the socket of a dead client does not outlast a holder that ends before its sessions', async () => {
  const marked: number[] = [];
  const shared = {
    clients: async () => [7],
    isGone: async () => true,
    markGone: (mark: number) => marked.push(mark),
  };
  await review(shared, () => false);
  expect(marked).toEqual([7]);
});

it('the watch of more clients than the node has descriptors for still finds the dead one', async () => {
  const marks = Array.from({ length: 100 }, (_, mark) => mark);
  const [watched, forgotten]: [number[], number[]] = [[], []];
  const shared = {
    clients: async () => marks,
    isGone: async (mark: number) => mark === 99,
    untilGone: (mark: number) => new Promise(() => watched.push(mark)),
    forgetClient: (mark: number) => forgotten.push(mark),
  };
  await review(shared, () => true);
  expect([watched.length, forgotten]).toEqual([10, [99]]);
});
