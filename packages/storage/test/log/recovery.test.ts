import { crc32 } from 'node:zlib';
import { toBytes } from '@dle/common';
import { turns } from '@dle/common/test-support';
import { describe, expect, it } from 'vitest';
import { EntryBatchBuilder, RECORD_HEADER_BYTES } from '../../src/internal.js';
import { FLUSH_MARK_NAME } from '../../src/log/flush-mark.js';
import { FRAME_HEADER_BYTES } from '../../src/log/frame.js';
import { batchOf, DIRECTORY, Machine, valuesOf } from '../support/logs.js';

const VALUES = Array.from({ length: 12 }, (_, i) => `value ${i} `.padEnd(700, '.'));

const MARK = `${DIRECTORY}/${FLUSH_MARK_NAME}`;

/**
 * Returns a machine with a flushed log of three segments, whose process was killed. With `marked`,
 * the files say that the last write was flushed.
 */
async function machineWithLog({ marked }: { readonly marked: boolean }): Promise<{
  readonly machine: Machine;
  readonly segments: readonly string[];
}> {
  const machine = new Machine();
  const log = await machine.open();
  let older: Uint8Array = new Uint8Array();
  for (const [place, value] of VALUES.entries()) {
    older = machine.vfs.contentOf(MARK);
    await log.whenFlushed(log.append(batchOf(place + 1, 1, value)));
  }
  if (marked) {
    machine.clock.pass(100);
    await turns();
  }
  machine.vfs.kill();
  machine.vfs.restart();
  if (!marked) await overwrite(machine, MARK, 0, older);
  const segments = await machine.segments();
  expect(segments.length).toBeGreaterThanOrEqual(3);
  return { machine, segments };
}

function flip(machine: Machine, path: string, position: number): void {
  machine.vfs.flipBit(path, position, 5);
}

/** Overwrites bytes of a file, also on the disk. */
async function overwrite(
  machine: Machine,
  path: string,
  position: number,
  bytes: Uint8Array,
): Promise<void> {
  const file = machine.vfs.openSync(path);
  file.writeSync([bytes], position);
  await file.datasync();
  await file.close();
}

/** Returns the offset of the value in the file. The key contains it as well. */
function offsetOf(machine: Machine, path: string, value: string): number {
  return Buffer.from(machine.vfs.contentOf(path)).indexOf(value);
}

function corruptAt(path: string, offset?: number): object {
  const at = offset === undefined ? '\\d+' : `${offset}`;
  return {
    code: 'DLE_CORRUPT',
    message: expect.stringMatching(new RegExp(`^${path} at byte ${at}: `)),
  };
}

