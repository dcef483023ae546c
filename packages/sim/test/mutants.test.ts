// @module-tag long

import { execFile, spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';

const FOLDER = join(import.meta.dirname, '../mutants');
const PATCHES = readdirSync(FOLDER).filter((name) => name.endsWith('.patch'));
/** Each release run draws another number. */
const SHARE = process.env.DLE_TEST_ROTATION ?? '1';
/** Any change of the code moves the seeds that find a mutant, so the search may pass its bound. */
const MARGIN = '5';

function mutants(...args: string[]): Promise<{ code: unknown; output: string }> {
  return new Promise((resolve) => {
    execFile(process.execPath, [join(FOLDER, 'run.ts'), ...args], (failure, stdout, stderr) => {
      resolve({ code: failure?.code ?? 0, output: stdout + stderr });
    });
  });
}

describe('mutants', () => {
  it('name the source of their defect', () => {
    expect(PATCHES.length).toBeGreaterThan(100);
    for (const file of PATCHES) {
      const [, second] = readFileSync(join(FOLDER, file), 'utf8').split('\n');
      expect(second, file).toMatch(/^# Seen in .+\.$/);
    }
  });

  it('all apply to the current sources', () => {
    const options = { cwd: join(FOLDER, '../../..'), encoding: 'utf8' } as const;
    for (const file of PATCHES) {
      const { status, stderr } = spawnSync(
        'git',
        ['apply', '--check', join(FOLDER, file)],
        options,
      );
      expect(status, `${file}: ${stderr}`).toBe(0);
    }
  });

  it('all compile', { tags: 'release' }, async () => {
    const { code, output } = await mutants('--check');
    expect(code, output).toBe(0);
  });

  it('of one share are found by the simulation', {
    tags: 'release',
    timeout: 1_800_000,
  }, async () => {
    const { code, output } = await mutants('--share', SHARE, '--margin', MARGIN);
    expect(code, output).toBe(0);
    expect(output).toMatch(/^([1-9]\d*) of \1 mutants caught$/m);
  });
});
