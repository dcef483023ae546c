// @module-tag long
import { execFileSync } from 'node:child_process';
import { chmodSync, readdirSync, readFileSync, statfsSync, truncateSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import os, { tmpdir } from 'node:os';
import { join } from 'node:path';
import { threadPool } from '@dle/common/internal';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { LogStore, nativeStatus } from '../../src/index.js';
import { EntryBatchBuilder, NOT_IN_MEMORY } from '../../src/internal.js';
import { KeyReader } from '../../src/keyspace/key-reader.js';
import type { Lookup } from '../../src/native/lookup.js';

const MIB = 1024 * 1024;
const KEYS = 400;
const TMPFS = 0x1021994;
const DISK = process.env.DLE_TEST_DISK ?? tmpdir();
const OPTIONS = {
  segmentSize: MIB,
  replicated: true,
  compaction: { automatic: false },
  scrub: { automatic: false },
};

const canDrop =
  nativeStatus().loaded && process.platform === 'linux' && statfsSync(DISK).type !== TMPFS;

const numbers = Array.from({ length: KEYS }, (_, at) => at);
/** Neighbours in the order of keys are far apart in the log. */
const keyOf = (n: number): Buffer => Buffer.from(`${(n * 37) % KEYS}`.padStart(4, '0'));
const valueFor = (n: number): Buffer => Buffer.alloc(n % 100 === 50 ? 300_000 : 20_000, `${n} `);
/** The keys of the active segment stay in the page cache, because the start reads it. */
const COLD = numbers.slice(0, 300);

let directory: string;
let store: LogStore;

function append(values: readonly (readonly [number, Buffer])[]): number {
  for (const [n, value] of values) {
    const builder = new EntryBatchBuilder(store.log.lastIndex + 1, 1);
    builder.put(keyOf(n), value);
    builder.endEntry();
    store.log.append(builder.finish(), { durable: true });
  }
  return store.log.lastIndex;
}

function segments(end: string = '.segment'): string[] {
  const names = readdirSync(directory).filter((name) => name.endsWith(end));
  return names.sort().map((name) => join(directory, name));
}

function dropCaches(paths: readonly string[] = segments()): void {
  // A shell starts programs much faster than this large process does.
  const script = 'for path; do dd "if=$path" iflag=nocache count=0 status=none; done';
  execFileSync('sh', ['-ec', script, 'sh', ...paths]);
}

/** Returns how often this thread has waited for the disk in a memory map. */
function majorFaults(): number {
  return Number(readFileSync('/proc/thread-self/stat', 'utf8').split(') ')[1]!.split(' ')[9]);
}

describe.runIf(canDrop).each([
  ['fits into memory', 1_024 * MIB],
  ['is larger than memory', 4 * MIB],
])('a store with an empty page cache that %s (needs a C compiler and Linux)', (_, memoryBytes) => {
  let waits: number;
  let lookup: Lookup;

  beforeEach(async () => {
    vi.spyOn(os, 'totalmem').mockReturnValue(memoryBytes);
    directory = await mkdtemp(join(DISK, 'dle-cold-'));
    store = await LogStore.open(directory, OPTIONS);
    store.apply(append(numbers.map((n) => [n, valueFor(n)])));
    await store.setFloor({ index: KEYS, term: 1, state: new Uint8Array(0) });
    await store.close();
    store = await LogStore.open(directory, OPTIONS);
    store.apply(KEYS);
    const native = vi.spyOn(KeyReader.prototype, 'usableNative');
    store.has('missing');
    lookup = native.mock.results.at(-1)!.value.lookup;
    await store.keys().all();
    dropCaches();
    waits = 0;
    store.cold.onWait = () => waits++;
  });

  afterEach(async () => {
    vi.restoreAllMocks();
    await store.close();
    await rm(directory, { recursive: true });
  });

  it('refuses each kind of synchronous read until the whole record is loaded', async () => {
    const { cold } = store;
    const reads = [
      (key: Buffer) => store.getSync(key),
      (key: Buffer) => store.getView(key),
      (key: Buffer) => store.getEntry(key)?.value,
      (key: Buffer) => store.getManyEntries([key])[0]?.value,
    ];
    cold.refuses = true;
    for (const [at, read] of reads.entries()) {
      for (const n of [at * 20 + 5, at < 3 ? at * 100 + 50 : 270]) {
        expect(() => read(keyOf(n))).toThrow(NOT_IN_MEMORY);
        // The segment is mapped now.
        expect(() => read(keyOf(n))).toThrow(NOT_IN_MEMORY);
        await cold.load(cold.takeMissing());
        expect(valueFor(n).equals(read(keyOf(n))!)).toBe(true);
      }
    }
    cold.refuses = false;
    expect([valueFor(190).equals(store.getSync(keyOf(190))!), waits]).toEqual([true, 1]);
  });

  it.runIf(process.getuid?.() === 0)(
    'finds the cold records in files of another user (needs root)',
    async () => {
      const { cold } = store;
      for (const path of [directory, ...segments()]) chmodSync(path, 0o755);
      process.seteuid!(65_534);
      try {
        // A probe starts a read, which a fast disk can finish before the probe returns.
        const found = COLD.filter((n) => cold.expect(keyOf(n), true));
        expect(found).not.toEqual([]);
        await cold.load(cold.takeMissing());
        expect(found.filter((n) => cold.isCold(keyOf(n), true))).toEqual([]);
      } finally {
        process.seteuid!(0);
      }
    },
  );

  it('takes one thread of the pool while host names are looked up', async () => {
    const { cold } = store;
    const load = vi.spyOn(lookup, 'load');
    for (const n of COLD) cold.expect(keyOf(n), true);
    threadPool.lookups++;
    const loaded = cold.load(cold.takeMissing());
    const atOnce = load.mock.calls.length;
    await loaded;
    threadPool.lookups--;
    expect(atOnce).toBe(1);
    expect(COLD.filter((n) => cold.isCold(keyOf(n), true))).toEqual([]);
  });

  it('loads only the beginning of a record that an entry replaces', async () => {
    const { cold, log } = store;
    const changed = [50, 10, 250];
    const last = append([[KEYS, Buffer.alloc(0)], ...changed.map((n) => [n, keyOf(n)] as const)]);
    store.getSync(keyOf(KEYS));
    const ready = cold.readyUpTo(log.entries, KEYS, last);
    expect(ready.index).toBe(KEYS + 1);
    await ready.loaded;
    expect(cold.readyUpTo(log.entries, KEYS, last)).toEqual({ index: last });
    expect([cold.isCold(keyOf(50), false), cold.isCold(keyOf(50), true)]).toEqual([false, true]);
  });

  it('finds the first cold record of a large batch, long after the last cold read', async () => {
    const { cold, log } = store;
    const [warm, changed] = [numbers.slice(0, 67).fill(KEYS - 1), COLD.slice(1, 17)];
    store.getSync(keyOf(KEYS - 1));
    const last = append([...warm, ...changed].map((n) => [n, Buffer.alloc(200)]));
    vi.spyOn(cold, 'isLikely', 'get').mockReturnValue(false);
    const ready = cold.readyUpTo(log.entries, KEYS, last);
    expect(ready.index).toBe(KEYS + warm.length);
    await ready.loaded;
    expect(changed.filter((n) => cold.isCold(keyOf(n), false))).toEqual([]);
  });

  it('loads entries that have left the memory before they are read or applied', async () => {
    append(numbers.map((n) => [KEYS + n, valueFor(n)]));
    await store.close();
    store = await LogStore.open(directory, { ...OPTIONS, tailCacheBytes: 0 });
    const { entries } = store.log;
    dropCaches();
    const loaded = store.cold.loadEntries(entries, KEYS + 200, KEYS + 300);
    const ready = store.cold.readyUpTo(entries, KEYS, KEYS + 100);
    expect([loaded !== undefined, ready.index]).toEqual([true, KEYS]);
    await Promise.all([loaded, ready.loaded]);
    expect(store.cold.loadEntries(entries, KEYS + 200, KEYS + 300)).toBeUndefined();
    expect(store.cold.loadEntries(entries, KEYS + 1, KEYS + 100)).toBeUndefined();
  });

  it('appends small entries without reading the zeros that they replace', async () => {
    const readBytes = (): number =>
      Number(/read_bytes: (\d+)/.exec(readFileSync('/proc/thread-self/io', 'utf8'))![1]);
    const write = async (count: number): Promise<void> => {
      for (const n of numbers.slice(0, count)) {
        append([[n, Buffer.alloc(1_500, n)]]);
        await store.flush();
      }
    };
    await write(1);
    dropCaches();
    const before = readBytes();
    await write(60);
    // The first write continues in a block that has data.
    expect(readBytes() - before).toBeLessThan(40_000);
    await store.close();
    store = await LogStore.open(directory, OPTIONS);
    store.apply(KEYS + 61);
    expect(Buffer.alloc(1_500, 59).equals(store.getSync(keyOf(59))!)).toBe(true);
  });

  it.each<[string, () => Promise<(Uint8Array | undefined)[]>]>([
    ['get', () => Promise.all(COLD.map((n) => store.get(keyOf(n))))],
    ['getMany', () => store.getMany(COLD.map(keyOf))],
    [
      'an iterator',
      async () => {
        const all = new Map((await store.iterator().all()).map(([key, one]) => [`${key}`, one]));
        return COLD.map((n) => all.get(`${keyOf(n)}`));
      },
    ],
  ])('%s lets other threads wait for the disk', async (_name, read) => {
    const before = majorFaults();
    const values = await read();
    // The system may also read some pages of the program.
    expect(majorFaults() - before).toBeLessThan(20);
    expect(store.cold.loadedRecords).toBeGreaterThan(COLD.length / 4);
    expect(COLD.filter((n, at) => !valueFor(n).equals(values[at]!))).toEqual([]);
  });

  it('a small load does not wait for the end of a large one', async () => {
    // Batches end in any order, so the disk holds back all but the first three.
    const { load } = lookup;
    const held = Promise.withResolvers<void>();
    let batches = 0;
    lookup.load = async (...batch) => {
      if (++batches > 3) await held.promise;
      return load.apply(lookup, batch);
    };
    const large = store.getMany(COLD.slice(0, 280).map(keyOf));
    try {
      const small = vi.fn();
      void store.get(keyOf(295)).then(small);
      await vi.waitFor(() => expect(small).toHaveBeenCalled(), 20_000);
      expect(valueFor(295).equals(small.mock.calls[0]![0])).toBe(true);
      expect(store.cold.loadedRecords).toBeLessThanOrEqual(3 * 32);
    } finally {
      held.resolve();
    }
    await large;
  });

  it('reports a file that was cut short, and the process goes on', async () => {
    store.cold.isCold(keyOf(20), true);
    truncateSync(segments()[0]!, 4_096);
    await expect(store.get(keyOf(20))).rejects.toMatchObject({ code: 'DLE_CORRUPT' });
  });

  it('closes while records are being loaded', async () => {
    const reads = Promise.allSettled(COLD.map((n) => store.get(keyOf(n))));
    await store.close();
    const errors = (await reads).flatMap((read) => ('reason' in read ? read.reason.code : []));
    expect(errors.filter((code) => code !== 'DLE_CLOSED')).toEqual([]);
  });
});

describe.runIf(canDrop)(
  'a cached record with a cold dictionary (needs a C compiler and Linux)',
  () => {
    const RECORDS = 60_000;
    const key = Buffer.from(`${RECORDS - 1}`);
    const order = (n: number): string => `{"order":${n},"state":"paid","street":"Station Road"}`;

    beforeEach(async () => {
      directory = await mkdtemp(join(DISK, 'dle-cold-'));
      const options = { compaction: OPTIONS.compaction, scrub: OPTIONS.scrub };
      store = await LogStore.open(directory, options);
      const put = (n: number) => store.put(`${n}`.padStart(5, '0'), order(n));
      await Promise.all(Array.from({ length: RECORDS }, (_, n) => put(n)));
      await store.compact();
      await store.close();
      store = await LogStore.open(directory, options);
      await store.keys().all();
      const path = segments('.sorted').at(-1)!;
      dropCaches([path]);
      execFileSync('tail', ['-c', '20000', path]);
    });

    afterEach(async () => {
      await store.close();
      await rm(directory, { recursive: true });
    });

    it.each<[string, () => unknown]>([
      ['getSync', () => store.getSync(key)],
      ['getManyEntries', () => store.getManyEntries([key])[0]?.value],
    ])('is refused by %s until both are loaded', async (_, read) => {
      const { cold } = store;
      cold.turnOn();
      cold.refuses = true;
      expect(cold.isCold(key, false)).toBe(false);
      expect(read).toThrow(NOT_IN_MEMORY);
      await cold.load(cold.takeMissing());
      expect(String(read())).toBe(order(RECORDS - 1));
    });

    it.each<[string, () => Promise<unknown>]>([
      ['get', () => store.get(key)],
      ['a range', () => store.values({ gte: key }).all()],
    ])('is loaded for %s in another thread', async (_, read) => {
      expect(String(await read())).toBe(order(RECORDS - 1));
      expect(store.cold.loadedRecords).toBe(1);
    });
  },
);
