/** Does with the tests of the working directory what run-tests.ts does after its steps. */
import { promisesWithoutTest } from '../testing/promises.ts';
import { exitWith, printSum, type Run } from '../testing/results.ts';
import { runTier } from '../testing/run-tier.ts';
import { TIERS, type TierName } from '../testing/tiers.ts';

export interface Task {
  readonly tier: TierName;
  readonly run?: Run;
  readonly timeout?: number;
}

const { tier, run, ...options }: Task = JSON.parse(process.argv[2]);
const root = process.cwd();
const report = await runTier(root, TIERS[tier], options);
report.failures.push(...promisesWithoutTest(report.files, root));
exitWith(printSum(report, root, run));
