// @module-tag long

import { turns } from '@dle/common/test-support';
import { describe, expect, it } from 'vitest';
import { DIRECTORY, Machine } from '../support/logs.js';
import { openStore } from '../support/stores.js';

const MIB = 1024 * 1024;
const QUIET = { idleFlushMs: 60_000, compaction: { automatic: false } } as const;

describe('a segment', () => {
  it('is a small part of the stored live data, and so is the reserve', async () => {
    const machine = new Machine();
    const options = { idleFlushMs: 60_000, segmentSize: 16 * MIB };
    let store = await openStore(machine, { ...options, ...QUIET });
    const sizes = async () =>
      (await machine.segments()).map((path) => machine.vfs.sizeOf(path)).slice(0, -1);
    const reserved = () => machine.vfs.sizeOf(`${DIRECTORY}/reserve`);
    const value = new Uint8Array(MIB / 2 - 100);
    for (let n = 0; n < 520; n++) await store.put(`key ${n}`, value);
    await store.verify();
    const grown = await sizes();
    expect(Math.min(...grown)).toBeGreaterThanOrEqual(1.5 * MIB);
    expect(grown.at(-1)).toBeGreaterThan(3 * MIB);
    expect(Math.max(...grown)).toBeLessThan(4.5 * MIB);
    expect(reserved()).toBeGreaterThan(7 * MIB);
    expect(reserved()).toBeLessThan(16 * MIB);
    await store.close();
    store = await openStore(machine, options);
    // The values compress to almost nothing. The active segment still has the old, larger size.
    for (
      let turn = 0;
      (await sizes()).some((size) => size > 2 * MIB) || reserved() > 5 * MIB;
      turn++
    ) {
      if (turn % 10 === 9) await store.put('key 0', value);
      machine.clock.pass(1_000);
      await turns(100);
    }
    await store.verify();
    const before = reserved();
    await store.close();
    await using again = await openStore(machine, options);
    await again.verify();
    expect(reserved()).toBe(before);
  });

  it('has the configured size if that is small', async () => {
    const machine = new Machine();
    await using store = await openStore(machine, { ...QUIET, segmentSize: 64 * 1024 });
    for (let n = 0; n < 30; n++) await store.put(`key ${n}`, new Uint8Array(20_000));
    await store.verify();
    const sizes = (await machine.segments()).map((path) => machine.vfs.contentOf(path).length);
    expect(Math.min(...sizes.slice(0, -1))).toBeGreaterThan(60_000);
  });
});
