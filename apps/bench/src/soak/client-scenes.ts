import { type Client, json } from '@dle/client';
import { isDleError } from '@dle/common';
import { NODES } from '../dle-cluster.js';
import { jobOf, TTL_MS } from './redis-scenes.js';
import { check, type Scene, type Take } from './scene.js';
import { type HttpAnswer, LIVE_KEYS, liveKey, valueFor } from './world.js';

const TAKES_PER_ROUND = 20;

export const CLIENT_SCENES: readonly Scene[] = [
  { name: 'Client: overwrite', everyMs: 500, play: overwrite },
  { name: 'Client: key that expires', everyMs: 1_000, play: expiringKey },
  { name: 'Client: lock', everyMs: 1_000, play: lock },
  { name: 'Client: job', everyMs: 2_000, play: job },
  { name: 'Client: connection', everyMs: 5_000, play: connection },
  { name: 'Client: session', everyMs: 5_000, play: session },
  { name: 'Client: watch', everyMs: 5_000, play: watch },
  { name: 'Client: waiting transaction', everyMs: 5_000, play: waitingTransaction },
  { name: 'Client: cursor', everyMs: 10_000, play: cursor },
  { name: 'all ports: token', everyMs: 10_000, play: token },
  { name: 'HTTP: health and status', everyMs: 5_000, play: health },
  { name: 'HTTP: login to the console', everyMs: 20_000, play: login },
  { name: 'changes of leader', everyMs: 15_000, play: changeLeader },
];

function connect(take: Take, token?: string): Client {
  const client = take.world.newClient(take.number, token);
  take.atEnd(() => client.close());
  return client;
}

async function read(client: Client, key: string): Promise<string | undefined> {
  return (await client.get(key))?.toString();
}

/** The odd live keys belong to this scene. */
async function overwrite(take: Take): Promise<void> {
  const { world, number } = take;
  await take.call(world.client.put(liveKey(2 * number + 1), valueFor(number)));
  await take.expect(read(world.client, liveKey(2 * number + 1)), valueFor(number));
}

async function expiringKey(take: Take): Promise<void> {
  const counted = take.world.client.increment(`brief/client/${take.number}`, 1, { ttlMs: TTL_MS });
  check((await take.call(counted)).value, 1);
}

async function lock(take: Take): Promise<void> {
  const { client } = take.world;
  const key = `lock/client/${take.number}`;
  const held = await take.call(client.lock(key, { timeoutMs: 10_000 }));
  take.atEnd(() => take.call(held.release()));
  await take.call(client.put('guarded', key, { whileHeld: held }));
}

async function job(take: Take): Promise<void> {
  const data = `native ${take.number}`;
  const done = jobOf(take, data);
  check((await take.call(take.world.queue.add(data))).added, true);
  await take.call(done);
}

async function connection(take: Take): Promise<void> {
  check((await take.call(read(connect(take), liveKey(take.number))))?.length, valueFor(0).length);
}

async function session(take: Take): Promise<void> {
  const { client } = take.world;
  const key = `present/${take.number}`;
  const opened = await take.call(client.session());
  take.atEnd(() => opened.close());
  await take.call(client.put(key, 'here', { session: opened }));
  await take.call(opened.close());
  const gone = client.txn({ if: [{ key, absent: true }] }, { waitMs: 20_000, timeoutMs: 25_000 });
  check((await take.call(gone)).succeeded, true);
}

async function watch(take: Take): Promise<void> {
  const { client } = take.world;
  const prefix = `seen/${take.number}/`;
  const view = await take.call(client.live(prefix, json()));
  take.atEnd(() => view.close());
  const { revision } = await take.call(client.put(`${prefix}key`, '17', { ttlMs: 120_000 }));
  await take.call(view.seen(revision));
  check(view.get('key'), 17);
}

async function waitingTransaction(take: Take): Promise<void> {
  const { client } = take.world;
  const key = `awaited/${take.number}`;
  const txn = { if: [{ key, value: 'go' }], do: [{ del: key }] };
  const [{ succeeded }] = await Promise.all([
    take.call(client.txn(txn, { waitMs: 20_000, timeoutMs: 25_000 })),
    take.call(client.put(key, 'go', { ttlMs: 120_000 })),
  ]);
  check(succeeded, true);
}

/** Reads a range. Every other time, it stops after the first key. */
async function cursor(take: Take): Promise<void> {
  const isWhole = take.number % 2 === 0;
  const count = async (): Promise<number> => {
    let keys = 0;
    for await (const _ of take.world.client.range({ prefix: 'live/' })) {
      keys++;
      if (!isWhole) break;
    }
    return keys;
  };
  await take.expect(count(), isWhole ? LIVE_KEYS : 1);
}

async function token(take: Take): Promise<void> {
  const { world, number } = take;
  const { token, id } = await take.call(world.client.access.createToken({ role: 'reader' }));
  const client = connect(take, token);
  const redis = world.newRedis(number, { password: token, enableReadyCheck: false });
  take.atEnd(() => redis.disconnect());
  try {
    await take.expect(read(client, 'live/none'), undefined);
    await take.expect(redis.get('live/none'), null);
    await logIn(take, token);
  } finally {
    await take.call(world.client.access.revokeToken(id));
  }
  const refused = read(client, 'live/none').catch((thrown) => {
    if (!isDleError(thrown, 'DLE_UNAUTHENTICATED')) throw thrown;
    return 'refused';
  });
  await take.expect(refused, 'refused');
}

async function health(take: Take): Promise<void> {
  await http(take, '/livez');
  check(JSON.parse((await http(take, '/status')).text).node, (take.number % NODES) + 1);
}

async function login(take: Take): Promise<void> {
  const headers = await logIn(take, take.world.token);
  await http(take, '/console/cluster', { headers });
  await http(take, `/console/keys?prefix=${Buffer.from('live/').toString('hex')}`, { headers });
  await http(take, '/console/logout', { method: 'POST', headers });
}

/** Returns the headers for further requests. */
async function logIn(take: Take, token: string): Promise<Record<string, string>> {
  const answer = await http(take, '/console/login', { method: 'POST', body: token });
  return { cookie: answer.headers.get('set-cookie')!.split(';')[0]! };
}

async function http(take: Take, path: string, init?: RequestInit): Promise<HttpAnswer> {
  const answer = await take.call(take.world.http(take.number, path, init));
  if (answer.status === 200) return answer;
  const kind = answer.status > 500 ? 'DLE_UNAVAILABLE' : 'status';
  throw new Error(`${kind} ${answer.status} for ${path}: ${answer.text}`);
}

/**
 * Now and then, transfers leadership to each node in turn. Node 1 always gets it back, also after
 * an election, because a node that stays leader needs the most memory.
 */
async function changeLeader(take: Take): Promise<void> {
  for (let node = take.number % TAKES_PER_ROUND === 1 ? NODES : 1; node >= 1; node--) {
    await take.expect(take.world.client.transferLeadership(node), { node });
  }
}
