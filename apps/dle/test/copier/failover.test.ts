// @module-tag long

import { spawn } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { hasRedis } from '@dle/redis/test-support';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { AT_ONCE, DLE, expectEqual, following, repeated, until } from '../support/copying.js';
import {
  interrupting,
  startSource,
  startTarget,
  type TestServer,
} from '../support/import-servers.js';
import { type RedisProcess, startProcess, startReplica } from '../support/redis-processes.js';

/** Returns the jobs with these numbers, as the commands that add them. */
function jobs(first: number, count: number): string[] {
  return Array.from({ length: count }, (_, at) => [
    'MULTI',
    `RPUSH jobs ${first + at}`,
    'INCR count',
    'EXEC',
  ]).flat();
}

async function expectJobs(target: TestServer, count: number): Promise<void> {
  const [list, counted] = await target.send('LRANGE jobs 0 -1', 'GET count');
  const numbers = Array.from(list!.matchAll(/^\d+/gm), Number);
  expect(numbers).toEqual(Array.from({ length: count }, (_, at) => at));
  expect(counted).toContain(`\n${count}\r`);
}

async function startSentinels(master: TestServer, replicas: number): Promise<RedisProcess[]> {
  const settings = [
    `sentinel monitor main ${master.host} ${master.port} 2`,
    'sentinel down-after-milliseconds main 2000',
    'sentinel failover-timeout main 5000',
  ];
  const sentinels = [];
  for (let left = 3; left > 0; left--) sentinels.push(await startProcess(settings));
  const knows = new RegExp(`status=ok.*slaves=${replicas},sentinels=3`);
  for (const sentinel of sentinels) await until(sentinel, 'INFO sentinel', knows);
  return sentinels;
}

