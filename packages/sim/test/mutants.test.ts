// @module-tag long

import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';

const FOLDER = fileURLToPath(new URL('../mutants', import.meta.url));
/** Mutants that are found within a few seeds. All of them take some minutes: `pnpm sim mutants`. */
const QUICK = [
  '02-applied-when-proposed',
  '09-votes-of-previous-members',
  '01-vote-in-memory',
  '07-follower-reads-what-it-has',
];

function mutants(...args: string[]): Promise<{ code: unknown; output: string }> {
  return new Promise((resolve) => {
    execFile(process.execPath, [join(FOLDER, 'run.mjs'), ...args], (failure, stdout, stderr) => {
      resolve({ code: failure?.code ?? 0, output: stdout + stderr });
    });
  });
}

describe('mutants', () => {
  it('name the source of their defect', () => {
    const files = readdirSync(FOLDER).filter((name) => name.endsWith('.patch'));
    expect(files.length).toBeGreaterThan(QUICK.length);
    for (const file of files) {
      const [, second] = readFileSync(join(FOLDER, file), 'utf8').split('\n');
      expect(second, file).toMatch(/^# Seen in .+\.$/);
    }
  });

  it('all apply to the current sources', async () => {
    const { code, output } = await mutants('--check');
    expect(code, output).toBe(0);
  });

  it('are found by the simulation', async () => {
    const { code, output } = await mutants(...QUICK.flatMap((name) => ['--only', name]));
    expect(code, output).toBe(0);
    expect(output).toContain(`${QUICK.length} of ${QUICK.length} mutants caught`);
  });
});
