import { randomBelow } from '@dle/common';
import { CountingConnection } from '../counting-connection.js';
import { CONNECTIONS, MEMBER, TEN_CALLS } from '../redis-workloads.js';
import { CLUSTER_RECORDS, keyText, seededRandom, VALUE_BYTES } from '../workload.js';
import type { RedisRow, Waves } from './rows.js';

const PIPELINE = 16;
/** Sets reach this size, and then stay at it. */
const MEMBERS = 100_000;
const VALUE = 'v'.repeat(VALUE_BYTES);

/** Returns the actions of the rows. */
export async function redisWaves(port: number): Promise<Record<RedisRow, Waves>> {
  const connections = await Promise.all(
    Array.from({ length: CONNECTIONS }, () => CountingConnection.open(port)),
  );
  const random = seededRandom();
  const key = () => keyText(randomBelow(random, CLUSTER_RECORDS));
  const number = () => `${randomBelow(random, MEMBERS)}`;
  const row =
    (words: () => readonly string[], pipeline = 1): Waves =>
    async (waves) => {
      const commands = () => Array.from({ length: pipeline }, words);
      for (let done = 0; done < waves; done++) {
        const errors = await Promise.all(connections.map((one) => one.send(commands())));
        const error = errors.find((one) => one !== undefined);
        if (error?.startsWith('ERR unknown command')) return undefined;
        if (error !== undefined) throw new Error(error);
      }
      return waves * CONNECTIONS * pipeline;
    };
  const set = () => ['SET', `string:${key()}`, VALUE];
  const get = () => ['GET', `string:${key()}`];
  const fill = Array.from({ length: CLUSTER_RECORDS }, (_, at) => [
    'SET',
    `string:${keyText(at)}`,
    VALUE,
  ]);
  const error = await connections[0]!.send(fill);
  if (error !== undefined) throw new Error(error);
  return {
    SET: row(set),
    GET: row(get),
    INCR: row(() => ['INCR', `counter:${key()}`]),
    'SET-pipelined': row(set, PIPELINE),
    'GET-pipelined': row(get, PIPELINE),
    HSET: row(() => ['HSET', 'hash', number(), MEMBER]),
    LPUSH: row(() => ['LPUSH', 'list', MEMBER]),
    SADD: row(() => ['SADD', 'set', `member:${number()}`]),
    ZADD: row(() => ['ZADD', 'sorted', number(), `member:${number()}`]),
    XADD: row(() => ['XADD', 'stream', '*', 'field', MEMBER]),
    EVAL: row(() => ['EVAL', TEN_CALLS, '1', `counts:${key()}`]),
  };
}
