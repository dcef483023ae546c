// @module-tag long

import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
/** The sources and targets of the copier as people name them: files, pipes, sockets and tunnels. */
import { temporaryFolder } from '@dle/common/test-support';
import { hasRedis } from '@dle/redis/test-support';
import { freePorts } from '@dle/server/test-support';
import { Certificates } from '@dle/server/testing';
import { describe, expect, onTestFinished, test } from 'vitest';
import { copy, DLE, following, until } from '../support/copying.js';
import { type Line, startSource, startTarget, type TestServer } from '../support/import-servers.js';
import { startProcess, startReplica, VERSIONS } from '../support/redis-processes.js';
import { shell } from '../support/shell.js';

/** More than a pipe holds, and than the copier keeps in memory. */
const LARGE = randomBytes(3 * 2 ** 20).toString('latin1');
const FOR_ALL = 'The file loads in Redis 6.2 or later, and in Valkey\n';

async function nodeWith(...lines: readonly Line[]): Promise<TestServer> {
  const node = await startTarget();
  await node.send(...lines);
  return node;
}

function failure(text: string, code = 1) {
  return { code, err: expect.stringContaining(text) };
}

describe('an export', () => {
  test('goes into standard output, and an import reads it from standard input', async () => {
    const [from, into] = [await nodeWith(['SET', 'large', LARGE]), await startTarget()];
    const folder = temporaryFolder(onTestFinished);
    const line = `dle export-redis ${from.url} - --quiet | dle import-redis - ${into.url} --quiet`;
    expect(await shell(folder, line)).toEqual({
      code: 0,
      out: '1 key copied\n',
      err: `1 key copied\n${FOR_ALL}`,
    });
    // The first byte of gzip arrives alone.
    const slowly = '{ head -c 1 file; sleep 0.5; tail -c +2 file; }';
    const script = `dle export-redis ${from.url} /dev/stdout | gzip > file &&
      ${slowly} | dle import-redis /dev/stdin ${into.url} --verify`;
    expect(await shell(folder, script)).toMatchObject({ code: 0, out: '1 key equal\n' });
    expect(fs.readdirSync(folder)).toEqual(['file']);
    const early = await shell(folder, `dle export-redis ${from.url} - | head -c 9`);
    expect(early).toMatchObject(failure('cannot write to standard output: its reader has ended'));
  });

  test('writes into a pipe, and leaves it in place', async () => {
    const [node, folder] = [
      await nodeWith(['SET', 'large', LARGE]),
      temporaryFolder(onTestFinished),
    ];
    const script = `mkfifo pipe
      { sleep 1; dle import-redis pipe ${node.url} --verify; } &
      dle export-redis ${node.url} pipe --replace >&2 && wait $! &&
      dle export-redis ${node.url} >(wc -c > size) >&2 && wait $! && test $(<size) -gt 3000000`;
    expect(await shell(folder, script)).toMatchObject({ code: 0, out: '1 key equal\n' });
    const early = await shell(folder, `head -c 9 pipe & dle export-redis ${node.url} pipe`);
    expect(early).toMatchObject(failure('cannot write to pipe: its reader has ended'));
    expect(fs.lstatSync(join(folder, 'pipe')).isFIFO()).toBe(true);
  });

  test('ends on SIGTERM while its pipe has no reader', async () => {
    const [node, cwd] = [await nodeWith('SET a 1'), temporaryFolder(onTestFinished)];
    await shell(cwd, 'mkfifo pipe');
    const child = spawn(process.execPath, [DLE, 'export-redis', node.url, 'pipe'], { cwd });
    onTestFinished(() => void child.kill('SIGKILL'));
    const isListening = async () => (await node.send('INFO clients'))[0];
    await expect.poll(isListening, { timeout: 30_000 }).toMatch(/tracking_clients:1/);
    child.kill('SIGTERM');
    expect(await once(child, 'exit')).toEqual([1, null]);
  });

  test('writes through links, and makes the file that it replaces private', async () => {
    const [node, folder] = [await nodeWith('SET a 1'), temporaryFolder(onTestFinished)];
    const script = `mkdir -p disk/redis && ln -s disk/redis data && ln -s ../real data/dump.rdb &&
      dle export-redis ${node.url} data/dump.rdb`;
    expect(await shell(folder, script)).toMatchObject({ code: 0 });
    const real = join(folder, 'disk/real');
    expect(fs.statSync(real).mode & 0o777).toBe(0o600);
    fs.chmodSync(real, 0o640);
    await node.send('SET a new-value');
    const again = `dle export-redis ${node.url} data/dump.rdb`;
    expect(await shell(folder, again)).toMatchObject(failure('exists: --replace'));
    expect(await shell(folder, `${again} --replace`)).toMatchObject({ code: 0 });
    expect(fs.readlinkSync(join(folder, 'data/dump.rdb'))).toBe('../real');
    expect(fs.readFileSync(real, 'latin1')).toContain('new-value');
    expect(fs.statSync(real).mode & 0o777).toBe(0o600);
    const intoFolder = await shell(folder, `dle export-redis ${node.url} data --replace`);
    expect(intoFolder).toMatchObject(failure('data is a folder: name a file in it'));
  });

  test('gets gzip by its name, also if that has a time, and can be imported', async () => {
    const [node, folder] = [
      await nodeWith(['SET', 'large', LARGE]),
      temporaryFolder(onTestFinished),
    ];
    const names = ['dump.2026-12-30T03:00:00+00:00', 'me@2026-12-30T03:00.rdb.gz'] as const;
    for (const name of names) {
      const script = `TMPDIR=missing dle export-redis ${node.url} ${name} >&2 &&
        dle import-redis ${name} ${node.url} --verify`;
      expect(await shell(folder, script)).toMatchObject({ code: 0, out: '1 key equal\n' });
    }
    const [plain, packed] = names.map((name) => fs.readFileSync(join(folder, name)));
    expect(gunzipSync(packed!).equals(plain!)).toBe(true);
    expect(fs.readdirSync(folder)).toEqual(names);
  });
});

