// @module-tag long

import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { Page } from '../src/collections/page.js';
import { KEY_COMMANDS } from '../src/commands/run-step.js';
import { hasRedis, type RedisServer, startRedis } from '../src/test-support/redis-server.js';
import { MemoryKeyspace } from '../src/testing/memory-keyspace.js';
import { STREAM_COMMANDS } from '../src/testing/random-streams.js';
import { RawClient } from '../src/testing/raw-client.js';
import { plain, send, words } from './support.js';
import { compareWithRedis } from './type-comparison.js';

compareWithRedis('streams', STREAM_COMMANDS);

const MAX = '18446744073709551615';

/** A store with a clock that the test sets. */
class Store {
  now = 1_000;
  readonly keyspace = new MemoryKeyspace(
    () => this.now,
    () => {},
    512,
  );

  /** Runs the lines in one step. */
  raw(...lines: string[]): Buffer {
    const step = { commands: lines.map(words), isTransaction: lines.length > 1, watches: [] };
    return Buffer.from(this.keyspace.run(step, 2));
  }

  run(...lines: string[]): string {
    return plain(this.raw(...lines));
  }

  /** Adds the entries 1-0, 2-0 and so on to the stream `s`. */
  fill(count: number, value = 'v'): this {
    for (let done = 0; done < count; done += 1_000) {
      const length = Math.min(1_000, count - done);
      this.raw(...Array.from({ length }, (_, at) => `XADD s ${done + at + 1} f ${value}`));
    }
    return this;
  }

  get length(): number {
    return Number(this.run('XLEN s').slice(1));
  }
}

/** Returns a function that runs a line, and returns the number of pages that it has read. */
function pageCounter(store: Store): (line: string) => number {
  const read = vi.spyOn(Page, 'read');
  onTestFinished(() => read.mockRestore());
  return (line) => {
    read.mockClear();
    expect(store.run(line), line).not.toMatch(/^-/);
    return read.mock.calls.length;
  };
}

describe('ids', () => {
  test('follow the clock, and rise when the clock of a new leader is behind', () => {
    const store = new Store();
    const add = (now: number): string => {
      store.now = now;
      return store.run('XADD s * f v');
    };
    const time = 1_800_000_000_000;
    expect([time, time, time - 5_000, time + 1].map(add)).toEqual([
      `${time}-0`,
      `${time}-1`,
      `${time}-2`,
      `${time + 1}-0`,
    ]);
  });

  test('carry over into the next millisecond, and end at 64 bits', () => {
    const store = new Store();
    store.run(`XADD s 9007199254740992-${MAX} f v`);
    expect(store.run('XADD s 9007199254740992-* f v')).toMatch(/equal or smaller/);
    expect(store.run('XADD s * f v')).toBe('9007199254740993-0');
    expect(store.run(`XADD s ${MAX}-${MAX} f v`)).toBe(`${MAX}-${MAX}`);
    expect(store.run('XADD s * f v')).toMatch(/exhausted/);
  });

  test('are not used again after the stream was emptied', () => {
    const store = new Store();
    store.run('XADD s 5000-7 f v');
    expect(store.run('XDEL s 5000-7', 'TYPE s', 'XADD s * f v')).toBe(':1 +stream 5000-8');
  });
});

