import { dirname } from 'node:path';
import { crc32 } from 'node:zlib';
import { beforeEach, describe, expect, it } from 'vitest';
import { LogStore, type LogStoreOptions } from '../../src/index.js';
import { LEAST_SAVED } from '../../src/shared/limits.js';
import { IndexComparison } from '../../src/test-support/index-comparison.js';
import { batchOf, DIRECTORY, Machine } from '../support/logs.js';
import { compareIndexes, openStore, textOf } from '../support/stores.js';

const FILE = `${DIRECTORY}/key-index`;
const VALUE = 'v'.repeat(100);
type Files = Map<string, Uint8Array>;

beforeEach(() => IndexComparison.saveAlways());

async function use(
  machine: Machine,
  work: (store: LogStore) => unknown = () => {},
  options?: LogStoreOptions,
): Promise<Machine> {
  const store = await openStore(machine, { compaction: { automatic: false }, ...options });
  await work(store);
  await store.close();
  return machine;
}

async function fill(store: LogStore, prefix = 'a', count = 70): Promise<void> {
  for (let key = 0; key < count; key++) await store.put(`${prefix}${key}`, VALUE);
}

const filled = () => use(new Machine(), fill);
/** Also rejects if the store opens differently without the file. */
const isLoaded = ({ vfs }: Machine) => compareIndexes(vfs, DIRECTORY);

function filesOf({ vfs }: Machine): Files {
  const paths = vfs.paths.filter((path) => dirname(path) === DIRECTORY).sort();
  return new Map(paths.map((path) => [path, vfs.contentOf(path)]));
}

function machineWith(...layers: Iterable<readonly [string, Uint8Array]>[]): Machine {
  const machine = new Machine();
  for (const [path, bytes] of new Map(layers.flatMap((layer) => [...layer]))) {
    machine.vfs.createSync(path).writeSync([bytes], 0);
  }
  return machine;
}

