// @module-tag long

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { Child } from '../support/child.js';

let desk = '';
const directory = (): string => join(desk, 'store');
beforeEach(() => {
  desk = mkdtempSync(join(tmpdir(), 'dle-thread-'));
});
afterEach(() => rmSync(desk, { recursive: true, force: true }));

it('the built package compacts in a worker thread', async () => {
  const child = await Child.start('compacting-thread.mjs', directory());
  expect(await child.ends()).toBe(0);
  expect(child.lines).toEqual(['1 jobs, 1 written by a thread, 0 buffers transferred']);
});

it.each(['finished', 'copied'])(
  'a compaction continues in the main thread if its worker ends at the message %s, and loses nothing',
  async (kind) => {
    const child = await Child.start('ending-thread.mjs', directory(), kind);
    expect(await child.ends()).toBe(0);
    expect(child.lines).toEqual(['ended: true, missing: 0, after a start: 0']);
  },
);

it.each([
  [60, 0],
  [1, 1],
])('a store that fills a segment every %i s starts %i threads', async (seconds, threads) => {
  const child = await Child.start('key-file-threads.mjs', directory(), `${seconds}`);
  expect(await child.ends()).toBe(0);
  expect(child.lines).toEqual([`${threads} threads`]);
});
