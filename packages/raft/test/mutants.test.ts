// @module-tag long

import { execFile } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

const PROGRAM = join(import.meta.dirname, '../mutants/run.ts');
/** Each release run draws another number. */
const SHARE = process.env.DLE_TEST_ROTATION ?? '1';
/** Any change of the code moves the seeds that find a mutant, so the search may pass its bound. */
const MARGIN = '5';

function mutants(...args: string[]): Promise<{ code: unknown; output: string }> {
  return new Promise((resolve) => {
    execFile(process.execPath, [PROGRAM, ...args], (failure, stdout, stderr) => {
      resolve({ code: failure?.code ?? 0, output: stdout + stderr });
    });
  });
}

describe('mutants', () => {
  it('all apply to the current source', async () => {
    const { code, output } = await mutants('--check');
    expect(code, output).toBe(0);
  });

  it('of one share are found by the simulation', { tags: 'release' }, async () => {
    const { code, output } = await mutants('--share', SHARE, '--margin', MARGIN);
    expect(code, output).toBe(0);
    expect(output).toMatch(/^([1-9]\d*) of \1 mutants caught$/m);
  });

  describe('with a faulty patch', () => {
    let patches: string;
    beforeAll(async () => {
      patches = await mkdtemp(join(tmpdir(), 'dle-mutants-'));
    });
    afterAll(() => rm(patches, { recursive: true }));

    async function write(name: string, ...difference: string[]): Promise<void> {
      const lines = ['# This is only a test. Caught within 2 seeds.', ...difference, ''];
      await writeFile(join(patches, `${name}.patch`), lines.join('\n'));
    }

    it('fail if the patch does not apply', async () => {
      const change = ['@@ -1 +1 @@', '-There is no such line.', '+Nor is there this one.'];
      await write('01-misfit', '--- a/src/core/quorum.ts', '+++ b/src/core/quorum.ts', ...change);
      const { code, output } = await mutants('--patches', patches);
      expect(code).toBe(1);
      expect(output).toContain('01-misfit does not apply any more');
      await rm(join(patches, '01-misfit.patch'));
    });

    it('fail if the patch does not compile', async () => {
      const change = ['@@ -0,0 +1 @@', '+export const value: number = renamed;'];
      await write('01-outdated', '--- /dev/null', '+++ b/src/core/outdated.ts', ...change);
      const { code, output } = await mutants('--patches', patches, '--check');
      expect(code).toBe(1);
      expect(output).toMatch(/does not compile:\n.*outdated\.ts.*renamed/);
      await rm(join(patches, '01-outdated.patch'));
    });

    it('fail if the simulation does not find the mistake', async () => {
      const change = ['@@ -0,0 +1 @@', '+export {};'];
      await write('01-harmless', '--- /dev/null', '+++ b/src/core/harmless.ts', ...change);
      const { code, output } = await mutants('--patches', patches);
      expect(code).toBe(1);
      expect(output).toContain('missed  01-harmless in 2 seeds');
      expect(output).toContain('0 of 1 mutants caught');
    });
  });
});
