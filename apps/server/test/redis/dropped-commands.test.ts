// @module-tag long

/** What has run of a connection is a beginning of what it has sent, and nothing runs late. */
import { DleError } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { RedisKeyspace } from '../../src/ports/redis-steps/redis-keyspace.js';
import { isRoutine, OUT_OF_ORDER } from '../../src/ports/redis-steps/refusals.js';
import { fill, KEY_NAMES, READ_MS, startColdCluster, VALUE } from '../replica/cold-cluster.js';
import { RawConnection, type Value } from './raw-connection.js';
import { interceptSteps, startRedisCluster } from './redis-cluster.js';

onVirtualTime();

const ROUND_TRIP_MS = 60;
const LEFT = '-LOADING the client has left';
const REFUSED = new DleError('DLE_UNAVAILABLE', 'no leader', { retryable: true });

const upTo = (length: number): number[] => Array.from({ length }, (_, at) => at + 1);
const openAt = (id: number): Promise<RawConnection> => RawConnection.open(id, 'SET session open');

function separateNodes(roundTripMs: number): void {
  world.network.holdRules.add((_packet, { host, remoteHost }) =>
    host <= 3 && remoteHost <= 3 ? roundTripMs / 2 : 0,
  );
}

/** Makes the leader refuse the calls that name the key `job`, and serve all others. */
function refuseJob(error = REFUSED): void {
  interceptSteps((call, settle, run) => {
    const words = call.steps.flatMap(({ commands }) => commands.flat());
    if (words.some((word) => Buffer.from(word).toString() === 'job')) settle(error);
    else run(call, settle);
  });
}

describe('behind a dropped command', () => {
  it.each([
    ['HSET job a 1'],
    ['BLPOP job 0'],
    ['MULTI', 'HSET job a 1', 'PING', 'EXEC'],
    ['SET k 1', 'PUBLISH c early', 'INFO server', 'HSET job a 1'],
  ])('nothing takes effect that was sent before the error: %s', async (...first) => {
    const { redis } = await startRedisCluster(3);
    const subscriber = await RawConnection.open(2, 'SUBSCRIBE c');
    const connection = await openAt(2);
    refuseJob();
    connection.pipeline(first);
    const behind = [
      ...['RPUSH queue 1', 'PUBLISH c late', 'MULTI', 'PUBLISH c late', 'EXEC', 'SCAN 0'],
      ...['CONFIG SET notify-keyspace-events KEA', ...upTo(40).map((n) => `RPUSH queue ${n}`)],
    ];
    const replies: Promise<Value>[] = [];
    for (const command of behind) {
      await world.sleep(10);
      replies.push(connection.send(command));
    }
    for (const reply of await Promise.all(replies)) expect(reply).toMatch(/^(-LOADING|OK|QUEUED)/);
    expect(await redis.exists('queue')).toBe(0);
    expect(await redis.config('GET', 'notify-keyspace-events')).toContain('');
    const heard = subscriber.pushes.map(([, , text]) => text);
    expect(heard).toEqual(first.includes('PUBLISH c early') ? ['early'] : []);
  });

  it.each([
    'DLE_MEMBER_REMOVED',
    'DLE_IO',
    'DLE_CORRUPT',
    'DLE_STORAGE_POISONED',
    'DLE_INTERNAL',
    'DLE_BAD_FRAME',
    'DLE_FORMAT',
  ] as const)('nothing takes effect either if no retry can end the fault: %s', async (code) => {
    const { redis } = await startRedisCluster(1);
    const subscriber = await RawConnection.open(1, 'SUBSCRIBE c');
    const connection = await openAt(1);
    refuseJob(new DleError(code, 'the node has failed'));
    connection.pipeline(['HSET job a 1', 'PUBLISH c late', 'RPUSH queue 1']);
    await world.until('all replies', () => connection.heard.length === 3);
    expect(connection.heard[0]).toContain(code);
    expect([await redis.exists('queue'), subscriber.pushes]).toEqual([0, []]);
  });

  it.each([1, 2])(
    'nothing takes effect if the leader fails within a step of node %d',
    async (id) => {
      const { redis } = await startRedisCluster(3);
      const connection = await openAt(id);
      const spy = vi.spyOn(RedisKeyspace.prototype, 'create').mockImplementation(() => {
        throw new RangeError('Array buffer allocation failed');
      });
      onTestFinished(() => spy.mockRestore());
      connection.pipeline(['SET before 1', 'HSET job a 1', 'SET behind 1']);
      await world.until('all replies', () => connection.heard.length === 3);
      expect(await redis.mget('before', 'behind')).toEqual(['1', null]);
    },
  );

  it('a protocol error gets one reply, and ends the connection', async () => {
    await startRedisCluster(1);
    const connection = await openAt(1);
    refuseJob();
    connection.pipeline(['HSET job a 1']);
    expect(await connection.sendText('"\n')).toMatch(/^-ERR Protocol error/);
    await world.until('the end', () => connection.isClosed);
    expect(connection.heard).toHaveLength(2);
  });

  it('a command that crosses the error in the network does not run', async () => {
    const { redis } = await startRedisCluster(3);
    const connection = await openAt(2);
    world.network.holdRules.add((_packet, { host }) => (host > 3 ? 300 : 0));
    refuseJob();
    void connection.send('HSET job a 1');
    while (connection.heard.length === 0) {
      await world.sleep(100);
      void connection.send('RPUSH queue 1');
    }
    await world.sleep(1_000);
    expect([connection.isClosed, await redis.exists('queue')]).toEqual([true, 0]);
  });

  it('the first command that a connection pipelines does not run either', async () => {
    const { redis } = await startRedisCluster(1);
    const connection = await openAt(1);
    world.network.holdRules.add(() => 300);
    refuseJob(new DleError('DLE_IO', 'the node has failed'));
    void connection.send('HSET job a 1');
    await world.sleep(100);
    void connection.send('RPUSH queue 1');
    await world.sleep(2_000);
    expect([connection.isClosed, await redis.exists('queue')]).toEqual([true, 0]);
  });

  it.each([0, 1_500])('no message is sent, %d ms after the loss of the majority', async (ms) => {
    const { cluster } = await startRedisCluster(3);
    const subscriber = await RawConnection.open(1, 'SUBSCRIBE c');
    const connection = await openAt(1);
    cluster.partition(1);
    await world.sleep(ms);
    connection.pipeline(['SET order paid', 'PUBLISH c paid']);
    await world.until('the end', () => connection.isClosed);
    expect([connection.heard[1], subscriber.pushes]).toEqual([expect.stringMatching(/^-LOAD/), []]);
  });
});