describe('a trim with ~', () => {
  test.for([
    [0, 1, 0, 0],
    [3, 1, 3, 102],
    [555, 1, 605, 704],
    [10, 1_000, 10, 13],
    [10, 5_000, 10, 10],
  ])('to %i entries of %i bytes keeps from %i to %i', ([length, bytes, least, most]) => {
    const value = 'v'.repeat(bytes!);
    const store = new Store().fill(least!, value);
    const lengths = Array.from({ length: 250 }, () => {
      store.run(`XADD s MAXLEN ~ ${length} * f ${value}`);
      return store.length;
    });
    expect([Math.min(...lengths), Math.max(...lengths)]).toEqual([least, most]);
  });

  test('after each entry of a long stream, XTRIM seldom has anything to do', () => {
    const store = new Store().fill(3_000);
    const lengths = Array.from({ length: 510 }, () => {
      store.run('XADD s * f v', 'XTRIM s MAXLEN ~ 2900');
      return store.length;
    });
    expect([Math.min(...lengths), Math.max(...lengths)]).toEqual([2_950, 3_049]);
    expect(lengths.filter((length) => length === 2_950)).toHaveLength(5);
  });

  test('removes no entry from MINID on, and no more than its LIMIT', () => {
    const store = new Store().fill(1_000);
    expect(store.run('XTRIM s MINID ~ 451 LIMIT 30')).toBe(':0');
    expect(store.run('XTRIM s MINID ~ 451 LIMIT 130')).toBe(':100');
    expect(store.run('XTRIM s MINID ~ 451')).toBe(':300');
    expect(store.run('XRANGE s - + COUNT 1')).toBe('401-0 f v');
  });

  test('ends within 10,000 entries', () => {
    const store = new Store().fill(21_000);
    expect(store.run('XTRIM s MAXLEN ~ 0')).toBe(':10000');
    expect(store.run('XTRIM s MAXLEN ~ 0 LIMIT 0')).toBe(':11000');
  });
});

describe.skipIf(!hasRedis())('a trim with ~ beside Redis (needs redis-server)', () => {
  let redis: RedisServer;
  beforeAll(async () => {
    redis = await startRedis();
  });
  afterAll(() => redis?.stop());

  /** Returns the length of the stream after each line, here and in Redis. */
  async function lengthsAfter(lines: readonly string[]): Promise<[number, number][]> {
    const client = await RawClient.connect(redis);
    onTestFinished(() => client.close());
    const replies = await send(client, 'DEL s', ...lines.flatMap((line) => [line, 'XLEN s']));
    const store = new Store();
    return lines.map((line, at) => {
      store.run(line);
      return [store.length, Number(replies[2 * at + 2]!.slice(1))];
    });
  }

  const ENTRIES: Readonly<Record<string, (at: number) => string>> = {
    tiny: () => 'f v',
    numbers: (at) => `a ${at} b ${at * 1e12} c -${at} d 1234567890123456789 e ${at % 9}`,
    'long fields': () => `${'f'.repeat(200)} ${'v'.repeat(40)}`,
    'other fields': (at) => `field${at % 7} ${'v'.repeat(70)}`,
    medium: () => `f ${'v'.repeat(400)}`,
    large: () => `f ${'v'.repeat(4_100)}`,
    mixed: (at) => `f ${'v'.repeat(at % 41 === 0 ? 3_000 : 1 + ((at * at) % 90))}`,
  };

  test.for(Object.entries(ENTRIES))('keeps what Redis keeps: %s', async ([, entry]) => {
    const lines = Array.from({ length: 900 }, (_, at) => {
      const trim = ['MAXLEN ~ 10', `MINID ~ ${at - 30}`, ''][Math.floor(at / 300)];
      // These shift the nodes of Redis.
      if (at % 97 === 96) return `XDEL s ${at - 2}`;
      if (at === 450) return 'XTRIM s MAXLEN 17';
      if (at > 600 && at % 50 === 0) return 'XTRIM s MAXLEN ~ 25';
      return `XADD s ${trim && `${trim} `}${at + 1} ${entry(at + 1)}`;
    });
    const more = (await lengthsAfter(lines)).map(([own, other]) => own - other);
    expect(Math.min(...more)).toBeGreaterThanOrEqual(0);
    expect(Math.max(...more)).toBeLessThan(150);
  });

  // The tests of BullMQ count on that.
  test.for(Object.entries(ENTRIES))('keeps no more in a short stream: %s', async ([, entry]) => {
    const lines = Array.from({ length: 600 }, (_, at) => {
      if (at > 300 && at % 7 === 0) return 'XTRIM s MAXLEN ~ 20';
      return `XADD s ${at < 300 ? 'MAXLEN ~ 20 ' : ''}${3 * at + 1} ${entry(at + 1)}`;
    });
    const lengths = await lengthsAfter(lines);
    expect(lengths.map(([own]) => own)).toEqual(lengths.map(([, other]) => other));
  });

  test.for(Object.entries(ENTRIES))('keeps enough after an exact trim: %s', async ([, entry]) => {
    const lines = Array.from({ length: 600 }, (_, at) =>
      at === 70 ? 'XTRIM s MAXLEN 13' : `XADD s MAXLEN ~ 20 ${at + 1} ${entry(at + 1)}`,
    );
    const more = (await lengthsAfter(lines)).map(([own, other]) => own - other);
    expect(Math.min(...more)).toBeGreaterThanOrEqual(0);
  });

  test.for(Object.entries(ENTRIES))('stops at a small LIMIT as Redis: %s', async ([, entry]) => {
    const adds = Array.from({ length: 900 }, (_, at) => `XADD s ${7 * at + 1} ${entry(at + 1)}`);
    const trims = [5, 30, 99, 100, 250].map((limit) => `XTRIM s MAXLEN ~ 1 LIMIT ${limit}`);
    const lengths = (await lengthsAfter([...adds, ...trims])).slice(adds.length);
    expect(lengths.map(([own]) => own)).toEqual(lengths.map(([, other]) => other));
  });
});

