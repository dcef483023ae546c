// @module-tag long
import { readFileSync } from 'node:fs';
import { latin1 } from '@dle/common/internal';
import { rounds } from '@dle/common/test-support';
import { Dice } from '@dle/common/testing';
import { describe, expect, onTestFinished, test } from 'vitest';
import { readInSlices } from '../src/internal.js';
import { withDefaults } from '../src/minimal-keyspace.js';
import { Checksum } from '../src/rdb/checksum.js';
import { Input } from '../src/rdb/input.js';
import { lengthText, stringText } from '../src/rdb/output.js';
import { encodingOf, type Visitor } from '../src/rdb/read-value.js';
import { hasRedis, startRedis } from '../src/test-support/redis-server.js';
import { PAYLOAD_COMMANDS } from '../src/testing/random-payloads.js';
import { RawClient } from '../src/testing/raw-client.js';
import { type Reply, Store, stepOf } from './command-store.js';
import { send, startPort } from './support.js';
import { compareWithRedis } from './type-comparison.js';

compareWithRedis('DUMP and RESTORE', PAYLOAD_COMMANDS);

/** One payload of each encoding, and what Redis reads from it. */
const RECORDED = (
  JSON.parse(readFileSync(new URL('recorded/payloads.json', import.meta.url), 'utf8')) as {
    name: string;
    payload: string;
    read: string;
    reply: Reply;
  }[]
).map((row) => ({ ...row, payload: atob(row.payload) }));

const bytesOf = (text: string): Buffer => Buffer.from(text, 'latin1');
const versionOf = (payload: string): number => payload.charCodeAt(payload.length - 10);

/** Adds a version and the right checksum. */
function sealed(value: string, version: number = 12): string {
  const text = value + String.fromCharCode(version, 0);
  return text + latin1(new Checksum().add(bytesOf(text)).bytes);
}

/** Returns a string of LZF: `start`, and then about `length` more bytes that repeat its last `period`. */
function compressed(start: string, period: number, length: number, end: string = ''): string {
  const literal = (text: string): string => text && String.fromCharCode(text.length - 1) + text;
  const packed = literal(start) + `\xe0\xff${String.fromCharCode(period - 1)}`.repeat(length / 264);
  const all = packed + literal(end);
  return `\xc3${lengthText(all.length)}${lengthText(start.length + length + end.length)}${all}`;
}

test.for(RECORDED)('restores $name, and its own dump of that', ({ payload, read, reply }) => {
  const store = new Store();
  expect(store.run('RESTORE k 0', [payload])).toBe('OK');
  expect(store.run(read)).toEqual(reply);
  expect(store.run('RESTORE k 0', [store.run('DUMP k') as string, 'REPLACE'])).toBe('OK');
  expect(store.run(read)).toEqual(reply);
});

test('the codec reads the same from single bytes as from a whole value', () => {
  for (const { payload } of RECORDED) {
    const [whole, single] = [payload.length, 1].map((size) => {
      const calls: unknown[] = [];
      const note =
        (_: unknown, name: string) =>
        (...parts: unknown[]) =>
          calls.push([name, parts]);
      const input = new Input();
      const { read } = encodingOf(payload.charCodeAt(0), versionOf(payload));
      const reading = read(input, new Proxy<Visitor>({}, { get: note }));
      for (let at = 1; !reading.next().done; at += size) {
        input.feed(bytesOf(payload.slice(at, at + size)), at >= payload.length);
      }
      return calls;
    });
    expect(whole).not.toEqual([]);
    expect(single).toEqual(whole);
  }
});

test('a damaged payload gets an error and changes nothing, or is a value that works', () => {
  const dice = new Dice(1);
  const store = new Store(64);
  let refused = 0;
  for (let round = 0; round < rounds(4_000); round++) {
    const { payload } = dice.pick(RECORDED);
    let value = payload.slice(0, -10);
    for (let left = dice.magnitude(4); left > 0; left--) {
      const at = dice.below(value.length);
      const byte = dice.pick([
        dice.below(256),
        dice.below(30),
        value.charCodeAt(at) + 1,
        0x81,
        255,
      ]);
      const added = dice.pick([
        '',
        value.slice(at - 9, at),
        ...String.fromCharCode(byte & 255).repeat(4),
      ]);
      value = value.slice(0, at) + added + value.slice(at + dice.pick([0, 1, 1, 1, 9]));
    }
    store.run('SET k old');
    store.keyspace.budget = 1_000_000;
    const reply = store.run('RESTORE k 0', [sealed(value, versionOf(payload)), 'REPLACE']);
    store.keyspace.budget = Number.POSITIVE_INFINITY;
    if (reply === 'OK') {
      const dumped = store.run('DUMP k') as string;
      expect(store.run('RESTORE k 0', [dumped, 'REPLACE']), btoa(value)).toBe('OK');
      expect(store.run('DUMP k'), btoa(value)).toBe(dumped);
    } else {
      refused++;
      expect(reply, btoa(value)).toMatch(/^ERR (Bad data format: |dle has no|the value belongs)/);
      expect(store.run('GET k')).toBe('old');
    }
  }
  expect(refused / rounds(4_000)).toBeGreaterThan(0.5);
  expect(refused / rounds(4_000)).toBeLessThan(0.98);
});

