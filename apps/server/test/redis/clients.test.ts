// @module-tag long

import { execFile } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { systemClock } from '@dle/common';
import { parseAddress } from '@dle/net';
import { FaultProxy } from '@dle/net/testing';
import { hasRedis } from '@dle/redis/test-support';
import KeyvRedis from '@keyv/redis';
import { RedisStore } from 'connect-redis';
import { Redis } from 'ioredis';
import { Redis as Redis5 } from 'ioredis-5';
import { Keyv } from 'keyv';
import { createClient, createSentinel } from 'redis';
import { createClient as createClient4 } from 'redis-4';
import { createClient as createClient5 } from 'redis-5';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';
import { freePorts } from '../../src/testing/process-cluster.js';
import { Network } from '../cluster/network.js';
import { eventually, PATIENCE_MS } from '../support/eventually.js';

vi.setConfig({ testTimeout: 180_000 });

/** The calls that all clients have, whatever their names. */
interface Calls {
  set(key: string, value: string): Promise<unknown>;
  get(key: string): Promise<string | null>;
  incr(key: string): Promise<number>;
}

interface ConnectedClient extends Calls {
  close(): unknown;
}

/** Connects a client as its manual says, and returns its calls. */
type Connect = (ports: readonly number[], settings?: Settings) => Promise<ConnectedClient>;

interface Settings {
  /** Keeps the default of the library, which sends a command again if its reply is lost. */
  readonly resends?: boolean;
  /** Where the client reaches the addresses that the sentinels name. */
  readonly proxies?: Record<string, { host: string; port: number }>;
}

const sentinelsAt = (ports: readonly number[]) =>
  ports.map((port) => ({ host: '127.0.0.1', port }));

/** A counter must not count twice, so these clients do not send a command again. */
const ONCE = { autoResendUnfulfilledCommands: false, commandTimeout: 5_000 };

/** What the manual sets to notice a node that hangs. */
const HANGS = { socketTimeout: 5_000, sentinelCommandTimeout: 5_000, failoverDetector: true };

const ioredisOptions = (ports: readonly number[], { resends, proxies = {} }: Settings = {}) => ({
  sentinels: sentinelsAt(ports),
  name: 'dle',
  natMap: proxies,
  ...(resends ? {} : ONCE),
});

/** Clients that know all nodes, and go on at another one by themselves. */
const CLIENTS: Readonly<Record<string, Connect>> = {
  'ioredis 6': async (ports, settings) => {
    const redis = new Redis(ioredisOptions(ports, settings));
    redis.on('error', () => {});
    return Object.assign(redis, { close: () => redis.disconnect() });
  },
  'ioredis 5': async (ports, settings) => {
    const redis = new Redis5(ioredisOptions(ports, settings));
    redis.on('error', () => {});
    return Object.assign(redis, { close: () => redis.disconnect() });
  },
  'node-redis 6': async (ports, { resends, proxies = {} } = {}) => {
    const redis = createSentinel({
      name: 'dle',
      sentinelRootNodes: sentinelsAt(ports),
      nodeAddressMap: proxies,
      ...(resends ? {} : { maxCommandRediscovers: 0 }),
    }).on('error', () => {});
    await redis.connect();
    return {
      set: (key, value) => redis.set(key, value),
      get: (key) => redis.get(key),
      incr: (key) => redis.incr(key),
      close: () => redis.destroy(),
    };
  },
};

/** Clients of one node. */
const SINGLE: Readonly<Record<string, Connect>> = {
  'node-redis 6': async ([port]) => {
    const redis = createClient({ url: `redis://127.0.0.1:${port}` }).on('error', () => {});
    await redis.connect();
    return Object.assign(callsOf(redis), { close: () => redis.destroy() });
  },
  'node-redis 5': async ([port]) => {
    const redis = createClient5({ url: `redis://127.0.0.1:${port}` }).on('error', () => {});
    await redis.connect();
    return Object.assign(callsOf(redis), { close: () => redis.destroy() });
  },
  'node-redis 4': async ([port]) => {
    const redis = createClient4({ url: `redis://127.0.0.1:${port}` }).on('error', () => {});
    await redis.connect();
    return Object.assign(callsOf(redis), { close: () => redis.disconnect() });
  },
};