describe('the index file', () => {
  it('is saved only by a store with enough keys', async () => {
    LEAST_SAVED.keys = 71;
    const machine = await filled();
    expect(machine.vfs.exists(FILE)).toBe(false);
    await use(machine, (store) => store.put('one more', ''));
    expect(await isLoaded(machine)).toBe(true);
  });

  it('has the layout in FORMAT.md', async () => {
    const bytes = Buffer.from((await filled()).vfs.contentOf(FILE));
    const pages = 64 + bytes.readUInt32LE(20);
    const parts = [bytes.subarray(64, pages), bytes.subarray(pages), bytes.subarray(0, 60)];
    expect(bytes.toString('latin1', 0, 12)).toBe('DLEINDX\n\x01\0\x40\0');
    expect([24, 28, 60].map((at) => bytes.readUInt32LE(at))).toEqual(
      parts.map((part) => crc32(part)),
    );
    expect(parts[1]).toHaveLength(65_984);
    expect(JSON.parse(`${parts[0]}`)).toMatchObject({
      applied: 70,
      lowestIndex: 0,
      layout: 'LE',
      shape: { size: 70, depths: [0], pageTable: [0, 0] },
    });
  });

  it('stays as it is after a few writes, and is saved again after many', async () => {
    const options = { segmentSize: 64 * 1024 };
    const machine = await use(new Machine(), (store) => fill(store, 'a', 350), options);
    const saved = machine.vfs.contentOf(FILE);
    await use(machine, (store) => store.put('a1', 'new'), options);
    await use(machine, (store) => store.del('a2'), options);
    expect(machine.vfs.contentOf(FILE)).toEqual(saved);
    expect(await isLoaded(machine)).toBe(true);
    await use(machine, (store) => fill(store, 'b'), options);
    expect(machine.vfs.contentOf(FILE)).not.toEqual(saved);
    expect(await isLoaded(machine)).toBe(true);
  });

  it('is not loaded if it is damaged or cut short, and is then replaced', {
    tags: 'long',
  }, async () => {
    const files = filesOf(await filled());
    const whole = files.get(FILE)!;
    for (const at of [0, 8, 12, 20, 63, 64, 76, 300, 5_000, whole.length - 1]) {
      for (const bytes of [whole.subarray(0, at), whole.with(at, whole[at]! ^ 1)]) {
        const machine = machineWith(files, [[FILE, bytes]]);
        expect(await isLoaded(machine)).toBe(false);
        expect(await isLoaded(await use(machine))).toBe(true);
      }
    }
  });

  it('hides no damage, lost end or loss of another file', { tags: 'long' }, async () => {
    const compacted = await use(await filled(), (store) => store.compact());
    const files = filesOf(await use(compacted, (store) => fill(store, 'a', 50)));
    for (const [path, whole] of files) {
      const flipped = [20, 200].map((at) => whole.map((byte, place) => byte ^ +(place === at)));
      for (const bytes of [undefined, whole.subarray(0, 300), ...flipped]) {
        const machine = machineWith(files);
        machine.vfs.damage(path, bytes);
        await isLoaded(machine);
      }
    }
  });

  it.each<[string, (store: LogStore, side: number) => Promise<unknown>]>([
    ['the last key', (store, side) => store.put(`b${side}`, '')],
    ['the kind of a record', (store, side) => (side ? store.del('a1') : store.put('a1', ''))],
    ['the end of a key', (store, side) => (side ? store.put('a1', '1') : store.put('a', '11'))],
    ['a sealed segment', (store, side) => store.del(`a${side}`).then(() => fill(store, 'c'))],
    ['a sorted table', (store, side) => store.del(`a${side}`).then(() => store.compact())],
  ])('is not loaded by a copy that differs only in %s', async (_, diverge) => {
    const copy = (side: number) =>
      use(new Machine(), (store) => fill(store).then(() => diverge(store, side)));
    const [one, other] = [filesOf(await copy(0)), filesOf(await copy(1))];
    const sizesOf = (files: Files) =>
      [...files].map(([path, all]) => path !== FILE && [path, all.length]);
    expect(sizesOf(one)).toEqual(sizesOf(other));
    expect(await isLoaded(machineWith(one, other))).toBe(true);
    expect(await isLoaded(machineWith(one, [[FILE, other.get(FILE)!]]))).toBe(false);
    for (const file of other) await isLoaded(machineWith(one, [file]));
  });

  it.each<[string, (store: LogStore) => Promise<unknown>]>([
    ['further segments', (store) => fill(store)],
    ['a compaction', (store) => store.compact()],
    ['a clear', (store) => store.clear()],
    ['a clear of a range', (store) => store.clear({ gte: 'a3' })],
  ])('is not loaded on the other side of %s', async (_, change) => {
    const machine = await filled();
    const older = filesOf(machine);
    const newer = filesOf(await use(machine, change));
    expect(await isLoaded(machineWith(newer, [[FILE, older.get(FILE)!]]))).toBe(false);
    expect(await isLoaded(machineWith(newer, older))).toBe(false);
    const late = [...newer].filter(([path]) => path === FILE);
    if (late.length > 0) expect(await isLoaded(machineWith(older, late))).toBe(false);
    await isLoaded(machineWith(older, newer));
  });

  it('is not saved while a clear is pending', async () => {
    const machine = await filled();
    const store = await openStore(machine);
    await Promise.all([store.clear({ gte: 'a1' }), store.close()]);
    expect(machine.vfs.exists(FILE)).toBe(false);
    await use(machine, (again) => expect(again.stats().keys).toBe(1));
    expect(await isLoaded(machine)).toBe(true);
  });

  it('is not loaded if a clear of a range has made it forget tombstones', async () => {
    const machine = await filled();
    const empty = async (store: LogStore) => {
      await store.del('a0');
      await store.clear({ gte: 'a1' });
      await store.put('b', '');
    };
    await use(machine, empty, { compaction: { automatic: false } });
    expect(await isLoaded(machine)).toBe(false);
  });

  it.each(['segment', 'directory'])('is not saved after damage in a %s file', async (suffix) => {
    const machine = await filled();
    await use(machine, async (store) => {
      const path = `${DIRECTORY}/0000000000000001.${suffix}`;
      machine.vfs.flipBit(path, Buffer.from(machine.vfs.contentOf(path)).indexOf('a0'), 0);
      await fill(store, 'a', 1);
      await fill(store, 'b');
    });
    expect(machine.vfs.exists(FILE)).toBe(false);
  });

  it('is not loaded if a member has applied more than its log has committed', async () => {
    const options = { replicated: true };
    const append = async (store: LogStore) => {
      for (let index = 1; index <= 30; index++) {
        await store.log.whenFlushed(store.log.append(batchOf(index, 1, `${index}${VALUE}`)));
        store.log.setCommit(index - 1);
        store.apply(index);
      }
    };
    const machine = await use(new Machine(), append, options);
    expect(machine.vfs.exists(FILE)).toBe(true);
    await use(machine, (store) => expect(store.stats().keys).toBe(29), options);
  });

  it('serves a reader beside a writer, which neither changes nor holds it', async () => {
    const machine = await filled();
    const writer = await openStore(machine);
    await writer.put('a1', 'new');
    let reads = 0;
    machine.vfs.unreadable = (path) => path === FILE && ++reads < 0;
    const reader = await openStore(machine, { readOnly: true });
    // These are the seed, the header, the summary and the pages.
    expect(reads).toBe(4);
    expect(textOf(reader.getSync('a1'))).toBe('new');
    expect(machine.vfs.openPaths).not.toContain(FILE);
    expect(machine.vfs.exists(FILE)).toBe(true);
    await fill(writer, 'b');
    await reader.refresh();
    expect(await reader.keys().all()).toHaveLength(140);
    await reader.close();
    expect(machine.vfs.exists(FILE)).toBe(false);
    await writer.close();
  });

  it('gives its space to a write on a full disk, and is not saved there', async () => {
    const machine = await filled();
    await use(machine, async (store) => {
      machine.vfs.capacityBytes = machine.vfs.usedBytes;
      await fill(store, 'b', 30);
    });
    expect(machine.vfs.exists(FILE)).toBe(false);
  });

  it('fails neither open nor close if it cannot be read or written', async () => {
    const machine = await filled();
    machine.vfs.unreadable = (path) => path === FILE;
    machine.vfs.unwritable = (path) => path === FILE;
    await use(machine, (store) => expect(store.stats().keys).toBe(70));
    expect(machine.vfs.exists(FILE)).toBe(false);
  });

  it.each(['killAtOperation', 'crashAtOperation'])('survives %s during the save', async (fault) => {
    for (let operation = 1, isOver = false; !isOver; operation++) {
      const machine = new Machine(operation);
      const store = await openStore(machine);
      await fill(store);
      machine.vfs.plan({ [fault]: operation, counts: (what) => what.includes(FILE) });
      await store.close().catch(() => undefined);
      isOver = !machine.vfs.down;
      if (isOver) expect(operation).toBeGreaterThan(4);
      machine.vfs.restart();
      machine.vfs.plan({});
      await isLoaded(machine);
      await use(machine, (again) => expect(again.stats().keys).toBe(70));
    }
  });

  it('is no part of a backup or a restored store, and does not outlive a repair', async () => {
    const machine = await use(await filled(), (store) => store.backup('/backup'));
    const saved = () => machine.vfs.paths.filter((path) => path.endsWith('key-index'));
    expect(saved()).toEqual([FILE]);
    await (await LogStore.open('/backup', {}, machine)).close();
    await LogStore.restore('/backup', '/restored', {}, machine);
    await use(machine, (store) => store.backup('/backup'));
    expect(saved()).toEqual([FILE]);
    machine.vfs.flipBit(`${DIRECTORY}/0000000000000001.segment`, 300, 0);
    await LogStore.repair(DIRECTORY, {}, machine);
    expect(saved()).toEqual([]);
  });
});
