// @module-tag long

/** A connection has many commands in flight. They take effect in their order, once. */
import { DleError } from '@dle/common';
import { Thresholds, thresholds } from '@dle/redis/internal';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { EntryDraft } from '../../src/state/records/batch.js';
import { startCountingCluster } from '../support/call-costs.js';
import { RawConnection, type Value } from './raw-connection.js';
import { interceptSteps, startRedisCluster } from './redis-cluster.js';

onVirtualTime();

const ROUND_TRIP_MS = 40;
const PUBLISHES = "return(redis.call('PUBLISH','c',ARGV[1]))";

const times = (length: number, commands: (at: number) => string | string[]): string[] =>
  Array.from({ length }, (_, at) => commands(at)).flat();

/** Sends the commands in one packet, and resolves with their replies. */
async function pipeline(connection: RawConnection, commands: readonly string[]): Promise<Value[]> {
  connection.heard.length = 0;
  connection.pipeline(commands);
  await world.until('all replies', () => connection.heard.length === commands.length);
  return [...connection.heard];
}

/** Sends each command in a packet of its own, without waiting for replies. */
async function stream(connection: RawConnection, commands: readonly string[], gapMs = 2) {
  const replies: Promise<Value>[] = [];
  for (const command of commands) {
    replies.push(connection.send(command));
    await world.sleep(gapMs);
  }
  return { replies: Promise.all(replies) };
}

/** Starts three nodes that are far from each other, and connects to node `id`. Node 1 leads. */
async function startDistant(id: number, adminToken?: string) {
  const started = await startRedisCluster(3, { adminToken });
  world.network.holdRules.add((_packet, { host, remoteHost }) =>
    host <= 3 && remoteHost <= 3 ? ROUND_TRIP_MS / 2 : 0,
  );
  const greeting = adminToken === undefined ? [] : [`AUTH ${adminToken}`];
  return { ...started, connection: await RawConnection.open(id, ...greeting, 'SET session open') };
}

