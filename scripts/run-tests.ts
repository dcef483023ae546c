/**
 * The work of test.sh: installs, builds, checks and tests. The last line of the output is
 * "N passed, N failed".
 */
import { randomInt } from 'node:crypto';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { promisesWithoutTest } from './testing/promises.ts';
import { exitWith, printSum } from './testing/results.ts';
import { runStep, runSteps } from './testing/steps.ts';
import { SETUP, stagesOf, TIERS, type TierName } from './testing/tiers.ts';
import { REPOSITORY, readJson } from './workspace.ts';

const FLAGS: Record<string, TierName> = { '': 'quick', '--all': 'all', '--release': 'release' };

/** Returns the number of failures. */
async function run(name: TierName, scratch: string): Promise<number> {
  const tier = TIERS[name];
  const steps = [await runStep(SETUP)];
  if (!steps[0].isOk) return printSum({ files: [], failures: [SETUP.name] }, REPOSITORY);

  const { version } = readJson(join(REPOSITORY, 'package.json'));
  const tarball = join(scratch, `dle-${version}.tgz`);
  if (name !== 'quick') process.env.DLE_TEST_TARBALL = tarball;
  for (const stage of stagesOf(name, scratch, tarball)) steps.push(...(await runSteps(stage)));

  const testsBegan = process.uptime();
  // Vitest is there only since the installation.
  const { runTier, useBundle } = await import('./testing/run-tier.ts');
  useBundle();
  const report = await runTier(REPOSITORY, tier);
  if (name !== 'quick') report.failures.push(...promisesWithoutTest(report.files, REPOSITORY));
  return printSum(report, REPOSITORY, {
    steps,
    budgets: tier.budgets,
    // `.ci/run` says how long it has taken to install the tools.
    seconds: process.uptime() + Number(process.env.DLE_TEST_TOOLS_SECONDS ?? 0),
    testSeconds: process.uptime() - testsBegan,
  });
}

const name = FLAGS[process.argv.slice(2).join(' ')];
if (name === undefined) {
  console.error('usage: scripts/test.sh [--all | --release]');
  console.error('CONTRIBUTING.md tells how to run one test.');
  process.exit(2);
}
process.chdir(REPOSITORY);
process.env.PATH = join(REPOSITORY, 'node_modules/.bin') + delimiter + process.env.PATH;
if (name === 'release') {
  process.env.DLE_TEST_ROTATION ??= `${randomInt(1, 100_000)}`;
  console.log(`DLE_TEST_ROTATION=${process.env.DLE_TEST_ROTATION}`);
}
// An exit, unlike the default action of a signal, ends the running steps.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(130));
const scratch = mkdtempDisposableSync(join(tmpdir(), 'dle-test-'));
process.once('exit', scratch.remove);
exitWith(await run(name, scratch.path));