describe('damage', () => {
  it('in any segment is corruption if a later frame says that the data was flushed', async () => {
    for (const which of [0, 1, 2]) {
      const { machine, segments } = await machineWithLog({ marked: true });
      const path = segments[which]!;
      const value = VALUES.find((each) => offsetOf(machine, path, each) > 0)!;
      const position = offsetOf(machine, path, value);
      flip(machine, path, position + 300);
      await expect(machine.open()).rejects.toMatchObject(corruptAt(path));
      // A second attempt fails in the same way, because nothing was deleted or written.
      await expect(machine.open()).rejects.toMatchObject(corruptAt(path));
      flip(machine, path, position + 300);
      expect(await valuesOf(await machine.open())).toEqual(VALUES);
    }
  });

  it('of the last write before an idle time is corruption, not a torn write', async () => {
    const { machine, segments } = await machineWithLog({ marked: true });
    const path = segments.at(-1)!;
    flip(machine, path, offsetOf(machine, path, VALUES.at(-1)!) + 300);
    await expect(machine.open()).rejects.toMatchObject(corruptAt(path));
  });

  it('of an old write with durability none is corruption as well', async () => {
    const machine = new Machine();
    const log = await machine.open();
    log.append(batchOf(1, 1, 'value'), { durable: false });
    for (let idle = 0; idle < 2; idle++) {
      await turns();
      machine.clock.pass(100);
    }
    await turns();
    machine.vfs.kill();
    machine.vfs.restart();
    const [path] = await machine.segments();
    flip(machine, path!, offsetOf(machine, path!, 'value'));
    await expect(machine.open()).rejects.toMatchObject(corruptAt(path!));
  });

  it('of the last write is a torn write if nothing says that it was flushed', async () => {
    const { machine, segments } = await machineWithLog({ marked: false });
    const path = segments.at(-1)!;
    flip(machine, path, offsetOf(machine, path, VALUES.at(-1)!) + 300);
    const log = await machine.open();
    expect(await valuesOf(log)).toEqual(VALUES.slice(0, -1));
    await log.whenFlushed(log.append(batchOf(12, 1, 'another')));
    expect(await valuesOf(await machine.crash())).toEqual([...VALUES.slice(0, -1), 'another']);
  });

  it('of a segment header is reported at the beginning of the file', async () => {
    for (const which of [0, 1, 2]) {
      for (const position of [0, 8, 20, 30, 50, 61]) {
        const { machine, segments } = await machineWithLog({ marked: true });
        flip(machine, segments[which]!, position);
        await expect(machine.open()).rejects.toMatchObject(corruptAt(segments[which]!, 0));
      }
    }
  });

  it('that zeroes a part in the middle is corruption', async () => {
    for (const which of [0, 1, 2]) {
      const { machine, segments } = await machineWithLog({ marked: true });
      await overwrite(machine, segments[which]!, 1_024, new Uint8Array(1_024));
      await expect(machine.open()).rejects.toMatchObject(corruptAt(segments[which]!));
    }
  });

  it('that deletes a file is corruption', async () => {
    for (const which of [0, 1]) {
      const { machine, segments } = await machineWithLog({ marked: true });
      await machine.vfs.unlink(segments[which]!);
      await expect(machine.open()).rejects.toMatchObject({ code: 'DLE_CORRUPT' });
    }
  });

  it('that empties the only segment of a log that has grown is corruption', async () => {
    const machine = new Machine();
    const log = await machine.open({ segmentSize: 8 * 1024 ** 2 });
    await log.whenFlushed(log.append(batchOf(1, 1, 'x'.repeat(2 * 1024 ** 2))));
    machine.vfs.kill();
    machine.vfs.restart();
    const [path] = await machine.segments();
    await overwrite(machine, path!, 0, new Uint8Array(machine.vfs.contentOf(path!).length));
    await expect(machine.open()).rejects.toMatchObject(corruptAt(path!, 0));
  });

  it('of a file that combines two histories is corruption', async () => {
    const machine = new Machine();
    const write = async (commit: number, ...values: string[]): Promise<Uint8Array> => {
      const log = await machine.open();
      log.setCommit(commit);
      for (const value of values) {
        await log.whenFlushed(log.append(batchOf(log.lastIndex + 1, 1, value)));
      }
      await log.close();
      return machine.vfs.contentOf((await machine.segments())[0]!);
    };
    const common = await write(0, 'a');
    const mark = machine.vfs.contentOf(MARK);
    const [path] = await machine.segments();
    const one = await write(1, 'x', 'y', 'z');
    await overwrite(machine, path!, 0, common);
    await overwrite(machine, MARK, 0, mark);
    await write(0, 'X', 'Y', 'Z');
    // Both files have frames of equal length. Only the commit index shows that the second half does
    // not follow the first.
    const middle = offsetOf(machine, path!, 'key of Y') - RECORD_HEADER_BYTES - FRAME_HEADER_BYTES;
    await overwrite(machine, path!, middle, one.subarray(middle));
    await expect(machine.open()).rejects.toMatchObject(corruptAt(path!, middle));
  });

  it('is also a valid record that contradicts earlier records', async () => {
    const { machine, segments } = await machineWithLog({ marked: true });
    const path = segments[0]!;
    // Changes the first entry to index 7 with valid checksums. The frame has no checksum of its
    // body.
    const record = machine.vfs.contentOf(path).slice(256, 256 + RECORD_HEADER_BYTES);
    const view = new DataView(record.buffer);
    expect(view.getUint32(16, true)).toBe(1);
    view.setUint32(16, 7, true);
    view.setUint32(32, crc32(record.subarray(0, 32)), true);
    await overwrite(machine, path, 256, record);
    await expect(machine.open()).rejects.toMatchObject(corruptAt(path, 256));
  });
});