describe.skipIf(!hasRedis())('a source that --follow reads (needs redis-server)', () => {
  test('does not count the copier for WAIT or min-replicas-to-write', async () => {
    const [source, target] = [await startSource(...AT_ONCE), await startTarget()];
    const report = await following(source.url, target.url, async (said) => {
      expect(await source.send('SET a 1', 'WAIT 1 1200')).toEqual(['+OK\r\n', ':0\r\n']);
      await source.send('CONFIG SET min-replicas-to-write 1');
      await expect.poll(() => said.join(), { timeout: 30_000 }).toContain('Instead of replication');
      expect(`${await source.send('SET a 2')}`).toMatch(/^-NOREPLICAS/);
      await startReplica(source);
      await until(source, 'SET a 3', /OK/);
    });
    expect(report.isComplete, report.summary()).toBe(true);
    expect(await target.send('GET a')).toEqual(['$1\r\n3\r\n']);
  });

  test('goes on taking writes after a FAILOVER that has no other replica', async () => {
    const [source, target] = [await startSource(...AT_ONCE), await startTarget()];
    await following(source.url, target.url, () => source.send('FAILOVER', ...jobs(0, 5)));
    await expectJobs(target, 5);
  });

  test('hands over to a replica that is late, and the copier follows without a snapshot', async () => {
    const [source, target] = [await startProcess(), await startTarget()];
    const report = await following(source.url, target.url, async () => {
      const replica = await startReplica(source);
      await replica.send('CLIENT PAUSE 1500 WRITE');
      await source.send(...jobs(0, 5), 'FAILOVER');
      await until(replica, 'ROLE', /master/);
      await replica.send(...jobs(5, 5));
      await until(target, 'GET count', /\n10\r/);
      await source.stop('SIGKILL');
      await replica.send(...jobs(10, 5));
    });
    expect(report.summary()).toBe('0 keys copied\n30 changes followed\n');
    await expectJobs(target, 15);
  });

  test('loses the writes that the next master has not got, and so does the target', async () => {
    const [source, target] = [await startProcess(), await startTarget()];
    const replica = await startReplica(source);
    const report = await following(source.url, target.url, async () => {
      await source.send(...jobs(0, 5), 'WAIT 1 0');
      await replica.send('REPLICAOF NO ONE');
      await source.send(...jobs(100, 2), 'SET lost 1');
      await until(target, 'EXISTS lost', /^:1/);
      await source.stop('SIGKILL');
      await replica.send(...jobs(5, 5));
    });
    expect(report.isComplete, report.summary()).toBe(true);
    await expectJobs(target, 10);
    await expectEqual(replica.url, target.url);
  });

  test('is not taken for quiet while the writers have moved to another master', async () => {
    const [source, target] = [await startProcess(), await startTarget()];
    const replica = await startReplica(source);
    let demoting: Promise<unknown> | undefined;
    const report = await following(source.url, target.url, async (said) => {
      await replica.send('REPLICAOF NO ONE', ...jobs(0, 5));
      demoting = vi
        .waitUntil(() => said.join().includes('both masters'), 30_000)
        .then(() => source.send(`REPLICAOF ${replica.host} ${replica.port}`));
    });
    await demoting;
    expect(report.isComplete, report.summary()).toBe(true);
    await expectJobs(target, 5);
  });

  test.for([
    ['SIGTERM', 'replication'],
    ['SIGKILL', 'replication'],
    ['SIGKILL', 'tracking'],
  ] as const)('restarts at once after %s, and the copier goes on by %s', async ([signal, way]) => {
    const noPsync = way === 'tracking' ? ['rename-command PSYNC ""'] : [];
    const [source, target] = [await startProcess(['save 3600 1', ...noPsync]), await startTarget()];
    const report = await following(source.url, target.url, async () => {
      await source.send(...jobs(0, 5));
      // Redis refuses to save until the process of the snapshot has ended.
      await until(source, 'SAVE', /OK/);
      await source.send(...jobs(5, 5));
      await until(target, 'GET count', /\n10\r/);
      const begunAt = performance.now();
      await source.stop(signal);
      // Redis waits ten seconds for a replica that has not confirmed all writes.
      expect(performance.now() - begunAt).toBeLessThan(8_000);
      await source.start();
      await source.send(...(signal === 'SIGKILL' ? jobs(5, 3) : jobs(10, 3)));
    });
    expect(report.isComplete, report.summary()).toBe(true);
    await expectJobs(target, signal === 'SIGKILL' ? 8 : 13);
  });

  test('stays away, or has a second master that stays one, and the copy fails in time', async () => {
    const [source, target] = [await startProcess(), await startTarget()];
    const replica = await startReplica(source);
    const more = { patienceMs: 500, deletes: true };
    const detach = (): Promise<unknown> => replica.send('REPLICAOF NO ONE');
    await expect(following(source.url, target.url, detach, more)).rejects.toThrow(/both masters/);
    let messages: readonly string[] = [];
    const kill = (said: readonly string[]): Promise<void> => {
      messages = said;
      return source.stop('SIGKILL');
    };
    await expect(following(source.url, target.url, kill, more)).rejects.toThrow(/no server has/);
    expect(messages.filter((text) => text.includes('connecting again'))).toHaveLength(1);
  });

  test('comes back empty, and the target keeps the only copy', async () => {
    const [source, target] = [await startProcess(['repl-diskless-sync yes']), await startTarget()];
    await source.send(...jobs(0, 5));
    const restart = (): Promise<void> => source.stop('SIGKILL').then(source.start);
    await expect(following(source.url, target.url, restart)).rejects.toThrow(/has come back empty/);
    await expectJobs(target, 5);
  });

  test('hangs while a replica takes over, with a password and few rights', async () => {
    const rights = '+@read +@connection +@transaction +info +psync +replconf';
    const user = `user copier on >sesame ~* ${rights}`;
    const [source, target] = [await startProcess([user]), await startTarget()];
    const replica = await startProcess([user, `replicaof ${source.host} ${source.port}`]);
    await until(replica, 'INFO replication', /master_link_status:up/);
    const act = async (): Promise<void> => {
      await source.send(...jobs(0, 5), 'WAIT 1 0');
      void source.stop('SIGSTOP');
      await replica.send('REPLICAOF NO ONE', ...jobs(5, 5));
    };
    const url = source.url.replace('//', '//copier:sesame@');
    const report = await following(url, target.url, act, { timeoutMs: 1_500 });
    expect(report.isComplete, report.summary()).toBe(true);
    await expectJobs(target, 10);
  });

  test('restarts during the snapshot, and the summary counts each key once', async () => {
    const [source, target] = [await startProcess(['rdb-key-save-delay 20']), await startTarget()];
    const keys = repeated(10_000, (at) => [`key:${at}`, `${at}`.padEnd(100, `${Math.random()}`)]);
    await source.send(['MSET', ...keys], 'SAVE');
    const restart = (): Promise<void> => source.stop('SIGKILL').then(source.start);
    const slow = await interrupting(target, 'MSET', 1, restart);
    const report = await following(source.url, slow, async () => {});
    expect(report.summary()).toMatch(/^10000 keys copied\n.*copied again/s);
    await expectEqual(source.url, target.url);
  });

  test('fails over by Sentinel under load, and each job arrives once', async () => {
    const [first, target] = [await startProcess(), await startTarget()];
    const servers = [first, await startReplica(first), await startReplica(first)];
    const sentinels = await startSentinels(first, servers.length - 1);
    const words = [DLE, 'import-redis', first.url, target.url, '--follow', '--quiet'];
    const copier = spawn(process.execPath, words);
    onTestFinished(() => void copier.kill('SIGKILL'));
    let output = '';
    for (const stream of [copier.stdout, copier.stderr])
      stream.on('data', (text) => (output += text));
    const ended = new Promise((resolve) => copier.on('close', resolve));
    await vi.waitUntil(() => output.includes('in step'), 30_000);

    const masterNow = async (): Promise<RedisProcess> => {
      const [reply] = await sentinels[0]!.send('SENTINEL GET-MASTER-ADDR-BY-NAME main');
      return servers.find(({ port }) => reply!.includes(`\n${port}\r`))!;
    };
    // The producer asks the master of the moment for the next number, so no number is left out.
    const add = "redis.call('RPUSH', 'jobs', redis.call('INCR', 'count') - 1)";
    let isProducing = true;
    const producing = (async () => {
      for (; isProducing; await sleep(20)) {
        const lines = Array.from({ length: 5 }, () => ['EVAL', add, '0']);
        await (await masterNow()).send(...lines).catch(() => {});
      }
    })();
    await until(target, 'LLEN jobs', /^:\d{3}/);
    await first.stop('SIGKILL');
    await vi.waitUntil(async () => (await masterNow()) !== first, {
      timeout: 90_000,
      interval: 100,
    });
    const second = await masterNow();
    await until(second, 'INFO replication', /state=online/);
    await until(sentinels[0]!, 'SENTINEL FAILOVER main', /OK/);
    await vi.waitUntil(async () => (await masterNow()) !== second, {
      timeout: 90_000,
      interval: 100,
    });
    await sleep(300);
    isProducing = false;
    await producing;
    // The second master has not yet heard that it is replaced.
    copier.kill('SIGTERM');
    expect(await ended, output).toBe(0);
    const last = await masterNow();
    await expectJobs(target, Number((await last.send('LLEN jobs'))[0]!.slice(1)));
    await expectEqual(last.url, target.url);
  });

  test('does not show the copier to its sentinels', async () => {
    const [source, target] = [await startProcess(), await startTarget()];
    const monitor = [`sentinel monitor main ${source.host} ${source.port} 1`];
    await startProcess(monitor);
    await until(source, 'PUBSUB NUMSUB __sentinel__:hello', /:1/);
    await following(source.url, target.url, async () => {
      // A new sentinel reads the list of replicas at once.
      const sentinel = await startProcess(monitor);
      await until(sentinel, 'SENTINEL MASTER main', /runid\r\n\$40/);
      expect(await sentinel.send('SENTINEL REPLICAS main')).toEqual(['*0\r\n']);
    });
  });
});
