// @module-tag long

import { cp, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { rounds } from '@dle/common/test-support';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { LogStore, nativeStatus } from '../../src/index.js';
import { Child } from '../support/child.js';
import { stride } from '../support/stride.js';
import { canTrace, type Fault, type Outcome, runWithFault } from '../support/traced.js';
import { changesOf } from '../support/writes.mjs';

/**
 * A system call, its error, and the calls that fail, in the syntax of `strace --inject`. A quick
 * run tries one in four.
 */
type Case = readonly [call: string, error: string, ...when: string[]];

/** Errors of the disk: accepted writes may be lost. */
const WRITING: readonly Case[] = [
  ['fdatasync', 'EIO', '4', '1', '11', '1+'],
  ['fsync', 'EIO', '3', '1'],
  ['fdatasync', 'ENOSPC', '3'],
  ['fdatasync', 'EINTR', '2'],
  ['pwritev', 'EIO', '7', '1'],
  ['pwritev', 'ENOSPC', '1+', '3'],
  ['pwrite64', 'EIO', '1', '2+'],
  ['pwrite64', 'ENOSPC', '1+'],
  // Errors when files are created, opened or read.
  ['openat', 'EMFILE', '5+', '1', '3', '4', '9'],
  ['openat', 'EIO', '2', '12'],
  ['pread64', 'EIO', '3+2', '1', '6', '1+'],
  ['rename', 'EIO', '1+'],
  // Only the addon uses these calls.
  ['fallocate', 'ENOSPC', '1+', '1', '3+'],
  ['fallocate', 'EIO', '2'],
];

const STARTING: readonly Case[] = [
  ['link', 'EIO', '1+'],
  ['openat', 'EMFILE', '3', '1', '2', '4', '5'],
  ['getdents64', 'EIO', '1', '3'],
  ['pread64', 'EIO', '1', '6'],
  ['fdatasync', 'EIO', '1'],
  ['fsync', 'EIO', '1'],
  ['pwritev', 'EIO', '1'],
  ['fallocate', 'ENOSPC', '1+'],
  ['flock', 'ENOLCK', '1+'],
];

/** Errors without effect, because the store has an alternative or repeats the call. */
const UNNOTICED: readonly Case[] = [
  ['pwritev', 'EINTR', '1+2'],
  ['pread64', 'EINTR', '1+2'],
  ['fallocate', 'EINTR', '1+2'],
  ['fallocate', 'EOPNOTSUPP', '1+'],
  ['mmap', 'ENOMEM', '1+', '2'],
];

/** Calls that every read needs. */
const READING = ['openat', 'pread64'];

const CODES = ['DLE_STORAGE_POISONED', 'DLE_DISK_FULL', 'DLE_IO'];
const REFUSAL = new RegExp(`^refused \\d+ (${CODES.join('|')}) (none|unknown)$`);
const FAILURE = new RegExp(`^(read \\d+|un\\w+|not again) (${CODES.join('|')}) (none|unknown)$`);
const FINE = /^(ready|open \d+ \d+|done \d+|read \d+ fine|flushed|closed|stats .*|again \d+)$/;

/** The files of a killed writer. They are recovered before the calls fail, or while they do. */
let pristine: string;
let root: string;
/** Number of writes in these files. */
let prior: number;

beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), 'dle-strace-'));
  pristine = join(root, 'pristine');
  const child = await Child.start('writer.mjs', pristine, '16384', 'flush');
  await child.saysMoreThan(60);
  await child.kill();
  const probe = join(root, 'probe');
  await cp(pristine, probe, { recursive: true });
  await using store = await LogStore.open(probe);
  prior = store.stats().lastIndex;
});

afterAll(() => rm(root, { recursive: true }));

/** With `ending`, only the calls for the numbered files with that ending fail. */
async function run(fault: Fault, begins: string, ending?: string, more = ''): Promise<Outcome> {
  const directory = await mkdtemp(join(root, 'store-'));
  await cp(pristine, directory, { recursive: true });
  // The killed writer can have got far ahead. The next one never adds more than 40 files.
  const ids = (await readdir(pristine)).map((name) => /^[0-9a-f]{16}/.exec(name)?.[0] ?? '0');
  const lastId = Math.max(...ids.map((id) => Number.parseInt(id, 16))) + 40;
  const paths = Array.from({ length: ending === undefined ? 0 : lastId }, (_, n) =>
    join(directory, `${(n + 1).toString(16).padStart(16, '0')}${ending}`),
  );
  const outcome = await runWithFault('faulty.mjs', [directory, begins, more], { ...fault, paths });
  expect(outcome).toMatchObject({ code: 0, signal: null, errors: '' });
  for (const line of outcome.lines) {
    if (!FINE.test(line) && !REFUSAL.test(line) && !FAILURE.test(line)) {
      expect(line, 'no error is without a name').toBe('');
    }
  }
  // If the store accepts no writes, reads still work.
  const { lines } = outcome;
  if (!READING.includes(fault.call)) {
    expect(lines.filter((line) => /^read/.test(line) && !FINE.test(line))).toEqual([]);
  }
  await expectNothingLost(directory, lines);
  return outcome;
}

