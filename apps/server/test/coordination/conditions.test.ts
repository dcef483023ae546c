import { DleError, toBytes } from '@dle/common';
import { onVirtualTime } from '@dle/virtual/testing';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { sessionKey } from '../../src/state/records/system-keys.js';
import { del, put, revisionIs, ScriptedNode } from './support/scripted-node.js';

onVirtualTime();

let node: ScriptedNode;

beforeEach(async () => {
  node = await ScriptedNode.start();
});

afterEach(() => node.close());

const full = (): DleError => new DleError('DLE_DISK_FULL', 'the disk is full', { retryable: true });

it('only one of two concurrent writes with the same condition succeeds', async () => {
  node.isQuick = false;
  const compare = (value: string) => ({ if: [revisionIs('k', 0)], do: [put('k', value)] });
  const [first, second] = [node.ask([compare('1')]), node.ask([compare('2')])];
  node.clock.endTurn();
  expect([first.answer, second.answer]).toEqual([undefined, undefined]);
  await node.commit();
  expect(first.outcomes[0]!.outcome.failed).toBeUndefined();
  const { revision } = first.outcomes[0]!;
  expect(second.outcomes[0]!.outcome.failed).toEqual({ place: 0, revision });
  expect(node.text('k')).toBe('1');
});

it('hides the records of the cluster from conditions', async () => {
  const { id } = await node.openSession();
  const key = sessionKey(id);
  expect(node.store.getEntry(key)).toBeDefined();
  const { failed } = await node.txn({ if: [{ type: 'revision', key, revision: 0 }], do: [] });
  expect(failed).toBeUndefined();
});

it('does not report a failed condition before the entry that caused it is committed', async () => {
  node.isQuick = false;
  node.ask([{ do: [put('k', '1')] }]);
  node.clock.endTurn();
  const reply = node.ask([{ if: [revisionIs('k', 0)], do: [put('k', '2')] }]);
  node.clock.endTurn();
  expect([reply.answer, reply.error]).toEqual([undefined, undefined]);
  await node.loseLead();
  expect(reply.error).toMatchObject({ code: 'DLE_UNAVAILABLE', effect: 'none' });
});

it('forgets proposed records when the log refuses them', async () => {
  node.refusal = new DleError('DLE_OVERLOADED', 'too much', { retryable: true });
  const refused = node.ask([
    { do: [put('k', '1')] },
    { if: [revisionIs('k', 0)], do: [put('other', '1')] },
  ]);
  node.clock.endTurn();
  // The condition failed because of an entry that was never committed.
  expect(refused.error).toMatchObject({ code: 'DLE_OVERLOADED' });
  node.refusal = undefined;
  const { failed } = await node.txn({ if: [revisionIs('k', 0)], do: [put('k', '2')] });
  expect(failed).toBeUndefined();
});

it('an overloaded leader does not decode its log again for each refused put', async () => {
  node.isQuick = false;
  node.put('k', 'accepted');
  node.clock.endTurn();
  const revision = node.lastIndex;
  using visit = vi.spyOn(node.store.log.entries, 'visit');
  node.refusal = new DleError('DLE_OVERLOADED', 'too much', { retryable: true });
  const refused = [node.put('k', 'refused'), node.ask([{ do: [del('k')] }])];
  node.clock.endTurn();
  expect(refused.map(({ error }) => error?.code)).toEqual(['DLE_OVERLOADED', 'DLE_OVERLOADED']);
  node.refusal = undefined;
  node.ask([{ if: [revisionIs('k', revision)], do: [put('k', 'next')] }]);
  node.clock.endTurn();
  expect(visit).not.toHaveBeenCalled();
  await node.commit();
  expect(node.text('k')).toBe('next');
});

it('a new leader evaluates nothing before it has committed an entry of its own term', async () => {
  node.isQuick = false;
  node.ask([{ do: [put('k', '1')] }]);
  node.clock.endTurn();
  await node.loseLead(1);
  await node.lead();
  const reply = node.ask([{ if: [revisionIs('k', 0)], do: [put('k', '2')] }]);
  node.clock.endTurn();
  expect(reply.answer).toBeUndefined();
  node.isQuick = true;
  await node.commit();
  await node.until(() => reply.answer);
  expect(reply.outcomes[0]!.outcome.failed).toMatchObject({ place: 0 });
});

it('fails waiting writes if the leader cannot commit', async () => {
  node.isQuick = false;
  await node.loseLead();
  await node.lead();
  const reply = node.ask([{ do: [put('k', '1')] }]);
  await node.live(6_000);
  expect(reply.error).toMatchObject({ code: 'DLE_UNAVAILABLE', retryable: true, effect: 'none' });
});

