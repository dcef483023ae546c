import { systemRandom } from '@dle/common';
import { randomBelow } from '@dle/common/internal';
import { Redis } from 'ioredis';
import { VALUE_BYTES } from '../redis-benchmark.js';
import { optionsOf } from '../redis-jobs.js';
import type { JOBS } from '../redis-workloads.js';
import type { Secured } from '../secured-cluster.js';
import type { WriteName } from './valkey-report.js';

/** valkey-benchmark replaces this with a random number of as many digits. */
const RANDOM = '__rand_int__';
const VALUE = RANDOM.padStart(VALUE_BYTES, 'v');
const MEMBERS_IN_COMMAND = 1_000;

/** The measured writes. Each changes something, even if its member exists. */
export const WRITES: Readonly<Record<Exclude<WriteName, typeof JOBS>, readonly string[]>> = {
  SET: ['SET', `key:${RANDOM}`, VALUE],
  HSET: ['HSET', 'hash', RANDOM, VALUE],
  LPUSH: ['LPUSH', 'list', VALUE],
  XADD: ['XADD', 'stream', '*', 'field', VALUE],
  ZADD: ['ZADD', 'sorted', RANDOM, `member:${RANDOM}`],
};

/** Adds each member that `write` can name, so that all servers are measured at the same size. */
export async function fillCollection(
  write: 'HSET' | 'ZADD',
  members: number,
  port: number,
  secured: Secured | undefined,
): Promise<void> {
  const [, key, first, second] = WRITES[write] as [string, string, string, string];
  const withNumber = (word: string, number: number): string =>
    word.replace(RANDOM, String(number).padStart(RANDOM.length, '0'));
  const pairOf = (member: number): string[] => [
    withNumber(first, write === 'ZADD' ? randomBelow(systemRandom, members) : member),
    withNumber(second, member),
  ];
  const redis = new Redis(port, '127.0.0.1', optionsOf(secured?.credentials));
  try {
    for (let from = 0; from < members; from += MEMBERS_IN_COMMAND) {
      const length = Math.min(MEMBERS_IN_COMMAND, members - from);
      await redis.call(write, key, ...Array.from({ length }, (_, at) => pairOf(from + at)).flat());
    }
  } finally {
    redis.disconnect();
  }
}
