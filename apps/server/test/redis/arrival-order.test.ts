import { onVirtualTime, world } from '@dle/virtual/testing';
import { describe, expect, it } from 'vitest';
import { RawConnection, type Value } from './raw-connection.js';
import { startRedisCluster } from './redis-cluster.js';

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
    await world.sleep(2_000);
    return first.heard;
  };
  return { cluster, first, second, sendFirst, heard };
}

describe.each([
  ['the leader', 1, 2],
  ['a follower', 3, 2],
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