function callsOf(redis: Calls): Calls {
  return {
    set: (key, value) => redis.set(key, value),
    get: (key) => redis.get(key),
    incr: (key) => redis.incr(key),
  };
}

/** The wait of a writer after a failed command. */
const BACKOFF_MS = 20;

let cluster: ProcessCluster;
beforeAll(async () => {
  cluster = await ProcessCluster.create({ redis: true });
  cluster.startAll();
  await cluster.leader(PATIENCE_MS);
});
afterAll(() => cluster?.destroy());

/** Returns the Redis port that the sentinels name. */
async function masterPortOf({ redisPorts }: Pick<ProcessCluster, 'redisPorts'>): Promise<number> {
  const asked = new Redis({ port: redisPorts[0]! }).on('error', () => {});
  onTestFinished(() => asked.disconnect());
  const [, port] = await eventually('a master', async () => {
    const address = await asked.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'dle');
    return (address as string[] | null) ?? undefined;
  });
  return Number(port);
}

/** Kills the leader, and starts it again after `meanwhile`. Waits until it follows another one. */
async function withoutLeader(meanwhile: () => Promise<unknown>): Promise<void> {
  const leader = cluster.server(await cluster.leader(PATIENCE_MS));
  await leader.stop('SIGKILL');
  await meanwhile();
  leader.start();
  const { id } = leader.options;
  // The writers go on, so the nodes are never equal.
  await eventually('the killed node', async () => (await cluster.status(id))?.leader);
}

/**
 * Begins to write with one client. `finish` reads everything through another node: no acknowledged
 * write may be lost, and no increment may count twice.
 */
async function startWriting(name: string, connect: Connect, ports: readonly number[]) {
  const client = await connect(ports);
  onTestFinished(() => void client.close());
  const stored = new Map<string, string>();
  const counts = { acknowledged: 0, unknown: 0 };
  let isOver = false;
  onTestFinished(() => {
    isOver = true;
  });
  const writers = [0, 1].map(async (writer) => {
    for (let at = 0; !isOver; at++) {
      const key = `${name} ${writer} ${at}`;
      await client.set(key, key).then(
        () => stored.set(key, key),
        () => sleep(BACKOFF_MS),
      );
      await client.incr(name).then(
        () => counts.acknowledged++,
        async () => {
          counts.unknown++;
          await sleep(BACKOFF_MS);
        },
      );
    }
  });
  const furtherWrites = (): Promise<unknown> => {
    const before = counts.acknowledged;
    return eventually(`further writes of ${name}`, () => counts.acknowledged > before + 20);
  };
  const finish = async (): Promise<void> => {
    isOver = true;
    await Promise.all(writers);
    const reader = new Redis({ port: cluster.redisPorts[1]! });
    onTestFinished(() => reader.disconnect());
    const keys = [...stored.keys()];
    expect(await reader.mget(keys), name).toEqual(keys);
    const count = Number(await reader.get(name));
    expect(count, name).toBeGreaterThanOrEqual(counts.acknowledged);
    expect(count, name).toBeLessThanOrEqual(counts.acknowledged + counts.unknown);
  };
  return { furtherWrites, finish };
}

it('clients of all nodes, and clients of one node, go on when the leader is killed', async () => {
  const leader = await cluster.leader(PATIENCE_MS);
  // A client begins at its first sentinel, so it loses its connection with the leader.
  const first = cluster.redisPorts[leader - 1]!;
  const others = cluster.redisPorts.filter((port) => port !== first);
  const clients = await Promise.all([
    ...Object.entries(CLIENTS).map(([name, connect]) =>
      startWriting(name, connect, [first, ...others]),
    ),
    ...Object.entries(SINGLE).map(([name, connect]) =>
      startWriting(`${name}, one node`, connect, [others[0]!]),
    ),
  ]);
  const furtherWrites = () => Promise.all(clients.map((client) => client.furtherWrites()));
  await furtherWrites();
  await withoutLeader(furtherWrites);
  await furtherWrites();
  await Promise.all(clients.map((client) => client.finish()));
});