test('a message names the folder or the key that stops a copy', async () => {
  const [node, folder] = [
    await nodeWith('SELECT 2', ['SET', 'large', LARGE]),
    temporaryFolder(onTestFinished),
  ];
  const run = (script: string) => shell(folder, script);
  await run(`dle export-redis ${node.url} dump.rdb`);
  const noFolder =
    'the temporary folder /no/where (it does not exist): name another one with TMPDIR';
  expect(await run(`TMPDIR=/no/where dle import-redis dump.rdb ${node.url}`)).toMatchObject(
    failure(`dump.rdb at the key "large" in database 2: cannot write to ${noFolder}`),
  );
  expect(await run(`TMPDIR=/no/where dle export-redis ${node.url} -`)).toMatchObject(
    failure(noFolder),
  );
  expect(await run(`dle export-redis ${node.url} no/dump.rdb`)).toMatchObject(
    failure('/no (it does not exist)'),
  );
  expect(await run(`head -c 99999 dump.rdb | dle import-redis - ${node.url}`)).toMatchObject(
    failure('standard input at the key "large" in database 2: it is cut off'),
  );
  // A type that dle lacks, and a hash that is no listpack.
  for (const [value, reason] of [
    ['c\x04cart', 'dle has no type 99 .* cannot skip its value: delete the key'],
    ['\x10\x04cart\x03abc\xff', 'Bad data format'],
  ]) {
    fs.writeFileSync(join(folder, 'bad'), `REDIS0011\xfe\x03${value}`, 'latin1');
    const { err } = await run(`dle import-redis bad ${node.url}`);
    expect(err).toMatch(RegExp(`cannot read bad at the key "cart" in database 3: .*${reason}`));
  }
  expect(await run(`dle import-redis . ${node.url}`)).toMatchObject(
    failure('. is a folder: name an RDB file, such as dump.rdb in it'),
  );
});

