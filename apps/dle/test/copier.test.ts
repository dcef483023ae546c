// @module-tag long

import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { commonWith70, hasRedis } from '@dle/redis/testing';
import { Certificates, freePorts } from '@dle/server/testing';
import { describe, expect, onTestFinished, test } from 'vitest';
import { parseAddress } from '../src/copier/address.js';
import { Report, type RunOptions, runCopy } from '../src/copier/run.js';
import {
  interrupting,
  type Line,
  startSource,
  startTarget,
  type TestServer,
  temporaryFolder,
} from './support/import-servers.js';

const DLE = fileURLToPath(new URL('../bin/dle.js', import.meta.url));
const BINARY = '\0\xff\r\n \xc3';
const MAX_ID = '18446744073709551615-18446744073709551615';
const NO_KEYS = ['*0\r\n'];

/** The source then has only the commands of each type. */
const NO_DUMP = ['--rename-command', 'DUMP', ''];
const AT_ONCE = ['--repl-diskless-sync-delay', '0'];

/** Runs the copier in this process. A side that is no URL is a file. */
async function copy(from: string, to: string, more: Partial<RunOptions> = {}): Promise<Report> {
  const { signal } = new AbortController();
  const [source, target] = [from, to].map((side) =>
    side.includes('://') ? parseAddress('side', side) : side,
  );
  const flags = { replaces: false, deletes: false, verifies: false, scope: {}, timeoutMs: 30_000 };
  const usual = { ...flags, dle: 'target', stop: signal, abort: signal, say: () => {} } as const;
  const options = { source: source!, target: target!, ...usual, ...more };
  const { deletes, verifies, finish } = options;
  const isStrict = deletes || verifies || finish !== undefined;
  const report = new Report({ verifies, isStrict, target: 'dle' });
  await runCopy(options, report);
  return report;
}

/** Follows until `act` is done, which begins when the target is in step. */
async function following(
  from: string,
  to: string,
  act: () => Promise<unknown>,
  more: Partial<RunOptions> = {},
): Promise<Report> {
  const finishing = new AbortController();
  let acting: Promise<unknown> | undefined;
  const say = (text: string): void => {
    if (text.startsWith('in step')) acting = act().finally(() => finishing.abort());
  };
  const report = await copy(from, to, { finish: finishing.signal, say, replaces: true, ...more });
  await acting;
  return report;
}

async function expectEqual(
  from: string,
  to: string,
  more: Partial<RunOptions> = {},
): Promise<void> {
  const report = await copy(from, to, { verifies: true, ...more });
  expect(report.isComplete, report.summary()).toBe(true);
}

function dle(
  words: readonly string[],
  variables: Readonly<Record<string, string>> = {},
): Promise<{ code: unknown; out: string; err: string }> {
  const options = { env: { ...process.env, ...variables } };
  return new Promise((resolve) => {
    const line = [DLE, 'import-redis', '--quiet', ...words];
    execFile(process.execPath, line, options, (error, out, err) =>
      resolve({ code: error?.code ?? 0, out, err }),
    );
  });
}

function repeated(count: number, make: (at: number) => string[]): string[] {
  return Array.from({ length: count }, (_, at) => make(at)).flat();
}

/** A list that is too long for one read. */
const LONG_LIST = ['RPUSH', 'list', ...repeated(10_500, (at) => [`${at}`])];

/** Expects the same replies. Their lines may come in any order, if `isSorted` is false. */
async function expectSame(
  source: TestServer,
  target: TestServer,
  lines: readonly Line[],
  isSorted = true,
): Promise<void> {
  const [expected, actual] = [await source.send(...lines), await target.send(...lines)];
  for (const [at, line] of lines.entries()) {
    const replies = [expected[at]!, actual[at]!].map((reply) =>
      Buffer.from(commonWith70(Buffer.from(reply, 'latin1'))).toString('latin1'),
    );
    const [left, right] = replies.map((reply) =>
      isSorted ? reply : reply.split('\r\n').sort().join(),
    );
    expect(expected[at], `${line}`).not.toMatch(/^-/);
    expect(right === left, `${line}: ${right!.slice(0, 500)}`).toBe(true);
  }
}

