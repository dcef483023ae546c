import { execFile } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { startRedis } from '@dle/redis/test-support';
import { ProcessCluster } from '@dle/server/testing';
import { DLE_COMMAND } from './programs.js';
import { type Column, count, type Table, tableOf } from './table.js';
import { atLeast, type Target, target } from './targets.js';

const FULL_KEYS = 200_000;

/** For each type, the Lua code that creates the key `k`. */
const TYPES = {
  strings: "redis.call('SET', k, k .. string.rep('x', 90))",
  hashes: "redis.call('HSET', k, 'a', k, 'b', k, 'c', k)",
  lists: "redis.call('RPUSH', k, k, k, k)",
  sets: "redis.call('SADD', k, 'a' .. k, 'b' .. k, 'c' .. k)",
  'sorted sets': "redis.call('ZADD', k, 1, 'a' .. k, 2, 'b' .. k, 3, 'c' .. k)",
  streams: "for _ = 1, 3 do redis.call('XADD', k, '*', 'text', k) end",
};

export interface ImportRow {
  readonly type: string;
  readonly keys: number;
  readonly keysPerSecond: number;
}

const COLUMNS: readonly Column<ImportRow>[] = [
  { heading: 'import-redis into three nodes', cell: ({ type }) => type, isText: true },
  { heading: 'keys', cell: ({ keys }) => count(keys) },
  { heading: 'keys/s', cell: ({ keysPerSecond }) => count(keysPerSecond) },
];

export const IMPORT_NOTE =
  'import-redis: strings of 100 bytes, and collections of three members. The time includes the start of the command.';

/** Imports each type into a database of its own. `scale` is 1 for the full size. */
export async function measureImport(
  signal: AbortSignal,
  { scale, directory }: { readonly scale: number; readonly directory: string },
  rows: ImportRow[],
): Promise<void> {
  const run = (file: string, words: string[]) => promisify(execFile)(file, words, { signal });
  const dataDir = join(directory, 'import');
  mkdirSync(dataDir);
  const redis = await startRedis();
  let cluster: ProcessCluster | undefined;
  try {
    cluster = await ProcessCluster.create({ nodes: 3, dataDir, redis: true });
    cluster.startAll();
    const port = cluster.redisPorts[(await cluster.leader()) - 1]!;
    for (const [database, [type, make]] of Object.entries(TYPES).entries()) {
      const keys = Math.ceil(scale * FULL_KEYS * (type === 'strings' ? 1 : 0.5));
      const fill = `redis.call('FLUSHALL') for at = 1, ${keys} do local k = 'key:' .. at ${make} end`;
      await run('redis-cli', ['-p', `${redis.port}`, 'EVAL', fill, '0']);
      const urls = [`redis://127.0.0.1:${redis.port}/0`, `redis://127.0.0.1:${port}/${database}`];
      const start = performance.now();
      const { stdout } = await run(process.execPath, [
        DLE_COMMAND,
        'import-redis',
        '--quiet',
        ...urls,
      ]);
      if (Number.parseInt(stdout, 10) !== keys) throw new Error(`${type}: ${stdout}`);
      rows.push({ type, keys, keysPerSecond: (1_000 * keys) / (performance.now() - start) });
    }
  } finally {
    await Promise.all([redis.stop(), cluster?.destroy()]);
  }
}

export function importTable(rows: readonly ImportRow[]): Table {
  return tableOf('import', COLUMNS, rows);
}

export function importTarget({ type, keysPerSecond }: ImportRow): Target {
  const bound = atLeast(type === 'strings' ? 50_000 : 20_000, 'ops/s');
  return target(`import of small ${type}`, undefined, bound, keysPerSecond);
}
