// @module-tag long

import { onVirtualTime, world } from '@dle/virtual/testing';
import { describe, expect, it } from 'vitest';
import { RawConnection, type Value } from './raw-connection.js';
import { interceptSteps, startRedisCluster } from './redis-cluster.js';

const LONG = { tags: 'long' };

onVirtualTime();

const PUBLISH = "return redis.call('publish', ARGV[1], 'hello')";
/** A command reaches its node within this time, and the node needs far longer to reach another. */
const ARRIVAL_MS = 5;

/** Returns two connections to `node`. The first one speaks `protocol`. */
async function start(node: number, protocol = 2) {
  const { cluster } = await startRedisCluster(3);
  const first = await RawConnection.open(node, `HELLO ${protocol}`);
  const second = await RawConnection.open(node, 'SET warm 1');
  for (const other of [1, 2, 3]) if (other !== node) world.network.slowDown(other, 40);
  /** Sends commands one by one, and does not wait for their replies. */
  const sendFirst = async (...commands: string[]): Promise<void> => {
    for (const command of commands) {
      void first.send(command);
      await world.sleep(ARRIVAL_MS);
    }
  };
  const heard = async (): Promise<Value[]> => {
    // This is more than ten round trips between the nodes.
    await world.sleep(1_000);
    return first.heard;
  };
  return { cluster, first, second, sendFirst, heard };
}

describe.each([
  ['the leader', 1, 2],
  ['a follower with RESP3', 3, 3],
])('at %s, before the confirmation', (_name, node, protocol) => {
  it('each subscription gets what is published after it, and counts', async () => {
    const { second, sendFirst, heard } = await start(node, protocol);
    await sendFirst('SUBSCRIBE a', 'PSUBSCRIBE b*', 'SSUBSCRIBE c', 'SUBSCRIBE d', 'UNSUBSCRIBE d');
    const published = ['PUBLISH a 1', 'PUBLISH b 2', 'SPUBLISH c 3', 'PUBLISH d 4'];
    expect(await Promise.all(published.map((one) => second.send(one)))).toEqual([1, 1, 1, 0]);
    expect(await heard()).toEqual([
      ['subscribe', 'a', 1],
      ['psubscribe', 'b*', 2],
      ['ssubscribe', 'c', 1],
      ['subscribe', 'd', 3],
      ['unsubscribe', 'd', 2],
      ['message', 'a', '1'],
      ['pmessage', 'b*', 'b', '2'],
      ['smessage', 'c', '3'],
    ]);
  });

  it('scripts, transactions and NUMSUB count the last of many subscriptions', async () => {
    const { second, sendFirst, heard } = await start(node, protocol);
    const others = [await RawConnection.open(node), await RawConnection.open(node, 'MULTI')];
    await others[1]!.send('PUBLISH last hello');
    const many = Array.from({ length: 1_000 }, (_, at) => `c${at}`);
    await sendFirst(`SUBSCRIBE ${many.join(' ')}`, 'SUBSCRIBE last');
    const counts = await Promise.all([
      second.send(['EVAL', PUBLISH, '0', 'last']),
      others[0]!.send('PUBSUB NUMSUB c999 last'),
      others[1]!.send('EXEC'),
    ]);
    expect(counts).toEqual([1, ['c999', 1, 'last', 1], [1]]);
    const message = ['message', 'last', 'hello'];
    expect((await heard()).slice(1_000)).toEqual([['subscribe', 'last', 1_001], message, message]);
  });

  it.each([false, true])('events are those of later writes (new leader: %s)', async (elects) => {
    const { cluster, second, sendFirst, heard } = await start(node, protocol);
    await second.send('CONFIG SET notify-keyspace-events KEA');
    await second.send('SET before 1');
    if (elects) void cluster.client.transferLeadership(2);
    await sendFirst('SUBSCRIBE __keyevent@0__:del', 'SUBSCRIBE __keyevent@0__:set');
    await second.send('SET after 1');
    expect((await heard()).slice(2)).toEqual([['message', '__keyevent@0__:set', 'after']]);
  });

  it('MONITOR shows later commands', async () => {
    const { second, sendFirst, heard } = await start(node, protocol);
    await sendFirst('MONITOR');
    await second.send('ECHO later');
    expect(await heard()).toEqual(['OK', expect.stringContaining('"ECHO" "later"')]);
  });
});

