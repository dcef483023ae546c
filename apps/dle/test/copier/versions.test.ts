// @module-tag release

import { join } from 'node:path';
import { MIXED_COMMANDS, randomScenario } from '@dle/redis/testing';
import { describe, expect, test } from 'vitest';
import {
  BINARY,
  copy,
  expectEqual,
  following,
  LONG_LIST,
  repeated,
  until,
} from '../support/copying.js';
import { startTarget } from '../support/import-servers.js';
import { startProcess, startReplica, VERSIONS } from '../support/redis-processes.js';

const DATA = [
  ['MSET', BINARY, BINARY, 'number', '12345', 'packed', 'abc'.repeat(1_000)],
  'SET session 1 EX 999',
  LONG_LIST,
  ...['HSET hash a 1 b x', 'SADD numbers 1 2 3', 'SADD words a b', 'ZADD scores 0.1 a -inf b'],
  ['HSET', 'wide', ...repeated(600, (at) => [`f${at}`, `${at}`])],
  ['SADD', 'many', ...repeated(600, (at) => [`m${at}`])],
  ['ZADD', 'ranks', ...repeated(600, (at) => [`${at / 7}`, `m${at}`])],
  ...['PFADD visitors a b', 'GEOADD places 13 52 berlin', 'EXPIRE hash 999'],
  ...[
    'XADD log 1 f v',
    'XADD log 2 f v',
    'XGROUP CREATE log g 0',
    'XGROUP CREATECONSUMER log g idle',
  ],
  ...['XREADGROUP GROUP g ann COUNT 1 STREAMS log >', 'SELECT 7', 'SET far away'],
];

/** Each version keeps some of these changes from its replicas and caches. */
const GROUP_READS = [
  ...['XADD jobs 1 f v', 'XGROUP CREATE jobs g 0', 'XREADGROUP GROUP g ann STREAMS jobs >'],
  ...['XREADGROUP GROUP g polls STREAMS jobs >', 'XREADGROUP GROUP g recovers STREAMS jobs 0'],
  ...['XAUTOCLAIM jobs g sweeps 999999 0', 'XCLAIM jobs g claims 999999 1'],
];
/** It counts a delivery. Redis 8 does not even count it as a write. */
const READ_AGAIN = 'XREADGROUP GROUP g ann STREAMS log 0';

for (const { name, program, isMissing } of VERSIONS) {
  describe.skipIf(isMissing)(`the copier with ${name} (needs ${name})`, () => {
    test('reads its file, reads it while it runs, and writes both', async () => {
      const [redis, node] = [await startProcess([], program), await startTarget()];
      await redis.send(...DATA, 'SAVE');
      const file = join(redis.folder, 'dump.rdb');
      for (const from of [file, redis.url]) {
        await node.send('FLUSHALL');
        expect((await copy(from, node.url)).summary()).toBe('16 keys copied\n');
        await expectEqual(redis.url, node.url);
      }
      await redis.send('FLUSHALL');
      await copy(node.url, redis.url, { dle: 'source' });
      await expectEqual(redis.url, node.url);
      await redis.stop('SIGKILL');
      await copy(node.url, file, {
        dle: 'source',
        replaces: true,
        isForRedis6: name === 'Redis 6.2',
      });
      await redis.start();
      await expectEqual(redis.url, node.url);
    });

    test.for(['replication', 'tracking'])('follows its consumer groups by %s', async (way) => {
      const noPsync = way === 'tracking' ? ['rename-command PSYNC ""'] : [];
      const [source, target] = [await startProcess(noPsync, program), await startTarget()];
      // After any write, tracking copies all streams again.
      await source.send(...(way === 'tracking' ? GROUP_READS : []), ...DATA);
      const report = await following(source.url, target.url, () =>
        source.send(...(way === 'tracking' ? [] : GROUP_READS), READ_AGAIN),
      );
      expect(report.isComplete, report.summary()).toBe(true);
      await expectEqual(source.url, target.url);
      if (name === 'Redis 6.2') return;
      expect(`${await target.send('XINFO GROUPS jobs')}`).toContain('entries-read\r\n:1\r');
    });

    test('follows random commands across a FAILOVER', async () => {
      const [source, target] = [await startProcess([], program), await startTarget()];
      const replica = await startReplica(source, program);
      const lines = randomScenario(Number(process.env.DLE_TEST_SEED ?? 1), 4_000, MIXED_COMMANDS)
        .batches.map(({ commands }, at) => [
          ['SELECT', `${at % 16}`],
          ...commands.map((words) => words.map((word) => Buffer.from(word).toString('latin1'))),
        ])
        .map((batch) =>
          batch.filter(([command]) => !/^(?:b[lrz]|flush|swapdb|xread)/i.test(command!)),
        );
      const half = lines.length >> 1;
      const report = await following(source.url, target.url, async () => {
        for (const batch of lines.slice(0, half)) await source.send(...batch);
        await source.send('FAILOVER');
        await until(replica, 'ROLE', /master/);
        for (const batch of lines.slice(half)) await replica.send(...batch);
      });
      expect(report.isComplete, report.summary()).toBe(true);
      await expectEqual(replica.url, target.url);
    });
  });
}
