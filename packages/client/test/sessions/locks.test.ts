import { onVirtualTime, world } from '@dle/virtual/testing';
import { describe, expect, it } from 'vitest';
import { connectTo, createClient, startNode } from '../support/cluster.js';
import { eventually, startCoordinating } from '../support/coordinating-node.js';
import { silence } from '../support/test-node.js';

onVirtualTime();

const lost = { name: 'DleError', code: 'DLE_LOCK_LOST' };

describe('a lock', () => {
  it('is held by one task of a client at a time', async () => {
    const { client } = await startCoordinating();
    const order: string[] = [];
    const first = await client.lock('a');
    const second = client.withLock('a', async (lock) => {
      order.push('second');
      return lock.token;
    });
    await client.lock('b');
    order.push('first');
    await first.release();
    expect(await second).toBeGreaterThan(first.token);
    expect(order).toEqual(['first', 'second']);
  });

  it('that was not granted in time does not turn the client away from the leader', async () => {
    const { client, node, usual } = await startCoordinating();
    await client.lock('a');
    const follower = await startNode({ node: 2 });
    follower.behaviour = usual;
    const other = createClient([node, follower]);
    await connectTo(other, [node, follower]);
    await expect(other.lock('a', { timeoutMs: 50 })).rejects.toMatchObject({ code: 'DLE_TIMEOUT' });
    await other.lock('b');
    expect(follower.asked).toEqual([]);
  });

  it('has the same token after a retry', async () => {
    const { client, coordination, loseAnswer, countOf } = await startCoordinating();
    loseAnswer('lock');
    const lock = await client.lock('a');
    expect(countOf('lock')).toBe(2);
    expect(coordination.held.get('a')).toMatchObject({ token: lock.token });
  });

  it('is not held after its caller has aborted', async () => {
    const { client, connect, coordination } = await startCoordinating();
    const held = await client.lock('a');
    const other = connect();
    const controller = new AbortController();
    const given = other.lock('a', { signal: controller.signal });
    await eventually(() => coordination.waiting.length === 1);
    const short = other.lock('a', { timeoutMs: 50 });
    await expect(short).rejects.toMatchObject({ code: 'DLE_TIMEOUT', effect: 'none' });
    controller.abort();
    await expect(given).rejects.toMatchObject({ code: 'DLE_ABORTED' });
    await eventually(() => coordination.waiting.length === 0);
    await held.release();
    expect(coordination.held.size).toBe(0);
  });

  it('is released if it is granted while its caller aborts', async () => {
    const { client, node, coordination, usual } = await startCoordinating();
    const controller = new AbortController();
    node.behaviour = (request, rpc) => {
      const answer = usual(request, rpc);
      if (request.op !== 'lock') return answer;
      controller.abort();
      return answer;
    };
    const given = client.lock('a', { signal: controller.signal });
    await expect(given).rejects.toMatchObject({ code: 'DLE_ABORTED' });
    await eventually(() => node.requests.length > 2 && coordination.held.size === 0);
  });

  it('is released after several attempts', async () => {
    const { client, node, coordination, loseAnswer, usual } = await startCoordinating();
    const lock = await client.lock('a');
    let failures = 3;
    node.behaviour = (request, rpc) => {
      if (request.op !== 'txn') return usual(request, rpc);
      if (failures-- === 0) loseAnswer('txn');
      throw new Error('the disk is on fire');
    };
    await lock.release();
    await lock.release();
    expect(failures).toBeLessThan(0);
    expect(coordination.held.size).toBe(0);
  });

  it('is released while all other calls of the session hang', async () => {
    const { client, node, coordination, usual } = await startCoordinating();
    const lock = await client.lock('a');
    node.behaviour = silence;
    const calls = Array.from({ length: 1_000 }, () => client.increment('n', 1, { timeoutMs: 600 }));
    const settled = Promise.allSettled(calls);
    await eventually(() => node.requests.some(({ op }) => op === 'txn'));
    node.behaviour = usual;
    await lock.release();
    expect(coordination.held.size).toBe(0);
    await settled;
  });

  it('aborts its signal at its release and at the end of its session', async () => {
    const { client } = await startCoordinating();
    const released = await client.lock('a');
    await released.release();
    expect(released.signal.reason).toMatchObject(lost);
    const session = await client.session();
    const lock = await client.lock('a', { session });
    expect(lock.signal.aborted).toBe(false);
    await session.close();
    expect(lock.signal.reason).toMatchObject(lost);
    expect(session.signal.reason).toMatchObject({ code: 'DLE_SESSION_ENDED' });
  });

  it('does not redirect other calls while it waits', async () => {
    const { client, node } = await startCoordinating();
    const follower = await startNode({ node: 2, store: node.store });
    follower.leader = node.address;
    await client.lock('a');
    const endpoints = [node.address, follower.address];
    const other = createClient(endpoints);
    await Promise.all(endpoints.map((endpoint) => other.status(endpoint)));
    other.lock('a').catch(() => {});
    // Longer than a node may leave requests unanswered.
    await world.sleep(2_500);
    await other.get('x');
    expect(follower.asked).toEqual([]);
  });
});

