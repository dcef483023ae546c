// @module-tag long

import { expect, test, vi } from 'vitest';
import { Page } from '../src/collections/page.js';
import { readInSlices } from '../src/internal.js';
import { withDefaults } from '../src/minimal-keyspace.js';
import { MAX_REPLY_BYTES } from '../src/protocol/replies.js';
import { Store, stepOf } from './command-store.js';

const SIZE = 12_000;
const name = (at: number): string => `${at}`.padEnd(100, '.');
const store = new Store()
  .fill('HSET hash', SIZE, (at) => [name(at), name(-at)])
  .fill('SADD set', SIZE, (at) => [name(at)])
  .fill('SADD even', SIZE, (at) => [name(2 * at)])
  .fill('RPUSH list', SIZE, (at) => [name(at % 7)])
  .fill('ZADD zset', SIZE, (at) => [`${at / 4}`, name(at)]);
store.run(Array.from({ length: 3_000 }, (_, at) => `XADD stream * f ${name(at)}`).join('|'));
store.run('SETBIT bits 3 1|SETBIT bits 4000000 1');

const LINES = `HGETALL hash,HKEYS hash,HVALS hash,SMEMBERS set,SUNION set even none,SINTER set even,
  SDIFF set even,SDIFF set set,LRANGE list 1 -2,LPOS list ${name(3)} COUNT 0,LPOS list none,
  ZRANGE zset 0 -1 WITHSCORES,ZREVRANGEBYSCORE zset +inf (7 LIMIT 5 9000,ZRANGEBYLEX zset - +,
  XRANGE stream - +,XREVRANGE stream + - COUNT 2000,XREAD STREAMS stream none stream 0 0 1000-9,
  HGETALL none,HGETALL set,LRANGE list a b,XREAD STREAMS stream >,GET bits,GET none,
  GET set,GETRANGE bits 5 -7,GETRANGE bits 9 1,BITCOUNT bits,BITPOS bits 1 9`.split(/,\s*/);

test.each(LINES)('the slices of %s are small, and are its reply', (line) => {
  for (const protocol of [2, 3] as const) {
    const whole = store.keyspace.run(stepOf(line), protocol);
    const reads = vi.spyOn(Page, 'read');
    const slices: Uint8Array[] = [];
    for (const slice of readInSlices(stepOf(line), withDefaults(store.keyspace), protocol)!) {
      slices.push(slice);
      expect(slice.length).toBeLessThan(128 * 1024);
      if (!line.startsWith('LPOS')) expect(reads.mock.calls.length).toBeLessThan(2_000);
      reads.mockClear();
    }
    reads.mockRestore();
    expect(Buffer.concat(slices).equals(whole)).toBe(true);
  }
});

test('a reply in slices has no limit', () => {
  const large = new Store().fill('XADD s 1 f', 1, () => ['x'.repeat(8_000_000)]);
  const count = Math.ceil(MAX_REPLY_BYTES / 8_000_000);
  const step = stepOf(`XREAD STREAMS${' s'.repeat(count)}${' 0'.repeat(count)}`);
  let bytes = 0;
  for (const { length } of readInSlices(step, withDefaults(large.keyspace), 2)!) {
    if (length >= 128 * 1024) expect.fail('a slice is too long');
    bytes += length;
  }
  expect(bytes).toBeGreaterThan(MAX_REPLY_BYTES);
});

test.each(['STRLEN a', 'HGETALL', 'LPOP list 9', 'HGETALL hash|HKEYS hash'])(
  '%s has none',
  (line) => {
    expect(readInSlices(stepOf(line), withDefaults(store.keyspace), 2)).toBeUndefined();
  },
);