test('a trim of most entries reads a bounded number of pages, and keeps groups and expiry', () => {
  const store = new Store().fill(5_000, 'v'.repeat(600));
  store.run('XGROUP CREATE s g 4000', 'XREADGROUP GROUP g ann COUNT 2 STREAMS s >', 'EXPIRE s 9');
  expect(pageCounter(store)('XTRIM s MAXLEN 2')).toBeLessThan(2_000);
  expect(store.run('XRANGE s - +', 'TTL s').replace(/v+/g, 'v')).toBe('4999-0 f v 5000-0 f v :9');
  expect(store.run('XPENDING s g')).toBe(':2 4001-0 4002-0 ann 2');
  expect(store.run('XADD s * f v')).toBe('5000-1');
});

test('commands on one entry read a few pages of a long stream', () => {
  const store = new Store().fill(22_000);
  store.run('XGROUP CREATE s g 0');
  store.run('XREADGROUP GROUP g ann COUNT 10000 STREAMS s >');
  expect(store.run('XPENDING s g')).toBe(':10000 1-0 10000-0 ann 10000');
  const pagesOf = pageCounter(store);
  const lines = [
    'XADD s MAXLEN 22000 * f v',
    'XADD s MINID ~ 50 * f v',
    'XRANGE s 7000 + COUNT 1',
    'XREVRANGE s 7000 - COUNT 1',
    'XREAD STREAMS s 22000',
    'XDEL s 15000',
    'XREADGROUP GROUP g bob COUNT 1 STREAMS s >',
    'XREADGROUP GROUP g bob STREAMS s 0',
    'XACK s g 5000',
    'XCLAIM s g bob 0 6000',
    'XAUTOCLAIM s g bob 0 7000 COUNT 1',
    'XPENDING s g',
    'XPENDING s g - + 10 bob',
    'XINFO STREAM s FULL',
    'XINFO GROUPS s',
    'XINFO CONSUMERS s g',
    'XGROUP DELCONSUMER s g bob',
  ];
  // The trees have more than 2,000 pages.
  for (const line of lines) expect(pagesOf(line), line).toBeLessThan(40);
});

test('a command that finds nothing to do writes nothing', () => {
  const store = new Store().fill(1);
  store.run('XGROUP CREATE s g 0', 'XREADGROUP GROUP g ann STREAMS s >');
  store.now += 10;
  const watch = store.keyspace.watch(words('s'));
  store.run(
    'XREADGROUP GROUP g ann BLOCK 0 STREAMS s >',
    'XREADGROUP GROUP g ann STREAMS s 1',
    'XAUTOCLAIM s g ann 11 0',
    'XCLAIM s g ann 11 1',
    'XACK s g 2',
    'XDEL s 2',
    'XTRIM s MAXLEN 1',
    'XGROUP CREATECONSUMER s g ann',
  );
  expect(watch.hasChanged).toBe(false);
  expect(store.run('XAUTOCLAIM s g bob 10 0')).toBe('0-0 1-0 f v');
  expect(watch.hasChanged).toBe(true);
});

