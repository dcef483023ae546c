import { runInNewContext } from 'node:vm';
import { DleError } from '@dle/common';
import { encodeOutcome, transactionsResult } from '@dle/protocol';
import { onVirtualTime } from '@dle/virtual/testing';
import { describe, expect, it } from 'vitest';
import { utf8 } from '../../src/index.js';
import { eventually, startCoordinating } from '../support/coordinating-node.js';
import { silence } from '../support/test-node.js';

onVirtualTime();

const refusal = (code: 'DLE_UNAVAILABLE' | 'DLE_SESSION_ENDED') =>
  transactionsResult([
    { revision: 1, outcome: encodeOutcome({ refusal: new DleError(code, '') }) },
  ]);

describe('a call of a session', () => {
  it('takes effect once if its answer is lost, and returns its result', async () => {
    const { client, coordination, loseAnswer, countOf } = await startCoordinating();
    await client.increment('n');
    loseAnswer('txn');
    const before = countOf('txn');
    expect(await client.increment('n')).toMatchObject({ value: 2 });
    expect(coordination.numbers.get('n')).toMatchObject({ value: 2 });
    expect(countOf('txn')).toBe(before + 2);
  });

  it('marks each retry, also after the leader was not ready', async () => {
    const { client, node, usual, loseAnswer } = await startCoordinating();
    await client.increment('n');
    const from = node.requests.length;
    loseAnswer('txn');
    const losing = node.behaviour;
    node.behaviour = (request, rpc) => {
      const answer = losing(request, rpc);
      node.behaviour = () => {
        node.behaviour = usual;
        return refusal('DLE_UNAVAILABLE');
      };
      return answer;
    };
    expect(await client.increment('n')).toMatchObject({ value: 2 });
    const sent = node.requests.slice(from).map((one) => one.op === 'txn' && one.repeated);
    expect(sent).toEqual([false, true, true]);
  });

  it('has an unknown outcome if it is never answered', async () => {
    const { client, node } = await startCoordinating();
    await client.increment('n');
    node.behaviour = silence;
    const error = { code: 'DLE_OUTCOME_UNKNOWN', effect: 'unknown' };
    await expect(client.increment('n')).rejects.toMatchObject(error);
  });

  it('times out without effect if it was never sent', async () => {
    const { client, node } = await startCoordinating();
    await client.increment('n');
    await node.stop();
    const error = { code: 'DLE_TIMEOUT', effect: 'none' };
    await expect(client.increment('n')).rejects.toMatchObject(error);
  });

  it('reports after an abort whether it may have taken effect', async () => {
    const { client, node } = await startCoordinating();
    await client.increment('n');
    const controller = new AbortController();
    const { signal } = controller;
    node.behaviour = (...given) => {
      controller.abort();
      return silence(...given);
    };
    const given = client.increment('n', 1, { signal });
    await expect(given).rejects.toMatchObject({ code: 'DLE_ABORTED', effect: 'unknown' });
    const late = client.increment('n', 1, { signal });
    await expect(late).rejects.toMatchObject({ code: 'DLE_ABORTED', effect: 'none' });
  });

  it('is retried in a new session if the old one has ended without effect', async () => {
    const { client, coordination } = await startCoordinating();
    await client.increment('n');
    coordination.sessions.clear();
    expect(await client.increment('n')).toMatchObject({ value: 2 });
    expect(coordination.sessions.size).toBe(1);
  });

  it('has an unknown outcome if the session ends before the answer', async () => {
    const { client, node, coordination, loseAnswer } = await startCoordinating();
    await client.increment('n');
    loseAnswer('txn');
    const losing = node.behaviour;
    node.behaviour = (request, rpc) => {
      const answer = losing(request, rpc);
      // In the same step, because the client repeats the call at once.
      if (request.op === 'txn') coordination.sessions.clear();
      return answer;
    };
    await expect(client.increment('n')).rejects.toMatchObject({ code: 'DLE_OUTCOME_UNKNOWN' });
    expect(await client.increment('n')).toMatchObject({ value: 3 });
  });
});

it('thousands of simultaneous calls settle, with and without answers', async () => {
  const { client, node, coordination } = await startCoordinating();
  const burst = (options = {}) =>
    Promise.allSettled(Array.from({ length: 5_000 }, () => client.increment('n', 1, options)));
  await burst();
  expect(coordination.numbers.get('n')).toMatchObject({ value: 5_000 });
  node.behaviour = silence;
  const vain = await burst({ timeoutMs: 500 });
  const codes = vain.map((one) => one.status === 'rejected' && (one.reason as DleError).code);
  expect(new Set(codes)).toEqual(new Set(['DLE_OUTCOME_UNKNOWN', 'DLE_TIMEOUT']));
  // Calls without a free slot were not sent.
  expect(codes.filter((code) => code === 'DLE_OUTCOME_UNKNOWN').length).toBeLessThan(1_500);
});

it('a conditional put without a session is sent once if its answer is lost', async () => {
  const { client, loseAnswer, countOf } = await startCoordinating();
  await client.put('a', '1', { ifRevision: 0 });
  loseAnswer('txn');
  const put = client.put('b', '1', { ifRevision: 0 });
  await expect(put).rejects.toMatchObject({ code: 'DLE_OUTCOME_UNKNOWN' });
  expect(countOf('txn')).toBe(2);
});

it('a read-only transaction never has an unknown outcome', async () => {
  const { client, node } = await startCoordinating();
  node.behaviour = silence;
  const read = client.txn({ do: [{ get: 'a' }] });
  await expect(read).rejects.toMatchObject({ code: 'DLE_TIMEOUT', effect: 'none' });
});

it('a plain put does not overtake a conditional put of the same turn', async () => {
  const { client, node } = await startCoordinating();
  await client.get('a');
  await Promise.all([
    client.put('x', '1'),
    client.put('a', '1', { ifRevision: 0 }),
    client.put('a', '2'),
  ]);
  expect(node.asked).toEqual(['get a', 'put x', 'txn', 'put a']);
});

it('the timeout of one call does not affect other calls that wait for the same session', async () => {
  const { client, node, usual } = await startCoordinating();
  let open = (): void => {};
  const mayOpen = new Promise<void>((resolve) => {
    open = resolve;
  });
  node.behaviour = async (request, rpc) => {
    await mayOpen;
    return usual(request, rpc)!;
  };
  const controller = new AbortController();
  const hasty = client.increment('n', 1, { timeoutMs: 100 });
  const given = client.increment('n', 1, { signal: controller.signal });
  const patient = client.increment('n');
  await eventually(() => node.requests.length === 1);
  controller.abort();
  await expect(given).rejects.toMatchObject({ code: 'DLE_ABORTED', effect: 'none' });
  await expect(hasty).rejects.toMatchObject({ effect: 'none' });
  open();
  expect(await patient).toMatchObject({ value: 1 });
});

it('a transaction of another context is accepted, also in a space', async () => {
  const { client, coordination } = await startCoordinating();
  const space = client.space('jobs/', utf8);
  const txn = runInNewContext("({ do: [{ increment: 'n' }] })");
  expect((await client.txn(txn)).results).toEqual([1]);
  expect((await space.txn(txn)).results).toEqual([1]);
  expect([...coordination.numbers.keys()]).toEqual(['n', 'jobs/n']);
  for (const bad of [null, undefined, 7]) {
    await expect(async () => client.txn(bad as never)).rejects.toThrow();
  }
});
