// @module-tag long

import { type Client, json } from '@dle/client';
import { silentLogger } from '@dle/common';
import { addressOf } from '@dle/virtual';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished } from 'vitest';
import { FORGET_EVERY } from '../../src/state/records/key-counts.js';
import { RawConnection, type Value } from '../redis/raw-connection.js';
import { endpointOf, VirtualCluster } from '../support/virtual-cluster.js';
import { growthOf, type Round, type Size } from './growth.js';

onVirtualTime();

const REDIS_PORT = 6_379;
/** Longer than a session, a long poll, or an abandoned range of a closed connection lasts. */
const SETTLE_MS = 35_000;
const adminToken = 'the-token-of-an-administrator';

/** The clients of one node. Those that stay open keep what a connection or a `Client` leaks. */
class Users {
  readonly cluster: VirtualCluster;
  readonly id: number;
  readonly client: Client;
  /** A signal of the application that never aborts. */
  readonly signal = new AbortController().signal;
  readonly #process = world.process();

  constructor(cluster: VirtualCluster, id: number) {
    this.cluster = cluster;
    this.id = id;
    this.client = this.newClient();
  }

  newClient(token = adminToken): Client {
    return this.cluster.newClient({ endpoints: [endpointOf(this.id)], token }, this.#process);
  }

  /** Connects to the Redis port, and runs the commands. */
  async redis(...commands: string[]): Promise<Redis> {
    const address = { host: addressOf(this.id), port: REDIS_PORT };
    const redis = new Redis(this.#process.components.sockets.connect(address));
    await redis.run(`AUTH ${adminToken}`, ...commands);
    return redis;
  }

  /** Returns a round that runs commands on one of some connections that stay open. */
  onOpenRedis(use: (redis: Redis, name: string) => Promise<unknown>, ...first: string[]): Round {
    const idle: Redis[] = [];
    return async (n) => {
      const redis = idle.pop() ?? (await this.redis(...first));
      await use(redis, this.name(n));
      idle.push(redis);
    };
  }

  name(n: number): string {
    return `name:${this.id}:${n}`;
  }
}

class Redis extends RawConnection {
  /** Sends the commands together, and returns the last reply. Throws if one is an error. */
  async run(...commands: (string | string[])[]): Promise<Value> {
    const replies = await Promise.all(commands.map((command) => this.send(command)));
    const error = replies.find((reply) => typeof reply === 'string' && reply.startsWith('-'));
    if (error !== undefined) throw new Error(`${commands}: ${error}`);
    this.heard.length = 0;
    this.pushes.length = 0;
    return replies.at(-1) ?? null;
  }

  /** Sends commands whose replies are pushes, or never come, and gives the node time for them. */
  async leave(...commands: string[]): Promise<void> {
    for (const command of commands) void this.send(command);
    await world.sleep(5);
    this.close();
  }
}

/** Called for the leader and for a follower. */
type Use = (users: Users) => Round | Promise<Round>;

const fails = (call: Promise<unknown>, code: string): Promise<void> =>
  call.then(
    () => Promise.reject(new Error(`the call has not failed with ${code}`)),
    (error) => (error.code === code ? undefined : Promise.reject(error)),
  );

/** Returns a signal that aborts when the node has got the request. */
function soonAborted(): AbortSignal {
  const controller = new AbortController();
  void world.sleep(20).then(() => controller.abort());
  return controller.signal;
}

async function putKeys({ client }: Users, count: number, bytes: number): Promise<void> {
  const value = 'x'.repeat(bytes);
  await Promise.all(Array.from({ length: count }, (_, at) => client.put(`key/${at}`, value)));
}

const CONNECTIONS: Record<string, Use> = {
  connections: (users) => async (n) => {
    const redis = await users.redis(`HELLO 3 SETNAME ${users.name(n)}`, 'GET key');
    await redis.leave(n % 2 === 0 ? 'QUIT' : 'SET key value');
  },
  'wrong tokens and unknown commands': (users) => async (n) => {
    const redis = await users.redis();
    await redis.leave(`AUTH wrong${n}`, `AUTH ${adminToken}`, `NO${n}`, `CLIENT NO${n}`);
  },
  'clients that write and close': (users) => async () => {
    await using client = users.newClient();
    await client.put('key', 'value');
  },
  'clients with a session that are killed':
    ({ cluster, id }) =>
    async (n) => {
      const process = world.process(100);
      const client = cluster.newClient({ endpoints: [endpointOf(id)], token: adminToken }, process);
      const ending = new AbortController();
      const { signal } = ending;
      await client.lock(`lock/${id}/${n}`);
      void Promise.allSettled([
        client.watch({ prefix: `lock/${n}/` }, { signal }).next(),
        client.txn({ if: [{ key: `never/${n}`, exists: true }] }, { waitMs: 60_000, signal }),
      ]);
      await world.sleep(10);
      process.kill();
      // The nodes hear nothing of this. It frees the memory that a real process would lose.
      ending.abort();
      void client.close();
    },
  'clients with a wrong token': (users) => async (n) => {
    await using client = users.newClient(`wrong-token-${n}`);
    await fails(client.get('key'), 'DLE_UNAUTHENTICATED');
  },
};

const AT_THE_REDIS_PORT: Record<string, Use> = {
  'keys of all types that are deleted or expire': (users) =>
    users.onOpenRedis((redis, name) =>
      redis.run(
        `SET s${name} value PX 500`,
        `HSET h${name} field ${'x'.repeat(600)}`,
        `PEXPIRE h${name} 500`,
        `XADD x${name} * field value`,
        `SETBIT b${name} 100 1`,
        `DEL x${name} b${name}`,
      ),
    ),
  'subscriptions that end': async (users) => {
    const publisher = await users.redis();
    return users.onOpenRedis(async (redis, name) => {
      await redis.run(`SUBSCRIBE ${name}`, `PSUBSCRIBE ${name}:*`, `SSUBSCRIBE ${name}`);
      await publisher.run(`PUBLISH ${name} message`);
      await world.sleep(5);
      await redis.run(`UNSUBSCRIBE ${name}`, `PUNSUBSCRIBE ${name}:*`, `SUNSUBSCRIBE ${name}`);
    });
  },
  'subscribers and monitors that disconnect': async (users) => {
    const writer = await users.redis('CONFIG SET notify-keyspace-events KEA');
    return async (n) => {
      const name = users.name(n);
      const kinds = [
        `SUBSCRIBE __keyspace@0__:${name}`,
        `PSUBSCRIBE ${name}*`,
        `SSUBSCRIBE ${name}`,
      ];
      const redis = await users.redis(...(n % 10 === 0 ? ['MONITOR'] : kinds));
      await writer.run(`SET ${name} value`, `DEL ${name}`);
      redis.close();
    };
  },
  'blocked commands that are served or time out': async (users) => {
    const pusher = await users.redis();
    return users.onOpenRedis(async (redis, name) => {
      const push = world.sleep(5).then(() => pusher.run(`RPUSH ${name} element`));
      await Promise.all([redis.run(`BLPOP other${name} ${name} 0`), push]);
      await redis.run(`XREAD BLOCK 10 STREAMS ${name} $`, 'WAIT 5 10');
    });
  },
  'pops with receipts': (users) =>
    users.onOpenRedis((redis, name) =>
      redis.run(
        `RPUSH jobs${name} a b`,
        ...['MULTI', `LPOP jobs${name}`, 'EXEC'],
        ...[`LPOP jobs${name}`, `LPOP jobs${name}`],
        ...['MULTI', `LPOP jobs${name}`, 'EXEC'],
      ),
    ),
  'blocked commands that are abandoned': async (users) => {
    void (await users.redis()).send('BLPOP shared 0');
    return async (n) => (await users.redis()).leave(`BLPOP shared ${users.name(n)} 0`);
  },
  transactions: (users) =>
    users.onOpenRedis(async (redis, name) => {
      await redis.run(`WATCH ${name}`, 'MULTI', `SET ${name} 1`, `DEL ${name}`, 'EXEC');
      await redis.run(`WATCH ${name}`, 'MULTI', `SET ${name} 1`, 'DISCARD');
    }),
  'transactions that are abandoned': (users) => async (n) =>
    (await users.redis(`WATCH ${users.name(n)}`, 'MULTI', 'SET key value')).close(),
  'tracked keys that change': async (users) => {
    const listener = await users.redis();
    const redirect = `REDIRECT ${await listener.run('CLIENT ID')}`;
    await listener.run('SUBSCRIBE __redis__:invalidate');
    const modes = ['', ' OPTOUT', ' NOLOOP', ' OPTIN', ' BCAST PREFIX name', ` ${redirect}`];
    const caches = await Promise.all(
      modes.map((mode) => users.redis('HELLO 3', `CLIENT TRACKING ON${mode}`)),
    );
    for (const one of [listener, ...caches]) one.onPush = () => void one.run();
    return users.onOpenRedis(async (writer, name) => {
      const choose = (at: number) => (modes[at] === ' OPTIN' ? ['CLIENT CACHING YES'] : []);
      await Promise.all(caches.map((cache, at) => cache.run(...choose(at), `GET ${name}`)));
      await writer.run(`SET ${name} value`);
      await writer.run(`DEL ${name}`);
    });
  },
  'caches that disconnect beside one that stays': async (users) => {
    await users.redis('HELLO 3', 'CLIENT TRACKING ON', 'GET constant');
    return async (n) => {
      const name = users.name(n);
      const mode = n % 4 === 0 ? ` BCAST PREFIX ${name}` : '';
      (await users.redis('HELLO 3', `CLIENT TRACKING ON${mode}`, `MGET constant ${name}`)).close();
    };
  },
  'scripts with new sources': (users) =>
    users.onOpenRedis((redis, name) => redis.run(['EVAL', `return '${name}'`, '0'])),
  'scans that end or are abandoned': async (users) => {
    await putKeys(users, 20, 1);
    const fields = Array.from({ length: 200 }, (_, at) => `field${at} value`).join(' ');
    await users.redis(`HSET hash ${fields}`);
    return users.onOpenRedis(async (redis) => {
      const [cursor] = (await redis.run('HSCAN hash 0', 'SCAN 0 COUNT 5')) as string[];
      await redis.run(`SCAN ${cursor} COUNT 100`);
    });
  },
};

const AT_THE_OWN_PORT: Record<string, Use> = {
  'reads, writes and transactions': (users) => async (n) => {
    const { client, signal } = users;
    const key = users.name(n);
    await client.increment(key, 1, { ttlMs: 1_000, signal });
    await client.update(key, () => 'value', { signal });
    await fails(client.put(key, 'late', { ifRevision: 1, signal }), 'DLE_CONFLICT');
    await client.get(key, { level: 'follower', signal });
    await client.del(key, { signal });
  },
  'transactions that wait': (users) => async (n) => {
    const { client, signal } = users;
    const key = users.name(n);
    const txn = { if: [{ key, exists: true } as const], do: [{ del: key }] };
    await client.txn(txn, { waitMs: 10, signal });
    await client.txn(txn, { waitMs: 5_000, signal: soonAborted() }).catch(() => {});
    await Promise.all([client.txn(txn, { waitMs: 100, signal }), client.put(key, 'value')]);
    await client.del(key);
  },
  sessions: (users) => async (n) => {
    await using session = await users.client.session({ signal: users.signal });
    await users.client.put(users.name(n), 'value', { session });
  },
  locks: (users) => async (n) => {
    const { client, signal } = users;
    const name = users.name(n);
    const lead = await client.campaign(name, 'value', { signal });
    await fails(client.lock(name, { signal: soonAborted() }), 'DLE_ABORTED');
    await fails(client.lock(name, { timeoutMs: 10, signal }), 'DLE_TIMEOUT');
    await Promise.all([client.withLock(name, async () => {}, { signal }), lead.release()]);
  },
  watches: (users) => async (n) => {
    const { client, signal } = users;
    const key = users.name(n);
    const { revision } = await client.put(key, 'value');
    const watch = client.watch({ prefix: key }, { after: revision, signal });
    await Promise.all([watch.next(), client.del(key)]);
    await Promise.all([watch.next(), world.sleep(5).then(() => watch.return())]);
    await fails(client.watch({ key }, { signal: soonAborted() }).next(), 'DLE_ABORTED');
  },
  'live maps': async (users) => {
    const { client, signal } = users;
    const lasting = await client.live('live/', json());
    return async (n) => {
      const key = `live/${users.name(n)}`;
      await using _brief = await client.live(`${key}/`, json(), { signal });
      await client.put(key, '1');
      await lasting.seen((await client.del(key)).revision, { signal });
    };
  },
  'ranges and dumps that end or are left': async (users) => {
    const { client, signal } = users;
    await putKeys(users, 3, 10);
    return async (n) => {
      const all =
        n % 2 === 0
          ? client.range({ prefix: 'key/' }, { signal })
          : client.dump({ signal, onOmitted() {} });
      for await (const _ of all) if (n % 4 < 2) break;
    };
  },
  'jobs that succeed, or fail and are retried': async ({ client, id, signal }) => {
    const queue = client.queue(`queue${id}`, json<number>(), { keepMs: 1_000 });
    const running = new Map<number, (value?: unknown) => void>();
    const tried = new Set<number>();
    const handler = (n: number): void => {
      if (n % 10 === 0 && !tried.delete(n) && tried.add(n)) throw new Error('the first attempt');
      running.get(n)!();
      running.delete(n);
    };
    await queue.work(handler, {
      concurrency: 20,
      pauseMs: 1,
      jobTimeoutMs: 60_000,
      onError: () => {},
    });
    return (n) =>
      Promise.all([
        new Promise((resolve) => running.set(n, resolve)),
        queue.add(n, { id: `job${n}`, signal }),
      ]);
  },
  'queues and workers': (users) => async (n) => {
    const queue = users.client.queue(users.name(n), json<number>());
    let ran = (): void => {};
    const job = new Promise<void>((resolve) => {
      ran = resolve;
    });
    const worker = await queue.work(ran);
    await Promise.all([queue.add(n), job]);
    await worker.close();
  },
  'commands of a state machine': async ({ client, id, signal }) => {
    const machine = { apply: () => 0, snapshot: () => '', restore: () => {} };
    const copy = await client.replicate(`machine${id}`, machine);
    return async (n) => {
      await copy.submit(n, { signal });
      await copy.sync({ signal });
    };
  },
  'roles and tokens': (users) => async (n) => {
    const { access } = users.client;
    const role = `role-${users.id}-${n}`;
    await access.setRole(role, { read: [role] });
    const { id, token } = await access.createToken({ role });
    (await users.redis(`AUTH ${token}`, `GET ${role}`)).close();
    await access.revokeToken(id);
    await access.deleteRole(role);
  },
};

const IN_THE_CLUSTER: Record<string, Use> = {
  'changes of leader': async (users) => {
    const { client, id } = users;
    const redis = await users.redis();
    if (id !== 1) return () => redis.run('INCR count');
    return async (n) => {
      await client.transferLeadership(1 + ((n + 1) % 3));
      await Promise.all([client.increment('count'), redis.run('INCR count')]);
    };
  },
  'broken connections between members': async (users) => {
    const redis = await users.redis();
    return async () => {
      if (users.id === 1) return;
      for (const socket of world.network.sockets) {
        if (socket.host === users.id && socket.remoteHost === 1) socket.destroy();
      }
      await redis.run('INCR count');
    };
  },
};

const UNDER_ONE_LEADER = { ...CONNECTIONS, ...AT_THE_REDIS_PORT, ...AT_THE_OWN_PORT };

const IGNORED = [
  // The simulation: its disks, its cancelled timers, and what stays of killed processes.
  ...['MemVfs', 'MemInode', 'EventQueue.#heap', 'Life', 'Timeout'],
  // The queues of the test's own sockets, whose capacity varies.
  ...['VirtualSocket.#writing', 'Redis.#waiting'],
  // Caches with a fixed size, which these rounds do not fill.
  ...['BoundedCache', 'RecentDeletes'],
  // The lists of free buffers have fixed sizes too. The bursts of `settle` slowly fill them.
  'system / Context.free',
  // This one has at most 64 buffers, and gains one whenever more scans than ever run at once.
  'system / Context.SPARE',
];
const ALLOWED = {
  // A node remembers 65,536 cursors. A round leaves two, and a copy of each.
  'Positions.#cursors': 4 * 24,
  'Positions.#positions': 4 * 64,
  // The logs gain a segment now and then. A file that each round left open would take far more.
  'MemFile.#disk': 100,
};

async function expectNoGrowth(
  uses: Record<string, Use>,
  size: Size,
  atOnce?: number,
): Promise<void> {
  const cluster = new VirtualCluster(3, {
    redisPort: REDIS_PORT,
    adminToken,
  });
  // These rounds would not fill a cache of key blocks. Without one, a block that stays is a leak.
  const parts = { logger: silentLogger, tuning: { store: { keyCacheBytes: 0 } } };
  await Promise.all([1, 2, 3].map((id) => cluster.startNode(id, {}, parts)));
  const users = [1, 2].map((id) => new Users(cluster, id));
  onTestFinished(async () => {
    await Promise.all(users.map(({ client }) => client.close()));
    await cluster.close();
  });
  await users[0]!.client.transferLeadership(1);
  await cluster.converged();
  const rounds: Round[] = [];
  for (const begin of Object.values(uses)) {
    const atEachNode = await Promise.all(users.map(begin));
    rounds.push((n) => Promise.all(atEachNode.map((round) => round(n))));
  }
  const [{ client }, admin] = [users[0]!, await users[0]!.redis()];
  const records: number[] = [];
  const settle = async (): Promise<void> => {
    // Scripts and the commands of a machine stay up to limits that have their own tests.
    await admin.run('SCRIPT FLUSH');
    // A node looks for empty queues after so many entries.
    const length = 'queues and workers' in uses ? FORGET_EVERY : 0;
    await Promise.all(Array.from({ length }, () => client.put('key', '')));
    await world.sleep(SETTLE_MS);
    let { keys } = cluster.node(1).internals.consensus!.replica.store.stats();
    for await (const _ of client.range({ prefix: 'machine/' }, { keysOnly: true })) keys--;
    records.push(keys);
  };
  const measuring = { size, settle, ignored: IGNORED, allowed: ALLOWED, atOnce };
  expect(await growthOf(rounds, measuring)).toEqual({});
  // A session stores the last call in each slot that it has used.
  expect(records.at(-1)! - records[0]!).toBeLessThan(50);
}

// The test needs half a minute of processor time. The timeout leaves room for a busy machine.
it('nothing grows with a few rounds of each use', { timeout: 900_000 }, () =>
  expectNoGrowth({ ...UNDER_ONE_LEADER, ...IN_THE_CLUSTER }, 'small', 1),
);

// These two are apart, because a change of leader frees what only a leader keeps.
it('nothing grows with many rounds of connections, commands and calls', { tags: 'release' }, () =>
  expectNoGrowth(UNDER_ONE_LEADER, 'full'),
);

it('nothing grows with many changes in the cluster', { tags: 'release' }, () =>
  expectNoGrowth(IN_THE_CLUSTER, 'full', 1),
);
