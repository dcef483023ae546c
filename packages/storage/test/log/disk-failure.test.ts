import { DleError, toBytes } from '@dle/common';
import { turns } from '@dle/common/test-support';
import { describe, expect, it } from 'vitest';
import type { Log } from '../../src/internal.js';
import { stepBytes } from '../../src/log/segment.js';
import { batchOf, Machine, valuesOf } from '../support/logs.js';

const POISONED = { code: 'DLE_STORAGE_POISONED', effect: 'unknown', retryable: false };

/** Returns a log with one flushed entry. */
async function opened(machine: Machine): Promise<Log> {
  const log = await machine.open();
  await log.whenFlushed(log.append(batchOf(1, 1, 'flushed')));
  return log;
}

describe('a failed flush', () => {
  it('poisons the log, is never repeated, and rejects all waiting calls', async () => {
    const machine = new Machine();
    const log = await opened(machine);
    const told: unknown[] = [];
    log.onFailed((error) => told.push(error));
    machine.vfs.plan({ failFlush: 1 });
    const flushed = log.flushed;
    const waiting = log.whenFlushed(log.append(batchOf(2, 1, 'lost')));
    await expect(waiting).rejects.toMatchObject(POISONED);
    expect(told).toEqual([log.failure]);
    const { operations } = machine.vfs;
    // The next flush would succeed although the data is lost, so no call may request one.
    for (const call of [
      () => log.append(batchOf(3, 1, 'refused')),
      () => log.setLocalState('vote', toBytes('refused')),
      () => log.reserve(100),
    ]) {
      expect(call).toThrow(expect.objectContaining({ ...POISONED, effect: 'none' }));
    }
    await expect(log.whenFlushed(log.accepted)).rejects.toMatchObject(POISONED);
    machine.clock.pass(1_000);
    await turns();
    expect(log.flushed).toBe(flushed);
    expect(machine.vfs.operations).toBe(operations);
    expect(await valuesOf(log)).toEqual(['flushed', 'lost']);
    await log.close();
    const again = await machine.crash();
    expect((await valuesOf(again))[0]).toBe('flushed');
    await again.close();
  });

  it('of a directory poisons the log as well', async () => {
    const machine = new Machine();
    const log = await opened(machine);
    // The third flush is that of the directory, after the full segment and the new one.
    const { vfs } = machine;
    const syncDirectory = vfs.syncDirectory.bind(vfs);
    vfs.syncDirectory = () => Promise.reject(new Error('EIO'));
    await expect(
      log.whenFlushed(log.append(batchOf(2, 1, 'x'.repeat(3_900)))),
    ).rejects.toMatchObject(POISONED);
    vfs.syncDirectory = syncDirectory;
    await log.close();
  });

  it('rejects calls whose frames were not written yet as well', async () => {
    const machine = new Machine();
    const log = await opened(machine);
    machine.vfs.plan({ failFlush: 1 });
    const first = log.whenFlushed(log.append(batchOf(2, 1, 'a')));
    while (log.submitted < log.accepted) await turns(1);
    const second = log.whenFlushed(log.append(batchOf(3, 1, 'b')));
    await Promise.all([first, second].map((each) => expect(each).rejects.toMatchObject(POISONED)));
    // Entries that were never written can still be read from memory.
    expect(await valuesOf(log)).toEqual(['flushed', 'a', 'b']);
    await log.close();
  });
});

describe('a failed write', () => {
  it('poisons the log', async () => {
    const machine = new Machine();
    const log = await opened(machine);
    machine.vfs.plan({ failWrite: 1 });
    await expect(log.whenFlushed(log.append(batchOf(2, 1, 'a')))).rejects.toMatchObject(POISONED);
    expect(await valuesOf(log)).toEqual(['flushed', 'a']);
    await log.close();
  });

  it('while allocating space is refused, and nothing is accepted', async () => {
    const machine = new Machine();
    const log = await opened(machine);
    machine.vfs.plan({ failWrite: 1 });
    expect(() => log.append(batchOf(2, 1, 'x'.repeat(3_900)))).toThrow(
      expect.objectContaining({ code: 'DLE_IO', effect: 'none' }),
    );
    expect(log.lastIndex).toBe(1);
    await log.whenFlushed(log.append(batchOf(2, 1, 'x'.repeat(3_900))));
    await log.close();
  });
});