describe.skipIf(!hasRedis())('with Redis (needs redis-server)', () => {
  test('several --match and --database add up, also for what --delete removes', async () => {
    const [source, folder] = [await startSource(), temporaryFolder(onTestFinished)];
    const keys = 'MSET a:1 1 b:1 1 c:1 1';
    await source.send(keys, 'SELECT 1', keys, 'SELECT 2', keys, 'SAVE');
    const file = `${(await source.send('CONFIG GET dir'))[0]!.split('\r\n')[4]}/dump.rdb`;
    for (const from of [source.url, file]) {
      const node = await nodeWith('MSET a:old 1 b:old 1 c:old 1');
      const flags = `--match 'a:*' --database 0 --match='b:*' --match '?:2' --database 2,0 --delete`;
      const ended = await shell(folder, `dle import-redis ${from} ${node.url} --quiet ${flags}`);
      expect(ended).toMatchObject({ code: 0, err: '' });
      const found = await node.send('KEYS *', 'SELECT 1', 'KEYS *', 'SELECT 2', 'KEYS *');
      const names = [0, 2, 4].map((at) => found[at]!.match(/[abc]:\w+/g)?.sort());
      expect(names).toEqual([['a:1', 'b:1', 'c:old'], undefined, ['a:1', 'b:1']]);
    }
  });

  test('a Redis on a Unix socket is a source and a target', async () => {
    const [node, folder] = [await startTarget(), temporaryFolder(onTestFinished)];
    const socket = join(folder, 'redis 1.sock');
    const redis = await startSource('--unixsocket', socket, '--requirepass', 'se/same');
    await redis.send('AUTH se/same', 'SET zero 1', 'SELECT 3', 'SET three 1');
    const url = `unix://:se%2Fsame@${encodeURI(socket)}?db=3`;
    const one = await shell(folder, `dle import-redis '${url}' ${node.url}/5`);
    expect(one).toMatchObject({ code: 0, out: expect.stringMatching(/^1 key copied/) });
    const back = `DLE_TARGET_PASSWORD=se/same dle export-redis ${node.url} 'redis 1.sock'`;
    expect(await shell(folder, back)).toMatchObject({ code: 0 });
    expect(await redis.send('SELECT 5', 'KEYS *')).toEqual(['+OK\r\n', '*1\r\n$5\r\nthree\r\n']);
    expect(await shell(folder, `dle import-redis unix://${folder}/none ${node.url}`)).toMatchObject(
      failure(`the source ${folder}/none: connect ENOENT`),
    );
  });

  test('--follow goes from a Unix socket to the next master', async () => {
    const [source, node] = [await startProcess(['unixsocket socket']), await startTarget()];
    const replica = await startReplica(source);
    const report = await following(`unix://${source.folder}/socket`, node.url, async () => {
      await source.send('SET before 1', 'FAILOVER');
      await until(replica, 'ROLE', /master/);
      await until(source, 'INFO replication', /master_link_status:up/);
      await source.stop('SIGKILL');
      await replica.send('SET after 1');
    });
    expect(report.isComplete, report.summary()).toBe(true);
    expect(await node.send('EXISTS before after')).toEqual([':2\r\n']);
  });

  test('--follow names a temporary folder that is missing', async () => {
    const [source, node] = [await startProcess(), await startTarget()];
    const line = `TMPDIR=/no/where dle import-redis ${source.url} ${node.url} --follow`;
    expect(await shell(source.folder, line)).toMatchObject(failure('temporary folder /no/where'));
  });

  test('a folder of append-only files is refused with advice', async () => {
    const [node, folder] = [await startTarget(), temporaryFolder(onTestFinished)];
    const redis = await startSource('--dir', folder, '--appendonly', 'yes');
    await redis.send('SET a 1', 'SAVE', 'SET b 1');
    for (const name of ['.', ...fs.readdirSync(folder).filter((one) => one === 'appendonlydir')]) {
      expect(await shell(folder, `dle import-redis ${name} ${node.url}`)).toMatchObject(
        failure(`${name} is a folder with append-only files, which only Redis can read: start`),
      );
    }
  });

  test('a certificate for another name needs that name (needs openssl)', async () => {
    const folder = temporaryFolder(onTestFinished);
    const certificates = new Certificates(folder);
    certificates.authority();
    certificates.authority('own', 'Redis server');
    certificates.make('far', { names: 'DNS:*.cache.test' });
    const startWith = async (name: string): Promise<string> => {
      const [port] = await freePorts(1);
      const [cert, key] = [certificates.path(`${name}.crt`), certificates.path(`${name}.key`)];
      const tls = ['--tls-cert-file', cert, '--tls-key-file', key, '--tls-auth-clients', 'no'];
      await (await startSource('--tls-port', `${port}`, ...tls)).send(`SET ${name} 1`);
      return `rediss://127.0.0.1:${port}`;
    };
    const [tlsCa, tlsCert, tlsKey] = ['ca.crt', 'far.crt', 'far.key'].map((name) =>
      join(folder, name),
    );
    const [far, own, node] = [await startWith('far'), await startWith('own'), await startTarget()];
    const run = (from: string, flags: string, into = node.url) =>
      shell(folder, `dle import-redis ${from} ${into} ${flags}`);
    expect(await run(far, '--source-ca ca.crt')).toMatchObject(
      failure(
        'is for *.cache.test, and not for 127.0.0.1: if this is the right server, give that name with --source-name',
      ),
    );
    expect(await run(far, '--source-ca ca.crt --source-name other.test')).toMatchObject(
      failure('not for other.test'),
    );
    // A name replaces no authority.
    expect(await run(far, '--source-ca own.crt --source-name a.cache.test')).toMatchObject(
      failure('give its CA certificates with --source-ca'),
    );
    expect(await node.send('DBSIZE')).toEqual([':0\r\n']);
    expect(await run(far, '--source-ca ca.crt --source-name a.cache.test')).toMatchObject({
      code: 0,
    });
    expect(await run(own, '--source-ca own.crt')).toMatchObject({ code: 0 });
    expect(await node.send('DBSIZE')).toEqual([':2\r\n']);
    const secure = await startTarget({
      tls: 'required',
      tlsCa,
      tlsCert,
      tlsKey,
      advertise: 'a.cache.test:1',
    });
    const flags = '--source-ca own.crt --tls-ca ca.crt';
    expect(await run(own, flags, secure.url)).toMatchObject(failure('with --target-name'));
    expect(await run(own, `${flags} --target-name a.cache.test`, secure.url)).toMatchObject({
      code: 0,
    });
    expect(await run(node.url, '--source-name a')).toMatchObject(failure('rediss://', 2));
  });
});

