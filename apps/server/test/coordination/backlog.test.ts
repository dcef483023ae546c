/**
 * A leader that gets writes faster than it can commit them keeps them small, and in their order.
 */
import { DleError, toBytes } from '@dle/common';
import { onVirtualTime } from '@dle/virtual/testing';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { Thresholds, thresholds } from '../../src/base/shared/thresholds.js';
import { EncodedTransactions } from '../../src/state/writes/client-writes.js';
import { del, put, type Reply, ScriptedNode, type Wish } from './support/scripted-node.js';

onVirtualTime();

/** The writes that may wait for their outcome: 32 batches of four. */
const MOST_UNSETTLED = 128;
const READ: Wish = { do: [{ type: 'get', key: toBytes('key') }] };

let node: ScriptedNode;

beforeEach(async () => {
  node = await ScriptedNode.start();
  await node.openSession();
  thresholds.batchEntries = 4;
});

afterEach(async () => {
  Object.assign(thresholds, new Thresholds());
  vi.restoreAllMocks();
  await node.close();
});

function times<T>(count: number, make: (at: number) => T): T[] {
  return Array.from({ length: count }, (_, at) => make(at));
}

/** Sends requests of ten puts each. */
function flood(requests: number): Reply[] {
  const putsOf = (request: number) => times(10, (at) => ({ do: [put(`${request}/${at}`, 'x')] }));
  return times(requests, (request) => node.ask(putsOf(request)));
}

const allSettled = (replies: readonly Reply[]) =>
  node.until(() => replies.every(({ isSettled }) => isSettled));

it('transactions behind a long queue keep their order among other writes', async () => {
  const decode = vi.spyOn(EncodedTransactions.prototype, 'decode');
  const first = node.lastIndex + 1;
  const replies = times(20, (round) => [
    node.ask(times(7, (at) => ({ do: [put('key', `${round}/${at}`)] }))),
    node.put('key', `plain ${round}`),
  ]);
  expect(decode).not.toHaveBeenCalled();
  await allSettled(replies.flat());
  expect(decode).toHaveBeenCalledTimes(19);
  const revisions = replies.map(([asked]) => asked!.outcomes.map(({ revision }) => revision));
  expect(revisions).toEqual(times(20, (round) => times(7, (at) => first + 8 * round + at)));
  expect(node.text('key')).toBe('plain 19');
});

it('a full disk refuses the puts of such a request, and takes its deletes', async () => {
  await node.txn({ do: [put('old', 'x')] });
  node.refusal = new DleError('DLE_DISK_FULL', 'the disk is full', { retryable: true });
  flood(1);
  const reply = node.ask([...times(6, () => ({ do: [put('new', 'x')] })), { do: [del('old')] }]);
  await allSettled([reply]);
  const isRefused = reply.outcomes.map(({ outcome }) => outcome.refusal !== undefined);
  expect(isRefused).toEqual([...times(6, () => true), false]);
  expect(await node.keys()).toEqual([]);
});

it('a former leader refuses them at once, without decoding them', async () => {
  const decode = vi.spyOn(EncodedTransactions.prototype, 'decode');
  const replies = flood(50);
  await node.loseLead();
  await allSettled(replies);
  const errors = replies.map(({ error }) => `${error?.code} ${error?.effect}`);
  expect(errors).toEqual(times(50, () => 'DLE_UNAVAILABLE none'));
  expect(decode).not.toHaveBeenCalled();
});

it('a leader evaluates no further than it commits, and fails nothing while that goes on', async () => {
  node.isQuick = false;
  const replies = flood(100);
  // The backlog lasts longer than a write may wait at a leader that commits nothing.
  for (let left = 1_000; left > 0; left -= MOST_UNSETTLED) {
    await node.live(1_000);
    expect(node.lastIndex - node.store.appliedIndex).toBe(Math.min(left, MOST_UNSETTLED));
    await node.commit();
  }
  expect(replies.filter(({ answer }) => answer === undefined)).toEqual([]);
  expect(await node.keys()).toHaveLength(1_000);
});

it.each([
  ['is replaced', () => node.loseLead().then(() => node.lead())],
  ['commits nothing for a while', () => node.live(6_000)],
])('a leader that %s has room for as many writes as before', async (_, interrupt) => {
  node.isQuick = false;
  const reads = times(10, () => node.ask([READ]));
  node.clock.endTurn();
  const replies = [...reads, ...flood(50)];
  node.clock.endTurn();
  await interrupt();
  await node.commit();
  await allSettled(replies);
  expect(replies.at(-1)!.error).toMatchObject({ code: 'DLE_UNAVAILABLE', effect: 'none' });

  node.isQuick = true;
  await node.openSession();
  node.isQuick = false;
  flood(50);
  await node.live(250);
  expect(node.lastIndex - node.store.appliedIndex).toBe(MOST_UNSETTLED);
});