it('writes results into the log, not conditions', async () => {
  await node.txn({ do: [{ type: 'increment', key: toBytes('n'), by: 5, ttlMs: undefined }] });
  const met = { if: [revisionIs('k', 0)], do: [put('k', '1')], else: [del('n')] };
  const { revision } = await node.txn(met);
  const records: string[] = [];
  const batch = await node.store.log.read(revision - 1, revision);
  batch.forEachRecord(({ key, value }) =>
    records.push(`${Buffer.from(key)}=${Buffer.from(value)}`),
  );
  expect(records).toEqual(['n=5', 'k=1']);
});

it('accepts conditional deletes on a full disk, even in a request with puts', async () => {
  await node.txn({ do: [put('a', '1'), put('b', '1')] });
  node.refusal = full();
  const { revision } = (await node.txn({ do: [{ type: 'get', key: toBytes('a') }] }))
    .results![0] as { revision: number };
  const reply = node.ask([
    { do: [put('c', '1')] },
    { if: [revisionIs('a', revision)], do: [del('a')] },
    { do: [{ type: 'deleteRange', range: { gte: toBytes('b'), lt: toBytes('c') } }] },
  ]);
  await node.until(() => reply.isSettled);
  const [refused, deleted, range] = reply.outcomes.map(({ outcome }) => outcome);
  expect(refused!.refusal).toMatchObject({ code: 'DLE_UNAVAILABLE', message: full().message });
  expect(deleted!.results).toEqual([true]);
  expect(range!.results).toEqual([1]);
  expect(await node.keys()).toEqual([]);
});

it('refuses a single put if the disk is full', async () => {
  node.refusal = full();
  await expect(node.txn({ do: [put('c', '1')] })).rejects.toMatchObject({ code: 'DLE_DISK_FULL' });
});

it('does not treat a damaged record as an absent key', async () => {
  await node.txn({ do: [put('k', 'some long value to be found')] });
  await node.store.flush();
  const path = node.vfs.paths.find((one) => one.endsWith('.segment'))!;
  const at = Buffer.from(node.vfs.contentOf(path)).indexOf('some long value');
  node.vfs.flipBit(path, at + 1, 1);
  const write = node.txn({ if: [revisionIs('k', 0)], do: [put('k', '2')] });
  await expect(write).rejects.toMatchObject({ code: 'DLE_UNAVAILABLE' });
  expect(node.failures).toMatchObject([{ code: 'DLE_CORRUPT' }]);
});

it('refuses writes to keys of the cluster itself', async () => {
  const { key } = { key: Uint8Array.of(0xff, 0x64, 0x6c, 0x65, 0x73) };
  const value = toBytes('1');
  const write = { type: 'put', key, value, checksum: 0, lifetime: 'unlimited' } as const;
  for (const operation of [write, { type: 'delete', key } as const]) {
    await expect(node.txn({ do: [operation] })).rejects.toMatchObject({
      code: 'DLE_INVALID_ARGUMENT',
    });
  }
  await node.openSession();
  await node.txn({ do: [put('a', '1')] });
  const all = { gte: new Uint8Array(), lt: undefined };
  expect((await node.txn({ do: [{ type: 'deleteRange', range: all }] })).results).toEqual([1]);
  expect(await node.keys(true)).toHaveLength(1);
});

it('deletes all keys of a range, including those of earlier writes that are not applied yet', async () => {
  await node.txn({ do: [put('a', '1'), put('b', '1')] });
  node.isQuick = false;
  node.ask([{ do: [put('a', '2'), put('c', '1')] }, { do: [del('b')] }]);
  const range = { gte: toBytes('a'), lt: undefined };
  const reply = node.ask([{ do: [{ type: 'deleteRange', range }] }]);
  const { lastIndex } = node;
  await node.until(() => node.lastIndex === lastIndex + 3);
  await node.commit();
  expect(reply.outcomes[0]!.outcome.results).toEqual([2]);
  expect(await node.keys()).toEqual([]);
});

it('accepts conditional writes of the longest keys', async () => {
  const key = 'k'.repeat(4_096);
  await node.txn({ if: [revisionIs(key, 0)], do: [put(key, '1')] });
  expect((await node.txn({ do: [del(key)] })).results).toEqual([true]);
  const limited = node.txn({ do: [put(key, '1', 1_000)] });
  await expect(limited).rejects.toMatchObject({ code: 'DLE_LIMIT' });
});

it('leaves no timer and no waiting call when it is closed', async () => {
  const session = await node.openSession();
  node.isQuick = false;
  const waiting = [
    node.ask([{ if: [revisionIs('k', 7)] }]),
    node.ask([{ do: [{ type: 'deleteRange', range: { gte: toBytes('a'), lt: undefined } }] }]),
    node.lock(session.call(), 'l'),
    node.ask([{ do: [put('k', '1')] }]),
  ];
  node.stop();
  await node.until(() => waiting.every(({ isSettled }) => isSettled));
  expect(node.clock.delays).toEqual([]);
});
