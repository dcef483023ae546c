import { DleError } from '@dle/common';
import { expect, it } from 'vitest';
import { parseCommandLine } from '../src/command-line.js';
import { withDataDirectory } from '../src/data-directory.js';
import type { Machine } from '../src/machine.js';
import { measureSoak } from '../src/soak/measure-soak.js';
import { newRow, type Scene, type SceneRow, Take } from '../src/soak/scene.js';
import { type Files, type Memory, soakReport } from '../src/soak/soak-report.js';
import type { World } from '../src/soak/world.js';

const MACHINE = {} as Machine;
const LEVEL: Memory = { resident: 100, mapped: 90, heap: 30, outside: 20 };

it('plays each scene on three nodes with right results', {
  tags: 'release',
  timeout: 180_000,
}, async () => {
  const lines: string[] = [];
  const components = { signal: new AbortController().signal, progress() {}, keep() {} };
  const report = await withDataDirectory(undefined, (directory) =>
    measureSoak(components, { seconds: 10, pace: 10, directory }, (line) => lines.push(line)),
  );
  expect(report.failures).toEqual([]);
  expect((report.tables[0]!.rows as SceneRow[]).filter(({ right }) => right === 0)).toEqual([]);
  expect(lines[1]).toMatch(
    /^0\.\d min: node 1\*? \d+ \(\d+, [1-9]\d*\) \d+ files \d+ MB, node 2.* clients .* 0 wrong$/,
  );
});

it('runs for two hours by default', async () => {
  expect(await parseCommandLine(['soak'])).toMatchObject({ seconds: 7_200, pace: 1 });
});

it.each<[string, (minute: number) => Partial<Memory>, string[]]>([
  ['garbage and a warm-up', (at) => ({ resident: at < 9 ? 210 : 115, heap: 30 + (at % 7) }), []],
  ['a high level', () => ({ resident: 200, heap: 30 }), ['resident memory']],
  [
    'a leak of 1 kB a second',
    (at) => ({ resident: 110, heap: 30 + at * 0.06 }),
    ['growth of the heap'],
  ],
  [
    'free memory that is not returned',
    (at) => ({ resident: 80 + at / 4, heap: 30 }),
    ['growth of resident memory'],
  ],
  ['a leak of buffers', (at) => ({ outside: 20 + at / 8 }), ['growth outside the heap']],
])('judges %s', (_, memoryAt, missed) => {
  const samples = Array.from({ length: 120 }, (_, minute) => ({
    minute,
    leader: 1,
    memory: [
      minute % 11 === 0 ? undefined : { ...LEVEL, ...memoryAt(minute) },
      { ...LEVEL, resident: 200 },
    ],
    files: [{ open: 70, diskMb: 60 }],
  }));
  const { targets } = soakReport(MACHINE, samples, []);
  expect(targets.filter(({ reached }) => !reached).map(({ what }) => what)).toEqual(
    missed.map((what) => `node 1, ${what}`),
  );
});

it.each<[string, (minute: number) => Files, string[]]>([
  ['cycles', (at) => ({ open: Math.min(30 + at, 72) + (at % 12), diskMb: 50 + (at % 16) }), []],
  ['one sample during a compaction', (at) => ({ open: at === 90 ? 85 : 70, diskMb: 50 }), []],
  [
    'inputs that a compaction leaves open',
    (at) => ({ open: at < 90 ? 70 : 85, diskMb: 50 }),
    ['open files'],
  ],
  [
    'a file that stays open each five minutes',
    (at) => ({ open: at / 5, diskMb: 50 }),
    ['open files'],
  ],
  ['a log that is never purged', (at) => ({ open: 70, diskMb: at }), ['disk space']],
])('judges the files with %s', (_, filesAt, missed) => {
  const memory = Array<Memory>(2).fill(LEVEL);
  const samples = Array.from({ length: 120 }, (_, minute) => ({
    minute,
    leader: 1,
    memory,
    files: [minute % 11 === 0 ? undefined : filesAt(minute)],
  }));
  const { targets } = soakReport(MACHINE, samples, []);
  expect(targets.filter(({ reached }) => !reached).map(({ what }) => what)).toEqual(
    missed.map((what) => `node 1, growth of ${what}`),
  );
});

it('counts what an election explains, and fails for a wrong result', async () => {
  const answers = [
    async () => 'right',
    () => Promise.reject(new DleError('DLE_OUTCOME_UNKNOWN', 'the leader was lost')),
    () => Promise.reject(new Error('LOADING there is no leader')),
    async () => 'other',
  ];
  const play = (take: Take) => take.expect(answers[take.number]!(), 'right');
  const scene: Scene = { name: 'read', everyMs: 1, play };
  const row = newRow(scene);
  for (const number of answers.keys()) await new Take({} as World, row, number).run(scene);
  expect(row).toMatchObject({ calls: 4, right: 1, unknown: 1, unanswered: 1, wrong: 1 });
  expect(soakReport(MACHINE, [], [row]).failures).toEqual([
    'read: take 3: got "other", expected "right"',
  ]);
});