it('clients of ioredis with a failover detector go on when the master is killed', async () => {
  const options = () => ({ ...ioredisOptions(cluster.redisPorts), ...HANGS });
  const operator = new Redis(ioredisOptions(cluster.redisPorts)).on('error', () => {});
  onTestFinished(() => operator.disconnect());
  await eventually('a master that leads', async () => {
    const leader = await cluster.leader(PATIENCE_MS);
    return cluster.redisPorts[leader - 1] === (await masterPortOf(cluster));
  });
  const clients = [1, 2, 3, 4, 5].flatMap(() => [new Redis(options()), new Redis5(options())]);
  for (const redis of clients) {
    redis.on('error', () => {});
    onTestFinished(() => redis.disconnect());
  }
  await eventually('the subscribers of the sentinels', async () => {
    const [, count] = await operator.pubsub('NUMSUB', '+switch-master');
    return Number(count) >= 3 * clients.length;
  });
  await withoutLeader(async () => {
    for (const redis of clients) {
      await eventually('a write', () => redis.incr('detected').catch(() => redis.status === 'end'));
    }
  });
  expect(clients.map(({ status }) => status)).not.toContain('end');
});

describe('an increment whose reply is lost', () => {
  /** Cuts the connection after the increment has run. Returns how often it has counted. */
  async function countOfLostIncrement(key: string, connect: Connect, resends: boolean) {
    // Clients of sentinels go to the master, so the proxy must stand before that node.
    const port = await masterPortOf(cluster);
    const target = `127.0.0.1:${port}`;
    const proxy = new FaultProxy({ clock: systemClock }, { target });
    const front = parseAddress(await proxy.listen());
    onTestFinished(() => proxy.close());
    const client = await connect([front.port], { resends, proxies: { [target]: front } });
    onTestFinished(() => void client.close());
    const reader = new Redis({ port });
    onTestFinished(() => reader.disconnect());
    await client.set(key, '0');

    proxy.fromTarget({ drop: true });
    const increment = Promise.allSettled([client.incr(key)]);
    await eventually('the increment', async () => (await reader.get(key)) === '1');
    proxy.cut();
    proxy.fromTarget({});
    expect(await increment).toMatchObject([{ status: resends ? 'fulfilled' : 'rejected' }]);
    // A command that is sent again comes before this one on the new connection.
    return eventually('a new connection', () => client.get(key).then(Number, () => undefined));
  }

  it.each(Object.entries(CLIENTS))('counts twice with the defaults of %s', async (name, connect) =>
    expect(await countOfLostIncrement(`${name}, twice`, connect, true)).toBe(2),
  );

  it.each([
    ...Object.entries(CLIENTS),
    ...Object.entries(SINGLE).map(([name, connect]) => [`${name}, one node`, connect] as const),
  ])('counts once with %s, set as the manual says', async (name, connect) =>
    expect(await countOfLostIncrement(`${name}, once`, connect, false)).toBe(1),
  );
});