test('XREADGROUP without COUNT delivers the whole backlog, as far as a reply holds it', () => {
  const store = new Store().fill(12_000);
  store.run('XGROUP CREATE s g 0', 'XREADGROUP GROUP g ann STREAMS s >');
  expect(store.run('XPENDING s g')).toBe(':12000 1-0 12000-0 ann 12000');
  const large = new Store().fill(7, 'v'.repeat(7_500_000));
  large.run('XGROUP CREATE s g 0');
  for (const pending of [':5', ':7']) {
    large.raw('XREADGROUP GROUP g ann STREAMS s >');
    expect(large.run('XPENDING s g').split(' ')[0]).toBe(pending);
  }
});

describe('a consumer that gets nothing', () => {
  const READ = 'XREADGROUP GROUP g ann BLOCK 0 STREAMS s >';

  test('exists, and is inactive but not idle', () => {
    const store = new Store();
    store.run('XGROUP CREATE s g 0 MKSTREAM', READ);
    expect(store.run('XINFO CONSUMERS s g')).toBe('name ann pending :0 idle :0 inactive :-1');
    store.fill(1).run(READ);
    store.now += 500;
    store.run(READ);
    store.now += 20;
    expect(store.run('XINFO CONSUMERS s g')).toBe('name ann pending :1 idle :20 inactive :520');
  });

  test('writes nothing when it is woken, so that waiters do not wake each other for ever', () => {
    const store = new Store();
    store.run('XGROUP CREATE s g 0 MKSTREAM', READ);
    store.now += 500;
    const watch = store.keyspace.watch(words('s'));
    const step = { commands: [words(READ)], isTransaction: false, isWoken: true, watches: [] };
    expect(plain(Buffer.from(store.keyspace.run(step, 2)))).toBe('*-1');
    expect(watch.hasChanged).toBe(false);
  });

  test.each([
    ['DEL s', /^-NOGROUP/],
    ['XGROUP DESTROY s g', /^-NOGROUP/],
    ['SET s text', /^-WRONGTYPE/],
  ])('gets the usual error when %s wakes it', (line, error) => {
    const store = new Store();
    store.run('XGROUP CREATE s g 0 MKSTREAM', READ, line);
    const step = { commands: [words(READ)], isTransaction: false, isWoken: true, watches: [] };
    expect(plain(Buffer.from(store.keyspace.run(step, 2)))).toMatch(error);
  });
});

test('no entry is idle for a negative time when the clock of a new leader is behind', () => {
  const store = new Store().fill(1);
  store.run('XGROUP CREATE s g 0', 'XREADGROUP GROUP g ann STREAMS s >');
  store.now -= 500;
  expect(store.run('XPENDING s g - + 1')).toBe('1-0 ann :0 :1');
  expect(store.run('XINFO CONSUMERS s g')).toBe('name ann pending :1 idle :0 inactive :0');
  expect(store.run('XCLAIM s g bob 0 1 JUSTID')).toBe('1-0');
});

test('a blocking read waits behind the entries that were there when it began', () => {
  const store = new Store().fill(3);
  const command = words('XREAD BLOCK 0 STREAMS s absent s $ $ 1');
  const { pin, timeoutMs } = KEY_COMMANDS.find(command[0]!)!.waits!(command)!;
  const pinned = pin!.words(pin!.commands.map((one) => store.raw(one.join(' '))));
  expect(pinned.join(' ')).toBe('XREAD BLOCK 0 STREAMS s absent s 3-0 0 1');
  expect(timeoutMs).toBe(Number.POSITIVE_INFINITY);
});
