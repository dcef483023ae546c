import { onVirtualTime } from '@dle/virtual/testing';
import { expect, it, vi } from 'vitest';
import { eventually, startCoordinating } from '../support/coordinating-node.js';
import { silence } from '../support/test-node.js';

onVirtualTime();

const taken = { name: 'DleError', code: 'DLE_TIMEOUT', effect: 'none', retryable: true };

it('tryLock takes a free lock, and does not wait for one that is taken', async () => {
  const { client, connect, coordination } = await startCoordinating();
  const lock = await client.tryLock('a');
  expect(coordination.held.get('a')).toMatchObject({ token: lock!.token });
  const other = connect();
  expect(await other.tryLock('a')).toBeUndefined();
  await eventually(() => coordination.waiting.length === 0);
  await lock!.release();
  await (await other.tryLock('a'))!.release();
  expect(coordination.held.size).toBe(0);
});

it('a timeout of 0 means that a call does not wait for the lock', async () => {
  const { client, connect } = await startCoordinating();
  const now = { timeoutMs: 0 };
  const lead = await client.campaign('a', 'me', now);
  const other = connect();
  await expect(other.lock('a', now)).rejects.toMatchObject(taken);
  await expect(other.campaign('a', 'you', now)).rejects.toMatchObject(taken);
  let hasRun = false;
  const work = async () => {
    hasRun = true;
  };
  await expect(other.withLock('a', work, now)).rejects.toMatchObject(taken);
  expect(hasRun).toBe(false);
  await lead.release();
  await other.withLock('a', work, now);
  expect(hasRun).toBe(true);
});

it('a client that waits for a lock of its own learns that it is not reentrant', async () => {
  const { client, connect } = await startCoordinating();
  await client.lock('a');
  const again = client.lock('a', { timeoutMs: 1_000 });
  await expect(again).rejects.toThrow(/this client holds it itself, and a lock is not reentrant$/);
  const others = connect().lock('a', { timeoutMs: 1_000 });
  await expect(others).rejects.toThrow('the lock was not granted within 1 s');
});

it('a call without a timeout that waits for a lock of its own causes a warning', async () => {
  const { client, node, usual } = await startCoordinating();
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  await client.lock('a');
  node.behaviour = (request, rpc) => {
    const answer = usual(request, rpc);
    // The leader answers a waiting call after ten seconds.
    return request.op === 'lock' ? { control: {}, raw: [] } : answer;
  };
  client.lock('a').catch(() => {});
  await eventually(() => warn.mock.calls.length > 0);
  node.behaviour = usual;
  expect(warn.mock.calls.map(([message]) => message)).toEqual([
    expect.stringMatching(/waited for ten seconds for the lock a, .* holds itself.*not reentrant/),
  ]);
});

it('a cluster that does not answer is not the same as a lock that is taken', async () => {
  const { client, connect, node, usual } = await startCoordinating();
  const down = { name: 'DleError', code: 'DLE_UNAVAILABLE', effect: 'none', retryable: true };
  await client.lock('a');
  const other = connect();
  await expect(other.lock('a', { timeoutMs: 5 })).rejects.toMatchObject(taken);
  node.behaviour = silence;
  await expect(other.lock('a', { timeoutMs: 50 })).rejects.toMatchObject(down);
  await expect(other.tryLock('a', { timeoutMs: 50 })).rejects.toMatchObject(down);
  await expect(connect().lock('a', { timeoutMs: 50 })).rejects.toMatchObject(down);
  node.behaviour = usual;
  await expect(other.lock('a', { timeoutMs: 50 })).rejects.toMatchObject(taken);
  await node.stop();
  await expect(other.lock('a', { timeoutMs: 50 })).rejects.toMatchObject(down);
});
