// @module-tag long

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { temporaryFolder } from '@dle/common/test-support';
import { hasRedis } from '@dle/redis/test-support';
import { freePorts } from '@dle/server/test-support';
import { Certificates } from '@dle/server/testing';
import { describe, expect, onTestFinished, test } from 'vitest';
import { AT_ONCE, copy, dle, expectEqual, following, LONG_LIST } from '../support/copying.js';
import { interrupting, startSource, startTarget } from '../support/import-servers.js';
import { startProcess } from '../support/redis-processes.js';

describe.skipIf(!hasRedis())('the servers that the copier meets (needs redis-server)', () => {
  test('refuses a cluster, the same server twice, swapped URLs and a silent source', async () => {
    const [source, target] = [await startSource(), await startTarget()];
    const [bus] = await freePorts(1);
    const member = await startSource('--cluster-enabled', 'yes', '--cluster-port', `${bus}`);
    await expect(copy(member.url, target.url)).rejects.toThrow(/is in cluster mode/);
    await expect(copy(target.url, target.url)).rejects.toThrow(/are the same dle/);
    await expect(copy(target.url, source.url)).rejects.toThrow(/target .* is not dle/);
    const replica = await startSource('--replicaof', '127.0.0.1', `${(await freePorts(1))[0]}`);
    await expect(copy(replica.url, target.url)).rejects.toThrow(/has lost its master/);
    await expect(copy(source.url, source.url)).rejects.toThrow(/target .* is not dle/);
    const silent = await interrupting(source, 'INFO', 1, () => new Promise(() => {}));
    await expect(copy(silent, target.url, { timeoutMs: 50 })).rejects.toThrow(/no reply in 50 ms/);
  });

  test('needs only the rights to read, and names the keys that its user may not read', async () => {
    const [source, target] = [await startSource(), await startTarget()];
    const rights = '+@read +@connection +@transaction +info -memory';
    await source.send(
      LONG_LIST,
      'XADD log 1 f v',
      'SET secret 1',
      `ACL SETUSER ann on >p@ss#1 ~l* ${rights}`,
      'ACL SETUSER default >other',
    );
    const as = (login: string): string => source.url.replace('//', `//${login}@`);
    for (const url of [source.url, as('ann:wrong')]) {
      await expect(copy(url, target.url)).rejects.toMatchObject({ code: 'DLE_UNAUTHENTICATED' });
    }
    expect((await copy(as('ann:p@ss%231'), target.url)).summary()).toMatch(
      /^2 keys copied\n1 key NOT copied: .* no access\n {2}"secret" in database 0\nThe source hides its settings/,
    );
  });

  test('speaks TLS with both, and takes the secrets from variables (needs openssl)', async () => {
    const folder = temporaryFolder(onTestFinished);
    const certificates = new Certificates(folder);
    certificates.authority();
    certificates.make('both');
    const [ca, cert, key] = ['ca.crt', 'both.crt', 'both.key'].map((name) => join(folder, name));
    const [port] = await freePorts(1);
    const files = ['--tls-ca-cert-file', ca!, '--tls-cert-file', cert!, '--tls-key-file', key!];
    const source = await startSource('--tls-port', `${port}`, ...files, '--requirepass', 'sesame');
    const token = 't'.repeat(40);
    const tls = { tls: 'required', tlsCa: ca, tlsCert: cert, tlsKey: key } as const;
    const target = await startTarget({ ...tls, adminToken: token });
    await source.send('AUTH sesame', 'HSET h f v');
    const urls = [`rediss://127.0.0.1:${port}`, `rediss://127.0.0.1:${target.port}`] as const;
    await expect(copy(...urls)).rejects.toThrow(/the source .*certificate/);
    const flags = ['--source-ca', ca!, '--source-cert', cert!, '--source-key', key!];
    const secrets = { DLE_SOURCE_PASSWORD: 'sesame', DLE_TOKEN: token };
    expect(await dle([...urls, ...flags, '--tls-ca', ca!], secrets)).toEqual({
      code: 0,
      out: '1 key copied\n',
      err: '',
    });
  });

  test('copies a Redis that cannot save, and lets no connection idle', async () => {
    const folder = temporaryFolder(onTestFinished);
    const [source, target] = [await startSource('--dir', folder), await startTarget()];
    // A save cannot rename its file to that of a folder. With save points, Redis would not stop.
    mkdirSync(join(folder, 'dump.rdb'));
    await source.send('RPUSH a 1', ['CONFIG', 'SET', 'save', '3600 1'], 'BGSAVE');
    onTestFinished(async () => void (await source.send(['CONFIG', 'SET', 'save', ''])));
    await expect.poll(async () => `${await source.send('PING')}`).toContain('MISCONF');
    // Only the connection for tracking is idle in a long copy.
    let clients = '';
    const slow = await interrupting(target, 'RESTORE', 1, async () => {
      await sleep(3_000);
      clients = `${await source.send('CLIENT LIST')}`;
    });
    expect(await copy(source.url, slow, { deletes: true })).toMatchObject({ isComplete: true });
    expect(clients).toMatch(/ idle=[01] flags=tB /);
  });

  test.for(['import', 'export'])('an %s outlasts the idle timeout of Redis', async (way) => {
    const [redis, node] = [await startProcess(['timeout 1']), await startTarget()];
    const [source, target] = way === 'import' ? [redis, node] : [node, redis];
    await source.send('RPUSH a 1', 'SELECT 1', 'RPUSH b 1', 'SELECT 2', 'RPUSH c 1');
    const slow = await interrupting(node, way === 'import' ? 'RESTORE' : 'DUMP', 1, () =>
      sleep(3_200),
    );
    const report = await (way === 'import'
      ? copy(redis.url, slow)
      : copy(slow, redis.url, { dle: 'source' }));
    expect(report.summary()).toBe('3 keys copied\n');
    await expectEqual(source.url, target.url, { dle: way === 'import' ? 'target' : 'source' });
  });

  test('exports with the rights that the manual names', async () => {
    const [source, target] = [await startTarget(), await startSource()];
    await source.send('SET a 1 EX 999', 'XGROUP CREATE s g 0 MKSTREAM');
    await target.send(
      'ACL SETUSER ann on >sesame ~* +@read +@write +@connection +@transaction +info',
    );
    const lossy = await interrupting(target, 'MSET', 1, async () => 'cut');
    const url = lossy.replace('//', '//ann:sesame@');
    const report = await following(source.url, url, () => source.send('SET b 1'), {
      dle: 'source',
    });
    expect(report.isComplete, report.summary()).toBe(true);
    await expectEqual(source.url, target.url, { dle: 'source' });
  });

  test('follows a Redis that is at its maxmemory', async () => {
    const [source, target] = [await startSource(...AT_ONCE), await startTarget()];
    await source.send(LONG_LIST, 'SET a 1', 'CONFIG SET maxmemory 1');
    const report = await following(source.url, target.url, async () => {
      // The key of `MOVE` is read again.
      expect(await source.send('SET b 1', 'MOVE a 1', 'LPOP list')).toEqual([
        expect.stringMatching(/^-OOM/),
        ':1\r\n',
        '$1\r\n0\r\n',
      ]);
    });
    expect(report.isComplete, report.summary()).toBe(true);
    await expectEqual(source.url, target.url);
  });

  test('follows a Redis that cannot write the snapshot for a replica', async () => {
    const source = await startProcess(['repl-diskless-sync no']);
    const target = await startTarget();
    mkdirSync(join(source.folder, 'dump.rdb'));
    await source.send('RPUSH a 1', ['CONFIG', 'SET', 'save', '3600 1']);
    const report = await following(source.url, target.url, async (said) => {
      expect(said.join()).toContain('Instead of replication');
      expect(`${await source.send('PING')}`).toContain('MISCONF');
    });
    expect(report.summary()).toMatch(/^1 key copied\n/);
    expect(report.isComplete, report.summary()).toBe(true);
    await expectEqual(source.url, target.url);
  });
});
