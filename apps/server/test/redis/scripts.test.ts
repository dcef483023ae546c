import { createHash } from 'node:crypto';
import { DleError } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { interceptSteps, startBusyRedisCluster, startRedisCluster } from './redis-cluster.js';

onVirtualTime();

const shaOf = (source: string) => createHash('sha1').update(source).digest('hex');
const COUNT = "return redis.call('incr', KEYS[1])";

it('no node and no new leader says NOSCRIPT, until SCRIPT FLUSH', async () => {
  const { cluster, redis, connect } = await startRedisCluster(3);
  const loaded = "return redis.call('get', KEYS[1])";
  expect(await redis.script('LOAD', loaded)).toBe(shaOf(loaded));
  expect(await redis.eval(COUNT, 1, 'n')).toBe(1);
  cluster.killNode(1);
  await cluster.leader();
  const clients = [connect(2), connect(3)];
  for (const [at, client] of clients.entries()) {
    expect(await client.evalsha(shaOf(COUNT), 1, 'n')).toBe(2 + at);
    expect(await client.evalsha_ro(shaOf(loaded), 1, 'n')).toBe(`${2 + at}`);
  }
  await clients[0]!.script('FLUSH');
  for (const client of clients) {
    await expect(client.evalsha(shaOf(COUNT), 1, 'n')).rejects.toThrow('NOSCRIPT');
    await expect(client.evalsha_ro(shaOf(loaded), 1, 'n')).rejects.toThrow('NOSCRIPT');
  }
});

it('the writes of a script are one entry, and a script that only reads makes none', async () => {
  const { cluster, redis } = await startRedisCluster(1);
  await redis.eval("redis.call('set', 'a', 1) redis.call('rpush', 'b', 1) return 1", 0);
  const entries = cluster.client.range({}, { keysOnly: true });
  const [a, b] = [(await entries.next()).value, (await entries.next()).value];
  expect(a!.revision).toBe(b!.revision);
  const reading = "return redis.call('lrange', 'b', 0, -1)";
  await redis.script('LOAD', reading);
  const { applied } = cluster.node(1).status();
  expect(await redis.eval(reading, 0)).toEqual(['1']);
  expect(await redis.evalsha(shaOf(reading), 0)).toEqual(['1']);
  expect(await redis.eval_ro(reading, 0)).toEqual(['1']);
  expect(cluster.node(1).status().applied).toBe(applied);
});

it('a script whose answer is lost counts once, and publishes once', async () => {
  const { connect } = await startRedisCluster(2);
  const [redis, subscriber] = [connect(2), connect(1)];
  const heard: string[] = [];
  subscriber.on('message', (_channel, message) => heard.push(message));
  await subscriber.subscribe('counts');
  const lost = new DleError('DLE_OUTCOME_UNKNOWN', 'the answer is lost', { effect: 'unknown' });
  let attempts = 0;
  interceptSteps((call, settle, run) => {
    run(call, attempts++ < 2 ? () => settle(lost) : settle);
  });
  const source = "local n = redis.call('incr', 'n') redis.call('publish', 'counts', n) return n";
  expect(await redis.eval(source, 0)).toBe(1);
  expect(attempts).toBe(3);
  expect(await redis.eval(source, 0)).toBe(2);
  await world.until('the second message', () => heard.includes('2'));
  expect(heard).toEqual(['1', '2']);
});

it('a follower waits for a long script as long as the election timeout lets it run', async () => {
  const { connect } = await startRedisCluster(2, { electionTimeoutMs: 3_000 });
  const attempts = interceptSteps((call, settle, run) => {
    void world.sleep(9_000).then(() => run(call, settle));
  });
  expect(await connect(2).eval(COUNT, 1, 'n')).toBe(1);
  expect(attempts).toHaveBeenCalledOnce();
});

it('an application that makes a new source for each EVAL leaves room for SCRIPT LOAD', async () => {
  const { redis } = await startRedisCluster(1);
  const pipeline = redis.pipeline();
  for (let at = 0; at < 4_100; at++) pipeline.eval(`return ${at}`, 0);
  await pipeline.exec();
  expect(await redis.eval('return -1', 0)).toBe(-1);
  expect(await redis.script('EXISTS', shaOf('return 0'), shaOf('return -1'))).toEqual([0, 1]);
  expect(await redis.script('LOAD', COUNT)).toBe(shaOf(COUNT));
  expect(await redis.evalsha(shaOf(COUNT), 1, 'n')).toBe(1);
});

it('a script reaches no key outside the role of its caller, and then changes nothing', async () => {
  const adminToken = 'a'.repeat(32);
  const { cluster, redis, connect } = await startRedisCluster(2, { adminToken });
  await using admin = cluster.newClient({ token: adminToken });
  await admin.access.setRole('app', { read: ['public/', 'own/'], write: ['own/'] });
  const app = connect(2, (await admin.access.createToken({ role: 'app' })).token);
  await redis.mset('public/a', 'open', 'secret', 'hidden');
  expect(await app.eval("return redis.call('get', 'public/a')", 0)).toBe('open');
  for (const call of ["'get', 'secret'", "'set', 'public/a', 1", "'keys', '*'", "'flushall'"]) {
    const source = `redis.call('set', 'own/a', 1) return {pcall(redis.pcall, ${call})}`;
    await expect(app.eval(source, 0)).rejects.toThrow('NOPERM');
  }
  await expect(app.eval_ro("return redis.call('get', 'secret')", 0)).rejects.toThrow('NOPERM');
  await expect(app.script('FLUSH')).rejects.toThrow('NOPERM');
  expect(await redis.mget('own/a', 'public/a')).toEqual([null, 'open']);
});

it.each([
  ['a loop', 'while true do end'],
  ['a loop around pcall', 'while true do pcall(function() while true do end end) end'],
  ['a pattern', "string.find(('a'):rep(50), ('a*'):rep(50) .. 'b')"],
  ['memory', "pcall(string.rep, 'x', 2 ^ 30)"],
])('a script that runs away in %s changes nothing', { tags: 'long' }, async (_name, source) => {
  const { redis } = await startBusyRedisCluster(1);
  const replies = await redis
    .pipeline()
    .incr('n')
    .eval(`redis.call('set', 'n', 100) ${source}`, 0)
    .incr('n')
    .exec();
  expect(replies!.map(([error, reply]) => error?.message ?? reply)).toEqual([
    1,
    expect.stringMatching(/^ERR DLE_LIMIT .*has changed nothing/),
    2,
  ]);
});