describe('a session', () => {
  it('is kept alive over a separate connection, despite errors', async () => {
    const { client, node, coordination, usual } = await startCoordinating();
    const session = await client.session({ ttlMs: 30_000 });
    const connections = node.connections;
    let failures = 0;
    node.behaviour = (request, rpc) => {
      if (request.op !== 'keepAlive' || failures === 2) return usual(request, rpc);
      failures++;
      throw new Error('the leader is being elected');
    };
    await eventually(() => coordination.keepAlives >= 4);
    expect(failures).toBe(2);
    expect(node.connections).toBeGreaterThan(connections);
    expect(session.signal.aborted).toBe(false);
  });

  it('ends as soon as the cluster reports its end', async () => {
    const { client, coordination } = await startCoordinating();
    const session = await client.session({ ttlMs: 30_000 });
    const lock = await client.lock('a', { session });
    coordination.sessions.clear();
    await eventually(() => session.signal.aborted);
    expect(lock.signal.reason).toMatchObject(lost);
    await lock.release();
  });

  it('ends on the client before it can end in the cluster', async () => {
    const { client, node } = await startCoordinating();
    const session = await client.session({ ttlMs: 30_000 });
    node.behaviour = silence;
    const before = world.now;
    await eventually(() => session.signal.aborted);
    expect(world.now - before).toBeLessThan(30_000);
    expect(session.signal.reason).toMatchObject({ code: 'DLE_SESSION_ENDED' });
  });

  it('ends at the next check if the machine has slept for too long', async () => {
    // Timers do not count the time of the sleep.
    let sleptMs = 0;
    const clock = { ...world.clock, now: () => world.now + sleptMs };
    const { client, coordination } = await startCoordinating({ clock });
    const session = await client.session({ ttlMs: 600_000 });
    sleptMs = 600_000;
    const before = clock.now();
    await eventually(() => session.signal.aborted);
    expect(clock.now() - before).toBeLessThan(10_000);
    expect(coordination.keepAlives).toBe(0);
  });

  it('survives a pause of the cluster of half its time to live, whenever it begins', async () => {
    const { client, node, usual } = await startCoordinating();
    const session = await client.session({ ttlMs: 5_000 });
    const isAsked = (): boolean => node.requests.some(({ op }) => op === 'keepAlive');
    let goOn = (): void => {};
    const over = new Promise<void>((resolve) => {
      goOn = resolve;
    });
    node.behaviour = async (request, rpc) => {
      await over;
      return (await usual(request, rpc))!;
    };
    // The worst moment: the last keep-alive was as long ago as it can be.
    await eventually(isAsked);
    await world.sleep(2_500);
    goOn();
    await world.sleep(1_000);
    expect(session.signal.aborted).toBe(false);
  });

  it('counts an answer that has arrived during a pause of the process', async () => {
    const { components, pause } = world.process();
    let skippedMs = 0;
    const clock = { ...components.clock, now: () => world.now + skippedMs };
    const { client, node, usual } = await startCoordinating({ ...components, clock });
    const session = await client.session({ ttlMs: 5_000 });
    let isPaused = false;
    node.behaviour = (request, rpc) => {
      if (request.op === 'keepAlive' && !isPaused) {
        isPaused = true;
        // The pause takes 3,700 ms by the client's clock. During it, the next check becomes due,
        // and then the answer arrives.
        pause(520);
        skippedMs = 3_180;
        return world.sleep(510).then(() => usual(request, rpc)!);
      }
      return usual(request, rpc);
    };
    await eventually(() => isPaused);
    await world.sleep(600);
    expect(session.signal.aborted).toBe(false);
  });

  it('can be closed while all of its slots are in use', async () => {
    const { client, node, coordination, usual } = await startCoordinating();
    const session = await client.session();
    await client.increment('n');
    node.behaviour = silence;
    const calls = Array.from({ length: 1_000 }, () => client.increment('n'));
    const settled = Promise.allSettled(calls);
    await eventually(() => node.requests.some(({ op }) => op === 'txn'));
    node.behaviour = usual;
    await session.close();
    expect(coordination.sessions.size).toBe(1);
    await client.close();
    expect(coordination.sessions.size).toBe(0);
    await settled;
  });
});

it('a client with a session and a lock closes soon if no node answers', async () => {
  const { client, node } = await startCoordinating();
  const lock = await client.lock('a');
  const waiting = client.lock('a').catch((error: unknown) => error);
  node.behaviour = silence;
  const before = world.now;
  await Promise.all([client.close(), client.close()]);
  expect(world.now - before).toBeLessThan(4_000);
  expect(lock.signal.aborted).toBe(true);
  expect(await waiting).toMatchObject({ code: 'DLE_CLOSED' });
  await expect(client.lock('a')).rejects.toMatchObject({ code: 'DLE_CLOSED' });
  await expect(client.increment('a')).rejects.toMatchObject({ code: 'DLE_CLOSED' });
});
