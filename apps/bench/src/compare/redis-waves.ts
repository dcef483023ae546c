import { randomBelow } from '@dle/common/internal';
import { CountingConnection } from '../counting-connection.js';
import { CONNECTIONS, MEMBER, TEN_CALLS } from '../redis-workloads.js';
import { CLUSTER_RECORDS, keyText, seededRandom, VALUE_BYTES } from '../workload.js';
import type { RedisRow, Waves } from './rows.js';

const PIPELINE = 16;
/** Sets reach this size, and then stay at it. */
const MEMBERS = 100_000;
/** So few that nearly each write finds a stored hash. */
const USERS = 20;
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
    (words: () => readonly string[], pipeline = 1, used = connections): Waves =>
    async (waves) => {
      const commands = () => Array.from({ length: pipeline }, words);
      for (let done = 0; done < waves; done++) {
        const errors = await Promise.all(used.map((one) => one.send(commands())));
        const error = errors.find((one) => one !== undefined);
        if (error?.startsWith('ERR unknown command')) return undefined;
        if (error !== undefined) throw new Error(error);
      }
      return waves * used.length * pipeline;
    };
  const single = (words: () => readonly string[]) => row(words, 1, connections.slice(0, 1));
  /** Half of the connections wait for jobs, and the others add one each. */
  let sent = 0;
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
    'LPUSH-BRPOP': row(() => (++sent % 2 ? ['BRPOP', 'jobs', '0'] : ['LPUSH', 'jobs', VALUE])),
    SADD: row(() => ['SADD', 'set', `member:${number()}`]),
    ZADD: row(() => ['ZADD', 'sorted', number(), `member:${number()}`]),
    XADD: row(() => ['XADD', 'stream', '*', 'field', MEMBER]),
    EVAL: row(() => ['EVAL', TEN_CALLS, '1', `counts:${key()}`]),
    'SET-EX-single': single(() => ['SET', `session:${number()}`, VALUE, 'EX', '3600']),
    'HSET-single': single(() => ['HSET', `user:${randomBelow(random, USERS)}`, 'seen', number()]),
  };
}
