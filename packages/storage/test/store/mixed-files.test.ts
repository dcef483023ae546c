// @module-tag long

import { cp, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { temporaryFolder } from '@dle/common/test-support';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { LogStore } from '../../src/index.js';
import { Child } from '../support/child.js';

let root: string;
let data: string;
let copy: string;
beforeEach(() => {
  root = temporaryFolder(onTestFinished);
  data = join(root, 'data');
  copy = join(root, 'copy');
});

const options = { segmentSize: 65_536, compaction: { automatic: false } };

/** Overwrites 20 keys, `turns` times. */
async function work(store: LogStore, day: string, turns: number): Promise<void> {
  const page = day.padEnd(10_000);
  for (let turn = 0; turn < turns; turn++) {
    await Promise.all(Array.from({ length: 20 }, (_, job) => store.put(`job/${job}`, page)));
  }
}

async function day(name: string, turns: number, compacts = false): Promise<void> {
  await using store = await LogStore.open(data, options);
  await work(store, name, turns);
  if (compacts) await store.compact();
}

const put = (from: string, to: string) => cp(from, to, { recursive: true, force: true });

async function daysIn(directory: string): Promise<string[]> {
  await using store = await LogStore.open(directory, options);
  const values = await store.values().all();
  expect((await store.verify()).damage).toEqual([]);
  return [...new Set(values.map((value) => Buffer.from(value).toString().trim()))];
}

async function expectRefused(): Promise<void> {
  // A killed program leaves its lock file.
  const names = async () => (await readdir(data)).filter((name) => name !== 'lock').sort();
  const before = await names();
  for (const readOnly of [true, false]) {
    await expect(LogStore.open(data, { ...options, readOnly })).rejects.toMatchObject({
      code: 'DLE_CORRUPT',
      message: expect.stringMatching(/files of different times are mixed.*empty directory/),
    });
  }
  expect(await names()).toEqual(before);
}

describe('old files over newer ones are refused, and nothing is deleted', () => {
  it.each([
    [1, 1, false],
    [1, 20, true],
    [20, 1, true],
    [20, 20, false],
    [20, 20, true],
  ])('after %i and %i turns, compacted: %s', async (before, after, compacts) => {
    await day('monday', before);
    await put(data, copy);
    await day('tuesday', after, compacts);
    await put(copy, data);
    await expectRefused();
    expect(await daysIn(copy)).toEqual(['monday']);
  });

  it('if both times were compacted', async () => {
    await day('monday', 20, true);
    await put(data, copy);
    await day('tuesday', 20, true);
    await put(copy, data);
    await expectRefused();
  });

  it('if they are a backup, made by the same process', async () => {
    const store = await LogStore.open(data, options);
    await work(store, 'monday', 5);
    await store.backup(copy);
    await work(store, 'tuesday', 5);
    await store.compact();
    await store.close();
    await put(copy, data);
    await expectRefused();
    // The repair keeps the newest records.
    await LogStore.repair(data);
    expect(await daysIn(data)).toEqual(['tuesday']);
  });

  it('if the program that wrote the newer ones was killed', async () => {
    for (const lines of [10, 100]) {
      await put(data, copy).catch(() => undefined);
      const child = await Child.start('writer.mjs', data, '16384', 'flush');
      await child.saysMoreThan(lines);
      await child.kill();
    }
    await put(copy, data);
    await expectRefused();
  });
});

it('newer files over an older copy are the newer state, as in a copy that is made again and again', async () => {
  for (const name of ['monday', 'tuesday', 'wednesday']) {
    await day(name, 10, name !== 'tuesday');
    await put(data, copy);
  }
  expect(await daysIn(copy)).toEqual(['wednesday']);
  expect((await readdir(copy)).filter((name) => name.endsWith('.milestone'))).toHaveLength(1);
});

it('a copy over a store that has not changed since is the same store', async () => {
  await day('monday', 10);
  await put(data, copy);
  await day('never', 0);
  await put(copy, data);
  expect(await daysIn(data)).toEqual(['monday']);
});

it('a store that has lost its only segment and its flush mark is not taken for a new one', async () => {
  const store = await LogStore.open(data, options);
  await store.put('job', 'monday');
  await store.close();
  for (const name of await readdir(data)) {
    if (!name.endsWith('.milestone')) await rm(join(data, name));
  }
  await expect(LogStore.open(data)).rejects.toMatchObject({
    code: 'DLE_CORRUPT',
    message: expect.stringContaining('the whole log are missing'),
  });
  expect((await LogStore.repair(data)).lost).toHaveLength(1);
  expect(await daysIn(data)).toEqual([]);
});
