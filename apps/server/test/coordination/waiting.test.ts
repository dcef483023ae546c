import { toBytes, toText } from '@dle/common';
import { prefixEnd } from '@dle/common/internal';
import type { Condition, Operation } from '@dle/protocol';
import { onVirtualTime } from '@dle/virtual/testing';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { put, type Reply, revisionIs, ScriptedNode } from './support/scripted-node.js';

onVirtualTime();

let node: ScriptedNode;

beforeEach(async () => {
  node = await ScriptedNode.start();
});

afterEach(() => node.close());

const some = (prefix: string): Condition => {
  const gte = toBytes(prefix);
  return { type: 'some', range: { gte, lt: prefixEnd(gte) } };
};
const move = (from: string, to: string): Operation => {
  return { type: 'move', from: toBytes(from), to: toBytes(to) };
};
const take = (to: string) => ({ if: [some('job/')], do: [move('job/', to)] });

/** Commits everything that follows from what has happened. */
async function settle(): Promise<void> {
  for (let round = 0; round < 10; round++) {
    node.clock.endTurn();
    await node.commit();
  }
}

function takenBy(reply: Reply): string | undefined {
  const [result] = (reply.answer && reply.outcomes[0]!.outcome.results) ?? [];
  return typeof result === 'object' && 'key' in result ? toText(result.key!) : undefined;
}

it('gives each new key to the transaction that has waited longest', async () => {
  const waiting = ['a/', 'b/', 'c/'].map((to) => node.wait(take(to), 60_000));
  await settle();
  expect(waiting.map(({ isSettled }) => isSettled)).toEqual([false, false, false]);
  node.put('job/1', 'x');
  await settle();
  expect(waiting.map(takenBy)).toEqual(['a/1', undefined, undefined]);
  node.ask([{ do: [put('job/3', 'x'), put('job/2', 'x')] }]);
  await settle();
  expect(waiting.map(takenBy)).toEqual(['a/1', 'b/2', 'c/3']);
});

it('evaluates only the first of many waiting transactions for one change', async () => {
  const waiting = Array.from({ length: 100 }, (_, at) => node.wait(take(`${at}/`), 60_000));
  await settle();
  const before = node.lastIndex;
  node.put('job/1', 'x');
  await settle();
  expect(waiting.filter(({ isSettled }) => isSettled)).toHaveLength(1);
  expect(node.lastIndex).toBe(before + 2);
});

it('runs "else" when the time is over', async () => {
  const reply = node.wait({ ...take('a/'), else: [put('late', '1')] }, 2_000);
  await node.live(1_500);
  expect(reply.isSettled).toBe(false);
  await node.live(1_500);
  await settle();
  expect(reply.outcomes[0]!.outcome.failed).toEqual({ place: 0, revision: 0 });
  expect(node.text('late')).toBe('1');
  node.put('job/1', 'x');
  await settle();
  expect(node.text('job/1')).toBe('x');
});

it('lets the client ask again if a record could not be read', async () => {
  node.ask([{ do: [put('worker', 'x')] }]);
  await settle();
  const isAlive = revisionIs('worker', node.lastIndex);
  node.vfs.plan({ failRead: 1 });
  const reply = node.wait({ ...take('a/'), if: [isAlive, some('job/')] }, 60_000);
  await settle();
  expect(node.vfs.failures).toHaveLength(1);
  expect(reply.outcomes[0]!.outcome.refusal?.code).toBe('DLE_UNAVAILABLE');
});

it('waits for one condition after the other', async () => {
  const absent = revisionIs('paused', 0);
  node.put('paused', '');
  await settle();
  const reply = node.wait({ ...take('a/'), if: [absent, some('job/')] }, 60_000);
  await settle();
  node.put('job/1', 'x');
  await settle();
  expect(reply.isSettled).toBe(false);
  node.ask([{ do: [{ type: 'delete', key: toBytes('paused') }] }]);
  await settle();
  expect(takenBy(reply)).toBe('a/1');
});

it('answers at once if a condition can never be met', async () => {
  const reply = node.wait({ ...take('a/'), if: [revisionIs('worker', 99)] }, 60_000);
  await settle();
  expect(reply.outcomes[0]!.outcome.failed).toEqual({ place: 0, revision: 0 });
});

