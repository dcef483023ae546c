import { once } from 'node:events';
import type { Redis, RedisOptions } from 'ioredis';
import { check, type Scene, type Take } from './scene.js';
import { LIVE_KEYS, liveKey, valueFor } from './world.js';

export const TTL_MS = 5_000;
const BITS = 8_000_000;
/** A prime, so that the bits are scattered over the whole string. */
const BIT_STEP = 1_000_003;
const UNLOCK = `if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end
return 0`;
/** Longer than any take, so that nothing expires under a check. */
const HELD_MS = 120_000;

export const REDIS_SCENES: readonly Scene[] = [
  { name: 'Redis: overwrite', everyMs: 330, play: overwrite },
  { name: 'Redis: key that expires', everyMs: 330, play: expiringKey },
  { name: 'Redis: SETBIT', everyMs: 400, play: setBit },
  { name: 'Redis: job of BullMQ', everyMs: 330, play: job },
  { name: 'Redis: lock', everyMs: 1_000, play: lock },
  { name: 'Redis: connection', everyMs: 1_000, play: connection },
  { name: 'Redis: new script', everyMs: 1_000, play: script },
  { name: 'Redis: subscription', everyMs: 5_000, play: subscription },
  { name: 'Redis: blocked command', everyMs: 5_000, play: blockedCommand },
  { name: 'Redis: transaction', everyMs: 5_000, play: transaction },
  { name: 'Redis: tracked key', everyMs: 5_000, play: trackedKey },
  { name: 'Redis: cursor', everyMs: 10_000, play: cursor },
];

/** Opens a connection that is dropped at the end of the take, without `QUIT`. */
function connect(take: Take, options?: RedisOptions): Redis {
  const redis = take.world.newRedis(take.number, { retryStrategy: () => null, ...options });
  take.atEnd(() => redis.disconnect());
  return redis;
}

/** The even live keys belong to this scene. */
async function overwrite(take: Take): Promise<void> {
  const { world, number } = take;
  await take.expect(world.redis(number).set(liveKey(2 * number), valueFor(number)), 'OK');
  await take.expect(world.redis(number + 1).get(liveKey(2 * number)), valueFor(number));
}

async function expiringKey(take: Take): Promise<void> {
  const { world, number } = take;
  const [key, began] = [`brief/redis/${number}`, performance.now()];
  await take.expect(world.redis(number).set(key, valueFor(number), 'PX', TTL_MS), 'OK');
  const found = await take.call(world.redis(number + 1).get(key));
  if (found !== null || performance.now() - began < TTL_MS) check(found, valueFor(number));
}

async function setBit(take: Take): Promise<void> {
  const { world, number } = take;
  const offset = (number * BIT_STEP) % BITS;
  await take.call(world.redis(number).setbit('bits', offset, 1));
  await take.expect(world.redis(number + 1).getbit('bits', offset), 1);
}

async function job(take: Take): Promise<void> {
  const data = `bull ${take.number}`;
  const done = jobOf(take, data);
  await take.call(take.world.bullQueue.add('job', data));
  await take.call(done);
}

/** Resolves when a worker has run the job with this data. */
export function jobOf(take: Take, data: string): Promise<void> {
  take.atEnd(() => take.world.jobs.removeAllListeners(data));
  return new Promise((resolve) => take.world.jobs.once(data, resolve));
}

async function lock(take: Take): Promise<void> {
  const { world, number } = take;
  const key = `lock/redis/${number}`;
  await take.expect(world.redis(number).set(key, 'first', 'PX', HELD_MS, 'NX'), 'OK');
  await take.expect(world.redis(number + 1).set(key, 'second', 'PX', HELD_MS, 'NX'), null);
  await take.expect(world.redis(number).eval(UNLOCK, 1, key, 'first'), 1);
}

async function connection(take: Take): Promise<void> {
  const redis = connect(take);
  await take.expect(redis.exists(liveKey(take.number)), 1);
  if (take.number % 2 === 0) await take.expect(redis.quit(), 'OK');
}

async function script(take: Take): Promise<void> {
  const { world, number } = take;
  const source = `return redis.call('exists', KEYS[1]) + ${number}`;
  await take.expect(world.redis(number).eval(source, 1, liveKey(number)), number + 1);
}

async function subscription(take: Take): Promise<void> {
  const { world, number } = take;
  const [redis, channel] = [connect(take), `news/${number}`];
  await take.expect(redis.subscribe(channel), 1);
  await take.expect(redis.psubscribe(`other/${number}/*`), 2);
  const message = next(redis, 'message');
  await take.call(world.redis(number + 1).publish(channel, 'hello'));
  await take.expect(message, [channel, 'hello']);
  if (number % 2 === 0) await take.expect(redis.unsubscribe(channel), 1);
}

/** One wait ends by its timeout, one by a push, and one with its connection. */
async function blockedCommand(take: Take): Promise<void> {
  const { world, number } = take;
  const [redis, key] = [connect(take), `list/${number}`];
  await take.expect(redis.blpop(key, 0.05), null);
  const push = world.redis(number + 1);
  await Promise.all([
    take.expect(redis.blpop(key, 0), [key, 'element']),
    take.expect(push.rpush(key, 'element'), 1),
  ]);
  redis.blpop(key, 0).catch(() => {});
  await take.expect(push.exists(key), 0);
}

/** One transaction runs, one loses its `WATCH`, and one ends with its connection. */
async function transaction(take: Take): Promise<void> {
  const { world, number } = take;
  const [redis, key] = [connect(take), `watched/${number}`];
  const replies = await take.call(redis.multi().incr(key).pexpire(key, HELD_MS).exec());
  for (const [error, reply] of replies!) {
    if (error !== null) throw error;
    check(reply, 1);
  }
  await take.expect(redis.watch(key), 'OK');
  await take.expect(world.redis(number + 1).del(key), 1);
  await take.expect(redis.multi().incr(key).exec(), null);
  await take.expect(redis.watch(key), 'OK');
  await take.expect(redis.multi({ pipeline: false }), 'OK');
}

/** One key is invalidated, and one is still tracked when the connection ends. */
async function trackedKey(take: Take): Promise<void> {
  const { world, number } = take;
  const [reader, listener] = [connect(take), connect(take, { protocol: 2 })];
  const id = await take.call(listener.client('ID'));
  await take.expect(listener.subscribe('__redis__:invalidate'), 1);
  await take.expect(reader.call('CLIENT', 'TRACKING', 'ON', 'REDIRECT', id), 'OK');
  const key = `tracked/${number}`;
  await take.expect(reader.mget(key, `untouched/${number}`), [null, null]);
  const invalidated = next(listener, 'messageBuffer');
  await take.expect(world.redis(number + 1).set(key, 'new', 'PX', TTL_MS), 'OK');
  await take.call(invalidated);
}

/** Scans the keys. Every other time, it stops after the first page. */
async function cursor(take: Take): Promise<void> {
  const redis = take.world.redis(take.number);
  const found = new Set<string>();
  let at = '0';
  do {
    const [following, keys] = await take.call(redis.scan(at, 'MATCH', 'live/*', 'COUNT', 400));
    for (const key of keys) found.add(key);
    if (take.number % 2 === 1) return;
    at = following;
  } while (at !== '0');
  check(found.size, LIVE_KEYS);
}

/**
 * Waits for an event. A rejection counts as handled, because the take may fail before it awaits the
 * promise.
 */
function next(redis: Redis, event: string): Promise<unknown[]> {
  const happened = once(redis, event);
  happened.catch(() => {});
  return happened;
}
