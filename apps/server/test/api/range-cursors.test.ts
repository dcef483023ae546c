import { type Clock, concatBytes, DleError, SeededRandom, systemClock, toBytes } from '@dle/common';
import { temporaryFolder } from '@dle/common/test-support';
import { type KeyEntry, type RangeRequest, readRangeEntries } from '@dle/protocol';
import { LogStore } from '@dle/storage';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { Thresholds, thresholds } from '../../src/base/shared/thresholds.js';
import { queryOf } from '../../src/state/reads/range-requests.js';
import { Tally } from '../../src/state/records/tally.js';
import { RangeCursors, type UndoablePage } from '../../src/state/replica/range-cursors.js';

let directory: string;
let store: LogStore;
let cursors: RangeCursors;
let now: number;
/** The only timer that is waiting. */
let timer: (() => void) | undefined;

const clock: Clock = {
  now: () => now,
  setTimer(callback) {
    timer = callback;
    return () => {
      timer = undefined;
    };
  },
  defer: systemClock.defer,
};

type Caller = Parameters<RangeCursors['first']>[2];

const connected: Caller = { closedReason: undefined };
const disconnected: Caller = {
  closedReason: new DleError('DLE_CONNECTION_LOST', 'it is gone'),
};
const lost = expect.objectContaining({ code: 'DLE_CURSOR_LOST' });

const DUMP: RangeRequest = {
  op: 'dump',
  range: { gte: toBytes(''), lt: undefined },
  cursor: undefined,
  maxBytes: 1,
  limit: undefined,
  reverse: false,
  keysOnly: false,
  level: 'stale',
};

async function dump(maxBytes: number, caller = connected): Promise<UndoablePage> {
  return cursors.first(queryOf(DUMP, new Tally()), maxBytes, caller);
}

async function range(query: Partial<RangeRequest>, maxBytes = 100): Promise<UndoablePage> {
  const request: RangeRequest = { ...DUMP, ...query, op: 'range' };
  return cursors.first(queryOf(request, new Tally()), maxBytes, connected);
}

function entriesOf({ read: { index, entries } }: UndoablePage): KeyEntry[] {
  return readRangeEntries({ index, entries: concatBytes(entries) });
}

beforeEach(async () => {
  directory = temporaryFolder(onTestFinished);
  store = await LogStore.open(directory);
  now = 0;
  cursors = new RangeCursors({ store, clock, random: new SeededRandom(1) });
});

afterEach(async () => {
  cursors.closeAll();
  await store.close();
});

it('fills pages up to the requested size, or with one larger record, and skips nothing', async () => {
  const lengths = [0, 10, 900, 5_000, 20, 200_000, 30, 999, 70_000, 0];
  const last = lengths.length - 1;
  for (const [i, length] of [...lengths].reverse().entries()) {
    await store.put(`k${last - i}`, 'x'.repeat(length));
  }
  const maxBytes = 1_000;
  // Pages are in key order, whatever the order in which the keys were stored.
  const seen: [string, number][] = [];
  let page = await dump(maxBytes);
  for (;;) {
    const found = entriesOf(page);
    expect(concatBytes(page.read.entries).length <= maxBytes || found.length === 1).toBe(true);
    for (const { key, value } of found) seen.push([String(key), value!.length]);
    if (page.cursor === undefined) break;
    page = await cursors.next(page.cursor, maxBytes, connected);
  }
  expect(seen).toEqual(lengths.map((length, i) => [`k${i}`, length]));
});

it('refuses to return a page twice, and any page of a released dump', async () => {
  await Promise.all([1, 2, 3].map((i) => store.put(`k${i}`, 'x'.repeat(100))));
  const { cursor } = await dump(100);
  const second = await cursors.next(cursor!, 100, connected);
  await expect(cursors.next(cursor!, 100, connected)).rejects.toThrow(lost);
  cursors.release(second.cursor!);
  await expect(cursors.next(second.cursor!, 100, connected)).rejects.toThrow(lost);
});