it('a routine refusal is known by its reason, and not by its text', () => {
  const { code, message, details } = OUT_OF_ORDER;
  expect(isRoutine(new DleError(code, 'another text', { details }))).toBe(true);
  expect(isRoutine(new DleError(code, message))).toBe(false);
  expect(isRoutine(new DleError(code, message, { details: { reason: 'other' } }))).toBe(false);
});

it('an error of a command itself stops no pipeline', async () => {
  await startRedisCluster(1);
  const connection = await openAt(1);
  connection.pipeline(['INCR session', "EVAL return(redis.error_reply('LOADING')) 0"]);
  await world.sleep(1);
  expect(await connection.send('INCR n')).toBe(1);
});

it('a client that has ended its side gets a reply that is sent in slices', async () => {
  const { redis } = await startRedisCluster(1);
  const elements = upTo(40).map((n) => `${n}`.padEnd(100_000, 'x'));
  await redis.rpush('large', ...elements);
  const connection = await openAt(1);
  const reply = connection.send('LRANGE large 0 -1');
  connection.end();
  expect(await reply).toHaveLength(elements.length);
  await world.until('the end', () => connection.isClosed);
});

describe.each(['close', 'end'] as const)('clients that %s their connections', (how) => {
  it.each(['killNode', 'partition'] as const)('leave no gap in an election: %s', async (fault) => {
    const { cluster } = await startRedisCluster(3);
    const connections = await Promise.all(upTo(25).map((n) => openAt(2 + (n % 2))));
    void world.sleep(100).then(() => cluster[fault](1));
    await Promise.all(
      connections.map(async (connection, at) => {
        await world.sleep(40 * at);
        for (const number of upTo(20)) {
          void connection.send(`RPUSH list${at} ${number}`);
          await world.sleep(5);
        }
        connection[how]();
      }),
    );
    await world.sleep(3_000);
    const reader = await RawConnection.open(2);
    for (const [at, { heard }] of connections.entries()) {
      const list = ((await reader.send(`LRANGE list${at} 0 -1`)) as string[]).map(Number);
      expect(list).toEqual(upTo(list.length));
      // A client that still reads learns exactly what has run.
      if (how === 'end') expect(heard.filter((reply) => typeof reply === 'number')).toEqual(list);
    }
  });

  it.each(['killNode', 'partition'] as const)(
    'get nothing run at the next leader: %s',
    async (fault) => {
      const { cluster, connect } = await startRedisCluster(3);
      const cases = ['PING', 'GET k', 'WATCH k', 'SCAN 0', 'INCR late'].flatMap((first) =>
        [0, 20, 250].map((patienceMs) => ({ first, patienceMs })),
      );
      // Node 3 has no session yet, so its writes wait for one.
      const connections = await Promise.all(
        cases.flatMap(() => [openAt(2), RawConnection.open(3, 'PING')]),
      );
      cluster[fault](1);
      await Promise.all(
        connections.map(async (connection, at) => {
          const { first, patienceMs } = cases[at >> 1]!;
          void connection.send(first);
          await world.sleep(5);
          void connection.send(`SET late${at} old`);
          await world.sleep(patienceMs);
          connection[how]();
        }),
      );
      await world.sleep(4_000);
      expect(await connect(2).keys('late*')).toEqual([]);
      if (how === 'end') expect(connections[0]!.heard).toEqual(['PONG', LEFT]);
    },
  );

  it('get nothing run after a CLIENT PAUSE', async () => {
    const { redis } = await startRedisCluster(1);
    const connection = await RawConnection.open(1, 'CLIENT PAUSE 1000 WRITE');
    void connection.send('SET k old');
    await world.sleep(250);
    connection[how]();
    await world.sleep(1_000);
    expect(await redis.get('k')).toBeNull();
  });

  it.each([['GET k'], ['INCR n', 'WATCH k']])(
    'in a slow cluster get more commands begun only if they read: %s',
    async (...first) => {
      const { redis } = await startRedisCluster(3);
      const connection = await openAt(2);
      separateNodes(200);
      connection.pipeline(first);
      await world.sleep(5);
      void connection.send('SET k old');
      await world.sleep(50);
      connection[how]();
      await world.sleep(2_000);
      expect(await redis.get('k')).toBe(how === 'end' ? 'old' : null);
    },
  );

  it('at once, as nc does, get their commands run by a healthy cluster', async () => {
    const { redis } = await startRedisCluster(3);
    // The leader has only just been elected.
    await world.sleep(1_000);
    const connection = await RawConnection.open(2, 'PING');
    separateNodes(ROUND_TRIP_MS);
    connection.pipeline(['RPUSH l a b', 'LPOP l', 'LLEN l']);
    await world.sleep(0);
    connection[how]();
    await world.sleep(1_000);
    expect(connection.heard).toEqual(how === 'end' ? [2, 'a', 1] : []);
    expect(await redis.lrange('l', 0, -1)).toEqual(how === 'end' ? ['b'] : ['a', 'b']);
  });
});