describe.each([
  ['the leader', 1],
  ['a follower', 3],
])('at %s, a subscription behind other commands', (_name, node) => {
  const MESSAGE = ['message', 'a', 'hello'];
  const MANY = Array.from({ length: 5_000 }, (_, at) => `c${at}`).join(' ');

  describe.each([
    ['in one packet', true],
    ['in several packets', false],
  ])('%s', (_, isOnePacket) => {
    async function startWith(...commands: string[]) {
      const started = await start(node, 3);
      if (isOnePacket) started.first.pipeline(commands);
      else await started.sendFirst(...commands);
      await world.sleep(ARRIVAL_MS);
      return started;
    }

    it.each([
      ['a write', ['SET k 1'], ['OK']],
      ['a read', ['GET k'], [null]],
      ['several writes', ['INCR n', 'INCR n', 'INCR n'], [1, 2, 3]],
      ['a transaction', ['MULTI', 'INCR n', 'EXEC'], ['OK', 'QUEUED', [1]]],
      ['its own message', ['SET k 1', 'PUBLISH a own'], ['OK', 0]],
      ['a subscription', ['SET k 1', 'SSUBSCRIBE b'], ['OK', ['ssubscribe', 'b', 1]]],
    ])('gets the messages after its confirmation: %s', async (_, commands, replies) => {
      const { second, heard } = await startWith(...commands, 'subscribe a');
      await heard();
      expect(await second.send('PUBLISH a hello')).toBe(1);
      expect(await heard()).toEqual([...replies, ['subscribe', 'a', 1], MESSAGE]);
    });

    it('counts for a script, a transaction and NUMSUB', LONG, async () => {
      const { first, second } = await startWith('INCR n', 'INCR n', `SUBSCRIBE ${MANY} a`);
      const others = [await RawConnection.open(node), await RawConnection.open(node, 'MULTI')];
      await others[1]!.send('PUBLISH a hello');
      await world.until('the confirmations', () => first.pushes.length === 5_001);
      const counts = await Promise.all([
        second.send(['EVAL', PUBLISH, '0', 'a']),
        others[0]!.send('PUBSUB NUMSUB a'),
        others[1]!.send('EXEC'),
      ]);
      expect(counts).toEqual([1, ['a', 1], [1]]);
    });

    it('ends with its confirmation', async () => {
      const { second, heard } = await startWith('SUBSCRIBE a', 'SET k 1', 'UNSUBSCRIBE a');
      await heard();
      expect(await second.send('PUBLISH a hello')).toBe(0);
      expect(await heard()).toEqual([['subscribe', 'a', 1], 'OK', ['unsubscribe', 'a', 0]]);
    });

    it('does not count, and holds up no message, while a pop in front of it blocks', async () => {
      const { second } = await startWith('BLPOP list 0', 'SUBSCRIBE a');
      const beganAt = world.clock.now();
      expect(await second.send('PUBLISH a hello')).toBe(0);
      expect(world.clock.now() - beganAt).toBeLessThan(1_000);
    });
  });

  it('gets the events of later writes, and none of its own', async () => {
    const { second, sendFirst, heard } = await start(node);
    await second.send('CONFIG SET notify-keyspace-events KEA');
    await sendFirst('SET own 1', 'SUBSCRIBE __keyevent@0__:set');
    await heard();
    await second.send('SET later 1');
    expect((await heard()).slice(2)).toEqual([['message', '__keyevent@0__:set', 'later']]);
  });
});

it('a subscription behind a write that hangs holds up no message', async () => {
  const { second, sendFirst } = await start(3);
  const spy = interceptSteps(() => spy.mockRestore());
  await sendFirst('SET k 1', 'SUBSCRIBE a');
  const beganAt = world.clock.now();
  for (const text of ['one', 'two']) expect(await second.send(`PUBLISH a ${text}`)).toBe(0);
  expect(world.clock.now() - beganAt).toBeLessThan(500);
});

it('tracking reports a write that arrives while a slow node checks the REDIRECT', async () => {
  const { second, sendFirst } = await start(1);
  const target = await RawConnection.open(3, 'HELLO 3');
  await sendFirst(`CLIENT TRACKING ON BCAST REDIRECT ${await target.send('CLIENT ID')}`);
  await second.send('SET later 1');
  await world.sleep(1_000);
  expect(target.pushes).toEqual([['invalidate', ['later']]]);
});

it('replies behind a confirmation keep their order, up to the end of the connection', async () => {
  const { first, sendFirst, heard } = await start(3, 3);
  await sendFirst('SUBSCRIBE a', 'ECHO one', 'INCR n', 'SUBSCRIBE b', 'PUBLISH b two');
  await sendFirst('UNSUBSCRIBE a', 'QUIT');
  expect(await heard()).toEqual([
    ['subscribe', 'a', 1],
    'one',
    1,
    ['subscribe', 'b', 2],
    1,
    ['message', 'b', 'two'],
    ['unsubscribe', 'a', 1],
    'OK',
  ]);
  expect(first.isClosed).toBe(true);
});

it('a client that never stops subscribing gets its confirmations', async () => {
  const { first, sendFirst } = await start(3);
  for (let at = 0; at < 100; at++) await sendFirst(`SUBSCRIBE c${at}`);
  expect(first.heard.length).toBeGreaterThan(50);
});