/** Starts dumps with several pages. Returns their cursors. */
async function begin(count: number): Promise<string[]> {
  await Promise.all([1, 2, 3, 4, 5].map((i) => store.put(`k${i}`, 'x'.repeat(100))));
  return Promise.all(Array.from({ length: count }, async () => (await dump(100)).cursor!));
}

/** Reads the next page of each dump. Returns the new cursors. */
function goOn(reading: readonly string[]): Promise<string[]> {
  return Promise.all(
    reading.map(async (cursor) => (await cursors.next(cursor, 100, connected)).cursor!),
  );
}

it('ends the dump that was idle for longest when a new one needs its place', async () => {
  const [first, ...others] = await begin(64);
  now += 3_000;
  const next = await goOn(others);
  await expect(dump(100)).rejects.toThrow(
    expect.objectContaining({ code: 'DLE_OVERLOADED', retryable: true }),
  );
  now += 2_000;
  await dump(100);
  await expect(cursors.next(first!, 100, connected)).rejects.toThrow(lost);
  await goOn(next);
});

it('lets slow readers continue while other dumps start', async () => {
  let reading = await begin(64);
  now += 4_000;
  reading = await goOn(reading);
  now += 10_000;
  await expect(dump(100)).rejects.toThrow(expect.objectContaining({ code: 'DLE_OVERLOADED' }));
  await goOn(reading);
});

it('ends a dump of a disconnected client at once when a new one needs its place', async () => {
  const [cursor] = await begin(63);
  const left = (await cursors.next(cursor!, 100, disconnected)).cursor!;
  await dump(100);
  await dump(100);
  await expect(cursors.next(left, 100, connected)).rejects.toThrow(lost);
});

it('ends idle dumps, and those of disconnected clients sooner', async () => {
  const [first, second] = await begin(2);
  const left = (await cursors.next(first!, 100, disconnected)).cursor!;
  now += 5_000;
  timer!();
  await expect(cursors.next(left, 100, connected)).rejects.toThrow(lost);
  const kept = (await cursors.next(second!, 100, connected)).cursor!;
  now += 60_000;
  timer!();
  await expect(cursors.next(kept, 100, connected)).rejects.toThrow(lost);
  await expect(dump(100, disconnected)).rejects.toThrow(disconnected.closedReason);
});

it('ends no dump while one of its pages is being read', async () => {
  const [cursor] = await begin(1);
  const next = cursors.next(cursor!, 100, connected);
  now += 60_000;
  timer!();
  await goOn([(await next).cursor!]);
});

it('returns a page again if it could not be sent, even the last one', async () => {
  const [cursor] = await begin(1);
  const page = await cursors.next(cursor!, 100, connected);
  page.undo();
  let again = await cursors.next(cursor!, 100, connected);
  expect(again).toMatchObject({ cursor: page.cursor, read: page.read });
  while (again.cursor !== undefined) {
    const before = again.cursor;
    (await cursors.next(before, 100, connected)).undo();
    again = await cursors.next(before, 100, connected);
  }
  expect(entriesOf(again)).toHaveLength(1);
});

it('reads no further page while large pages wait to be sent again, and loses none', async () => {
  thresholds.unansweredBytes = 15_000;
  onTestFinished(() => void Object.assign(thresholds, new Thresholds()));
  for (const key of ['a', 'b', 'c']) await store.put(key, Buffer.alloc(10_000, key));
  const [one, two, three] = [await dump(1), await dump(1), await dump(1)];
  for (const { cursor } of [one, two]) (await cursors.next(cursor!, 1, connected)).undo();
  const refused = cursors.next(three.cursor!, 1, connected);
  await expect(refused).rejects.toMatchObject({ code: 'DLE_OVERLOADED', effect: 'none' });
  for (const { cursor } of [one, three, two]) {
    const page = await cursors.next(cursor!, 1, connected);
    expect(entriesOf(page).map(({ key }) => String(key))).toEqual(['b']);
  }
});

