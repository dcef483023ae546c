// @module-tag long

import { mkdtempSync, rmSync } from 'node:fs';
import { getPriority, tmpdir } from 'node:os';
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
  const child = await Child.start('hint-file-threads.mjs', directory(), `${seconds}`);
  expect(await child.ends()).toBe(0);
  expect(child.lines).toEqual([`${threads} threads`]);
});

it.each([
  ['node', 'rests: true, and while a caller waits: false'],
  ['store', 'rests: false, and while a caller waits: false'],
])('a small job of a %s %s', async (kind, line) => {
  const child = await Child.start('jobs-beside-requests.mjs', directory(), kind, 'rests');
  expect(await child.ends()).toBe(0);
  expect(child.lines).toEqual([line]);
});

it.each([
  ['node', '0 threads for three jobs of 7 MiB, 1 for a snapshot of 2 MiB'],
  ['store', '1 threads for three jobs of 7 MiB, 1 for a snapshot of 2 MiB'],
])('after a quiet minute, a %s starts %s', async (kind, line) => {
  const child = await Child.start('jobs-beside-requests.mjs', directory(), kind, 'threads');
  expect(await child.ends()).toBe(0);
  expect(child.lines).toEqual([line]);
});

it.runIf(process.platform === 'linux' && getPriority() <= 14).each([
  ['node', 'nicer threads: [5]'],
  ['store', 'nicer threads: []'],
])('a %s that compacts has %s, and its main thread stays as it is', async (kind, line) => {
  const child = await Child.start('jobs-beside-requests.mjs', directory(), kind, 'priority');
  expect(await child.ends()).toBe(0);
  expect(child.lines).toEqual([line]);
});
