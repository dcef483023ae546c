import { DleError, toBytes } from '@dle/common';
import type { FoundEntry, Outcome } from '@dle/protocol';
import { onVirtualTime } from '@dle/virtual/testing';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { Access } from '../../src/state/access/access.js';
import { del, put, revisionIs, ScriptedNode, type TestSession } from './support/scripted-node.js';

onVirtualTime();

let node: ScriptedNode;
let session: TestSession;

beforeEach(async () => {
  node = await ScriptedNode.start();
  session = await node.openSession();
});

afterEach(() => node.close());

const increment = { type: 'increment', key: toBytes('n'), by: 1, ttlMs: undefined } as const;

it('executes a transaction once if it is repeated before the first copy is committed', async () => {
  node.isQuick = false;
  const wish = { call: session.call(), do: [increment] };
  const first = node.ask([wish]);
  node.clock.endTurn();
  const second = node.ask([wish], true);
  node.clock.endTurn();
  await node.commit();
  expect(second.outcomes).toEqual(first.outcomes);
  expect(node.text('n')).toBe('1');
});

it('executes a transaction once if it is repeated at the next leader', async () => {
  const wish = { call: session.call(), do: [increment] };
  node.isQuick = false;
  const first = node.ask([wish]);
  node.clock.endTurn();
  await node.loseLead(1);
  expect(first.error).toMatchObject({ code: 'DLE_OUTCOME_UNKNOWN', effect: 'unknown' });
  node.isQuick = true;
  await node.lead();
  expect((await node.txn(wish, true)).results).toEqual([1]);
  expect(node.text('n')).toBe('1');
});

it('does not execute a late copy after the condition of its repetition has failed', async () => {
  const { revision } = await node.txn({ do: [put('k', '1')] });
  const wish = { call: session.call(), if: [revisionIs('k', 0)], do: [put('k', '2')] };
  expect((await node.txn(wish, true)).failed).toEqual({ place: 0, revision });
  await node.txn({ do: [{ type: 'delete', key: toBytes('k') }] });
  expect((await node.txn(wish)).failed).toEqual({ place: 0, revision });
  expect(node.text('k')).toBeUndefined();
});

it('keeps the outcome of a later call when a late copy of an earlier one arrives', async () => {
  const early = { call: session.call(), do: [increment] };
  const late = { call: session.call(), do: [increment] };
  await node.txn(early);
  await node.txn(late);
  for (const isRetry of [false, true]) {
    await expect(node.txn(early, isRetry)).rejects.toMatchObject({
      code: 'DLE_INVALID_ARGUMENT',
    });
    expect((await node.txn(late, true)).results).toEqual([2]);
  }
  expect(node.text('n')).toBe('2');
});

it('refuses a copied client that uses the same session, and keeps the results of the first one', async () => {
  const call = session.call();
  await node.txn({ call, do: [increment] });
  const copy = { call: { ...call, random: 5 }, do: [increment] };
  for (const isRetry of [false, true]) {
    await expect(node.txn(copy, isRetry)).rejects.toThrow('two processes use the same session');
  }
  expect((await node.txn({ call, do: [increment] }, true)).results).toEqual([1]);
});

it('refuses calls of an ended session, even after a late copy of the request that opened it', async () => {
  await node.txn({ call: session.call(), do: [increment] });
  await node.txn({ call: session.call(), do: [{ type: 'closeSession' }] });
  const again = await node.openSession();
  expect(again.id).not.toEqual(session.id);
  const call = session.call();
  await expect(node.txn({ call, do: [increment] })).rejects.toMatchObject({
    code: 'DLE_SESSION_ENDED',
  });
  // The call may have been executed before the session ended.
  await expect(node.txn({ call, do: [increment] }, true)).rejects.toMatchObject({
    code: 'DLE_OUTCOME_UNKNOWN',
  });
  expect(node.text('n')).toBe('1');
});

it('changes nothing if a later operation of a transaction is refused', async () => {
  const pair = [put('owned', '1', 'session'), increment, increment];
  await expect(node.txn({ call: session.call(), do: pair })).rejects.toMatchObject({
    code: 'DLE_INVALID_ARGUMENT',
  });
  const timed = [put('timed', '1', 5_000), increment, increment];
  await expect(node.txn({ do: timed })).rejects.toMatchObject({ code: 'DLE_INVALID_ARGUMENT' });
  expect(await node.keys()).toEqual([]);
  // The refused entry would have contained a stamp of the clock.
  await node.txn({ do: [put('timed', '1', 5_000), put('other', '1', 5_000)] });
  expect(await node.keys(true)).toContain('\xffdlec');
});

describe('a call whose token was revoked before its repetition', () => {
  // The cluster requires tokens, and does not know this one.
  const revoked = new Access({
    roster: { membership: { wantsTokens: true } },
    refused: () => {},
  }).callerWith('revoked');

  it('gets its result if it has taken effect', async () => {
    const wish = { call: session.call(), do: [increment] };
    await node.txn(wish);
    const reply = node.ask([wish], true, revoked);
    await node.until(() => reply.isSettled);
    expect(reply.outcomes[0]!.outcome.results).toEqual([1]);
  });

  it('is refused for ever if it has not, so that a late copy changes nothing', async () => {
    const wish = { call: session.call(), do: [increment] };
    const reply = node.ask([wish], true, revoked);
    await node.until(() => reply.isSettled);
    const refusal = { code: 'DLE_UNAUTHENTICATED', effect: 'none' };
    expect(reply.outcomes[0]!.outcome.refusal).toMatchObject(refusal);
    // Meanwhile, the token is valid again.
    await expect(node.txn(wish)).rejects.toMatchObject(refusal);
    expect(node.text('n')).toBeUndefined();
  });
});

describe('the repetition of a call with long results', () => {
  const get = (key: string) => ({ type: 'get', key: toBytes(key) }) as const;
  const sizesOf = ({ results }: Outcome) =>
    results?.map((result) => (result as FoundEntry).value?.length);

  it.each([2_000, 5_000_000])('gets all %i bytes of them from the next leader', async (bytes) => {
    await node.txn({ do: [put('message', 'x'.repeat(bytes))] });
    const wish = { call: session.call(), do: [get('message'), del('message')] };
    const { revision } = await node.txn(wish);
    await node.restart();
    await node.lead();
    const again = await node.txn(wish, true);
    expect([again.revision, sizesOf(again)]).toEqual([revision, [bytes, undefined]]);
  });

  it('does not get those of an earlier call of its slot', async () => {
    await node.txn({ do: [put('long', 'x'.repeat(5_000_000)), put('short', 'y'.repeat(2_000))] });
    await node.txn({ call: session.call(), do: [get('long'), del('long')] });
    const wish = { call: session.call(), do: [get('short'), del('short')] };
    await node.txn(wish);
    expect(sizesOf(await node.txn(wish, true))).toEqual([2_000, undefined]);
  });

  it('gets none from a full disk, where they would take the space of the next deletes', async () => {
    await node.txn({ do: [put('message', 'x'.repeat(2_000))] });
    node.refusal = new DleError('DLE_DISK_FULL', 'full', { retryable: true });
    await expect(node.txn({ do: [put('more', '')] })).rejects.toBe(node.refusal);
    const wish = { call: session.call(), do: [get('message'), del('message')] };
    expect(sizesOf(await node.txn(wish))).toEqual([2_000, undefined]);
    expect(sizesOf(await node.txn(wish, true))).toBeUndefined();
  });
});