it('clients and subscribers leave a node that is cut off from the others', async () => {
  const network = new Network();
  const separate = await ProcessCluster.create({
    redis: true,
    front: (id, port) => network.front(id, port),
  });
  onTestFinished(async () => {
    await separate.destroy();
    await network.close();
  });
  separate.startAll();
  await separate.leader(PATIENCE_MS);
  const lost = separate.redisPorts.indexOf(await masterPortOf(separate)) + 1;
  const others = [1, 2, 3].filter((id) => id !== lost);
  const ports = [lost, ...others].map((id) => separate.redisPorts[id - 1]!);
  const options = ioredisOptions(ports);
  const redis = new Redis(options);
  const subscriber = new Redis(options);
  const heard: string[] = [];
  for (const one of [redis, subscriber]) {
    one.on('error', () => {});
    onTestFinished(() => one.disconnect());
  }
  subscriber.on('message', (_channel, message) => heard.push(message));
  await subscriber.subscribe('news');
  expect(await redis.set('a', '1')).toBe('OK');
  const faults = others.flatMap((id) => [
    { from: lost, to: id, how: 'refuse' as const },
    { from: id, to: lost, how: 'refuse' as const },
  ]);
  const sentinel = new Redis({ port: ports[1]! }).on('error', () => {});
  onTestFinished(() => sentinel.disconnect());
  const switches: string[] = [];
  sentinel.on('message', (_channel, message) => switches.push(message));
  await sentinel.subscribe('+switch-master');
  await redis.config('SET', 'notify-keyspace-events', 'EA');
  const heal = network.add(faults);
  await eventually('a write and its message', async () => {
    await redis.set('a', '2').catch(() => {});
    await redis.publish('news', 'hello').catch(() => {});
    return heard.length > 0 && (await redis.get('a').catch(() => '')) === '2';
  });
  const message = await eventually('+switch-master', async () => switches[0]);
  expect(message).toMatch(new RegExp(`^dle \\S+ ${ports[0]} \\S+ (${ports[1]}|${ports[2]})$`));

  // The node now applies the writes that it has missed. A new subscriber does not hear of them.
  const late = new Redis({ port: ports[0]!, enableReadyCheck: false, maxRetriesPerRequest: null });
  onTestFinished(() => late.disconnect());
  const keys: string[] = [];
  late.on('error', () => {}).on('message', (_channel, key) => keys.push(key));
  heal();
  await late.subscribe('__keyevent@0__:set');
  await redis.set('new', '');
  expect(await eventually('an event', async () => keys[0])).toBe('new');
});

it('a frozen follower delays no command, and its clients and subscribers move', async () => {
  // The master is a follower for good only if the chosen leader has no Redis port.
  const own = await ProcessCluster.create();
  onTestFinished(() => own.destroy());
  const redisPorts = await freePorts(2);
  for (const [at, server] of own.servers.entries()) {
    vi.stubEnv('DLE_REDIS_PORT', redisPorts[at]?.toString());
    server.start();
  }
  vi.unstubAllEnvs();
  await own.leader(PATIENCE_MS);
  await using admin = own.client();
  await eventually('the chosen leader', () => admin.transferLeadership(3).catch(() => undefined));
  const master = await masterPortOf({ redisPorts });
  const frozen = own.server(redisPorts.indexOf(master) + 1);
  const other = redisPorts.find((port) => port !== master)!;
  const ports = [master, other];
  const options = () => ({ ...ioredisOptions(ports), ...HANGS, name: 'mine' });
  const healthy = new Redis({ port: other });
  const [writer, writer5, subscriber] = [
    new Redis(options()),
    new Redis5(options()),
    new Redis(options()),
  ];
  for (const redis of [healthy, writer, writer5, subscriber]) {
    redis.on('error', () => {});
    onTestFinished(() => redis.disconnect());
  }
  const nodeRedis = createSentinel({
    name: 'dle',
    sentinelRootNodes: sentinelsAt(ports),
    maxCommandRediscovers: 0,
    sentinelClientOptions: { pingInterval: 1_000, socket: { socketTimeout: 5_000 } },
  }).on('error', () => {});
  await nodeRedis.connect();
  onTestFinished(() => nodeRedis.destroy());
  let heard = 0;
  subscriber.on('message', () => heard++);
  await subscriber.subscribe('frozen');
  await writer.mset('frozen:a', '', 'frozen:b', '');
  await writer5.ping();
  const [cursor] = await writer.scan(0, 'MATCH', 'frozen:*', 'COUNT', 1);
  await eventually('the subscribers of the sentinels', async () => {
    const [, count] = await healthy.pubsub('NUMSUB', '+switch-master');
    return Number(count) >= 6;
  });

  const usedPorts = () => [writer, writer5, subscriber].map(({ stream }) => stream.remotePort);
  expect(usedPorts()).toEqual([master, master, master]);
  frozen.pause();
  onTestFinished(() => frozen.resume());
  const commands = [
    () => healthy.publish('unused', 'x'),
    () => healthy.pubsub('CHANNELS'),
    async () =>
      expect(await healthy.scan(cursor, 'MATCH', 'frozen:*')).toEqual(['0', ['frozen:b']]),
  ];
  for (const command of commands) {
    const durations: number[] = [];
    while (durations.length < 10) {
      const began = performance.now();
      await command();
      durations.push(performance.now() - began);
    }
    // Waiting for the frozen node would take a second or more each time.
    expect(durations.filter((ms) => ms > 900).length).toBeLessThan(5);
  }
  await Promise.all([
    ...[writer, writer5, nodeRedis].map((client: Calls) =>
      eventually('a write', () => client.incr('frozen').catch(() => undefined)),
    ),
    eventually('a message', async () => {
      await healthy.publish('frozen', 'x');
      return heard > 0;
    }),
  ]);
  expect(usedPorts()).toEqual([other, other, other]);
});

