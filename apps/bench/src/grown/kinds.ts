import { randomBytes } from 'node:crypto';

export type Words = [name: string, ...rest: (string | number | Buffer)[]];

/** A kind of data. `at` numbers its items. */
export interface Kind {
  /** The number of items for each of `--keys`. */
  readonly share: number;
  /** How many writes of the fill form a pipeline. */
  readonly batch: number;
  readonly write: (at: number) => Words;
  /** The reply must not be empty. The load prolongs the key that this command reads. */
  readonly read: (at: number) => Words;
}

export const KIND_NAMES = ['sessions', 'hashes', 'jobs', 'values'] as const;
export type KindName = (typeof KIND_NAMES)[number];
export const DAY_SECONDS = 86_400;

const TEXT = randomBytes(100).toString('hex');
const LARGE = randomBytes(100_000);

/** Returns a key of 37 bytes. Neighbouring numbers are far apart in the order of keys. */
function keyOf(at: number): string {
  const scattered = (Math.imul(at, 2_654_435_761) >>> 0).toString(16).padStart(8, '0');
  return `item:${scattered.repeat(4)}`;
}

export const KINDS: Readonly<Record<KindName, Kind>> = {
  sessions: {
    share: 1,
    batch: 500,
    write: (at) => ['SET', keyOf(at), TEXT, 'EX', DAY_SECONDS],
    read: (at) => ['GET', keyOf(at)],
  },
  hashes: {
    share: 1 / 2,
    batch: 500,
    write: (at) => [
      'HSET',
      keyOf(at),
      'id',
      at,
      'name',
      TEXT.slice(0, 20),
      'mail',
      TEXT.slice(160),
    ],
    read: (at) => ['HGET', keyOf(at), 'name'],
  },
  jobs: {
    share: 1,
    batch: 500,
    write: () => ['RPUSH', 'backlog', TEXT],
    read: (at) => ['LINDEX', 'backlog', at],
  },
  values: {
    share: 1 / 100,
    batch: 20,
    write: (at) => ['SET', keyOf(at), LARGE],
    read: (at) => ['GETRANGE', keyOf(at), 0, 99],
  },
};