describe('after a crash', () => {
  it('the log continues in its segment, and does not keep one for each exit', async () => {
    const machine = new Machine();
    const values = Array.from({ length: 50 }, (_, run) => `run ${run}`);
    for (const [run, value] of values.entries()) {
      const log = await machine.crash({ segmentSize: 64 * 1024 });
      await log.whenFlushed(log.append(batchOf(run + 1, 1, value)));
      if (run % 2 === 0) machine.vfs.kill();
    }
    expect(await machine.segments()).toHaveLength(1);
    expect(await valuesOf(await machine.crash())).toEqual(values);
  });

  it('the log does not write over a torn write', async () => {
    const { machine, segments } = await machineWithLog({ marked: false });
    const path = segments.at(-1)!;
    flip(machine, path, offsetOf(machine, path, VALUES.at(-1)!) + 300);
    const before = machine.vfs.contentOf(path);
    const log = await machine.open();
    await log.whenFlushed(log.append(batchOf(12, 1, 'another')));
    expect(machine.vfs.contentOf(path)).toEqual(before);
  });

  it('an empty file, or one of zeros, for the next segment is removed', async () => {
    for (const size of [0, 10, 4_096]) {
      const { machine, segments } = await machineWithLog({ marked: true });
      const path = '/log/00000000000000aa.segment';
      const file = machine.vfs.createSync(path);
      file.writeSync([new Uint8Array(size)], 0);
      await file.close();
      const log = await machine.open();
      expect(await valuesOf(log)).toEqual(VALUES);
      expect(await machine.segments()).toEqual(segments);
      await log.whenFlushed(log.append(batchOf(13, 1, 'next')));
      await log.rollOver();
      // The process does not use that id again.
      expect((await machine.segments()).at(-1)).toBe('/log/00000000000000ab.segment');
      expect(await valuesOf(await machine.crash())).toEqual([...VALUES, 'next']);
    }
  });

  it('a log whose creation was interrupted is created again', async () => {
    for (const content of [new Uint8Array(0), new Uint8Array(4_096), new Uint8Array(100).fill(7)]) {
      const machine = new Machine();
      const file = machine.vfs.createSync('/log/0000000000000001.segment');
      file.writeSync([content], 0);
      await file.close();
      const log = await machine.open();
      await log.whenFlushed(log.append(batchOf(1, 1, 'a')));
      expect(await machine.segments()).toEqual(['/log/0000000000000002.segment']);
      const { storeId } = log;
      const again = await machine.crash();
      expect([again.storeId, await valuesOf(again)]).toEqual([storeId, ['a']]);
    }
  });

  it('a log without any valid frame is refused and not changed', async () => {
    const machine = new Machine();
    const log = await machine.open();
    await log.whenFlushed(log.append(batchOf(1, 1, 'a'.repeat(100))));
    await log.close();
    const [path] = await machine.segments();
    const used = machine.vfs.contentOf(path!).findLastIndex((byte) => byte !== 0);
    for (let offset = 8; offset <= used; offset += 16) machine.vfs.flipBit(path!, offset, 1);
    const content = machine.vfs.contentOf(path!);
    await expect(machine.open()).rejects.toMatchObject({ code: 'DLE_CORRUPT' });
    expect(machine.vfs.contentOf(path!)).toEqual(content);
  });

  it('an empty log is refused if it is known to have reached a segment', async () => {
    const { machine, segments } = await machineWithLog({ marked: true });
    for (const path of [...segments, MARK]) await machine.vfs.unlink(path);
    await expect(machine.open({ reachesSegment: segments.length })).rejects.toMatchObject({
      code: 'DLE_CORRUPT',
      message: expect.stringContaining('the end of the log is damaged or missing'),
      details: expect.objectContaining({ file: segments.at(-1) }),
    });
    expect(machine.vfs.paths).toEqual([]);
  });

  it('an unused segment, created for a write that found no space, is ignored', async () => {
    const machine = new Machine(1, { capacityBytes: 9_000 });
    const log = await machine.open();
    await log.whenFlushed(log.append(batchOf(1, 1, 'a'.repeat(3_000))));
    expect(() => log.append(batchOf(2, 1, 'b'.repeat(6_000)))).toThrow(/ENOSPC/);
    expect((await machine.segments()).length).toBe(2);
    await log.close();
    const again = await machine.open();
    expect(again.lastIndex).toBe(1);
    expect((await machine.segments()).length).toBe(1);
    await again.close();
  });

  it('files with other names are not changed', async () => {
    const { machine } = await machineWithLog({ marked: true });
    const names = [
      'notes.txt',
      '1.segment',
      '00000000000000zz.segment',
      '0000000000000001.segment.old',
    ];
    for (const name of names) await machine.vfs.createSync(`/log/${name}`).close();
    await (await machine.open()).close();
    expect(await machine.vfs.list('/log')).toEqual(expect.arrayContaining(names));
  });

  it('bytes of a value that look like frames are ignored', async () => {
    // A value in the last, torn write contains another log, whose frames mention flushed frames.
    const { machine: other, segments } = await machineWithLog({ marked: true });
    const value = other.vfs.contentOf(segments[1]!);
    const machine = new Machine();
    const log = await machine.open({ segmentSize: 64 * 1024 });
    await log.whenFlushed(log.append(batchOf(1, 1, 'a')));
    const builder = new EntryBatchBuilder(2, 1);
    builder.put(toBytes('multiple of eight bytes!'), value);
    builder.endEntry();
    const mark = machine.vfs.contentOf(MARK);
    await log.whenFlushed(log.append(builder.finish()));
    machine.vfs.kill();
    machine.vfs.restart();
    await overwrite(machine, MARK, 0, mark);
    const [path] = await machine.segments();
    flip(machine, path!, offsetOf(machine, path!, 'multiple'));
    const again = await machine.open();
    expect(await valuesOf(again)).toEqual(['a']);
    await again.close();
  });
});

