import { turns } from '@dle/common/test-support';
import { describe, expect, it } from 'vitest';
import { encodeFlushMark, FLUSH_MARK_NAME, readFlushMark } from '../../src/log/flush-mark.js';
import { encodeSegmentHeader, readSegmentHeader } from '../../src/log/segment-header.js';
import { batchOf, DIRECTORY, Machine, valuesOf } from '../support/logs.js';
import { openStore } from '../support/stores.js';

const MARK = `${DIRECTORY}/${FLUSH_MARK_NAME}`;
const VALUES = Array.from({ length: 12 }, (_, i) => `value ${i} `.padEnd(700, '.'));

/** Returns a log with three segments. Its process was killed right after the last flush. */
async function killedLog(values: readonly string[] = VALUES): Promise<Machine> {
  const machine = new Machine();
  const log = await machine.open();
  for (const value of values) {
    await log.whenFlushed(log.append(batchOf(log.lastIndex + 1, 1, value)));
  }
  machine.vfs.kill();
  machine.vfs.restart();
  return machine;
}

/** Replaces the content of a file, also on the disk. */
async function replace(machine: Machine, path: string, content: Uint8Array): Promise<void> {
  if (machine.vfs.paths.includes(path)) await machine.vfs.unlink(path);
  const file = machine.vfs.createSync(path);
  file.writeSync([content], 0);
  await file.datasync();
  await file.close();
  await machine.vfs.syncDirectory(DIRECTORY);
}

/** Returns the last flushed frame according to the newer copy of the flush mark. */
function marked(machine: Machine): number {
  const content = Buffer.from(machine.vfs.contentOf(MARK));
  return Math.max(content.readUInt32LE(16), content.readUInt32LE(4_096 + 16));
}

async function expectRefused(machine: Machine, file: string, what: string): Promise<void> {
  const before = machine.vfs.paths.map((path) => [path, machine.vfs.contentOf(path)]);
  await expect(machine.open()).rejects.toMatchObject({
    code: 'DLE_CORRUPT',
    message: expect.stringContaining(what),
    details: expect.objectContaining({ file }),
  });
  const after = machine.vfs.paths.map((path) => [path, machine.vfs.contentOf(path)]);
  expect(after).toEqual(before);
}

describe('a log that has lost its end', () => {
  it('is refused wherever the newest segment is cut off or zeroed, and the error names the lost entries', async () => {
    const machine = await killedLog();
    const path = (await machine.segments()).at(-1)!;
    const whole = machine.vfs.contentOf(path);
    const written = whole.findLastIndex((byte) => byte !== 0) + 1;
    const lastFrame = Buffer.from(whole).lastIndexOf('DLEF');
    for (let offset = 0; offset < written; offset += 37) {
      const what = offset < lastFrame ? ' to 12, are lost' : 'entry 12 is lost';
      await replace(machine, path, whole.slice(0, offset));
      await expectRefused(machine, path, what);
      const zeroed = whole.slice();
      zeroed.fill(0, offset);
      await replace(machine, path, zeroed);
      await expectRefused(machine, path, what);
    }
    await replace(machine, path, whole);
    expect(await valuesOf(await machine.open())).toEqual(VALUES);
  });

  it('is refused if its newest segment is missing, even if it was the only one', async () => {
    for (const values of [VALUES, ['one']]) {
      const machine = await killedLog(values);
      const path = (await machine.segments()).at(-1)!;
      await machine.vfs.unlink(path);
      await expectRefused(machine, path, 'missing, but frames up to');
    }
  });

  it('is refused when its last flushed frame is damaged', async () => {
    const machine = await killedLog();
    const path = (await machine.segments()).at(-1)!;
    const whole = machine.vfs.contentOf(path);
    machine.vfs.flipBit(path, whole.findLastIndex((byte) => byte !== 0) - 100, 3);
    await expectRefused(machine, path, 'entry 12 is lost');
  });

  it('is refused if its last blocks have older content', async () => {
    const machine = new Machine();
    const log = await machine.open();
    await log.whenFlushed(log.append(batchOf(1, 1, 'a')));
    const [path] = await machine.segments();
    const old = machine.vfs.contentOf(path!);
    await log.whenFlushed(log.append(batchOf(2, 1, 'b')));
    await log.close();
    await replace(machine, path!, old);
    await expectRefused(machine, path!, 'entry 2 is lost');
  });
});

