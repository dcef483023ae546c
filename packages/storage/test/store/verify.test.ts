// @module-tag long

import { turns } from '@dle/common/test-support';
import { describe, expect, it } from 'vitest';
import type { LogStore, VerifyReport } from '../../src/index.js';
import { DIRECTORY, Machine } from '../support/logs.js';
import { openStore } from '../support/stores.js';

const QUIET = { idleFlushMs: 60_000, compaction: { automatic: false } } as const;
/** Enough writes or flushes for several segments. Each of them fails in one run. */
const CALLS = 24;

/**
 * Verifies a store after its write or flush number `call` has failed. Returns undefined if the
 * store has not needed so many.
 */
async function verifyPoisoned(
  fault: 'failWrite' | 'failFlush',
  call: number,
): Promise<VerifyReport | undefined> {
  const machine = new Machine(call);
  await using store = await openStore(machine, QUIET);
  machine.vfs.plan({ [fault]: call });
  for (let n = 0; n < 2 * CALLS && !store.stats().poisoned; n++) {
    // Several large values in one turn begin several segments.
    const values = Array.from({ length: 1 + (n % 3) }, (_, place) => `${n} ${place}`.repeat(400));
    await Promise.allSettled(values.map((value) => store.put(`key ${value.length}`, value)));
  }
  return store.stats().poisoned ? store.verify() : undefined;
}

describe('verify', () => {
  it.each(['failWrite', 'failFlush'] as const)(
    'finds no damage after a failed write or flush: %s',
    async (fault) => {
      let poisoned = 0;
      let heads = 0;
      for (let call = 1; call <= CALLS; call++) {
        const report = await verifyPoisoned(fault, call);
        if (report === undefined) continue;
        expect(report.damage, `call ${call}`).toEqual([]);
        poisoned++;
        heads += report.harmless.filter(({ offset }) => offset < 64).length;
      }
      expect(poisoned).toBeGreaterThan(3);
      expect(heads).toBeGreaterThan(0);
    },
  );

  it('reports its progress and can be aborted', async () => {
    const machine = new Machine();
    const store = await openStore(machine, { durability: 'none' });
    for (let i = 0; i < 200; i++) await store.put(`key ${i}`, 'x'.repeat(200));
    await store.compact();
    for (let i = 0; i < 100; i++) await store.put(`key ${i}`, 'y'.repeat(200));
    const parts: number[] = [];
    await store.verify({
      onProgress: ({ doneBytes, totalBytes }) => parts.push(doneBytes / totalBytes),
    });
    expect(parts.length).toBeGreaterThan(5);
    expect(parts).toEqual([...parts].sort((a, b) => a - b));
    expect(parts.at(-1)).toBe(1);
    const gone = machine.vfs.paths.find((path) => path.endsWith('.sorted'))!;
    await machine.vfs.rename(gone, `${gone}.aside`);
    const { damage } = await store.verify({ onProgress: () => {} });
    expect(damage.map(({ file }) => file)).toContain(gone);
    await machine.vfs.rename(`${gone}.aside`, gone);
    const controller = new AbortController();
    const onProgress = (): void => controller.abort(new Error('enough'));
    const ended = store.verify({ signal: controller.signal, onProgress });
    await expect(ended).rejects.toThrow('enough');
    await store.close();
    expect(machine.vfs.openPaths).toEqual([]);
  });

  it('finds no damage if compaction deletes files meanwhile', async () => {
    const machine = new Machine();
    const store = await openStore(machine, { compaction: { automatic: false } });
    const rewrite = async (value: string): Promise<void> => {
      for (let n = 0; n < 20; n++) await store.put(`key ${n}`, value.padEnd(500));
      await store.compact();
    };
    await rewrite('first');
    const list = machine.vfs.list.bind(machine.vfs);
    let times = 0;
    machine.vfs.list = async (directory) => {
      machine.vfs.list = list;
      for (; times < 3; times++) await rewrite(`${times}`);
      return list(directory);
    };
    expect((await store.verify()).damage).toEqual([]);
    expect(times).toBe(3);
    await store.close();
  });

  it('refuses a closed store', async () => {
    const store = await openStore(new Machine());
    await store.close();
    await expect(store.verify()).rejects.toMatchObject({ code: 'DLE_CLOSED' });
  });

  it('finds no damage if a write fails meanwhile', async () => {
    let poisoned = 0;
    for (let wait = 0; wait < 40; wait++) {
      const machine = new Machine(wait);
      await using store = await openStore(machine, QUIET);
      for (let n = 0; n < 8; n++) await store.put(`key ${n}`, 'x'.repeat(1_500));
      await store.verify();
      const verifying = store.verify();
      await turns(wait);
      // The first write allocates disk space. The second one writes a frame.
      machine.vfs.plan({ failWrite: 2 });
      await Promise.allSettled([store.put('key', 'x'.repeat(3_000))]);
      if (store.stats().poisoned) poisoned++;
      expect((await verifying.catch(() => store.verify())).damage, `${wait}`).toEqual([]);
    }
    expect(poisoned).toBeGreaterThan(10);
  });

  it('finds damage in flushed data after a failed flush', async () => {
    const machine = new Machine();
    await using store = await openStore(machine, QUIET);
    for (let n = 0; n < 8; n++) await store.put(`key ${n}`, 'x'.repeat(1_500));
    // Wait for the hint files, so that the failing flush is one of the log.
    await store.verify();
    machine.vfs.plan({ failFlush: 1 });
    await expect(store.put('key', 'value')).rejects.toMatchObject({ code: 'DLE_STORAGE_POISONED' });
    expect((await store.verify()).damage).toEqual([]);
    const segments = await machine.segments();
    for (const path of segments) {
      machine.vfs.flipBit(path, 20, 1);
      expect((await store.verify()).damage, path).toMatchObject([{ file: path, offset: 0 }]);
      machine.vfs.flipBit(path, 20, 1);
    }
    expect(segments.length).toBeGreaterThan(3);
    expect(segments[0]).toContain(DIRECTORY);
  });
});

