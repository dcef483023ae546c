/**
 * The rows of `bench compare`. Each is an action of the process (the subject) that generates the
 * load for its group.
 */
import type { Credentials } from '../secured-cluster.js';

const STORE_ROWS = [
  'store-get',
  'store-await-get',
  'store-range',
  'store-put',
  'store-batch',
] as const;
const CLIENT_ROWS = ['put', 'get', 'put-single', 'put-secured'] as const;
const REDIS_ROWS = [
  'SET',
  'GET',
  'INCR',
  'SET-pipelined',
  'GET-pipelined',
  'HSET',
  'LPUSH',
  'LPUSH-BRPOP',
  'SADD',
  'ZADD',
  'XADD',
  'EVAL',
  'SET-EX-single',
  'HSET-single',
] as const;

export const COMPARED_ROWS: readonly RowName[] = [...STORE_ROWS, ...CLIENT_ROWS, ...REDIS_ROWS];

export type StoreRow = (typeof STORE_ROWS)[number];
export type ClientRow = (typeof CLIENT_ROWS)[number];
export type RedisRow = (typeof REDIS_ROWS)[number];
export type RowName = StoreRow | ClientRow | RedisRow;

export function groupOf(row: RowName): 'store' | 'cluster' | 'secured' | 'redis' {
  if (row === 'put-secured') return 'secured';
  if (STORE_ROWS.includes(row as StoreRow)) return 'store';
  return CLIENT_ROWS.includes(row as ClientRow) ? 'cluster' : 'redis';
}

/**
 * Runs a number of waves. A wave starts its operations together, and waits for all of them. Returns
 * the number of operations, or undefined if the build lacks the command.
 */
export type Waves = (waves: number) => Promise<number | undefined>;

/** What a subject needs to know. It gets this as JSON, in the variable `SETUP_VARIABLE`. */
export interface Setup {
  /** The folder of the build. */
  readonly build: string;
  readonly endpoints?: readonly string[];
  readonly credentials?: Credentials | undefined;
  /** The port of the leader for Redis clients. */
  readonly redisPort?: number | undefined;
}

export const SETUP_VARIABLE = 'DLE_BENCH_SETUP';