for (const { name, program, isMissing } of VERSIONS) {
  test.skipIf(isMissing)(`an export says whether ${name} loads it (needs ${name})`, async () => {
    const [node, folder] = [await nodeWith('SET a 1'), temporaryFolder(onTestFinished)];
    const expectFirst = async (release: string, isForRedis6 = false): Promise<void> => {
      const options = { dle: 'source', replaces: true, isForRedis6 } as const;
      const summary = (await copy(node.url, join(folder, 'dump.rdb'), options)).summary();
      expect(summary).toContain(`The file loads in Redis ${release} or later, and in Valkey`);
      expect(summary.includes('--for-redis-6')).toBe(release !== '6.2');
      expect(await loads(program, folder)).toBe(name !== 'Redis 6.2' || release === '6.2');
    };
    await expectFirst('6.2');
    await node.send('XADD s 1 a b', 'XADD s 2 a b', 'XDEL s 1');
    await expectFirst('7.0');
    await node.send('XGROUP CREATE s g $', 'XREADGROUP GROUP g ann STREAMS s >');
    await expectFirst('7.2');
    await expectFirst('6.2', true);
  });
}

async function loads(program: string, cwd: string): Promise<boolean> {
  const server = spawn(program, ['--port', '0', '--unixsocket', 'socket', '--save', ''], { cwd });
  let log = '';
  server.stdout.on('data', (chunk) => {
    log += chunk;
    if (/ready to accept/i.test(log)) server.kill('SIGKILL');
  });
  await once(server, 'close');
  return log.includes('DB loaded from disk');
}
