// @module-tag release

import { expect, it } from 'vitest';
import { finish, json, POSITIVE, start } from '../support/program.js';

it('the workload tables compares each row with SQLite', async () => {
  const words = ['--only', 'tables', '--keys', '2010', '--rounds', '1', '--json', 'out.json'];
  const { exitCode, stderr } = await finish(start('storage', ...words));
  expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
  const ratios = json().targets.map(({ measured }: { measured: number }) => measured);
  expect(ratios).toEqual(Array(7).fill(POSITIVE));
});
