// @module-tag long

import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { temporaryFolder } from '@dle/common/test-support';
import { hasRedis } from '@dle/redis/test-support';
import { ProcessCluster } from '@dle/server/testing';
import { describe, expect, onTestFinished, test } from 'vitest';
import { AT_ONCE, copy, DLE, expectEqual, following, until } from '../support/copying.js';
import {
  hanging,
  interrupting,
  serverAt,
  startSource,
  startTarget,
} from '../support/import-servers.js';

describe.skipIf(!hasRedis())('a write that the copier has given up (needs redis-server)', () => {
  const FAST = { timeoutMs: 1_500 };

  test.for([
    ['INCRBY', ['INCRBY balance 50'], 'INCR balance'],
    ['RESTORE', ['SELECT 2', 'RPUSH jobs a', 'MOVE jobs 1'], 'FLUSHALL'],
    ['*2\r\n$3\r\nDEL\r\n$7\r\nbalance', ['FLUSHDB'], 'SET balance 7'],
  ] as const)('does not run when its node wakes: %j', async ([text, writes, later]) => {
    const [source, target] = [await startSource(...AT_ONCE), await startTarget()];
    const node = await hanging(target, text);
    await source.send('SET balance 100');
    const act = async (): Promise<void> => {
      await source.send(...writes);
      await node.hangs;
      await source.send(later, 'SELECT 0', 'SET done 1');
      await until(target, 'EXISTS done', /^:1/);
      await node.wake();
    };
    const report = await following(source.url, node.url, act, FAST);
    expect(report.isComplete, report.summary()).toBe(true);
    await expectEqual(source.url, target.url);
  });

  test('does not run at a follower that was stopped, with a role for one prefix', async () => {
    const token = 't'.repeat(40);
    const tokenFile = join(temporaryFolder(onTestFinished), 'token');
    writeFileSync(tokenFile, token, { mode: 0o600 });
    const flags = ['--admin-token-file', tokenFile];
    const cluster = await ProcessCluster.create({ redis: true, flags, credentials: { token } });
    onTestFinished(() => cluster.destroy());
    cluster.startAll();
    const leader = await cluster.leader();
    const admin = cluster.client();
    onTestFinished(() => admin.close());
    await admin.access.setRole('shop', { read: ['shop:'], write: ['shop:'] });
    const own = (await admin.access.createToken({ role: 'shop' })).token;
    const target = serverAt(cluster.redisPorts[leader - 1]!);
    await target.send(['AUTH', token]);
    const follower = cluster.server((leader % 3) + 1);
    const front = { host: target.host, port: cluster.redisPorts[leader % 3]! };
    const balancer = await interrupting(front, 'INCRBY', 1, async () => {
      follower.pause();
      front.port = target.port;
    });
    const source = await startSource(...AT_ONCE);
    await source.send('SET shop:balance 100');
    const act = async (): Promise<void> => {
      await source.send('INCRBY shop:balance 50');
      await until(target, 'GET shop:balance', /150/);
      follower.resume();
      await until(serverAt(cluster.redisPorts[leader % 3]!, false), 'PING', /NOAUTH/);
      await sleep(2_000);
    };
    const url = balancer.replace('//', `//:${encodeURIComponent(own)}@`);
    const report = await following(source.url, url, act, FAST);
    expect(report.isComplete, report.summary()).toBe(true);
    expect(await target.send('GET shop:balance', 'DBSIZE')).toEqual(['$3\r\n150\r\n', ':1\r\n']);
  });

  test.for(['dle', 'Redis'])('does not run in %s after the copy has failed', async (kind) => {
    const [redis, dleNode] = [await startSource(), await startTarget()];
    const [source, target] = kind === 'dle' ? [redis, dleNode] : [dleNode, redis];
    const node = await hanging(target, 'MSET');
    await source.send('SET a 1');
    const more = { ...FAST, dle: kind === 'dle' ? 'target' : 'source' } as const;
    await expect(copy(source.url, node.url, more)).rejects.toMatchObject({ code: 'DLE_TIMEOUT' });
    await node.wake();
    expect(await target.send('DBSIZE')).toEqual([':0\r\n']);
  });

  test('does not run after the next copy, if the first one was killed', async () => {
    const [source, target] = [await startSource(), await startTarget()];
    const node = await hanging(target, 'MSET');
    await source.send('SET a old');
    const first = execFile(process.execPath, [
      DLE,
      'import-redis',
      source.url,
      node.url,
      '--delete',
    ]);
    await node.hangs.finally(() => first.kill('SIGKILL'));
    await source.send('DEL a');
    expect(await copy(source.url, target.url, { deletes: true })).toMatchObject({
      isComplete: true,
    });
    await node.wake();
    expect(await target.send('DBSIZE')).toEqual([':0\r\n']);
  });

  test('fails the copy if the user of the target may not fence it', async () => {
    const [source, target] = [await startTarget(), await startSource()];
    await target.send('ACL SETUSER default -watch');
    const node = await hanging(target, 'MSET');
    const act = (): Promise<unknown> => source.send('SET a 1');
    await expect(following(source.url, node.url, act, { ...FAST, dle: 'source' })).rejects.toThrow(
      /lost during a write, which may still take effect/,
    );
  });
});
