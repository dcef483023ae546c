// @module-tag long

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { temporaryFolder } from '@dle/common/test-support';
import { hasRedis } from '@dle/redis/test-support';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Report } from '../../src/copier/run.js';
import {
  BINARY,
  copy,
  dle,
  expectEqual,
  expectSame,
  LONG_LIST,
  NO_DUMP,
  repeated,
} from '../support/copying.js';
import { startSource, startTarget } from '../support/import-servers.js';

const MAX_ID = '18446744073709551615-18446744073709551615';

describe.skipIf(!hasRedis())('what the copier copies (needs redis-server)', () => {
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
      const folder = temporaryFolder(onTestFinished);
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

  test('writes a file that Redis loads, and says why it cannot read one', async () => {
    const [node, folder] = [await startTarget(), temporaryFolder(onTestFinished)];
    const path = join(folder, 'dump.rdb');
    await node.send(
      'SET queue/q/ready/00000000000000001 job',
      'SET table/t/definition {"format":1,"key":["id"],"indexes":[]}',
      'SET table/t/record/1 record',
      'SET queue/mine 1 EX 999',
      'SELECT 2',
      LONG_LIST,
      'XADD s MAXLEN 0 5 a b',
    );
    expect(await copy(node.url, path, { dle: 'source' })).toMatchObject({
      copied: 3,
      nativeKeys: 3,
      isComplete: false,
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
    await expect(read(bytes.with(-1, bytes.at(-1)! ^ 1))).rejects.toThrow(/checksum/);
    await expect(read('*2\r\n$6\r\nSELECT\r\n')).rejects.toThrow(/append-only/);
    await expect(read('REDIS0011c\x01k')).rejects.toThrow(/no type 99/);
  });
});
