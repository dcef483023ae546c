/**
 * Runs the tests of all packages below the working directory, as the last step of test.sh. Usage:
 * `node scripts/run-tests.ts quick|all|release [STEPS]`. The file STEPS has a line for each earlier
 * step, with its exit code, seconds and name. The last line of the output is "N passed, N failed".
 */
import { readFileSync } from 'node:fs';
import { promisesWithoutTest } from './testing/promises.ts';
import { exitWith, printSum } from './testing/results.ts';
import { runTier, useBundle } from './testing/run-tier.ts';

const [tier, stepsFile] = process.argv.slice(2);
if (tier !== 'quick' && tier !== 'all' && tier !== 'release') {
  console.error('usage: node scripts/run-tests.ts quick|all|release [STEPS]');
  process.exit(2);
}
const root = process.cwd();
useBundle();
const report = await runTier(root, tier);
if (tier !== 'quick') report.failures.push(...promisesWithoutTest(report.files, root));
const lines = stepsFile === undefined ? '' : readFileSync(stepsFile, 'utf8');
const steps = Array.from(lines.matchAll(/^(\d+) (\d+) (.+)$/gm), ([, code, seconds, name]) => ({
  name,
  seconds: Number(seconds),
  isOk: code === '0',
}));
steps.push({ name: 'the tests', seconds: process.uptime(), isOk: true });
exitWith(printSum(report, root, steps));
