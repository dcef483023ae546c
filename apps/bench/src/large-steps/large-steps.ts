import { Queue } from 'bullmq';
import type { Redis } from 'ioredis';
import { CountingConnection } from '../counting-connection.js';
import { CONNECTIONS } from '../redis-workloads.js';

export const LARGE_STEP_NAMES = ['due-jobs', 'drain', 'ZUNIONSTORE', 'SORT', 'SETBIT'] as const;
export type LargeStepName = (typeof LARGE_STEP_NAMES)[number];

interface Prepared {
  /** The part that is timed. */
  readonly run: () => Promise<unknown>;
  /** Throws if the result is wrong. */
  readonly check: () => Promise<void>;
}

export interface LargeStep {
  /** The full number of jobs, members or bits. */
  readonly size: number;
  /** Writes the data. All its keys contain `key`. */
  readonly prepare: (redis: Redis, key: string, size: number) => Promise<Prepared>;
}

export const LARGE_STEPS: Readonly<Record<LargeStepName, LargeStep>> = {
  'due-jobs': { size: 100_000, prepare: dueJobs },
  drain: { size: 100_000, prepare: drain },
  ZUNIONSTORE: { size: 1_000_000, prepare: union },
  SORT: { size: 1_000_000, prepare: sort },
  SETBIT: { size: 1_000_000, prepare: setBits },
};

/** Members in one command that writes or checks the data. */
const PAGE = 1_000;
const JOB_BYTES = 1_000;
/** The size of the Bloom filter for each bit that is set: 12 MB for a million bits. */
const FILTER_BYTES_PER_BIT = 12;
const PIPELINE = 20;
/** A prime above all sizes. Its multiples visit each number below a size once, out of order. */
const STRIDE = 2_654_435_761;

/**
 * Moves the jobs that are due from a sorted set to a list, and pushes a token for each to a second
 * list.
 */
const MOVE_DUE_JOBS = `local due = redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', ARGV[1])
if #due > 0 then redis.call('ZREMRANGEBYRANK', KEYS[1], 0, #due - 1) end
for first = 1, #due, 100 do
  local last = math.min(first + 99, #due)
  redis.call('RPUSH', KEYS[2], unpack(due, first, last))
  for _ = first, last do redis.call('RPUSH', KEYS[3], 1) end
end
return #due`;

async function dueJobs(redis: Redis, key: string, size: number): Promise<Prepared> {
  const [delayed, tokens] = [`${key}:delayed`, `${key}:tokens`];
  const job = (at: number) => JSON.stringify({ id: padded(at), data: 'x'.repeat(JOB_BYTES) });
  // The last job is not due.
  for (const page of pages(size + 1)) {
    await redis.zadd(delayed, ...page.flatMap((at) => [at, job(at)]));
  }
  return {
    run: () => redis.eval(MOVE_DUE_JOBS, 3, delayed, key, tokens, size - 1),
    check: async () => {
      expectSame('the number of delayed jobs', await redis.zcard(delayed), 1);
      expectSame('the number of tokens', await redis.llen(tokens), size);
      await expectList(redis, key, size, job);
    },
  };
}

async function drain(redis: Redis, key: string, size: number): Promise<Prepared> {
  // The queue has no connection of its own to close. Errors also reject its calls.
  const queue = new Queue(key, { connection: redis }).on('error', () => {});
  for (const page of pages(size)) {
    await queue.addBulk(page.map((at) => ({ name: 'job', data: { at } })));
  }
  expectSame('the number of added jobs', await queue.getWaitingCount(), size);
  return {
    run: () => queue.drain(),
    check: async () => {
      expectSame('the number of waiting jobs', await queue.getWaitingCount(), 0);
      for (const page of pages(size)) {
        const left = await redis.exists(page.map((at) => queue.toKey(`${at + 1}`)));
        expectSame(`the number of jobs left from ${page[0]} on`, left, 0);
      }
    },
  };
}

/**
 * Prepares a union of two sets. Every fifth member is in both, and the others are in one of them.
 */
async function union(redis: Redis, key: string, size: number): Promise<Prepared> {
  const sources = [`${key}:a`, `${key}:b`];
  const isInBoth = (at: number) => at % 5 === 0;
  for (const page of pages(size)) {
    for (const [side, source] of sources.entries()) {
      const members = page.filter((at) => isInBoth(at) || at % 2 === side);
      if (members.length > 0)
        await redis.zadd(source, ...members.flatMap((at) => [at, padded(at)]));
    }
  }
  return {
    run: () => redis.zunionstore(key, 2, ...sources),
    check: async () => {
      expectSame('the number of members', await redis.zcard(key), size);
      for (const page of pages(size)) {
        const scores = await redis.zmscore(key, page.map(padded));
        for (const [place, at] of page.entries()) {
          expectSame('a score', scores[place], `${isInBoth(at) ? 2 * at : at}`);
        }
      }
    },
  };
}

async function sort(redis: Redis, key: string, size: number): Promise<Prepared> {
  const source = `${key}:unsorted`;
  for (const page of pages(size))
    await redis.rpush(source, ...page.map((at) => (at * STRIDE) % size));
  return {
    run: () => redis.sort(source, 'STORE', key),
    check: () => expectList(redis, key, size, String),
  };
}

async function setBits(redis: Redis, key: string, size: number): Promise<Prepared> {
  const filter = Buffer.alloc(size * FILTER_BYTES_PER_BIT);
  const bits = filter.length * 8;
  const offsets = Array.from({ length: size }, (_, at) => (at * STRIDE) % bits);
  for (const offset of offsets) filter[offset >> 3]! |= 0x80 >> (offset & 7);
  await redis.setbit(key, bits - 1, 0);
  let sent = 0;
  const send = async (): Promise<void> => {
    const connection = await CountingConnection.open(redis.options.port!);
    try {
      while (sent < size) {
        const some = offsets.slice(sent, sent + PIPELINE);
        sent += PIPELINE;
        const error = await connection.send(
          some.map((offset) => ['SETBIT', key, `${offset}`, '1']),
        );
        if (error !== undefined) throw new Error(error);
      }
    } finally {
      connection.close();
    }
  };
  return {
    run: () => Promise.all(Array.from({ length: CONNECTIONS }, send)),
    check: async () => {
      expectSame('the length of the filter', await redis.strlen(key), filter.length);
      const piece = 2 ** 20;
      for (let first = 0; first < filter.length; first += piece) {
        const found = await redis.getrangeBuffer(key, first, first + piece - 1);
        if (found.equals(filter.subarray(first, first + piece))) continue;
        throw new Error(`wrong result: the filter differs in the MiB from byte ${first} on`);
      }
    },
  };
}

/** Yields the numbers below `size`, a page at a time. */
function* pages(size: number): Generator<number[]> {
  for (let first = 0; first < size; first += PAGE) {
    yield Array.from({ length: Math.min(PAGE, size - first) }, (_, at) => first + at);
  }
}

function padded(at: number): string {
  return String(at).padStart(12, '0');
}

async function expectList(redis: Redis, key: string, size: number, item: (at: number) => string) {
  expectSame('the length of the list', await redis.llen(key), size);
  for (const page of pages(size)) {
    const items = await redis.lrange(key, page[0]!, page.at(-1)!);
    for (const [place, at] of page.entries()) expectSame('an item', items[place], item(at));
  }
}

function expectSame(what: string, found: unknown, expected: string | number): void {
  if (found === expected) return;
  const short = (value: unknown) => String(value).slice(0, 40);
  throw new Error(`wrong result: ${what} is ${short(found)} instead of ${short(expected)}`);
}