/**
 * Checks that the store, opened without faults, holds all acknowledged writes and the beginning of
 * the others.
 */
async function expectNothingLost(directory: string, lines: readonly string[]): Promise<void> {
  const outcomes = new Map<number, string>();
  let poisoned = false;
  for (const line of lines) {
    const [word, n, code, effect] = line.split(' ');
    if (word !== 'done' && word !== 'refused') continue;
    expect(word === 'done' && poisoned, 'acknowledged after a failure').toBe(false);
    if (code === 'DLE_STORAGE_POISONED') poisoned = true;
    outcomes.set(Number(n), word === 'done' ? word : effect!);
  }
  const effective = Array.from({ length: prior }, (_, n) => n + 1);
  let sure = prior;
  for (const n of [...outcomes.keys()].sort((a, b) => a - b)) {
    if (outcomes.get(n) === 'none') continue;
    effective.push(n);
    if (outcomes.get(n) === 'done') sure = effective.length;
  }
  await using store = await LogStore.open(directory);
  const { lastIndex, keys } = store.stats();
  expect(lastIndex).toBeGreaterThanOrEqual(sure);
  expect(lastIndex).toBeLessThanOrEqual(effective.length);
  const model = new Map<string, string>();
  for (const change of effective.slice(0, lastIndex).flatMap(changesOf)) {
    if (change.type === 'put') model.set(change.key, change.value);
    else model.delete(change.key);
  }
  expect(keys).toBe(model.size);
  for (const [key, value] of model) {
    expect(Buffer.from(store.getSync(key) ?? []).toString()).toBe(value);
  }
}

const traced = canTrace();

const STRIDE = stride(4);

const each = (cases: readonly Case[]) =>
  cases
    .filter(([call]) => nativeStatus().loaded || !['fallocate', 'flock', 'mmap'].includes(call))
    .flatMap(([call, error, ...whens]) => whens.map((when) => ({ call, error, when })))
    .filter((_, at) => at % STRIDE === 0);

describe.runIf(traced)('a process whose system calls fail (needs strace)', () => {
  it.each(each(WRITING))(
    'reports the failed operation, and loses nothing: $error of $call, $when, while it writes',
    async (fault) => {
      const { lines, injected } = await run(fault, 'after open');
      if (fault.call !== 'fdatasync' || fault.error !== 'EIO') return;
      expect(injected).not.toEqual([]);
      // Which file is hit depends on timing. The other files are drafts or the output of a
      // compaction: they have no data of their own, and are written again.
      const mayLoseData = injected.some((call) => /(\.segment|\/flushed)>/.test(call));
      expect(
        lines.some((line) => !FINE.test(line)),
        injected.join(),
      ).toBe(mayLoseData);
    },
  );

  it.each(['4', '1', '11'].slice(0, rounds(1)))(
    'refuses writes after flush %s of the log has failed',
    async (when) => {
      const { lines } = await run(
        { call: 'fdatasync', error: 'EIO', when },
        'after open',
        '.segment',
      );
      expect(lines).toContainEqual(expect.stringMatching(/^refused \d+ DLE_STORAGE_POISONED/));
    },
  );

  it('counts the failed flush of a hint file, and accepts all writes', async () => {
    const fault = { call: 'fdatasync', error: 'EIO', when: '1' };
    const { lines } = await run(fault, 'after open', '.directory.tmp');
    expect(lines.filter((line) => !FINE.test(line))).toEqual([]);
    expect(lines).toContainEqual(expect.stringContaining('"failed":1,"poisoned":false'));
  });

  it.each(['.sorted', '.directory'])(
    'gives up a compaction whose file %s cannot be flushed, and accepts all writes',
    async (ending) => {
      const fault = { call: 'fdatasync', error: 'EIO', when: '1' };
      const { lines, injected } = await run(fault, 'after open', ending, 'compact');
      expect(injected).toHaveLength(1);
      expect(lines.filter((line) => !FINE.test(line))).toEqual([]);
      expect(lines).toContainEqual(expect.stringMatching(/"poisoned":false,"failedJobs":1/));
    },
  );

  it.each(each(STARTING))(
    'reports the failed operation, and loses nothing: $error of $call, $when, from its start on',
    async (fault) => {
      await run(fault, 'before open');
    },
  );

  it.each(each(UNNOTICED))('continues: $error of $call, $when', async (fault) => {
    const { lines } = await run(
      fault,
      'before open',
      fault.call === 'mmap' ? '.segment' : undefined,
    );
    expect(lines.filter((line) => !FINE.test(line))).toEqual([]);
  });
});
