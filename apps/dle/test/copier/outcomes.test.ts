// @module-tag long

import { hasRedis } from '@dle/redis/test-support';
import { describe, expect, test } from 'vitest';
import { copy, dle, expectSame, LONG_LIST, NO_DUMP } from '../support/copying.js';
import { interrupting, startSource, startTarget } from '../support/import-servers.js';

const NO_KEYS = ['*0\r\n'];

describe.skipIf(!hasRedis())('the summary and the exit code of a copy (needs redis-server)', () => {
  test('keeps the keys of dle, unless it is told to replace them', async () => {
    const [source, target] = [await startSource(), await startTarget()];
    await source.send('SET a new', 'RPUSH b new', LONG_LIST, 'RPUSH c 1 2');
    await target.send('SADD a old', 'SET b old EX 5000', 'SET own 1');
    expect(await copy(source.url, target.url)).toMatchObject({ copied: 2, kept: 2 });
    expect(await target.send('TYPE a', 'GET b')).toEqual(['+set\r\n', '$3\r\nold\r\n']);
    expect(await dle([source.url, target.url])).toMatchObject({
      code: 1,
      out: expect.stringMatching(/4 keys already in dle.*2 keys of those with another.*--partial/s),
    });
    expect(await dle([source.url, target.url, '--partial'])).toMatchObject({ code: 0 });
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

  test('an import that leaves out functions succeeds only on request', async () => {
    const [source, target] = [await startSource(), await startTarget()];
    const library = "#!lua name=own\nredis.register_function('one', function() return 1 end)";
    await source.send('SET a 1', ['FUNCTION', 'LOAD', library]);
    expect(await dle([source.url, target.url])).toMatchObject({
      code: 1,
      out: expect.stringMatching(/functions of the source are not copied.*--partial/s),
    });
    for (const words of [['--partial'], ['--match', 'a']]) {
      expect(await dle([source.url, target.url, ...words])).toMatchObject({ code: 0 });
    }
  });

  test.for([false, true])('a writer fails an import, with --delete: %s', async (deletes) => {
    const [source, target] = [await startSource(), await startTarget()];
    await source.send('RPUSH a 1');
    const slow = await interrupting(target, 'RESTORE', 1, () => source.send('SET new 1'));
    const report = await copy(source.url, slow, { deletes });
    expect(report.summary()).toMatch(/1 key changed in the source meanwhile.*\n {2}"new"/);
    expect(report.isComplete).toBe(false);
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

  test('fails an import if SWAPDB runs meanwhile, of which Redis tells no cache', async () => {
    const [source, target] = [await startSource(), await startTarget()];
    await source.send('RPUSH a 1');
    const slow = await interrupting(target, 'RESTORE', 1, () => source.send('SWAPDB 0 1'));
    const report = await copy(source.url, slow, { deletes: true });
    expect(report.summary()).toContain('The source was written meanwhile');
    expect(report.isComplete).toBe(false);
  });
});