describe.each([
  { id: 1, where: 'the leader', nodes: 1 },
  { id: 2, where: 'a follower', nodes: 2 },
])('at $where', ({ id, nodes }) => {
  it('a pipeline of any mix takes one commit', async () => {
    const { costOf } = await startCountingCluster(3);
    // A follower forwards a long pipeline in several packets, which share a flush only if they
    // arrive together.
    Object.assign(world.network, { latency: () => 0 });
    const connection = await RawConnection.open(id, 'SET session open');
    const costOfAll = (commands: string[]) => costOf(() => pipeline(connection, commands));
    const commit = { client: 1, nodes, flushes: 1 };
    const mix = (at: number) => [
      ...[`SET k${at} 1`, `GET k${at}`, 'WAIT 1 0', `RPUSH l ${at}`, 'BLPOP l 0', 'PING'],
      ...['MULTI', 'INCR n', 'EXEC', "EVAL return(redis.call('INCR','n')) 0"],
    ];
    expect(await costOfAll(times(10, mix))).toEqual(commit);
    expect(await costOfAll(times(600, (at) => `SET k${at} 2`))).toEqual(commit);
    const publishing = (at: number) => [
      ...[`SET k ${at}`, `PUBLISH c ${at}`, `EVAL ${PUBLISHES} 0 ${at}`],
      ...['MULTI', `SET k ${at}`, `PUBLISH c ${at}`, 'EXEC'],
    ];
    // Only the leader knows which nodes have no subscribers.
    const asking = { ...commit, nodes: nodes + 1 };
    expect(await costOfAll(times(20, publishing))).toEqual(id === 1 ? commit : asking);
    await RawConnection.open(3, 'SUBSCRIBE c');
    expect(await costOfAll(times(20, publishing))).toEqual(asking);
    // Each node then asks for a read index, and the leader may be in a round of heartbeats.
    const waiting = await costOfAll(times(20, (at) => [`SET k ${at}`, 'WAIT 2 0']));
    expect(waiting.flushes).toBe(1);
    expect(waiting.nodes).toBeLessThanOrEqual(nodes + 4);
    expect(connection.heard).toEqual(times(20, () => ['OK', 2 as never]));
    const reads = await costOfAll(times(600, (at) => `GET k${at}`));
    expect(reads).toEqual(await costOfAll(['GET k']));
  });

  it('a command does not wait for the commit of the one in front of it', async () => {
    const { connection } = await startDistant(id);
    const waits: number[] = [];
    for (const command of times(30, (at) => [`SET k ${at}`, 'GET k', `PUBLISH c ${at}`])) {
      const sentAt = world.now;
      void connection.send(command).then(() => waits.push(world.now - sentAt));
      await world.sleep(7);
    }
    await world.until('all replies', () => waits.length === 90);
    expect(Math.max(...waits)).toBeLessThan((nodes + 1.4) * ROUND_TRIP_MS);
    expect(connection.heard).toEqual(times(30, (at) => ['OK', `${at}`, 0 as never]));
  });

  it('commands that change nothing keep their replies when the answers are lost', async () => {
    const { connection } = await startDistant(id);
    await connection.send('SET lock 1');
    const lost = new DleError('DLE_OUTCOME_UNKNOWN', 'the answer is lost', { effect: 'unknown' });
    // Only the answer to the first call is lost, or those to all.
    for (const most of [1, 10]) {
      let [attempts, ahead] = [0, 0];
      const spy = interceptSteps((call, settle, run) => {
        if (call.after !== undefined) ahead++;
        run(call, !call.isRetry && attempts++ < most ? () => settle(lost) : settle);
      });
      const commands = ['SETNX lock 2', 'GET lock', 'DEL lock', 'GET lock', 'INCR lock'];
      expect(await (await stream(connection, commands)).replies).toEqual([0, '1', 1, null, 1]);
      expect(ahead).toBeGreaterThan(1);
      spy.mockRestore();
    }
  });

  it.each([5, 25, 45, 65])('the order holds if the leader is lost after %d ms', async (ms) => {
    const { cluster, connection } = await startDistant(id);
    const commands = times(8, () => [
      'SETNX lock 1',
      'SETNX lock 1',
      'INCR n',
      'DEL lock',
      'GET n',
    ]);
    void world.sleep(ms).then(async () => {
      cluster.partition(1);
      await world.until('a new leader', () => (cluster.node(2).status().leader ?? 0) > 1);
      cluster.heal();
    });
    const { replies } = await stream(connection, commands);
    expect(await replies).toEqual(times(8, (at) => [1, 0, at + 1, 1, `${at + 1}`] as never));
  });

  it('nothing behind a blocking command runs or is answered while it waits', async () => {
    const { connection } = await startDistant(id);
    const other = await RawConnection.open(3);
    const subscriber = await RawConnection.open(3, 'SUBSCRIBE c');
    connection.pipeline(['SET before 1', 'BLPOP l 0', 'SET after 1', 'PUBLISH c m', 'SELECT 1']);
    const { replies } = await stream(connection, ['SET later 1', 'PING']);
    await world.sleep(1_000);
    expect(connection.heard).toEqual(['OK']);
    expect(subscriber.pushes).toEqual([]);
    expect(await other.send('MGET before after')).toEqual(['1', null]);
    expect(await other.send('DBSIZE')).toBe(2);
    await other.send('RPUSH l x');
    await replies;
    expect(connection.heard).toEqual(['OK', ['l', 'x'], 'OK', 1, 'OK', 'OK', 'PONG']);
  });

  it('a pipeline takes no element from a client that waits already', async () => {
    const { connection } = await startDistant(id);
    const popped = (await RawConnection.open(id)).send('BLPOP l 0');
    await world.sleep(500);
    expect(await pipeline(connection, ['RPUSH l x', 'BLPOP l 1'])).toEqual([1, null]);
    expect(await popped).toEqual(['l', 'x']);
  });

  it('messages keep their order, and follow the writes in front of them', async () => {
    const { connection, cluster } = await startDistant(id);
    const subscriber = await RawConnection.open(id, 'SUBSCRIBE c');
    const { replica } = cluster.node(1).internals.consensus!;
    const early: Value[] = [];
    subscriber.onPush = ([, , text]) => {
      if (!replica.store.has(Buffer.from(`k${text}`))) early.push(text!);
    };
    const commands = times(300, (at) => [
      `SET k${at} 1`,
      at % 3 === 0 ? `EVAL ${PUBLISHES} 0 ${at}` : `PUBLISH c ${at}`,
    ]);
    connection.pipeline(commands.slice(0, 560));
    await (await stream(connection, commands.slice(560))).replies;
    // The last messages travel on another connection than the replies.
    await world.sleep(1);
    expect(subscriber.pushes.map(([, , text]) => text)).toEqual(times(300, String));
    expect(early).toEqual([]);
  });

  it('the pops of several calls go back in their order if the client leaves', async () => {
    const { connection, redis } = await startDistant(id);
    await connection.send('RPUSH l a b c d');
    await stream(connection, ['LPOP l', 'BLPOP l 0', 'LPOP l']);
    connection.close();
    await world.sleep(2_000);
    expect(await redis.lrange('l', 0, -1)).toEqual(['a', 'b', 'c', 'd']);
  });

  it.each([0, 1])('and if their outcome is unknown, behind %d that has a reply', async (known) => {
    const { cluster, connection, connect } = await startDistant(id);
    await connection.send('RPUSH l a b c d e');
    const lost = new DleError('DLE_OUTCOME_UNKNOWN', 'the answer is lost', { effect: 'unknown' });
    let calls = 0;
    const spy = interceptSteps((call, settle, run) => {
      const isKnown = calls++ < known;
      run(call, (error, result) => {
        if (isKnown) return settle(error, result);
        void world.sleep(30).then(() => cluster.partition(id));
        void world.sleep(35).then(() => settle(lost));
      });
    });
    const { replies } = await stream(connection, ['LPOP l', 'LPOP l 2', 'LPOP l']);
    for (const reply of (await replies).slice(known)) expect(reply).toMatch(/DLE_OUTCOME_UNKNOWN/);
    spy.mockRestore();
    cluster.heal();
    await world.sleep(5_000);
    expect(await connect(3).lrange('l', 0, -1)).toEqual([...'abcde'].slice(known));
  });

  it.each([['PUBLISH c m'], ['MULTI', 'GET k', 'PUBLISH c m', 'EXEC']])(
    'a subscriber of messages and events gets all of both, and the events in order: %s',
    async (...publishing) => {
      const { connection } = await startDistant(id);
      await connection.send('CONFIG SET notify-keyspace-events E$');
      const listen = (at: number) =>
        RawConnection.open(at, 'SUBSCRIBE c', 'SUBSCRIBE __keyevent@0__:set');
      const subscribers = [await listen(1), await listen(2), await listen(3)];
      await world.sleep(ROUND_TRIP_MS);
      const commands = times(3, (at) => [`SET k ${at}`, ...publishing, `SET later${at} 1`]);
      await pipeline(connection, commands);
      await (await stream(connection, commands)).replies;
      await world.sleep(500);
      for (const { pushes } of subscribers) {
        const texts = pushes.map(([, , text]) => text);
        const events = times(6, (at) => ['k', `later${at % 3}`]);
        expect([texts.filter((text) => text !== 'm'), texts.length]).toEqual([events, 18]);
      }
    },
  );

  it('writes do not wait for a message', async () => {
    const { connection } = await startDistant(id);
    await connection.send('CONFIG SET notify-keyspace-events KEA');
    await RawConnection.open(1, 'SUBSCRIBE c');
    await RawConnection.open(3, 'PSUBSCRIBE __keyevent@0__:*', 'SUBSCRIBE c');
    const beganAt = world.now;
    await pipeline(
      connection,
      times(20, (at) => [`SET k ${at}`, 'PUBLISH c m']),
    );
    expect(world.now - beganAt).toBeLessThan((nodes + 1.4) * ROUND_TRIP_MS);
  });

  it.each(['', 'OPTOUT', 'BCAST'])('a cache has many calls in flight: %s', async (mode) => {
    await startDistant(id);
    const cache = await RawConnection.open(id, 'HELLO 3', `CLIENT TRACKING ON ${mode}`.trim());
    const waits: number[] = [];
    for (const command of times(10, (at) => [`SET k ${at}`, 'GET k'])) {
      const sentAt = world.now;
      void cache.send(command).then(() => waits.push(world.now - sentAt));
      await world.sleep(7);
    }
    await world.until('all replies', () => waits.length === 20);
    // A follower then waits until it has applied the write.
    expect(Math.max(...waits)).toBeLessThan((id === 1 ? 1.4 : 3.4) * ROUND_TRIP_MS);
  });

  it.each(['NOLOOP', 'BCAST NOLOOP'])('the writes of a cache share a commit: %s', async (mode) => {
    const { redis } = await startDistant(id);
    const cache = await RawConnection.open(id, 'HELLO 3', 'GET n', `CLIENT TRACKING ON ${mode}`);
    const mix = (at: number) => [
      ...[`GET k${at}`, `SET k${at} 1`, 'INCR n', `HSET h ${at} 1`],
      "EVAL return(redis.call('INCR','n')) 0",
    ];
    // A follower then waits until it has applied the writes.
    const commitMs = (id === 1 ? 1.2 : 3.2) * ROUND_TRIP_MS;
    let beganAt = world.now;
    await pipeline(cache, times(20, mix));
    expect(world.now - beganAt).toBeLessThan(commitMs);
    const { replies } = await stream(cache, times(20, mix));
    beganAt = world.now;
    await replies;
    expect(world.now - beganAt).toBeLessThan(2 * commitMs);
    await world.sleep(500);
    expect(cache.pushes).toEqual([]);
    await redis.set('k7', 'other');
    await world.sleep(500);
    expect(cache.pushes).toEqual([['invalidate', ['k7']]]);
  });

  it.each([id === 1 ? "EVAL return(redis.call('DEL','k')) 0" : 'DEL k'])(
    'NOLOOP hides no write of another client behind own writes that cancel out: %s',
    async (deletion) => {
      const { redis } = await startDistant(id);
      const cache = await RawConnection.open(id, 'HELLO 3', 'CLIENT TRACKING ON BCAST NOLOOP');
      for (let afterMs = 0; afterMs < 3 * ROUND_TRIP_MS; afterMs += 5) {
        await redis.del('k');
        await world.sleep(5 * ROUND_TRIP_MS);
        cache.pushes.length = 0;
        cache.pipeline(['SET k own', deletion]);
        await world.sleep(afterMs);
        await redis.set('k', 'other');
        await world.sleep(5 * ROUND_TRIP_MS);
        expect(cache.pushes, `after ${afterMs} ms`).toContainEqual(['invalidate', ['k']]);
      }
    },
  );

  it.each(['', 'NOLOOP', 'BCAST'])('and keeps no old value of one of them: %s', async (mode) => {
    const { redis } = await startDistant(id);
    await RawConnection.open(3, 'SUBSCRIBE c');
    const cache = await RawConnection.open(id, 'HELLO 3', `CLIENT TRACKING ON ${mode}`.trim());
    const cached = new Map<string, Value>();
    cache.onPush = ([, named]) => {
      for (const key of (named as string[] | null) ?? cached.keys()) cached.delete(key);
    };
    const keys = times(40, (at) => `k${at}`);
    const replies: Promise<unknown>[] = [];
    // Each key changes at another moment of its read, whose reply waits behind a message.
    for (const [at, key] of keys.entries()) {
      void world.sleep(3 * (at % 20)).then(() => redis.set(key, 'new'));
      await world.sleep(15);
      const read = at % 2 ? `GET ${key}` : `EVAL return(redis.call('GET',ARGV[1])) 0 ${key}`;
      if (at % 5 === 0) replies.push(cache.send('INCR own'));
      replies.push(cache.send(read, (value) => cached.set(key, value)));
      if (at % 3 === 0) replies.push(cache.send('PUBLISH c m'));
    }
    await Promise.all(replies);
    await world.sleep(500);
    expect(cache.heard).toContain(mode === 'NOLOOP' ? 'new' : null);
    expect([...cached].filter(([, value]) => value !== 'new')).toEqual([]);
  });

  describe('with roles', () => {
    async function start() {
      const adminToken = 'a-token-of-the-administrator-for-this-test';
      const started = await startDistant(id, adminToken);
      const admin = started.cluster.newClient({ token: adminToken });
      onTestFinished(() => admin.close());
      const setRole = (name: string) => admin.access.setRole(name, { read: [name], write: [name] });
      const tokenOf = async (role: string) => {
        await setRole(role);
        return admin.access.createToken({ role });
      };
      return { ...started, admin, a: await tokenOf('a'), b: await tokenOf('b') };
    }
    const codesOf = (replies: readonly Value[]): Value[] =>
      replies.map((reply) => /^-\w+/.exec(`${reply}`)?.[0] ?? reply);

    it('each command has the rights of the last AUTH in front of it', async () => {
      const { a, b } = await start();
      const connection = await RawConnection.open(id, `AUTH ${a.token}`);
      const tries = ['INCR a', 'INCR b', 'GET a', 'GET b', 'BLPOP secret 0'];
      const commands = [...tries, `AUTH ${b.token}`, ...tries, 'RESET', 'GET a'];
      const no = '-NOPERM';
      const expected = (n: number) => [
        ...[n, no, `${n}`, no, no, 'OK', no, n, no, `${n}`, no],
        ...['RESET', '-NOAUTH'],
      ];
      expect(codesOf(await pipeline(connection, commands))).toEqual(expected(1));
      await connection.send(`AUTH ${a.token}`);
      expect(codesOf(await (await stream(connection, commands)).replies)).toEqual(expected(2));
    });

    it.each(['-NOPERM', '-NOAUTH'])('rights end in the middle of a pipeline: %s', async (code) => {
      const { admin, a, connection: other } = await start();
      const connection = await RawConnection.open(id, `AUTH ${a.token}`);
      let endedAt = 0;
      void world.sleep(100).then(async () => {
        if (code === '-NOAUTH') await admin.access.revokeToken(a.id);
        else await admin.access.setRole('a', { read: ['b'] });
        endedAt = world.now;
      });
      const beganAt = world.now;
      const commands = times(40, () => ['INCR a', 'GET a']);
      const replies = codesOf(await (await stream(connection, commands, 5)).replies);
      const end = replies.indexOf(code);
      expect(end).toBeGreaterThan(10);
      const granted = times(40, (at) => [at + 1, `${at + 1}`] as never).slice(0, end);
      expect(replies.slice(0, end)).toEqual(granted);
      // The leader refuses writes as soon as the change is in its log, and reads from its commit.
      const mayBeGranted = (at: number): boolean => at % 2 === 1 && beganAt + 5 * at < endedAt;
      const later = replies.filter((_, at) => at >= end && !mayBeGranted(at));
      expect(new Set(later)).toEqual(new Set([code]));
      expect(beganAt + 5 * (end - 1)).toBeLessThan(endedAt);
      expect(await other.send('GET a')).toBe(`${Math.ceil(end / 2)}`);
    });

    it('a read sees a change of its role that is acknowledged', async () => {
      const { admin, a } = await start();
      const connection = await RawConnection.open(id, `AUTH ${a.token}`, 'SET a 1');
      for (const [read, reply] of [
        ['b', '-NOPERM'],
        ['a', '1'],
      ] as const) {
        await admin.access.setRole('a', { read: [read] });
        expect(codesOf([await connection.send('GET a')])).toEqual([reply]);
      }
    });
  });

  it('a WAIT in a pipeline ends at its timeout if a node has just hung', async () => {
    const { connection, cluster } = await startDistant(id);
    cluster.partition(3);
    const commands = ['SET k 1', 'WAIT 2 300', 'GET k'];
    expect(await pipeline(connection, commands)).toEqual(['OK', 1, '1']);
  });

  it('without a majority, the waits of the commands do not add up', async () => {
    const { connection, cluster } = await startDistant(id);
    cluster.partition(id);
    const beganAt = world.now;
    const commands = times(10, (at) => [`SET k ${at}`, 'GET k']);
    const { replies } = await stream(connection, commands, 100);
    for (const reply of await replies) expect(reply).toMatch(/^-(LOADING|ERR DLE_OUTCOME|closed)/);
    expect(world.now - beganAt).toBeLessThan(8_000);
  });
});

