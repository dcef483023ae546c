import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { isCaught } from '../mutants/run.ts';
import { Workbench } from '../mutants/workbench.ts';
import { REPOSITORY } from '../workspace.ts';

/** The real watchdog waits for five minutes, so this takes only its message. */
const [, WATCHDOG] =
  /seed \$\{seed\}: (.*)`/.exec(
    readFileSync(join(REPOSITORY, 'packages/sim/src/run-on-all-cores.ts'), 'utf8'),
  ) ?? [];

test.each([
  ['a failed check', 'two leaders in one term', 'caught'],
  ['a seed that runs out of real time', `${WATCHDOG}`, 'timeout'],
])('the verdict on %s', async (_, failure, verdict) => {
  const folder = mkdtempSync(join(tmpdir(), 'dle-verdict-'));
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  const { exitCode } = process;
  onTestFinished(() => {
    write.mockRestore();
    process.exitCode = exitCode;
    rmSync(folder, { recursive: true });
  });
  const program = `console.error(${JSON.stringify(`seed 1: ${failure}`)}); process.exitCode = 1;`;
  const file = join(folder, 'mistake.patch');
  writeFileSync(join(folder, 'sim.mjs'), '// It finds nothing.\n');
  writeFileSync(
    file,
    `--- a/sim.mjs\n+++ b/sim.mjs\n@@ -1 +1 @@\n-// It finds nothing.\n+${program}\n`,
  );
  const costs = { share: 1, start: 1, seedOf: () => 1 };
  const subject = { folder, program: 'sim.mjs', argumentsFor: () => [], costs };
  const mutant = { name: 'mistake', file, mistake: 'It fails.', seeds: 1, flags: [] };
  const search = { first: 1, margin: 1, passing: new Set<string>() };
  expect(await isCaught(new Workbench(folder, subject), mutant, search)).toBe(verdict === 'caught');
  expect(write).toHaveBeenCalledWith(expect.stringMatching(`^${verdict} +mistake`));
});
