import { createHash } from 'node:crypto';
import { equalBytes, isDleError, SeededRandom, toBytes } from '@dle/common';
import { ManualClock } from '@dle/common/testing';
import { LogStore, type LogStoreOptions } from '@dle/storage';
import { EntryBatchBuilder } from '@dle/storage/internal';
import { MemVfs } from '@dle/storage/testing';

const KIB = 1024;
const BLOCK = 4 * KIB;
const MANUAL = { automatic: false, bytesPerSecond: 0 };

const keyOf = (n: number): string => `key ${`${n}`.padStart(6, '0')}`;
const noise = (name: string, outputLength: number): Buffer =>
  createHash('shake128', { outputLength }).update(name).digest();
const numbers = (length: number): number[] => Array.from({ length }, (_, n) => n);

function check(holds: boolean, violation: string): void {
  if (!holds) throw new Error(violation);
}

/** One store on a disk of its own. Its clock stands still, so no timer starts a job. */
class StoreRun {
  readonly random: SeededRandom;
  readonly vfs: MemVfs;
  readonly #clock = new ManualClock();
  readonly #seed: number;

  constructor(seed: number) {
    this.#seed = seed;
    this.random = new SeededRandom(seed);
    this.vfs = new MemVfs({ random: this.random, clock: this.#clock });
  }

  open(options: LogStoreOptions): Promise<LogStore> {
    const parts = { vfs: this.vfs, random: this.random, clock: this.#clock };
    return LogStore.open('/store', { compaction: MANUAL, ...options }, parts);
  }

  get tables(): string[] {
    return this.vfs.paths.filter((path) => path.endsWith('.sorted'));
  }

  /** Only a dictionary with another row of its table makes a row smaller. */
  row(table: number, n: number): string {
    return `${n} ${noise(`${this.#seed} ${table}`, 150).toString('hex')}`;
  }

  /** Returns a compacted store with `count` rows. */
  async fill(count: number, perTable: number, options: LogStoreOptions): Promise<LogStore> {
    const store = await this.open(options);
    const put = (n: number) => store.put(keyOf(n), this.row(Math.floor(n / perTable), n));
    await Promise.all(numbers(count).map(put));
    await store.compact();
    return store;
  }

  /** Replaces a file by a copy with one block of zeros. */
  async zero(path: string, content: Uint8Array, at: number): Promise<void> {
    await this.vfs.unlink(path);
    const file = this.vfs.createSync(path);
    file.writeSync([Uint8Array.from(content).fill(0, at, at + BLOCK)], 0);
    await file.close();
  }
}

function unreadable(store: LogStore, count: number): number[] {
  return numbers(count).filter((n) => {
    try {
      return store.getSync(keyOf(n)) === undefined;
    } catch (thrown) {
      return isDleError(thrown, 'DLE_CORRUPT');
    }
  });
}

/** The store of a node runs out of space in a job, during which its floor rises. */
async function runOutOfSpace(run: StoreRun): Promise<void> {
  const count = 9_000;
  const options = { replicated: true, segmentSize: 64 * KIB };
  const floorAt = (index: number) => ({ index, term: 1, state: new Uint8Array() });
  let compresses = false;
  const store = await run.open({ ...options, compression: (() => compresses) as never });
  const builder = new EntryBatchBuilder(1, 1);
  for (const n of numbers(count)) {
    builder.put(toBytes(keyOf(n)), noise(`${n}`, 40));
    builder.endEntry();
  }
  store.log.append(builder.finish());
  store.log.setCommit(count);
  await store.flush();
  store.apply(count);
  await store.setFloor(floorAt(count - 1));
  await store.compact();
  await store.verify();
  const [tables, { liveBytes }] = [run.tables.join(), store.stats()];
  run.vfs.capacityBytes = run.vfs.usedBytes + 500 * KIB;
  compresses = true;
  let raised: Promise<void> | undefined;
  const onProgress = ({ doneBytes }: { readonly doneBytes: number }): void => {
    if (doneBytes > liveBytes / 3) raised ??= store.setFloor(floorAt(count));
  };
  const failure = await store.compact({ onProgress }).catch((thrown: unknown) => thrown);
  await raised;
  check(isDleError(failure, 'DLE_DISK_FULL'), `a job without space ends with ${failure}`);
  check(run.tables.join() === tables, 'a job without space has left its outputs');
  check(store.stats().liveBytes === liveBytes, 'a job without space has changed the live bytes');
  await store.close();
  await using again = await run.open(options);
  check(unreadable(again, count).length === 0, 'a job without space has lost keys');
}

/** A node is killed again and again. Then a write is torn, and another file fills the disk. */
async function exitSuddenly(run: StoreRun): Promise<void> {
  const { vfs } = run;
  const restart = async (): Promise<LogStore> => {
    vfs.kill();
    vfs.restart();
    const store = await run.open({ replicated: true });
    await store.flush();
    return store;
  };
  const remove = async (store: LogStore): Promise<void> => {
    const builder = new EntryBatchBuilder(store.log.lastIndex + 1, 1);
    builder.delete(toBytes('key'));
    builder.endEntry();
    store.reserve(KIB, 'vital');
    await store.log.whenFlushed(store.log.append(builder.finish()));
  };
  for (let exits = 0; exits < 5; exits++) await remove(await restart());
  const [segment, other] = vfs.paths.filter((path) => path.endsWith('.segment'));
  check(other === undefined, 'a kill has left a segment behind');
  const end = vfs.contentOf(segment!).findLastIndex((byte) => byte !== 0);
  vfs.flipBit(segment!, end + 16, 0);
  const torn = vfs.contentOf(segment!);
  vfs.capacityBytes = vfs.usedBytes;
  await using store = await restart();
  await remove(store);
  check(equalBytes(vfs.contentOf(segment!), torn), 'the log has written over a torn write');
}

async function changeTables(run: StoreRun): Promise<void> {
  await using store = await run.fill(6_000, 1_400, { segmentSize: 512 * KIB });
  const { bytes, uncompressedBytes } = store.stats().compression!;
  check(bytes < uncompressedBytes / 4, `${uncompressedBytes} bytes of rows still take ${bytes}`);
}

/** Zeroes the blocks with the dictionary, and then one with records, which are written again. */
async function damageBlocks(run: StoreRun): Promise<void> {
  const count = 300;
  await (await run.fill(count, count, {})).close();
  const path = run.tables[0]!;
  const content = Uint8Array.from(run.vfs.contentOf(path));
  for (const at of [0, BLOCK, 2 * BLOCK]) {
    await run.zero(path, content, at);
    await using reader = await run.open({ readOnly: true });
    const { length } = unreadable(reader, count);
    check(length <= BLOCK / 32, `the block at ${at} has cost ${length} records`);
  }
  await using store = await run.open({});
  await store.compact().catch(() => undefined);
  for (const n of unreadable(store, count)) await store.put(keyOf(n), 'again');
  await store.compact();
  check((await store.verify()).damage.length === 0, 'compact() has left overwritten damage');
}

/** Zeroes the block in which the two copies of a dictionary meet. Rows need both its ends. */
async function damageBothCopies(run: StoreRun): Promise<void> {
  const count = 2_000;
  const store = await run.open({});
  const put = (n: number) => store.put(keyOf(n), run.row(1 + (n >> 8), n) + run.row(0, n));
  await Promise.all(numbers(count).map(put));
  await store.compact();
  await store.close();
  const path = run.tables[0]!;
  const content = Buffer.from(run.vfs.contentOf(path));
  // The first copy begins at byte 74, and has its length at byte 66.
  await run.zero(path, content, 74 + content.readUint16LE(66) - BLOCK / 2);
  await using reader = await run.open({ readOnly: true });
  const { length } = unreadable(reader, count);
  check(length === 0, `a block of the dictionary has cost ${length} records`);
}

async function purge(run: StoreRun): Promise<void> {
  const options = { segmentSize: 64 * KIB, compaction: { bytesPerSecond: 0 } };
  const first = await run.open(options);
  for (const n of numbers(100)) await first.put(keyOf(n), noise(`${n}`, 10 * KIB));
  await first.compact();
  await first.close();
  const second = await run.open(options);
  await Promise.all(numbers(100).map((n) => n % 4 > 0 && second.del(keyOf(n))));
  await second.close();
  const { bytes, liveBytes } = second.stats();
  check(bytes < 2 * liveBytes, `close has left ${bytes} bytes, of which ${liveBytes} are live`);
}

/** Records beyond the limits of a node reach a table. */
async function exceedNodeLimits(run: StoreRun): Promise<void> {
  await using store = await run.open({});
  const keys = [toBytes('a'), toBytes('b'.repeat(9 * KIB)), toBytes('c')];
  await store.put(keys[1]!, 'long');
  await store.put(keys[0]!, 'short');
  await store.put(keys[2]!, new Uint8Array(17 * KIB * KIB));
  await store.compact();
  const lengths = keys.map((key) => store.getSync(key)?.length).join();
  check(lengths === `5,4,${17 * KIB * KIB}`, `large records have the lengths ${lengths}`);
}

/** The workload `store`: one store meets a lack of space, bad blocks and large records. */
export async function runStore(seed: number): Promise<void> {
  for (const part of [
    exitSuddenly,
    runOutOfSpace,
    changeTables,
    damageBlocks,
    damageBothCopies,
    purge,
    exceedNodeLimits,
  ]) {
    await part(new StoreRun(seed));
  }
}
