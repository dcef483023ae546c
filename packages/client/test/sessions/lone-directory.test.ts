import { DleError } from '@dle/common';
import { membersNotice } from '@dle/protocol';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { describe, expect, it } from 'vitest';
import { startCoordinating } from '../support/coordinating-node.js';
import { silence } from '../support/test-node.js';

onVirtualTime();

const TTL_MS = 5_000;
const HOUR_MS = 3_600_000;

/** Starts a client of a directory whose node has `members` members, with a session. */
async function start(members: number = 1) {
  const { components } = world.process();
  let skippedMs = 0;
  const clock = { ...components.clock, now: () => world.now + skippedMs };
  const sockets = Object.assign(components.sockets, { isLocal: true });
  const started = await startCoordinating({ ...components, clock, sockets });
  const { client, node, usual } = started;
  const addresses = Array.from({ length: members }, (_, at) => `127.0.0.1:${9_001 + at}`);
  node.once((request, rpc) => {
    rpc.send(membersNotice({ cluster: 'c1', index: 1, addresses, isMember: true }));
    return usual(request, rpc);
  });
  const session = await client.session({ ttlMs: TTL_MS });
  /** The process of the client is blocked, or its machine sleeps. */
  const pause = (): void => {
    skippedMs += HOUR_MS;
  };
  return { ...started, session, pause };
}

describe('in a directory with one member', () => {
  it('a session outlasts a pause that the node has not counted', async () => {
    const { session, pause, coordination } = await start();
    pause();
    await world.sleep(2 * TTL_MS);
    expect(session.signal.aborted).toBe(false);
    expect(coordination.keepAlives).toBeGreaterThan(0);
  });

  it('a session ends right after a pause that the node has counted', async () => {
    const { session, pause, coordination } = await start();
    pause();
    coordination.sessions.clear();
    await world.sleep(600);
    expect(session.signal.aborted).toBe(true);
  });

  it('a session outlasts a takeover by a process that stalls', async () => {
    const { session, node, usual } = await start();
    await world.sleep(1_900);
    await node.stop();
    await world.sleep(500);
    node.behaviour = silence;
    await node.restart();
    await world.sleep(10 * TTL_MS);
    node.behaviour = usual;
    await world.sleep(2 * TTL_MS);
    expect(session.signal.aborted).toBe(false);
  });

  it.each(['connections', 'requests'])(
    'a client whose %s are refused gives up before the node ends its session',
    async (refused) => {
      const { session, node } = await start();
      node.behaviour = () => {
        throw new DleError('DLE_OVERLOADED', 'too many requests', { retryable: true });
      };
      if (refused === 'connections') await node.stop();
      await world.sleep(TTL_MS);
      expect(session.signal.aborted).toBe(true);
    },
  );

  it('withLock resolves after a pause if the node still has the lock, and only then', async () => {
    const { client, session, pause, coordination } = await start();
    await client.withLock('a', async () => pause(), { session });
    const lose = async (): Promise<void> => {
      pause();
      coordination.sessions.clear();
    };
    await expect(client.withLock('b', lose, { session })).rejects.toMatchObject({
      code: 'DLE_LOCK_LOST',
    });
  });
});

it('in a directory that has grown, the clock of the client ends a session', async () => {
  const { session, node } = await start(3);
  node.behaviour = silence;
  await world.sleep(TTL_MS);
  expect(session.signal.aborted).toBe(true);
});