describe('verify and scrub', () => {
  it('find the same damage', async () => {
    const machine = new Machine();
    const options = { segmentSize: 16_384, scrub: { automatic: false }, ...QUIET };
    await using store = await openStore(machine, options);
    for (let n = 0; n < 600; n++) await store.put(`key ${n}`, 'x'.repeat(100 + (n % 120)));
    await store.compact();
    for (let n = 0; n < 120; n += 2) await store.put(`key ${n}`, 'y'.repeat(200 + n));
    await store.verify();
    const names = await machine.vfs.list(DIRECTORY);
    const files = names.filter((name) => /(segment|sorted|directory|manifest)$/.test(name));
    expect(files.length).toBeGreaterThan(7);
    for (const name of files) {
      const path = `${DIRECTORY}/${name}`;
      const content = machine.vfs.contentOf(path);
      const used = content.findLastIndex((byte) => byte !== 0);
      // One damaged place, then two.
      for (const places of [[0.4], [0.001, 0.6], [0.3, 0.9]]) {
        const flip = (): void => {
          for (const place of places) machine.vfs.flipBit(path, Math.floor(place * used), 3);
        };
        flip();
        const { damage } = await store.verify();
        const scrubbed = await store.scrub();
        const found = scrubbed.damage.map(({ file, offset, message }) => ({
          file,
          offset,
          message,
        }));
        expect(damage, `${name} ${places}`).toEqual(found);
        expect(damage.length).toBeGreaterThan(0);
        expect(damage.every(({ file }) => file === path)).toBe(true);
        // The store rebuilds hint files and the manifest on its own.
        if (/segment|sorted/.test(name)) flip();
        expect((await store.verify()).damage).toEqual([]);
      }
    }
  });
});

describe('verify of a sealed segment', () => {
  it('finds damage if the segment comes from another copy of the store', async () => {
    const [machine, other] = [new Machine(), new Machine()];
    const fill = async (machine: Machine, value: string): Promise<LogStore> => {
      const store = await openStore(machine, QUIET);
      for (let n = 0; n < 12; n++) await store.put(`key ${n}`, value);
      return store;
    };
    const copy = async (path: string, from: Machine, to: Machine): Promise<void> => {
      const file = to.vfs.createSync(path);
      file.writeSync([from.vfs.contentOf(path)], 0);
      await file.close();
    };
    await (await fill(machine, 'a'.repeat(1_000))).close();
    for (const path of machine.vfs.paths) await copy(path, machine, other);
    const written = await machine.segments();
    await (await fill(other, 'b'.repeat(1_100))).close();
    await using store = await fill(machine, 'c'.repeat(1_200));
    expect((await store.verify()).damage).toEqual([]);
    const path = (await machine.segments())[written.length]!;
    await machine.vfs.unlink(path);
    await copy(path, other, machine);
    expect((await store.verify()).damage).toMatchObject([{ file: path }]);
  });

  it('reports changed bytes after the last frame as harmless', async () => {
    const machine = new Machine();
    await using store = await openStore(machine, QUIET);
    for (let n = 0; n < 8; n++) await store.put(`key ${n}`, 'x'.repeat(1_500));
    await store.verify();
    const [path] = await machine.segments();
    const content = machine.vfs.contentOf(path!);
    expect(content.at(-1)).toBe(0);
    machine.vfs.flipBit(path!, content.length - 1, 1);
    const { damage, harmless } = await store.verify();
    expect(damage).toEqual([]);
    expect(harmless).toMatchObject([{ file: path }]);
  });
});