describe.skipIf(!hasRedis())('the copier (needs redis-server)', () => {
  test('copies all types and databases, with binary keys and expiry, and back', async () => {
    const [source, target] = [await startSource(), await startTarget()];
    await source.send(
      ['MSET', BINARY, BINARY, 'empty', '', ...repeated(2_500, (at) => [`k${at}`, `${at}`])],
      ['SET', 'large', 'x'.repeat(8 * 2 ** 20)],
      ['HSET', 'hash', BINARY, '', 'b', BINARY],
      ['HSET', 'wide', ...repeated(10_500, (at) => [`f${at}`, `v${at}`])],
      ['HSET', 'heavy', ...repeated(5, (at) => [`f${at}`, `${at}`.repeat(4 * 2 ** 20)])],
      ['SADD', 'set', ...repeated(10_500, (at) => [`m${at}`])],
      ['ZADD', 'ranks', ...repeated(10_500, (at) => [`${at / 7}`, `m${at}`])],
      'ZADD scores -inf a inf b 0.1 c 1e-300 d 9007199254740993 e',
      LONG_LIST,
      ['RPUSH', 'short', ...repeated(700, () => ['same', ''])],
      ...['k1', 'hash', 'list'].map((key) => `EXPIRE ${key} 5000`),
      'PEXPIREAT k2 9000000000000000000',
      'SELECT 15',
      'SADD k1 other',
      'SELECT 0',
    );
    const report = await copy(source.url, target.url);
    expect(report.summary()).toBe('2512 keys copied\n');
    await expectSame(source, target, [
      ['MGET', BINARY, 'empty', 'large', 'k0', 'k2499'],
      'HGETALL hash',
      'HMGET heavy f0 f4',
      'HMGET wide f0 f777 f10499',
      ...['ranks', 'scores'].map((key) => `ZRANGE ${key} 0 -1 WITHSCORES`),
      ...['list', 'short'].map((key) => `LRANGE ${key} 0 -1`),
      ...['k0', 'wide', 'short', 'scores'].map((key) => `TTL ${key}`),
    ]);
    for (const ttl of await target.send('TTL k1', 'TTL hash', 'TTL list')) {
      expect(ttl).toMatch(/^:(49\d\d|5000)\r/);
    }
    const unordered = ['KEYS *', 'HGETALL wide', 'SMEMBERS set', 'SELECT 15', 'SMEMBERS k1'];
    await expectSame(source, target, unordered, false);

    await source.send('FLUSHALL');
    expect(await copy(target.url, source.url, { dle: 'source' })).toMatchObject({ copied: 2_512 });
    await expectSame(source, target, ['SELECT 0', ...unordered], false);
  });

  test.for(['DUMP', 'commands', 'a file'])(
    'copies streams with their groups, from %s',
    async (way) => {
      const folder = temporaryFolder();
      const source = await startSource(
        '--dir',
        folder,
        '--rdbcompression',
        'no',
        ...(way === 'commands' ? NO_DUMP : []),
      );
      const target = await startTarget();
      // From a file, a value above 1 MiB goes in parts.
      const value = BINARY.repeat(way === 'a file' ? 100 : 1);
      await source.send(
        ...Array.from({ length: 2_200 }, (_, at) => ['XADD', 's', `${at + 1}-7`, 'f', value]),
        ...['early', 'late'].map((group) => `XGROUP CREATE s ${group} 0`),
        'XGROUP CREATE s idle $',
        'XGROUP CREATECONSUMER s idle waits',
        'XREADGROUP GROUP late ann COUNT 1100 STREAMS s >',
        'XREADGROUP GROUP late bob COUNT 5 STREAMS s >',
        'XREADGROUP GROUP early cy COUNT 3 STREAMS s >',
        'XCLAIM s late bob 0 500-7 IDLE 7000000 RETRYCOUNT 9',
        'XACK s late 400-7',
        // Pending entries outlive these two.
        'XDEL s 600-7 2200-7',
        'XTRIM s MINID 3',
        'XADD emptied MAXLEN 0 77-1 f v',
        'XGROUP CREATE new g $ MKSTREAM',
        `XADD full ${MAX_ID} f v`,
        'SAVE',
      );
      const from = way === 'a file' ? join(folder, 'dump.rdb') : source.url;
      expect((await copy(from, target.url)).summary()).toBe('4 keys copied\n');
      await expectEqual(source.url, target.url);
      await expectSame(source, target, ['XRANGE s - +', 'XPENDING s late', 'XPENDING s early']);
      const withoutTimes = (reply: string): string =>
        reply
          // Redis 7.0 has no `active-time`.
          .replace(/\*(?:8|10)(\r\n\$4\r\nname\r\n)/g, '$1')
          .replace(/\$11\r\nactive-time\r\n:-?\d+\r\n/g, '')
          .replace(/:\d{13}\r/g, 'time')
          .replace(/(radix-tree-\w+)\r\n:\d+/g, '$1');
      const lines = ['s', 'emptied', 'new', 'full'].map(
        (key) => `XINFO STREAM ${key} FULL COUNT 0`,
      );
      expect((await target.send(...lines)).map(withoutTimes)).toEqual(
        (await source.send(...lines)).map(withoutTimes),
      );
      expect(await target.send('XPENDING s late IDLE 6000000 - + 9')).toEqual([
        expect.stringMatching(/^\*1\r\n.*500-7.*bob\r\n:7\d{6}\r\n:9\r\n$/s),
      ]);
    },
  );

  test('keeps the keys of dle, unless it is told to replace them', async () => {
    const [source, target] = [await startSource(), await startTarget()];
    await source.send('SET a new', 'RPUSH b new', LONG_LIST, 'RPUSH c 1 2');
    await target.send('SADD a old', 'SET b old EX 5000', 'SET own 1');
    expect(await copy(source.url, target.url)).toMatchObject({ copied: 2, kept: 2 });
    expect(await target.send('TYPE a', 'GET b')).toEqual(['+set\r\n', '$3\r\nold\r\n']);
    expect(await dle([source.url, target.url])).toMatchObject({
      code: 0,
      out: expect.stringMatching(/4 keys already in dle.*2 keys of those with another value/s),
    });
    expect(await copy(source.url, target.url, { replaces: true })).toMatchObject({ copied: 4 });
    await expectSame(source, target, ['GET a', 'LRANGE b 0 -1', 'TTL b', 'LLEN c', 'LLEN list']);
    const { code, out } = await dle([source.url, target.url, '--replace']);
    expect([code, out]).toEqual([
      0,
      expect.stringMatching(/1 key only in the target.*\n {2}"own"/),
    ]);
    expect(await dle([source.url, target.url, '--verify'])).toMatchObject({ code: 1 });
    expect(await copy(source.url, target.url, { deletes: true, replaces: true })).toMatchObject({
      deleted: 1,
    });
    expect(await copy(source.url, target.url)).toMatchObject({ kept: 4, isComplete: true });
  });

  test.for([false, true])('a writer fails an import, with --delete: %s', async (deletes) => {
    const [source, target] = [await startSource(), await startTarget()];
    await source.send('RPUSH a 1');
    const slow = await interrupting(target, 'RESTORE', 1, () => source.send('SET new 1'));
    const report = await copy(source.url, slow, { deletes });
    expect(report.summary()).toMatch(/1 key changed in the source meanwhile.*\n {2}"new"/);
    expect(report.isComplete).toBe(false);
  });

  test('copies a Redis that cannot save, and lets no connection idle', async () => {
    const folder = temporaryFolder();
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

  test('keeps a key that is written to dle during the import', async () => {
    const [source, target] = [await startSource(), await startTarget()];
    await source.send('SET a old', 'RPUSH b old', LONG_LIST);
    const url = await interrupting(source, 'MEMORY', 1, () => target.send('MSET a 1 b 2 list 3'));
    expect(await copy(url, target.url)).toMatchObject({ copied: 0, kept: 3 });
    expect(await target.send('MGET a b list', 'DBSIZE')).toEqual([
      '*3\r\n$1\r\n1\r\n$1\r\n2\r\n$1\r\n3\r\n',
      ':3\r\n',
    ]);
  });

  test('leaves out a key that changes while it is read, and one that is gone', async () => {
    const [source, target] = [await startSource(...NO_DUMP), await startTarget()];
    await source.send(LONG_LIST);
    const popping = await interrupting(source, 'LRANGE', 2, () => source.send('LPOP list'));
    expect((await copy(popping, target.url)).summary()).toMatch(/1 key NOT copied: changed while/);
    const deleting = await interrupting(source, 'LRANGE', 2, () => source.send('DEL list'));
    expect(await copy(deleting, target.url)).toMatchObject({ gone: 1, isComplete: true });
    await source.send('SET a 1', 'HSET b f v');
    const expiring = await interrupting(source, 'PTTL', 1, () => source.send('DEL a b'));
    expect(await copy(expiring, target.url)).toMatchObject({ gone: 2, isComplete: true });
    expect(await target.send('KEYS *')).toEqual(NO_KEYS);
  });

  test('leaves no half key when it is interrupted, and the next run completes it', async () => {
    const [source, target] = [await startSource(...NO_DUMP), await startTarget()];
    await source.send(LONG_LIST);
    const stopping = new AbortController();
    const slow = await interrupting(source, 'LRANGE', 2, async () => stopping.abort('stopped'));
    await expect(copy(slow, target.url, { stop: stopping.signal })).rejects.toBe('stopped');
    expect(await target.send('KEYS *')).toEqual(NO_KEYS);

    const draftName = async (): Promise<string> =>
      /list:importing-\w+/.exec((await target.send('KEYS *'))[0]!)![0];
    const deleting = async (): Promise<unknown> => target.send(['DEL', await draftName()]);
    const robbed = await copy(await interrupting(source, 'LRANGE', 2, deleting), target.url);
    expect(robbed.summary()).toMatch(/1 key NOT copied: its unfinished copy/);

    const cut = await interrupting(target, 'RENAME', 1, async () => 'cut');
    await expect(copy(source.url, cut)).rejects.toMatchObject({ code: 'DLE_CONNECTION_LOST' });
    expect(await target.send('EXISTS list', ['TTL', await draftName()])).toEqual([
      ':0\r\n',
      expect.stringMatching(/^:(5\d\d|600)\r/),
    ]);
    await copy(source.url, target.url);
    await expectSame(source, target, ['LRANGE list 0 -1', 'TTL list']);
  });

  test('copies a bitmap of more than 8 MiB, without its holes', async () => {
    const [source, target] = [await startSource(), await startTarget()];
    await source.send('SETBIT bits 5 1', 'SETBIT bits 30000000 1', 'SETBIT bits 100000000 0');
    await copy(source.url, target.url);
    await expectSame(source, target, [
      'STRLEN bits',
      'BITCOUNT bits',
      'BITPOS bits 1 1',
      'TTL bits',
    ]);
  });

  test('says what it could not take, copies the rest, and exits with 1', async () => {
    const [source, target] = [await startSource('--databases', '32'), await startTarget()];
    const tooLarge = 'x'.repeat(8 * 2 ** 20 + 1);
    await source.send(
      ['MSET', 'fine', '1', 'k'.repeat(4_096), '1', 'k'.repeat(4_097), '1'],
      ['SADD', BINARY, tooLarge],
      ['RPUSH', 'members', 'small', tooLarge],
      'PFADD visitors a',
      'GEOADD places 13 52 berlin',
      'FCALL missing 0',
      'SELECT 20',
      'SET far away',
    );
    const { code, out } = await dle([source.url, target.url]);
    expect(code).toBe(1);
    expect(out).toMatch(/^4 keys copied\n/);
    expect(out).toMatch(/1 key NOT copied: dle has no database 20/);
    expect(out).toMatch(/1 key NOT copied: the key has more than 4096 bytes\n {2}"k{100}…" in/);
    expect(out).toContain('2 keys NOT copied: a member has more than 8 MiB');
    expect(out).toContain('  "\\x00\\xff\\x0d\\x0a \\xc3" in database 0');
    expect(out).toContain('that dle does not have: FCALL\n');
    expect(await target.send('DBSIZE', 'PFCOUNT visitors')).toEqual([':4\r\n', ':1\r\n']);

    expect(await dle([`${source.url}/20`, `${target.url}/3`])).toMatchObject({
      code: 0,
      out: expect.stringMatching(/^1 key copied\n7 keys in other databases/),
    });
    expect(await target.send('SELECT 3', 'GET far')).toEqual(['+OK\r\n', '$4\r\naway\r\n']);
  });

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

  test('names what differs, a writer, and settings', async () => {
    const source = await startSource('--maxmemory', '1gb', '--maxmemory-policy', 'allkeys-lru');
    const target = await startTarget();
    await source.send(
      'RPUSH l 1 2',
      'SET t 1',
      'HSET h a 1',
      'XGROUP CREATE s g 0 MKSTREAM',
      'CONFIG SET notify-keyspace-events Ex',
    );
    const write = (): Promise<unknown> => source.send('SET new 1', 'XGROUP CREATECONSUMER s g ann');
    const summary = (
      await copy(source.url, await interrupting(target, 'RESTORE', 1, write))
    ).summary();
    expect(summary).toMatch(/2 keys changed in the source meanwhile.*is now xE.*allkeys-lru/s);
    await target.send('LMOVE l l LEFT RIGHT', 'EXPIRE t 99', 'SET extra 1');
    const verified = (await copy(source.url, target.url, { verifies: true })).summary();
    expect(verified).toMatch(/^1 key equal\n/);
    expect(verified).toMatch(/2 keys with another value in the target\n( {2}"[ls]".*\n){2}/);
    expect(verified).toMatch(/1 key with another expiry in the target\n {2}"t"/);
    expect(verified).toMatch(/1 key missing in the target\n {2}"new"/);
    expect(verified).toMatch(/1 key only in the target.*\n {2}"extra"/);
  });

  test('writes a file that Redis loads, and says why it cannot read one', async () => {
    const [node, folder] = [await startTarget(), temporaryFolder()];
    const path = join(folder, 'dump.rdb');
    await node.send(
      'SET queue/q/ready/00000000000000001 job',
      'SET queue/mine 1 EX 999',
      'SELECT 2',
      LONG_LIST,
      'XADD s MAXLEN 0 5 a b',
    );
    expect(await copy(node.url, path, { dle: 'source' })).toMatchObject({
      copied: 3,
      nativeKeys: 1,
      isComplete: true,
    });
    await expectEqual((await startSource('--dir', folder)).url, node.url);
    const bytes = readFileSync(path);
    const read = (content: Uint8Array | string): Promise<Report> => {
      writeFileSync(path, content);
      return copy(path, node.url, { verifies: true });
    };
    expect(await read(gzipSync(bytes))).toMatchObject({ equal: 3, isComplete: true });
    await expect(read(bytes.subarray(0, -20))).rejects.toThrow(/is cut off/);
    await expect(read(gzipSync(bytes).subarray(0, -20))).rejects.toThrow(/is cut off/);
    await expect(read(Buffer.from(bytes).fill(1, bytes.length - 1))).rejects.toThrow(/checksum/);
    await expect(read('*2\r\n$6\r\nSELECT\r\n')).rejects.toThrow(/append-only/);
    await expect(read('REDIS0011c\x01k')).rejects.toThrow(/no type 99/);
  });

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

  test('runs the commands of the manual', async () => {
    const [old, fresh] = [await startSource(...AT_ONCE), await startSource()];
    const [node, restored] = [await startTarget(), await startTarget()];
    await old.send('HSET session:1 a 1', 'RPUSH jobs 1 2');
    await restored.send('SELECT 3', 'SADD cart apples');
    const urls: Record<string, TestServer> = { old, new: fresh, 'node-1': node, restored };
    const page = readFileSync(new URL('../../../docs/move.md', import.meta.url), 'utf8');
    const cwd = temporaryFolder();
    for (const [, line] of page.matchAll(/^npx dle (.*)$/gm)) {
      const words = line!
        .replace(/redis:\/\/(\S+):6379/g, (_, name) => urls[name]!.url)
        .replaceAll("'", '')
        .split(' ');
      const error = await new Promise((resolve) => {
        const child = execFile(process.execPath, [DLE, ...words], { cwd }, resolve);
        onTestFinished(() => void child.kill('SIGKILL'));
        child.stderr!.on('data', (text) => text.includes('in step with') && child.kill('SIGINT'));
      });
      expect(error, line).toBeNull();
    }
    await expectSame(old, fresh, ['HGETALL session:1', 'LRANGE jobs 0 -1']);
    await expectSame(restored, node, ['SELECT 3', 'SMEMBERS cart']);
  });

  test('speaks TLS with both, and takes the secrets from variables (needs openssl)', async () => {
    const folder = temporaryFolder();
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
});