describe('a change of leader fails no call of a client that waits', () => {
  it.each(['INCR', "EVAL return(redis.call('INCR',KEYS[1])) 1"])(
    'and the calls in doubt are retried together: %s',
    async (increment) => {
      const { cluster } = await startRedisCluster(3);
      const connections = await Promise.all(upTo(8).map((n) => openAt(2 + (n % 2))));
      separateNodes(ROUND_TRIP_MS);
      for (const number of upTo(32)) {
        if (number === 10) cluster.partition(1);
        for (const [at, connection] of connections.entries())
          connection.pipeline([`${increment} n${at}`]);
        await world.sleep(10);
      }
      await world.until('a new leader', () => (cluster.node(2).status().leader ?? 0) > 1);
      const electedAt = world.now;
      await world.until('all replies', () => connections.every(({ heard }) => heard.length === 32));
      for (const { heard } of connections) expect(heard).toEqual(upTo(32));
      // One by one, each call would take two round trips.
      expect(world.now - electedAt).toBeLessThan(16 * ROUND_TRIP_MS);
    },
  );

  it('although it ends its side on +switch-master, as ioredis does', async () => {
    const { cluster } = await startRedisCluster(3);
    const asks = ['SENTINEL GET-MASTER-ADDR-BY-NAME dle', 'SUBSCRIBE +switch-master'];
    const sentinels = await Promise.all(upTo(3).map((id) => RawConnection.open(id, ...asks)));
    separateNodes(ROUND_TRIP_MS);
    for (const master of upTo(3)) {
      const connection = await openAt(master);
      let [sent, isSwitched] = [0, false];
      for (const sentinel of sentinels) {
        sentinel.onPush = () => {
          if (!isSwitched) connection.end();
          isSwitched = true;
        };
      }
      const transfer = cluster.client.transferLeadership((master % 3) + 1);
      for (; !isSwitched; sent++, await world.sleep(7)) void connection.send(`INCR n${master}`);
      await transfer;
      await world.until('the end', () => connection.isClosed);
      expect(connection.heard).toEqual(upTo(sent));
      await world.sleep(500);
    }
  });
});

describe.each([1, 2])('a write at node %d that waits for cold data', (id) => {
  it('does not overwrite what its client has written since', async () => {
    const { redis, cool } = await startColdCluster();
    await fill(redis);
    const connections = await Promise.all(upTo(50).map(() => openAt(id)));
    await cool();
    // The first keys do not stay cold: they lie beside the time stamp, which the leader reads.
    const coldKeys = KEY_NAMES.slice(-connections.length);
    const replies = connections.map((connection, at) =>
      connection.send(`COPY ${coldKeys[at]} copy${at} REPLACE`),
    );
    await world.sleep(READ_MS / 2);
    const [left, stayed] = [connections.slice(0, 25), replies.slice(25)];
    for (const connection of left) connection.end();
    const copies = left.map((_, at) => `copy${at}`);
    await redis.mset(copies.flatMap((key) => [key, 'newer']));
    expect(await Promise.all(stayed)).toEqual(stayed.map(() => 1));
    expect(await Promise.all(replies.slice(0, 25))).toEqual(left.map(() => LEFT));
    expect(await redis.mget(copies)).toEqual(left.map(() => 'newer'));
  });

  it('runs for a client that has ended its side, if the disk is quick', async () => {
    const { redis, cool, disk } = await startColdCluster();
    await fill(redis);
    const connection = await openAt(id);
    disk.readMs.fill(5);
    await cool();
    const reply = connection.send('APPEND key9 x');
    connection.end();
    expect(await reply).toBe(VALUE.length + 1);
  });
});