describe('a waiter at the leader', () => {
  it.each([
    ['BLPOP q 0', 'RPUSH q x'],
    ['BZPOPMIN q 0', "EVAL return(redis.call('ZADD','q',1,'x')) 0"],
    ['XREADGROUP GROUP g c BLOCK 0 STREAMS s >', 'XADD s * a 1'],
  ])('with %s has its element one commit after the push', async (pop, push) => {
    const { costOf } = await startCountingCluster(3);
    const waiter = await RawConnection.open(1, 'XGROUP CREATE s g $ MKSTREAM');
    const pusher = await RawConnection.open(1);
    let popped: Promise<Value>;
    const cost = await costOf(
      async () => {
        void pusher.send(push);
        expect(await popped).toBeInstanceOf(Array);
      },
      () => {
        popped = waiter.send(pop);
      },
    );
    expect(cost).toEqual({ client: 1, nodes: 1, flushes: 1 });
  });

  it('does not pass those in front of it, with 50 waiters and pushes in flight', async () => {
    const { connection } = await startDistant(1);
    const popped: Promise<Value>[] = [];
    for (let at = 0; at < 50; at++) {
      popped.push((await RawConnection.open(1)).send('BLPOP q 0'));
      await world.sleep(1);
    }
    await world.sleep(500);
    const pushes = times(25, (at) => `RPUSH q ${2 * at} ${2 * at + 1}`);
    await stream(connection, pushes, 15);
    expect(await Promise.all(popped)).toEqual(popped.map((_, at) => ['q', `${at}`]));
  });
});

