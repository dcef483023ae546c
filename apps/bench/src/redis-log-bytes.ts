import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { randomBelow } from '@dle/common/internal';
import { ProcessCluster } from '@dle/server/testing';
import { Redis } from 'ioredis';
import { bytesWrittenBy } from './compare/counters.js';
import { CONNECTIONS, MEMBER } from './redis-workloads.js';
import { type Column, count, type Table, tableOf } from './table.js';
import { atMost, type Target, target } from './targets.js';
import { seededRandom } from './workload.js';

const FULL_MEMBERS = 1_000_000;
const FILLED_AT_ONCE = 10_000;
/** The commands of a row are sent in `PARTS` parts of `PART` commands each. */
const PARTS = 8;
const PART = 500;

export interface BytesRow {
  readonly command: string;
  readonly members: number;
  readonly inFlight: number;
  /** The growth of the log for each command, and all that a follower writes to files and sockets. */
  readonly logBytes: number;
  readonly writtenBytes: number;
}

const COLUMNS: readonly Column<BytesRow>[] = [
  { heading: 'small change', cell: ({ command }) => command, isText: true },
  { heading: 'members', cell: ({ members }) => count(members) },
  { heading: 'in flight', cell: ({ inFlight }) => count(inFlight) },
  { heading: 'bytes in the log', cell: ({ logBytes }) => count(logBytes) },
  { heading: 'bytes written', cell: ({ writtenBytes }) => count(writtenBytes) },
];

export const BYTES_NOTE =
  'Bytes written: by a follower, with its answers, compaction, and the zeros that the log writes ahead.';

/** Measures what small changes of large collections write. `scale` is 1 for the full size. */
export async function measureLogBytes(
  signal: AbortSignal,
  { scale, directory }: { readonly scale: number; readonly directory: string },
  rows: BytesRow[],
): Promise<void> {
  const dataDir = join(directory, 'bytes');
  mkdirSync(dataDir);
  const cluster = await ProcessCluster.create({ dataDir, redis: true });
  let redis: Redis | undefined;
  try {
    cluster.startAll();
    const leader = await cluster.leader();
    const follower = cluster.server((leader % 3) + 1).pid!;
    redis = new Redis(cluster.redisPorts[leader - 1]!, '127.0.0.1');
    const members = Math.ceil(scale * FULL_MEMBERS);
    const parts = Math.ceil(scale * PARTS);
    for (const [command, send] of await fill(redis, members, signal)) {
      for (const inFlight of [1, CONNECTIONS]) {
        const written = bytesWrittenBy(follower);
        let [grown, counted] = [0, 0];
        for (let part = 0; part < parts; part++) {
          signal.throwIfAborted();
          const before = (await cluster.status(leader))!;
          for (let sent = 0; sent < PART; sent += inFlight) {
            await Promise.all(Array.from({ length: inFlight }, send));
          }
          const after = (await cluster.status(leader))!;
          // A part does not count if the log has dropped its oldest entries meanwhile.
          if (after.firstIndex !== before.firstIndex) continue;
          grown += after.logBytes - before.logBytes;
          counted += PART;
        }
        const writtenBytes = (bytesWrittenBy(follower) - written) / (parts * PART);
        rows.push({ command, members, inFlight, logBytes: grown / counted, writtenBytes });
      }
    }
  } finally {
    redis?.disconnect();
    await cluster.destroy();
  }
}

/** Makes a sorted set, a set and a stream with pending entries. Returns the commands on them. */
async function fill(
  redis: Redis,
  members: number,
  signal: AbortSignal,
): Promise<[string, () => Promise<unknown>][]> {
  const random = seededRandom();
  const score = (): number => randomBelow(random, 1e9);
  const member = (): string => `member:${randomBelow(random, members)}`;
  const add = `for _ = 1, ARGV[1] do redis.call('XADD', KEYS[1], '*', 'field', '${MEMBER}') end`;
  for (let first = 0; first < members; first += FILLED_AT_ONCE) {
    signal.throwIfAborted();
    const length = Math.min(FILLED_AT_ONCE, members - first);
    const names = Array.from({ length }, (_, at) => `member:${first + at}`);
    await redis.zadd('sorted', ...names.flatMap((name) => [score(), name]));
    await redis.sadd('set', names);
    await redis.eval(add, 1, 'stream', length);
  }
  const read = (entries: number): Promise<unknown> => {
    const consumer = `consumer:${randomBelow(random, 10)}`;
    return redis.xreadgroup('GROUP', 'group', consumer, 'COUNT', entries, 'STREAMS', 'stream', '>');
  };
  await redis.xgroup('CREATE', 'stream', 'group', 0);
  await read(Math.ceil(members / 20));
  return [
    ['ZADD of a new member', () => redis.zadd('sorted', score(), `${member()}.`)],
    ['ZADD of a new score', () => redis.zadd('sorted', score(), member())],
    ['SADD', () => redis.sadd('set', `${member()}.`)],
    ['XREADGROUP', () => read(1)],
  ];
}

export function bytesTable(rows: readonly BytesRow[]): Table {
  return tableOf('logBytes', COLUMNS, rows);
}

export function bytesTarget({ command, members, inFlight, logBytes }: BytesRow): Target {
  const what = `${command}, ${inFlight} in flight: log`;
  return target(what, members, atMost(1_500, 'bytes'), logBytes || undefined);
}