it('connect-redis stores the sessions of express', async () => {
  const client = createClient({ url: `redis://127.0.0.1:${cluster.redisPorts[0]}` });
  await client.connect();
  onTestFinished(() => client.destroy());
  const store = new RedisStore({ client, prefix: 'session:', ttl: 60 });
  const session = { cookie: { maxAge: 60_000 }, user: 'Zoë' } as Parameters<RedisStore['set']>[1];
  await store.set('one', session);
  await store.set('two', session);
  expect(await store.get('one')).toMatchObject({ user: 'Zoë' });
  await store.touch('one', session);
  expect(await store.ids()).toEqual(expect.arrayContaining(['one', 'two']));
  expect(await store.length()).toBe(2);
  await store.destroy('one');
  expect(await store.get('one')).toBeFalsy();
  await store.clear();
  expect(await store.length()).toBe(0);
});

it('keyv stores values with and without an end', async () => {
  const store = new KeyvRedis(`redis://127.0.0.1:${cluster.redisPorts[1]}`);
  const keyv = new Keyv({ store, namespace: 'cache' });
  onTestFinished(() => keyv.disconnect());
  await keyv.set('a', { list: [1, 2] });
  await keyv.set('long', 'x', 600_000);
  await keyv.set('short', 'x', 50);
  expect(await keyv.get('a')).toEqual({ list: [1, 2] });
  await eventually('the expiry', async () => (await keyv.get('short')) === undefined);
  expect(await keyv.get('long')).toBe('x');
  expect(await keyv.has('a')).toBe(true);
  expect(await keyv.delete('a')).toBe(true);
  await keyv.set('b', 1);
  await keyv.clear();
  expect(await keyv.get('b')).toBeUndefined();
});

describe.skipIf(!hasRedis())('the tools of Redis (needs redis-server)', () => {
  const run = async (program: string, ...words: string[]): Promise<string> => {
    const all = ['-p', `${cluster.redisPorts[2]}`, ...words];
    return (await promisify(execFile)(program, all, { timeout: 150_000 })).stdout;
  };

  it('redis-cli', async () => {
    expect(await run('redis-cli', 'set', 'greeting', 'hello')).toBe('OK\n');
    expect(await run('redis-cli', '-3', 'get', 'greeting')).toBe('hello\n');
    expect(await run('redis-cli', '--scan', '--pattern', 'greet*')).toBe('greeting\n');
    expect(await run('redis-cli', 'info', 'server')).toContain('redis_version:');
  });

  it('redis-benchmark', async () => {
    const words = ['-t', 'set,get,incr,mset', '-n', '2000', '-r', '1000', '-P', '4', '--csv'];
    const table = await run('redis-benchmark', ...words);
    expect(table.match(/^"(SET|GET|INCR|MSET[^"]*)","[1-9]/gm)).toHaveLength(4);
  });
});
