// @module-tag release

import { readdirSync } from 'node:fs';
import { expect, it } from 'vitest';
import { directory, finish, json, POSITIVE, start } from '../support/program.js';

it('the workload backend compares open with both peers in each row', async () => {
  const words = ['--only', 'backend', '--keys', '2010', '--rounds', '1', '--json', 'out.json'];
  const { exitCode, stderr } = await finish(start('storage', ...words));
  expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
  const { figures, targets } = json();
  const figureOf = (title: string): number =>
    figures.find(({ subject }: { subject: string }) => subject === title)?.value;
  expect([targets.length, figures.length]).toEqual([11, 33]);
  for (const { what, measured } of targets) {
    const [row, peer] = what.split(', relative to ');
    for (const name of ['dle', 'SQLite', '@deno/kv']) {
      expect(figureOf(`${name} ${row}`), `${name} ${row}`).toEqual(POSITIVE);
    }
    expect(measured).toBe(figureOf(`dle ${row}`) / (peer ? figureOf(`${peer} ${row}`) : 1));
  }
  expect(readdirSync(directory)).toEqual(['out.json']);
});
