/** Runs the quick tests through turbo, then the others in one run of Vitest, and prints the sum. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { toolEnvironment } from '../setup.mjs';
import { readJson } from '../workspace.mjs';
import { promisesWithoutQuickTest } from './promises.mjs';
import { merge, printSum } from './results.mjs';
import { runTier } from './run-tier.mjs';

/** What turbo and pnpm print around the output of the tests. */
const BANNER = /^(?:\s*$|\s*• |> |cache bypass|\s*(?:Tasks|Cached|Time): )/;

/**
 * Returns the number of failures. Each failed step of test.sh counts as one.
 * @param {string} root the top folder, in which all packages are built
 * @param {'quick' | 'all'} tier
 * @param {readonly string[]} failedSteps
 */
export async function runWorkspace(root, tier, failedSteps) {
  const quick = await runTurbo(root);
  const report =
    tier === 'quick'
      ? quick
      : merge([{ ...quick, left: [] }, await runTier(root, 'all', { done: quick })]);
  report.failures.push(...promisesWithoutQuickTest(quick.files, root), ...failedSteps);
  return printSum(report, root);
}

/** @param {string} root */
async function runTurbo(root) {
  const folder = mkdtempSync(join(tmpdir(), 'dle-reports-'));
  try {
    const flags = ['--only', '--continue', '--log-prefix=none', '--log-order=stream'];
    const turbo = spawn('turbo', ['run', 'test', 'test:scripts', ...flags], {
      cwd: root,
      env: { ...toolEnvironment(), DLE_TEST_REPORTS: folder },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    createInterface(turbo.stdout).on('line', (line) => BANNER.test(line) || console.log(line));
    const [status] = await once(turbo, 'close').catch((error) => [error.message]);
    const report = merge(readdirSync(folder).map((name) => readJson(join(folder, name))));
    if (status !== 0) report.failures.push(`turbo run test has ended with ${status}`);
    return report;
  } finally {
    rmSync(folder, { recursive: true });
  }
}
