// @module-tag long

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';

const CLI = join(import.meta.dirname, '../dist/cli.js');

/** Returns the lines that the command prints. */
async function sim(...args: string[]): Promise<string[]> {
  const { stdout } = await promisify(execFile)(process.execPath, [CLI, ...args]);
  return stdout.trimEnd().split('\n');
}

it('prints the same hash for the same seed', async () => {
  const words = ['--seed', '5', '--events', '300'];
  const [once, again] = await Promise.all([sim(...words), sim(...words)]);
  expect(once.at(-1)).toMatch(/^history [0-9a-f]{8}$/);
  expect(again.at(-1)).toBe(once.at(-1));
});

it('says what is wrong with a flag', async () => {
  const failure = sim('--seeds', 'many').catch(({ stderr }: { stderr: string }) => stderr);
  expect(await failure).toMatch(/^[^\n]*--seeds[^\n]*\n$/);
});