test.for([
  ['a wrong checksum', `${sealed('\0\x01a').slice(0, -1)}x`, /version or checksum are wrong/],
  ['a version of the far future', sealed('\0\x01a', 200), /version or checksum are wrong/],
  ['a module', sealed('\x07\x01'), /belongs to a module/],
  ['fields that expire in Redis', sealed(`\x18${'\0'.repeat(8)}\x01\x05\x01a\x01b`), /HPERSIST/],
  ['fields that expire in Valkey', sealed('\x16\x01', 80), /HPERSIST/],
  ['an empty set', sealed('\x02\0'), /the set is empty/],
  ['a field twice', sealed('\x04\x02\x01a\x01b\x01a\x01c'), /there twice/],
  ['a count of 2^60', sealed(`\x01${lengthText(2 ** 60)}\x01a`), /ends too early/],
  ['500 MB from two bytes', sealed(`\0\xc3\x02${lengthText(5e8)}\0a`), /wrong length/],
  [
    'a million equal members',
    sealed(`\x14${compressed('\0\0\0\0\xff\xff\x01\x01', 2, 264 * 8_000, '\xff')}`),
    /there twice/,
  ],
  [
    'a long name for many consumers',
    sealed(
      `\x0f\0\0\0\0\x01${compressed('g', 1, 264 * 8_000)}\0\0\0${lengthText(999)}` +
        Array.from({ length: 999 }, (_, at) => stringText(`${at}`) + '\0'.repeat(9)).join(''),
    ),
    /times as large as its payload/,
  ],
] as const)('refuses %s with little work', ([, payload, error]) => {
  const store = new Store();
  store.keyspace.budget = 20_000_000;
  expect(store.run('RESTORE k 0', [payload])).toMatch(error);
  expect(store.run('EXISTS k')).toBe('0');
});

test('the port takes a payload above 8 MiB', async () => {
  const client = await (await startPort()).connect();
  const payload = sealed(`\x01\x03${stringText('x'.repeat(3_000_000)).repeat(3)}`);
  await client.send(stepOf('RESTORE k 0', [payload]).commands);
  expect(await send(client, 'LLEN k')).toEqual([':3']);
});

test('a stream gets the oldest version that holds it', () => {
  const store = new Store();
  const versionAfter = (line: string): number => {
    store.run(line);
    return versionOf(store.run('DUMP k') as string);
  };
  expect(versionAfter('XADD k 1 a b|XADD k 2 a b|XGROUP CREATE k g 0 ENTRIESREAD 0')).toBe(9);
  expect(versionAfter('XREADGROUP GROUP g c STREAMS k >')).toBe(9);
  expect(versionAfter('XDEL k 1')).toBe(10);
  expect(versionAfter('XGROUP CREATECONSUMER k g idle')).toBe(11);
  expect(versionOf(store.run('DUMP k REDIS6') as string)).toBe(9);
});

describe.skipIf(!hasRedis('7.2'))('large values go to Redis and back (needs Redis 7.2)', () => {
  const lengths = [0, 63, 64, 126, 4_095, 4_096, 16_378, 16_384, 1_100_000];
  const textOf = (at: number): string => (at % 3 ? `${at}` : 'x'.repeat(lengths[at / 3] ?? 0) + at);
  const group = 'XGROUP CREATE k g 0|XREADGROUP GROUP g c COUNT 700 STREAMS k >|XDEL k 7-0';
  test.for([
    ['string', (store) => store.run('SETRANGE k 2000000 x'), 'GET k'],
    ['list', (store) => store.fill('RPUSH k', 3_000, (at) => [textOf(at)]), 'LRANGE k 0 -1'],
    ['set', (store) => store.fill('SADD k', 3_000, (at) => [textOf(at)]), 'SMEMBERS k'],
    ['hash', (store) => store.fill('HSET k', 3_000, (at) => [`${at}`, textOf(at)]), 'HGETALL k'],
    [
      'sorted set',
      (store) => store.fill('ZADD k', 3_000, (at) => [`${(at % 9) / 7}`, textOf(at)]),
      'ZRANGE k 0 -1 WITHSCORES',
    ],
    [
      'stream',
      (store) => {
        for (let at = 0; at < 1_000; at++) {
          const value = 'x'.repeat(lengths[at] ?? 1);
          store.run(`XADD k ${7 ** (1 + (at >> 6))}-${at % 64}`, [at % 5 ? 'f' : 'g', value]);
        }
        store.run(`${group}|XGROUP CREATECONSUMER k g idle`);
      },
      'XRANGE k - +|XINFO GROUPS k|XINFO CONSUMERS k g|XPENDING k g - + 999 c',
    ],
  ] satisfies [string, (store: Store) => unknown, string][])('%s', async ([, fill, read]) => {
    const redis = await startRedis(['--sanitize-dump-payload', 'yes']);
    onTestFinished(redis.stop);
    const client = await RawClient.connect(redis);
    onTestFinished(() => client.close());
    const [store, copy] = [new Store(), new Store()];
    fill(store);
    const payload = store.run('DUMP k') as string;
    const slices = [...readInSlices(stepOf('DUMP k'), withDefaults(store.keyspace), 2)!];
    expect(Math.max(...slices.map(({ length }) => length))).toBeLessThan(200_000);
    const { commands } = stepOf('RESTORE k 0', [payload]);
    const [reply, dumped] = await client.send([...commands, ...stepOf('DUMP k').commands]);
    expect(latin1(reply!)).toBe('+OK\r\n');
    expect(
      copy.run('RESTORE k 0', [
        latin1(dumped!)
          .replace(/^.*\r\n/, '')
          .slice(0, -2),
      ]),
    ).toBe('OK');
    expect(copy.run(read)).toEqual(store.run(read));
    expect(copy.run('DUMP k') === payload).toBe(true);
  });
});