describe('an unknown format version', () => {
  const sealed = (header: Uint8Array, change: (view: DataView) => void): Uint8Array => {
    const bytes = new Uint8Array(header);
    const view = new DataView(bytes.buffer);
    change(view);
    const end = bytes.length - 4;
    view.setUint32(end, crc32(bytes.subarray(0, end)), true);
    return bytes;
  };

  it('fails with DLE_FORMAT, which names the file and the solution', async () => {
    // The segment header, its first frame, and its first record.
    const places: [number, (view: DataView) => void][] = [
      [0, (view) => view.setUint8(8, 4)],
      [0, (view) => view.setUint8(9, 1)],
      [0, (view) => view.setUint32(36, 1, true)],
      [64, (view) => view.setUint8(4, 3)],
      [64, (view) => view.setUint8(5, 2)],
      [256, (view) => view.setUint8(1, 3)],
      [256, (view) => view.setUint8(3, 9)],
    ];
    for (const [position, change] of places) {
      const { machine, segments } = await machineWithLog({ marked: true });
      const length = position === 256 ? RECORD_HEADER_BYTES : 64;
      const header = machine.vfs.contentOf(segments[0]!).subarray(position, position + length);
      await overwrite(machine, segments[0]!, position, sealed(header, change));
      await expect(machine.open()).rejects.toMatchObject({
        code: 'DLE_FORMAT',
        message: expect.stringMatching(
          new RegExp(`^${segments[0]} at byte ${position}: .*newer version`),
        ),
      });
    }
  });

  it('is reported for a segment of another store as well', async () => {
    const { machine, segments } = await machineWithLog({ marked: true });
    const header = machine.vfs.contentOf(segments[1]!).subarray(0, 64);
    const foreign = sealed(header, (view) => view.setUint8(40, view.getUint8(40) ^ 1));
    await overwrite(machine, segments[1]!, 0, foreign);
    await expect(machine.open()).rejects.toMatchObject({
      code: 'DLE_FORMAT',
      message: expect.stringContaining(`${segments[1]} belongs to store`),
    });
  });
});

describe('recovery', () => {
  it('opens with a prefix that holds all flushed frames, wherever the last write is cut', async () => {
    for (let cut = 0; cut <= 300; cut += 3) {
      const { machine, segments } = await machineWithLog({ marked: false });
      const path = segments.at(-1)!;
      const end = machine.vfs.contentOf(path).findLastIndex((byte) => byte !== 0) + 1;
      await overwrite(machine, path, end - cut, new Uint8Array(cut));
      const log = await machine.open();
      const held = cut === 0 ? VALUES.length : VALUES.length - 1;
      expect(await valuesOf(log)).toEqual(VALUES.slice(0, held));
    }
  });

  it('does not report data as flushed if the flush has failed', async () => {
    const { machine } = await machineWithLog({ marked: false });
    machine.vfs.plan({ failFlush: 1 });
    await expect(machine.open()).rejects.toMatchObject({ code: 'DLE_IO' });
  });

  it('does not change a log that it cannot read, and unlocks it', async () => {
    const { machine, segments } = await machineWithLog({ marked: true });
    const before = segments.map((path) => machine.vfs.contentOf(path));
    flip(machine, segments[0]!, 700);
    await expect(machine.open()).rejects.toMatchObject({ code: 'DLE_CORRUPT' });
    flip(machine, segments[0]!, 700);
    expect(await machine.segments()).toEqual(segments);
    expect(segments.map((path) => machine.vfs.contentOf(path))).toEqual(before);
    expect(await valuesOf(await machine.open())).toEqual(VALUES);
  });

  it('reads a log that is much larger than one read', async () => {
    const machine = new Machine();
    let log = await machine.open({ segmentSize: 16 * 1024 ** 2, tailCacheBytes: 0 });
    const values = Array.from({ length: 8 }, (_, i) => `${i}`.repeat(700_000));
    for (const [place, value] of values.entries()) {
      await log.whenFlushed(log.append(batchOf(place + 1, 1, value)));
    }
    log = await machine.crash({ tailCacheBytes: 0 });
    expect(await valuesOf(log)).toEqual(values);
    await log.close();
  });
});
