// @module-tag long

import { setTimeout as sleep } from 'node:timers/promises';
import { hasRedis } from '@dle/redis/test-support';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { AT_ONCE, copy, following, LONG_LIST, NO_DUMP, prolongedMs } from '../support/copying.js';
import {
  delayingReply,
  interrupting,
  startSource,
  startTarget,
  type TestServer,
} from '../support/import-servers.js';

describe.skipIf(!hasRedis())('an expiry (needs redis-server)', () => {
  const KEYS = ['lock', 'hash', 'list'];
  const fill = (source: TestServer): Promise<unknown> =>
    source.send(
      'SET lock ada',
      'HSET hash f v',
      LONG_LIST,
      ...KEYS.map((key) => `EXPIRE ${key} 300`),
    );

  async function expectSameExpiry(
    source: TestServer,
    target: TestServer,
    keys = KEYS,
  ): Promise<void> {
    for (const key of keys) {
      expect(Math.abs(await prolongedMs(source, target, key)), key).toBeLessThan(1_000);
    }
  }

  /** Sets the clock of this process forward, and so that of the copier and of `startTarget`. */
  function skewClock(ms: number): void {
    const { now } = Date;
    const spy = vi.spyOn(Date, 'now').mockImplementation(() => now() + ms);
    onTestFinished(() => spy.mockRestore());
  }

  test.for([
    ['DUMP', 'RESTORE'],
    ['commands', 'PXAT'],
    ['commands', 'RENAME'],
  ])('does not grow by the delay of the target: from %s, at %s', async ([way, command]) => {
    const source = await startSource(...(way === 'commands' ? NO_DUMP : []));
    const target = await startTarget();
    await fill(source);
    await copy(source.url, await interrupting(target, command!, 1, () => sleep(2_000)));
    await expectSameExpiry(source, target);
  });

  test('that passes during the delay leaves no key, and no older value', async () => {
    const [source, target] = [await startSource(...NO_DUMP), await startTarget()];
    await target.send('MSET hash old lock old');
    await source.send('HSET hash f v', 'SET lock ada PX 1500', 'PEXPIRE hash 1500');
    const slow = await interrupting(target, 'RENAME', 1, () => sleep(2_000));
    const report = await copy(source.url, slow, { deletes: true });
    expect(report.isComplete, report.summary()).toBe(true);
    expect(await target.send('EXISTS hash lock')).toEqual([':0\r\n']);
  });

  test('does not grow by the delay of the source', async () => {
    const [source, target] = [await startSource(), await startTarget()];
    await fill(source);
    await copy(await delayingReply(source, 'PTTL', 2_000), target.url);
    await expectSameExpiry(source, target);
  });

  test.for([3_600_000, -3_600_000])('stays the same if the clocks differ by %i ms', async (ms) => {
    const [source, target] = [await startSource(...AT_ONCE), await startTarget()];
    await fill(source);
    skewClock(ms);
    await following(source.url, target.url, () =>
      source.send('SET new 1 EX 300', 'EXPIRE hash 400'),
    );
    await expectSameExpiry(source, target, [...KEYS, 'new']);
    await source.send('FLUSHALL');
    await copy(target.url, source.url, { dle: 'source' });
    await expectSameExpiry(target, source);
  });

  test('stays the same if the clock of the target jumps', async () => {
    const [source, target] = [await startSource(), await startTarget()];
    await fill(source);
    await copy(source.url, await interrupting(target, 'PXAT', 1, async () => skewClock(-60_000)));
    await expectSameExpiry(source, target);
  });
});
