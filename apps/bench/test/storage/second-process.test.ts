// @module-tag release

import { expect, it } from 'vitest';
import { finish, json, POSITIVE, start } from '../support/program.js';

it('the workload second-process compares each row with SQLite', async () => {
  const words = [
    '--only',
    'second-process',
    '--keys',
    '2000',
    '--rounds',
    '1',
    '--json',
    'out.json',
  ];
  const { exitCode, stderr } = await finish(start('storage', ...words));
  expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
  const ratios = json().targets.map(({ measured }: { measured: number }) => measured);
  expect(ratios).toEqual(Array(6).fill(POSITIVE));
});