describe('the flush mark', () => {
  it('stores after each flush how far the log is flushed', async () => {
    const machine = new Machine();
    const log = await machine.open();
    for (const value of VALUES) {
      const sequence = log.append(batchOf(log.lastIndex + 1, 1, value));
      const { flushed } = log;
      expect(marked(machine)).toBe(flushed);
      await log.whenFlushed(sequence);
      expect(marked(machine)).toBe(log.flushed);
      const { storeId, lastIndex } = log;
      expect(await readFlushMark(machine.vfs, DIRECTORY)).toMatchObject({ storeId, lastIndex });
    }
    await log.close();
  });

  it('is flushed when the log is idle, and when it is closed', async () => {
    const machine = new Machine();
    let log = await machine.open();
    await log.whenFlushed(log.append(batchOf(1, 1, 'a')));
    machine.clock.pass(100);
    await turns();
    const { flushed } = log;
    log = await machine.crash();
    expect(await readFlushMark(machine.vfs, DIRECTORY)).toMatchObject({ lastSequence: flushed });
    await log.whenFlushed(log.append(batchOf(2, 1, 'b')));
    await log.close();
    machine.vfs.restart();
    const closed = { lastSequence: log.flushed, lastIndex: 2 };
    expect(await readFlushMark(machine.vfs, DIRECTORY)).toMatchObject(closed);
  });

  it('can be older than the log, and can have one damaged copy', async () => {
    const machine = await killedLog(['a', 'b', 'c']);
    for (const position of [30, 4_096 + 30]) {
      machine.vfs.flipBit(MARK, position, 1);
      const log = await machine.open();
      expect(await valuesOf(log)).toEqual(['a', 'b', 'c']);
      await log.close();
    }
  });

  it('is replaced when it is damaged or deleted while the log is open', async () => {
    const machine = new Machine();
    const log = await machine.open();
    for (const how of ['a', 'b']) {
      await log.whenFlushed(log.append(batchOf(log.lastIndex + 1, 1, how)));
      if (how === 'a') machine.vfs.flipBit(MARK, 4_000, 1);
      else await machine.vfs.unlink(MARK);
      await log.checkFlushMark();
      expect(marked(machine)).toBe(log.flushed);
    }
    await log.whenFlushed(log.append(batchOf(3, 1, 'c')));
    await log.close();
    machine.vfs.restart();
    expect(marked(machine)).toBe(log.flushed);
    expect(await valuesOf(await machine.open())).toEqual(['a', 'b', 'c']);
  });

  it('always keeps one valid copy if processes are killed while they write the other one', async () => {
    const machine = await killedLog(['a', 'b']);
    for (const torn of [0, 4_096]) {
      const content = machine.vfs.contentOf(MARK);
      // The write stored the first bytes of the header, but not its checksum.
      content.set(new Uint8Array(40), torn + 24);
      await replace(machine, MARK, content);
      let failed = 0;
      machine.vfs.unwritable = (path) => path === MARK && failed++ === 0;
      await machine.open().then(
        (log) => log.close(),
        () => undefined,
      );
      machine.vfs.unwritable = undefined;
      machine.vfs.kill();
      machine.vfs.restart();
      const log = await machine.open();
      expect(await valuesOf(log)).toEqual(['a', 'b']);
      await log.close();
    }
  });

  it('exists after a close, even if it was deleted before', async () => {
    const machine = new Machine();
    const log = await machine.open();
    await log.whenFlushed(log.append(batchOf(1, 1, 'a')));
    await machine.vfs.unlink(MARK);
    await log.close();
    expect(await valuesOf(await machine.crash())).toEqual(['a']);
  });

  it('is required: the log is refused if it is missing, damaged, or of another store', async () => {
    const machine = await killedLog();
    const mark = machine.vfs.contentOf(MARK);
    const found = await readFlushMark(machine.vfs, DIRECTORY);
    if (typeof found === 'string') throw new Error(found);
    await replace(machine, MARK, new Uint8Array(mark.length));
    await expectRefused(machine, MARK, 'the flush mark is damaged');
    await replace(machine, MARK, encodeFlushMark({ ...found, storeId: 'ab'.repeat(16) }));
    await expectRefused(machine, MARK, `the flush mark is from another store, ${'ab'.repeat(16)}`);
    await machine.vfs.unlink(MARK);
    await expectRefused(machine, MARK, 'the flush mark is missing');
    await replace(machine, MARK, mark);
    expect(await valuesOf(await machine.open())).toEqual(VALUES);
  });

  it('is created for a log of an earlier version', async () => {
    const machine = await killedLog();
    for (const path of await machine.segments()) {
      const content = machine.vfs.contentOf(path);
      const id = Number.parseInt(path.slice(-24, -8), 16);
      const header = readSegmentHeader(content, id, { name: path, offset: 0 })!;
      content.set(encodeSegmentHeader({ ...header, isMarked: false }));
      await replace(machine, path, content);
    }
    await machine.vfs.unlink(MARK);
    const log = await machine.open();
    expect(await valuesOf(log)).toEqual(VALUES);
    await log.close();
    const path = (await machine.segments()).at(-1)!;
    await replace(machine, path, machine.vfs.contentOf(path).slice(0, 100));
    await expectRefused(machine, path, 'frames up to');
  });

  it('is replaced without a trace, also after a crash in the middle', async () => {
    const machine = new Machine();
    await (await openStore(machine)).close();
    await replace(machine, `${MARK}.tmp`, new Uint8Array(10));
    const store = await openStore(machine);
    expect(machine.vfs.paths).not.toContain(`${MARK}.tmp`);
    await store.close();
  });

  it('is named by the new segments of a log that had none', async () => {
    const machine = await killedLog();
    const headers = async () => {
      const paths = await machine.segments();
      return paths.map((path) => {
        const id = Number.parseInt(path.slice(-24, -8), 16);
        const content = machine.vfs.contentOf(path);
        return {
          path,
          content,
          header: readSegmentHeader(content, id, { name: path, offset: 0 })!,
        };
      });
    };
    const before = await headers();
    for (const { path, content, header } of before) {
      content.set(encodeSegmentHeader({ ...header, isMarked: false }));
      await replace(machine, path, content);
    }
    // After a torn write, the log continues in a new segment.
    await machine.tear();
    await (await machine.open()).close();
    const after = await headers();
    expect(after.length).toBeGreaterThan(before.length);
    expect(after.at(-1)!.header.isMarked).toBe(true);
  });
});
