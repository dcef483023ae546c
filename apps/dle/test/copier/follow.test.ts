// @module-tag long

import { hasRedis } from '@dle/redis/test-support';
import { describe, expect, test } from 'vitest';
import { AT_ONCE, expectEqual, expectSame, following, LONG_LIST } from '../support/copying.js';
import {
  delayingReply,
  interrupting,
  serverAt,
  startSource,
  startTarget,
} from '../support/import-servers.js';
import { startProcess, startReplica } from '../support/redis-processes.js';

describe.skipIf(!hasRedis())('--follow (needs redis-server)', () => {
  const WRITES = [
    ...['MULTI', 'INCR count', 'LMOVE list other LEFT LEFT', 'EXEC', 'XADD s * a b'],
    ...[
      'XREADGROUP GROUP g ann STREAMS s >',
      'SET t 1 EX 999',
      'RENAME t u',
      'MOVE u 4',
      'DEL old',
    ],
    ...['SELECT 3', 'SET a 1', 'FLUSHDB', 'SADD b 1 2 3', 'SPOP b', 'SELECT 0'],
  ];

  test.for(['replication', 'tracking', 'dle'])('follows the writers by %s', async (way) => {
    const redis = await startSource(
      ...AT_ONCE,
      ...(way === 'tracking' ? ['--rename-command', 'PSYNC', ''] : []),
    );
    const node = await startTarget();
    const [source, target] = way === 'dle' ? [node, redis] : [redis, node];
    const more = { dle: way === 'dle' ? 'source' : 'target' } as const;
    await source.send(LONG_LIST, 'SET old 1', 'XGROUP CREATE s g 0 MKSTREAM');
    const report = await following(source.url, target.url, () => source.send(...WRITES), more);
    expect(report.isComplete, report.summary()).toBe(true);
    await expectEqual(source.url, target.url, more);
    await expect(following(source.url, target.url, async () => {}, more)).rejects.toThrow(
      /needs --delete/,
    );
  });

  test('follows over lost connections, and renews what the target has expired', async () => {
    const [source, target] = [await startSource(...AT_ONCE), await startTarget()];
    await source.send('HSET session a 1', 'EXPIRE session 999', 'SET count 5');
    // The transaction runs, and its reply is lost.
    const lossy = await interrupting(target, 'INCR', 1, () =>
      target.send('INCR count').then(() => 'cut'),
    );
    const report = await following(source.url, lossy, async () => {
      await target.send('PEXPIREAT session 1');
      await source.send(
        'INCR count',
        'CLIENT KILL TYPE replica',
        'SELECT 1',
        'SET a 1',
        'SELECT 0',
      );
      await source.send('HSET session b 2', 'EXPIRE session 9999');
    });
    expect(report.isComplete, report.summary()).toBe(true);
    await expectSame(source, target, ['GET count', 'HGETALL session', 'SELECT 1', 'GET a']);
  });

  test.for(['replication', 'tracking', 'dle'])('follows SWAPDB by %s', async (way) => {
    const noPsync = way === 'tracking' ? ['--rename-command', 'PSYNC', ''] : [];
    const [redis, node] = [await startSource(...AT_ONCE, ...noPsync), await startTarget()];
    const [source, target] = way === 'dle' ? [node, redis] : [redis, node];
    const more = { dle: way === 'dle' ? 'source' : 'target' } as const;
    await source.send('MSET price old gone 1', 'SELECT 1', 'SET price new');
    const report = await following(source.url, target.url, () => source.send('SWAPDB 0 1'), more);
    expect(report.isComplete, report.summary()).toBe(true);
    expect(await target.send('MGET price gone')).toEqual(['*2\r\n$3\r\nnew\r\n$-1\r\n']);
    await expectEqual(source.url, target.url, more);
  });

  test('follows a replica, whose commands begin in the middle of a database', async () => {
    const [master, target] = [await startSource(...AT_ONCE), await startTarget()];
    const replica = await startReplica(master);
    await master.send('SELECT 5', 'INCR a', 'WAIT 1 0');
    await following(replica.url, target.url, () => master.send('INCR a', 'WAIT 1 0'));
    await expectEqual(master.url, target.url);
  });

  test('copies a key again that changes while it is read', async () => {
    const [source, target] = [await startSource(...AT_ONCE), await startTarget()];
    await source.send('SET count 1 EX 999');
    // The reply of the first read is late, so the expiry is read again, after the second write.
    const late = await delayingReply(source, 'DUMP', 1_100);
    const busy = await interrupting(serverAt(Number(new URL(late).port)), 'PTTL', 2, () =>
      source.send('SELECT 1', 'INCR count'),
    );
    const report = await following(busy, target.url, () => source.send('MOVE count 1'));
    expect(report.isComplete, report.summary()).toBe(true);
    expect(await target.send('SELECT 1', 'GET count')).toEqual(['+OK\r\n', '$1\r\n2\r\n']);
  });

  test('copies all keys again into a target that has restarted without them', async () => {
    const [source, target] = [await startTarget(), await startProcess()];
    await source.send('SET a 1');
    const restart = (): Promise<void> => target.stop('SIGKILL').then(target.start);
    const report = await following(source.url, target.url, restart, { dle: 'source' });
    expect(report.isComplete, report.summary()).toBe(true);
    expect(await target.send('GET a')).toEqual(['$1\r\n1\r\n']);
  });
});