describe('a full disk', () => {
  it('refuses writes without space, loses nothing, and continues when there is space again', async () => {
    const machine = new Machine(1, { capacityBytes: 3 * 4_096 + 1_000 });
    const log = await machine.open();
    const accepted: string[] = [];
    for (let round = 0; ; round++) {
      const value = `${round}`.padEnd(500, '.');
      try {
        log.append(batchOf(log.lastIndex + 1, 1, value));
        accepted.push(value);
      } catch (thrown) {
        expect(thrown).toMatchObject({ code: 'DLE_DISK_FULL', retryable: true, effect: 'none' });
        break;
      }
    }
    expect(log.lastIndex).toBe(accepted.length);
    expect(() =>
      log.append(batchOf(log.lastIndex, 2, 'x'.repeat(2_000)), { replaces: true }),
    ).toThrow(/ENOSPC/);
    expect(log.termAt(log.lastIndex)).toBe(1);
    expect(() => log.reserve(4_000)).toThrow(/ENOSPC/);
    await log.whenFlushed(log.accepted);
    expect(await valuesOf(log)).toEqual(accepted);
    expect(log.failure).toBeUndefined();
    machine.vfs.capacityBytes += 8_192;
    await log.whenFlushed(log.append(batchOf(log.lastIndex + 1, 1, 'more')));
    expect(await valuesOf(await machine.crash())).toEqual([...accepted, 'more']);
  });

  it('accepts a batch completely or not at all', async () => {
    // Space for three segments and the flush mark.
    const machine = new Machine(1, { capacityBytes: 3 * 4_096 + 4_160 });
    const log = await machine.open();
    const value = 'x'.repeat(1_500);
    expect(() => log.append(batchOf(1, 1, ...Array.from({ length: 8 }, () => value)))).toThrow(
      /ENOSPC/,
    );
    expect([log.lastIndex, log.accepted]).toEqual([0, 2]);
    await log.whenFlushed(log.append(batchOf(1, 1, ...Array.from({ length: 6 }, () => value))));
    expect((await valuesOf(await machine.crash())).length).toBe(6);
  });

  it('does not prevent opening, reading and closing a log', async () => {
    const machine = new Machine();
    let log = await opened(machine);
    machine.vfs.capacityBytes = 4_096;
    await machine.tear();
    log = await machine.crash();
    expect(await valuesOf(log)).toEqual(['flushed']);
    machine.clock.pass(100);
    await turns();
    expect(log.failure).toBeUndefined();
    expect(() => log.append(batchOf(2, 1, 'a'))).toThrow(/ENOSPC/);
    await log.close();
    machine.vfs.capacityBytes = 12_288;
    log = await machine.open();
    await log.whenFlushed(log.append(batchOf(2, 1, 'a')));
    expect(await valuesOf(log)).toEqual(['flushed', 'a']);
    await log.close();
  });

  it('is reported when there is no space for a new log', async () => {
    const machine = new Machine(1, { capacityBytes: 100 });
    await expect(machine.open()).rejects.toMatchObject({ code: 'DLE_DISK_FULL' });
    machine.vfs.capacityBytes = 100_000;
    await (await machine.open()).close();
  });

  it('does not affect an append whose space was allocated before', async () => {
    for (const bytes of [100, 2_000, 6_000, 40_000]) {
      const machine = new Machine();
      const log = await machine.open();
      await log.whenFlushed(log.append(batchOf(1, 1, 'a'.repeat(1_000))));
      const batch = batchOf(2, 1, ...Array.from({ length: 20 }, () => 'b'.repeat(bytes / 40)));
      log.reserve(batch.bytes.length);
      machine.vfs.capacityBytes = 0;
      log.setLocalState('vote', toBytes('0123456789abcdef'));
      await log.whenFlushed(log.append(batch));
      expect((await machine.crash()).lastIndex).toBe(21);
    }
  });

  it('writes into an existing file if the allocated one was deleted', async () => {
    const machine = new Machine();
    const log = await opened(machine);
    log.reserve(4_000);
    const lost = (await machine.segments()).at(-1)!;
    await machine.vfs.unlink(lost);
    const value = 'x'.repeat(3_000);
    await log.whenFlushed(log.append(batchOf(2, 1, value, value)));
    expect(await machine.segments()).not.toContain(lost);
    expect((await machine.crash()).lastIndex).toBe(3);
  });

  it('keeps the allocated file if it cannot be examined', async () => {
    const machine = new Machine();
    const log = await opened(machine);
    log.reserve(4_000);
    const { vfs } = machine;
    const openSync = vfs.openSync.bind(vfs);
    vfs.openSync = () => {
      const cause = Object.assign(new Error('too many open files'), { code: 'EMFILE' });
      throw new DleError('DLE_IO', 'open', { cause });
    };
    const value = 'x'.repeat(3_000);
    const ticket = log.append(batchOf(2, 1, value, value));
    vfs.openSync = openSync;
    await log.whenFlushed(ticket);
    expect((await machine.crash()).lastIndex).toBe(3);
  });

  it('allocates no larger steps than the reserve allows', async () => {
    for (const segmentSize of [64 * 1024, 1024 ** 2, 4 * 1024 ** 2, 64 * 1024 ** 2]) {
      const machine = new Machine();
      const log = await machine.open({ segmentSize });
      let before = machine.vfs.usedBytes;
      for (let index = 1; index <= 40; index++) {
        await log.whenFlushed(log.append(batchOf(index, 1, 'x'.repeat(50_000))));
        const { usedBytes } = machine.vfs;
        expect(usedBytes - before).toBeLessThanOrEqual(stepBytes(segmentSize));
        before = usedBytes;
      }
      await log.close();
    }
  });

  it('allocates small steps again after a large entry has found no space', async () => {
    const machine = new Machine();
    const log = await opened(machine);
    machine.vfs.capacityBytes = machine.vfs.usedBytes;
    expect(() => log.reserve(40_000)).toThrow(/ENOSPC/);
    machine.vfs.capacityBytes = Number.POSITIVE_INFINITY;
    const before = machine.vfs.usedBytes;
    const value = 'x'.repeat(3_000);
    await log.whenFlushed(log.append(batchOf(2, 1, value, value)));
    expect(machine.vfs.usedBytes - before).toBeLessThan(10_000);
    await log.close();
  });

  it('does not affect an append that is larger than an allocation step', async () => {
    const machine = new Machine();
    const log = await machine.open({ segmentSize: 4 * 1024 ** 2 });
    await log.whenFlushed(log.append(batchOf(1, 1, 'a'.repeat(1_000_000))));
    const batch = batchOf(2, 1, 'b'.repeat(100_000), 'c'.repeat(100_000));
    log.reserve(batch.bytes.length);
    machine.vfs.capacityBytes = 0;
    await log.whenFlushed(log.append(batch));
    expect((await machine.crash()).lastIndex).toBe(3);
  });
});