it('gives nothing to a client that has gone, or to a call that its slot has given up', async () => {
  const session = await node.openSession();
  const gone = node.wait(take('gone/'), 60_000);
  const givenUp = node.wait({ ...take('up/'), call: session.call(1) }, 60_000);
  await settle();
  gone.isGone = true;
  await node.txn({ call: session.call(1), do: [{ type: 'release', key: toBytes('') }] });
  await node.live(1_000);
  node.put('job/1', 'x');
  await settle();
  expect(node.text('job/1')).toBe('x');
  expect(givenUp.outcomes[0]!.outcome.refusal).toMatchObject({ code: 'DLE_INVALID_ARGUMENT' });
});

it('takes effect once if the request is repeated after a change of leader', async () => {
  const session = await node.openSession();
  const call = session.call(1);
  const first = node.wait({ ...take('a/'), call }, 60_000);
  await settle();
  node.isQuick = false;
  node.put('job/1', 'x');
  node.put('job/2', 'x');
  await settle();
  await node.loseLead(10);
  node.isQuick = true;
  await node.lead();
  const again = await node.txn({ ...take('a/'), call }, true);
  expect(again.results).toMatchObject([{ value: toBytes('x') }]);
  expect((await node.keys()).filter((key) => key.startsWith('a/'))).toEqual(['a/1']);
  expect(first.isSettled).toBe(true);
});

it('fails waiting transactions when this node stops leading', async () => {
  const reply = node.wait(take('a/'), 60_000);
  await settle();
  await node.loseLead();
  expect(reply.error).toMatchObject({ code: 'DLE_UNAVAILABLE', effect: 'none' });
});

it('asks the client to send a transaction again that waits for long', async () => {
  // This one starts the sweeps, so that the deadline of the next lies between two of them.
  node.wait(take('b/'), 90_000);
  await node.live(250);
  const reply = node.wait({ ...take('a/'), else: [put('late', '1')] }, 90_000);
  await node.live(30_000);
  // Evaluated before the next sweep.
  node.put('other', 'x');
  await settle();
  expect(reply.isSettled).toBe(false);
  await node.live(500);
  expect(reply.outcomes[0]!.outcome.refusal).toMatchObject({ code: 'DLE_UNAVAILABLE' });
  expect(node.text('late')).toBeUndefined();
});

it('answers only the last request of a slot', async () => {
  const session = await node.openSession();
  const [call, later] = [session.call(1), session.call(1)];
  const first = node.wait({ ...take('a/'), call }, 60_000);
  const again = node.wait({ ...take('a/'), call }, 60_000);
  await settle();
  expect([first.isSettled, again.isSettled]).toEqual([true, false]);
  const last = node.wait({ ...take('b/'), call: later }, 60_000);
  expect(() => node.wait({ ...take('a/'), call }, 60_000)).toThrow(/later call/);
  node.put('job/1', 'x');
  await settle();
  expect([again.error?.code, takenBy(last)]).toEqual(['DLE_UNAVAILABLE', 'b/1']);
});

it('wakes the next transaction if the first one has to wait for something else', async () => {
  const absent = revisionIs('paused', 0);
  const wish = (to: string) => ({ ...take(to), if: [absent, some('job/')] });
  const waiting = ['a/', 'b/', 'c/'].map((to) => node.wait(wish(to), 60_000));
  await settle();
  node.ask([{ do: [put('paused', ''), put('job/1', 'x')] }]);
  await settle();
  node.ask([{ do: [{ type: 'delete', key: toBytes('paused') }] }]);
  await settle();
  node.put('job/2', 'x');
  await settle();
  expect(waiting.map(takenBy).sort()).toEqual(['a/1', 'b/2', undefined]);
});

it('wakes the next transaction if the client of the first one has gone', async () => {
  const [gone, next] = [node.wait(take('gone/'), 60_000), node.wait(take('next/'), 60_000)];
  await settle();
  node.isQuick = false;
  node.put('job/1', 'x');
  gone.isGone = true;
  // The change is found in the same turn in which the leader notices the loss.
  node.clock.endTurn();
  await node.commit();
  node.clock.pass(500);
  await settle();
  expect(takenBy(next)).toBe('next/1');
});
