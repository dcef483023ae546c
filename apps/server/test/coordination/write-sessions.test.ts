import { DleError } from '@dle/common';
import { parsePutResult, type SessionCall } from '@dle/protocol';
import { indexOfPut, writeSessionId } from '@dle/protocol/internal';
import { onVirtualTime } from '@dle/virtual/testing';
import * as fc from 'fast-check';
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { thresholds } from '../../src/base/shared/thresholds.js';
import { ANONYMOUS } from '../support/anonymous-caller.js';
import { del, put, ScriptedNode, type TestSession } from './support/scripted-node.js';

onVirtualTime();

let node: ScriptedNode;
let session: TestSession;

beforeEach(async () => {
  node = await ScriptedNode.start();
  session = await node.openWriteSession();
});

afterEach(() => node.close());

/** Returns the revisions of the puts. @throws DleError */
async function putAll(keys: readonly string[], call: SessionCall): Promise<number[]> {
  const reply = node.putAll(
    keys.map((key) => [key, 'own']),
    call,
  );
  await node.until(() => reply.isSettled);
  if (reply.error !== undefined) throw reply.error;
  const result = parsePutResult({}, Buffer.concat(reply.answer!.raw as Uint8Array[]));
  return keys.map((_, place) => indexOfPut(result, place));
}

it('a retry writes only the puts that no earlier leader has committed', async () => {
  const history = fc.record({
    count: fc.integer({ min: 1, max: 5 }),
    kept: fc.array(fc.nat(3), { minLength: 1, maxLength: 3 }),
    hasLifetime: fc.boolean(),
  });
  let run = 0;
  const check = fc.asyncProperty(history, async ({ count, kept, hasLifetime }) => {
    const keys = Array.from({ length: count }, (_, at) => `${run}/${at}`);
    run++;
    if (hasLifetime) await node.txn({ do: [put(keys.at(-1)!, 'timed', 100_000)] });
    const call = session.call();
    const written = new Map<string, number>();
    for (const entries of kept) {
      node.isQuick = false;
      node.putAll(
        keys.map((key) => [key, 'own']),
        call,
      );
      node.clock.endTurn();
      await node.loseLead(entries);
      node.isQuick = true;
      await node.lead();
      // Another client overwrites what is there. A put that ran twice would undo that.
      for (const key of keys.filter((one) => node.text(one) === 'own')) {
        written.set(key, node.store.getEntry(key)!.index);
        await node.txn({ do: [put(key, 'other')] });
      }
    }
    const revisions = await putAll(keys, call);
    expect(keys.map((key) => node.text(key))).toEqual(
      keys.map((key) => (written.has(key) ? 'other' : 'own')),
    );
    expect(revisions).toEqual(
      keys.map((key) => written.get(key) ?? node.store.getEntry(key)!.index),
    );
    expect(await putAll(keys, call)).toEqual(revisions);
  });
  await fc.assert(check, { numRuns: 40 });
});

it('a retry waits for the commit of the first attempt at the same leader', async () => {
  const call = session.call();
  node.isQuick = false;
  const pairs = [['a', '1'] as const, ['b', '2'] as const];
  const first = node.putAll(pairs, call);
  node.clock.endTurn();
  const { lastIndex } = node;
  const second = node.putAll(pairs, call);
  node.clock.endTurn();
  expect(second.isSettled).toBe(false);
  await node.commit();
  expect([second.answer, node.lastIndex]).toEqual([first.answer, lastIndex]);
});

it('a retried opening finds its session, with the calls that it has had', async () => {
  const call = session.call();
  const revisions = await putAll(['a'], call);
  await node.openWriteSession();
  expect(node.counts.sessions.size).toBe(1);
  expect(await putAll(['a'], call)).toEqual(revisions);
});

it('the end of a write session removes its slots, and refuses its puts', async () => {
  node.putAll([['a', '1']], session.call(5));
  await node.txn({ call: session.call(), do: [{ type: 'closeSession' }] });
  expect(await node.keys(true)).toEqual([]);
  await expect(putAll(['b'], session.call())).rejects.toMatchObject({ code: 'DLE_SESSION_ENDED' });
});

it('a clone of a client is told that its session has ended, and not given a wrong answer', async () => {
  const call = session.call();
  await putAll(['a'], call);
  const clone = putAll(['b'], { ...call, random: 5 });
  await expect(clone).rejects.toMatchObject({ code: 'DLE_SESSION_ENDED', effect: 'none' });
});

it('a full disk opens a write session, and deletes in it', async () => {
  await putAll(['a'], session.call());
  node.refusal = new DleError('DLE_DISK_FULL', 'full', { retryable: true });
  await expect(putAll(['b'], session.call())).rejects.toBe(node.refusal);
  const late = await node.openWriteSession(2);
  expect((await node.txn({ call: late.call(), do: [del('a')] })).results).toEqual([true]);
});

it('write sessions neither meet the limit of sessions nor count for it', {
  tags: 'long',
}, async () => {
  const opening = (number: number) => ({
    do: [{ type: 'openWriteSession', id: writeSessionId(number, 1, 7) } as const],
  });
  const openAll = async (wishes: Parameters<ScriptedNode['ask']>[0]) => {
    const reply = node.ask(wishes);
    await node.until(() => reply.isSettled);
    return reply.outcomes.filter(({ outcome }) => outcome.refusal === undefined).length;
  };
  expect(await openAll(Array.from({ length: 100 }, (_, at) => opening(at)))).toBe(100);
  const other = { do: [{ type: 'openSession', ttlMs: 600_000, random: 1 } as const] };
  expect(await openAll(new Array(10_000).fill(other))).toBe(10_000);
  await expect(node.txn(other)).rejects.toMatchObject({ code: 'DLE_LIMIT' });
  await putAll(['a'], (await node.openWriteSession(2)).call());
});

it('above their limit, the oldest write sessions end, and no other', async () => {
  const usual = thresholds.writeSessions;
  onTestFinished(() => void Object.assign(thresholds, { writeSessions: usual }));
  Object.assign(thresholds, { writeSessions: 2 });
  await node.live(2_000);
  const others = [await node.openWriteSession(2), await node.openSession()];
  await node.live(2_000);
  expect(node.counts.sessions.size).toBe(3);
  others.push(await node.openWriteSession(3));
  await node.live(2_000);
  await expect(putAll(['b'], session.call())).rejects.toMatchObject({ code: 'DLE_SESSION_ENDED' });
  for (const one of others) await node.txn({ call: one.call(), do: [del('a')] });
});

it('a session that a first attempt has opened again runs no retry of an earlier call', async () => {
  const earlier = { call: session.call(0), do: [put('a', 'earlier')] };
  await node.txn(earlier);
  await node.txn({ call: session.call(1), do: [{ type: 'closeSession' }] });
  const orderGuard = { keepsOutcomes: true, writer: 1, begin: () => {}, failed: () => {} };
  const later = { call: session.call(1), do: [put('a', 'later')] };
  const reply = node.ask([later], false, ANONYMOUS.withOrderGuard(orderGuard));
  await node.until(() => reply.isSettled);
  await expect(node.txn(earlier, true)).rejects.toMatchObject({ code: 'DLE_OUTCOME_UNKNOWN' });
  expect(await node.txn(later, true)).toMatchObject({ revision: reply.outcomes[0]!.revision });
  expect(node.text('a')).toBe('later');
});
