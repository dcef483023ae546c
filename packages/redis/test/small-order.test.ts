// @module-tag long

import { rounds, testSeeds } from '@dle/common/test-support';
import { Dice } from '@dle/common/testing';
import { expect, onTestFinished, test } from 'vitest';
import { makeTable, UNKNOWN_ENCODING } from '../src/commands/compact.js';
import { hasRedis, startRedis } from '../src/test-support/redis-server.js';
import { is70 } from '../src/testing/comparison.js';
import { compareServers } from '../src/testing/index.js';
import { Store, stepOf } from './command-store.js';
import { startMemoryServer } from './support/memory-server.js';

/* Small collections come in the order that Redis gives them. */

const descending = (count: number, prefix = 'f'): string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}${count - at}`);

test('a hash keeps the order of insertion up to 512 fields', () => {
  const fields = descending(512);
  const store = new Store().fill('HSET h', 512, (at) => [fields[at]!, '1']);
  store.run('HDEL h f500|HINCRBY h f9 1|HSET h f500 1 f512 long|COPY h c');
  fields.push(...fields.splice(12, 1));
  const pairs = fields.flatMap((field) => [field, { f9: '2', f512: 'long' }[field] ?? '1']);
  expect(store.run('HGETALL h|HSCAN c 0 COUNT 1|HRANDFIELD c 999|OBJECT ENCODING c')).toEqual([
    pairs,
    ['0', pairs],
    fields,
    'listpack',
  ]);
  store.run('HSET h more 1');
  expect(store.run('HMGET h f9 f512|OBJECT ENCODING h')).toEqual([['2', 'long'], 'hashtable']);
});

test('the order outlasts any number of insertions and deletes', () => {
  const store = new Store();
  store.run('HSET h z 1 a 2');
  for (let at = 0; at < 700; at++) {
    const lines = Array.from({ length: 100 }, () => 'HDEL h m|HSET h m 3');
    store.run(lines.join('|'));
  }
  expect(store.run('HSET h b 4|HKEYS h')).toEqual(['1', ['z', 'a', 'm', 'b']]);
});

test('a set sorts the integers that it begins with, and keeps the order of the rest', () => {
  const store = new Store();
  store.run('SADD s 30 4 b 2 a|SADD t z 7 a 4');
  const order = ['4', '30', 'b', '2', 'a'];
  expect(store.run('SMEMBERS s|SSCAN s 0 COUNT 1|SORT s BY nosort|SUNION s t|SINTER s t')).toEqual([
    order,
    ['0', order],
    order,
    [...order, 'z', '7'],
    ['a', '4'],
  ]);
});

test('ZSCAN returns a small sorted set at once, by score', () => {
  const members = descending(128, 'm');
  const store = new Store().fill('ZADD z', 128, (at) => [`${at}`, members[at]!]);
  expect(store.run('ZSCAN z 0 COUNT 1')).toEqual(['0', members.flatMap((m, at) => [m, `${at}`])]);
});

test('collections without an encoding get an order with their next insert', () => {
  const store = new Store();
  store.run('HSET h b 1 a 2|SADD s b a');
  for (const key of ['h', 's']) {
    const { collection } = store.keyspace.get(Buffer.from(key))!;
    // This takes the places out of the values.
    makeTable(collection!);
    collection!.facts = UNKNOWN_ENCODING;
    store.keyspace.collections.save(Buffer.from(key), collection!);
  }
  store.run('HSET h 0 3|SADD s 0');
  expect(store.run('HGETALL h|SMEMBERS s')).toEqual([
    ['a', '2', 'b', '1', '0', '3'],
    ['a', 'b', '0'],
  ]);
});

const LINES =
  `HSET h# @ @ @ @,HSETNX h# @ @,HINCRBY h# @ 1,HDEL h# @ @,HGETALL h#,HKEYS h#,HVALS h#,
  HSCAN h# 0 COUNT 1,HRANDFIELD h# 999 WITHVALUES,COPY h# h# REPLACE,OBJECT ENCODING h#,
  ZADD z# # @ # @,ZREM z# @,ZSCAN z# 0 COUNT 1`.split(/,\s*/);
/** Redis 7.0 has no listpacks for sets. */
const LINES_OF_72 =
  `SADD s# @ @ @,SADD s# % % %,SADD s# % @,SREM s# @ @ @,SMOVE s# s# @,SMEMBERS s#,
  SSCAN s# 0 COUNT 1,SRANDMEMBER s# 999,SORT s# BY nosort,SINTER s# s#,SUNION s# s#,SDIFF s# s#,
  SDIFF s# s# s# s#,SINTERSTORE s# s# s#,SUNIONSTORE s# s# s#,SDIFFSTORE s# s# s#,SPOP s# 999,
  SDIFFSTORE s# s# s# s# s#,OBJECT ENCODING s#,ZRANDMEMBER z# 999,ZRANK z# @ WITHSCORE`.split(
    /,\s*/,
  );

test.skipIf(!hasRedis())('the order is that of redis-server (needs redis-server)', async () => {
  const redis = await startRedis();
  onTestFinished(redis.stop);
  const memory = await startMemoryServer({ pageBytes: 64 });
  onTestFinished(memory.close);
  const lines = (await is70(redis)) ? LINES : [...LINES, ...LINES_OF_72];
  for (const seed of testSeeds(rounds(4), 0)) {
    const dice = new Dice(seed);
    const wordFor = (sign: string): string => {
      if (sign === '#') return `${dice.below(4)}`;
      return sign === '%' || dice.chance(0.4) ? `${dice.between(-3, 12)}` : `m${dice.below(12)}`;
    };
    const batches = Array.from({ length: 100 }, () => ({
      connection: 0,
      commands: Array.from({ length: 20 }, () => {
        return stepOf(dice.pick(lines).replace(/[#@%]/g, wordFor)).commands[0]!;
      }),
    }));
    const scenario = { protocol: 2, connections: 1, batches, comparesOrder: true } as const;
    expect(await compareServers(redis, memory.backend.own, scenario), `${seed}`).toBeUndefined();
  }
});