it('ends a dump if its first page could not be sent', async () => {
  await begin(63);
  for (let tries = 0; tries < 3; tries++) (await dump(100)).undo();
  await dump(100);
});

describe('a range', () => {
  async function all(query: Partial<RangeRequest>, maxBytes = 40): Promise<unknown[]> {
    const found: unknown[] = [];
    let page = await range(query, maxBytes);
    for (;;) {
      for (const { key, value, revision } of entriesOf(page)) {
        found.push([Buffer.from(key).toString('latin1'), value && String(value), revision]);
      }
      if (page.cursor === undefined) return found;
      page = await cursors.next(page.cursor, maxBytes, connected);
    }
  }

  it('of one page needs no cursor', async () => {
    await begin(64);
    for (let count = 0; count < 100; count++)
      expect((await range({}, 1_000)).cursor).toBe(undefined);
    await expect(range({})).rejects.toThrow(expect.objectContaining({ code: 'DLE_OVERLOADED' }));
  });

  it('that ends exactly at its limit or at the end of a page needs no further page', async () => {
    for (const key of ['a', 'b', 'c']) await store.put(key, 'x');
    expect((await range({ limit: 2 }, 32)).cursor).toBe(undefined);
    expect((await range({}, 48)).cursor).toBe(undefined);
    expect(await range({ limit: 0 })).toMatchObject({ read: { entries: [] } });
  });

  it('skips the keys of the cluster itself and continues after them', async () => {
    const system = Array.from({ length: 600 }, (_, i) => `\xffdle${i}`);
    const own = ['a', '\xff', '\xffdld\xff', '\xffdlf', '\xff\xff'];
    for (const key of [...own, '\xffdle', ...system])
      await store.put(Buffer.from(key, 'latin1'), 'x');
    const shown = own.map((key, place) => [key, 'x', place + 1]);
    expect(await all({})).toEqual(shown);
    expect(await all({ reverse: true })).toEqual([...shown].reverse());
    const keys = shown.map(([key, , revision]) => [key, undefined, revision]);
    expect(await all({ keysOnly: true })).toEqual(keys);
    expect(await all({ limit: 4, reverse: true })).toEqual([...shown].reverse().slice(0, 4));
    const inside = {
      gte: Buffer.from('\xffdle3', 'latin1'),
      lt: Buffer.from('\xffdle5', 'latin1'),
    };
    expect(await all({ range: inside })).toEqual([]);
    expect(await all({ range: inside, reverse: true })).toEqual([]);
    const dumped = entriesOf(await dump(1_000));
    expect(dumped.map(({ key }) => Buffer.from(key).toString('latin1'))).toEqual(own);
  });

  it('keeps no large values in memory for a slow client, and skips none', async () => {
    for (let i = 0; i < 9; i++) await store.put(`k${i}`, String(i).repeat(40_000));
    const found = await all({}, 100_000);
    expect(found.map((entry) => (entry as string[])[1]![0])).toEqual([...'012345678']);
    expect(await all({ reverse: true }, 100_000)).toEqual([...found].reverse());
  });

  it('is read in turn with others, and all of them finish', async () => {
    for (let i = 0; i < 300; i++) await store.put(`k${i}`, 'x'.repeat(100));
    const pages = await Promise.all(Array.from({ length: 200 }, () => range({}, 100_000)));
    for (const page of pages) {
      expect(entriesOf(page)).toHaveLength(300);
      expect(page.cursor).toBe(undefined);
    }
    const waiting = Array.from({ length: 40 }, () => range({}, 100_000));
    cursors.closeAll();
    for (const result of await Promise.allSettled(waiting)) {
      if (result.status === 'rejected') expect(result.reason).toMatchObject({ code: 'DLE_CLOSED' });
    }
  });
});