it('the replies of a group are stored once, although each connection sends a write behind it', async () => {
  const { cluster, connection } = await startDistant(2);
  const other = await RawConnection.open(2, 'PING');
  const putBeside = vi.spyOn(EntryDraft.prototype, 'putBeside');
  onTestFinished(() => putBeside.mockRestore());
  // Both packets arrive in one turn.
  cluster.processOf(2).block(5);
  const replies = [connection.send('DEL absent1'), other.send('DEL absent2')];
  await world.sleep(12);
  replies.push(connection.send('INCR a'), other.send('INCR b'));
  expect(await Promise.all(replies)).toEqual([0, 0, 1, 1]);
  const slots = putBeside.mock.calls.map(([key, value]) => `${[...key]} ${[...value!]}`);
  expect([slots.length, new Set(slots).size]).toEqual([3, 3]);
});

it('many connections share the steps that a node has in flight, and one alone gets them back', async () => {
  // A connection may then have 64 steps in flight, and all together 512.
  Object.assign(thresholds, { stepsAtOnce: 8, burstsInFlight: 8 });
  onTestFinished(() => void Object.assign(thresholds, new Thresholds()));
  const { connection } = await startDistant(1);
  let [inFlight, most] = [0, 0];
  interceptSteps((call, settle, run) => {
    inFlight += call.steps.length;
    most = Math.max(most, inFlight);
    run(call, (error, result) => {
      inFlight -= call.steps.length;
      settle(error, result);
    });
  });
  const crowd: RawConnection[] = [];
  while (crowd.length < 64) crowd.push(await RawConnection.open(1));
  const incrs = (key: string) => times(64, () => `INCR ${key}`);
  const counts = Array.from({ length: 64 }, (_, at) => at + 1);
  const all = await Promise.all(crowd.map((one, at) => pipeline(one, incrs(`${at}`))));
  expect(all).toEqual(crowd.map(() => counts));
  // Without shares, it would be 4,096. The first connections begin before the others are busy.
  expect(most).toBeLessThan(2_000);

  for (const one of crowd) one.pipeline(incrs('left'));
  await world.sleep(ROUND_TRIP_MS / 2);
  for (const one of crowd) one.close();
  await world.sleep(20 * ROUND_TRIP_MS);
  most = 0;
  expect(await pipeline(connection, incrs('alone'))).toEqual(counts);
  expect(most).toBe(64);
});
