// @module-tag release

import { readdirSync } from 'node:fs';
import { expect, it } from 'vitest';
import { WORKLOAD_NAMES } from '../../src/storage/workloads.js';
import { directory, finish, json, MACHINE, POSITIVE, start } from '../support/program.js';

/** These have tests of their own. */
const APART = ['backend', 'second-process', 'tables'];

it('bench storage measures the stores, and removes its files', async () => {
  const workloads = WORKLOAD_NAMES.filter((name) => !APART.includes(name));
  const words = [
    '--only',
    workloads.join(),
    '--keys',
    '2000',
    '--rounds',
    '1',
    '--json',
    'out.json',
  ];
  const { exitCode, stdout, stderr } = await finish(start('storage', ...words));
  expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
  const { machine, figures, targets } = json();
  expect(stdout).toMatch(new RegExp(`\\d+ of ${targets.length} targets reached\\n$`));
  expect(machine).toMatchObject(MACHINE);
  expect(new Set(figures.map(({ workload }: { workload: string }) => workload))).toEqual(
    new Set(workloads),
  );
  for (const { unit, value } of figures) if (unit === 'ops/s') expect(value).toEqual(POSITIVE);
  for (const { measured } of targets) expect(measured).toEqual(POSITIVE);
  expect(targets.length).toBeGreaterThan(20);
  expect(readdirSync(directory)).toEqual(['out.json']);
});
