import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { expect, it } from 'vitest';
import { parseCommandLine } from '../src/command-line.js';
import { withDataDirectory } from '../src/data-directory.js';
import type { GrownRow } from '../src/grown/grown-report.js';
import { measureGrown } from '../src/grown/measure-grown.js';
import { bareSystem } from '../src/grown/systems.js';
import { keepLeaders } from './support/steady-leader.js';

it('takes a cluster through its upkeep under load', {
  tags: 'release',
  timeout: 240_000,
}, async () => {
  keepLeaders();
  const components = { signal: new AbortController().signal, progress() {}, keep() {} };
  const { tables } = await withDataDirectory(undefined, (directory) =>
    measureGrown(components, { keys: 2_000, seconds: 1, kinds: ['hashes'], directory }),
  );
  const served = (tables[0]!.rows as GrownRow[]).filter((row) => row.served > 0 && row.diskMb > 0);
  expect(served.map(({ phase }) => phase).join()).toBe(
    'steady,restart,backup,restore,plain copy of the files,new node',
  );
});

it('has a limit that answers a write only when a follower has stored it', { tags: 'long' }, () =>
  withDataDirectory(undefined, async (directory) => {
    const system = await bareSystem(directory, new AbortController().signal);
    const redis = new Redis(system.port, '127.0.0.1', { lazyConnect: true });
    try {
      await system.start();
      expect(await redis.call('GET', 'key')).toHaveLength(200);
      await redis.call('INCR', 'counter');
      const copies = readdirSync(directory).filter((name) =>
        readFileSync(join(directory, name)).includes('counter'),
      );
      expect(copies.length).toBeGreaterThanOrEqual(2);
    } finally {
      redis.disconnect();
      await system.stop();
    }
  }),
);

it('has two million sessions by default', async () => {
  const expected = { keys: 2_000_000, kinds: ['sessions'] };
  expect(await parseCommandLine(['grown', '--only', 'sessions'])).toMatchObject(expected);
  await expect(parseCommandLine(['grown', '--only', 'x'])).rejects.toThrow('unknown kind of data');
});
