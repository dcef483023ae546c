/**
 * Runs the tests of all packages, as the last step of test.sh. Usage: `node scripts/run-tests.mjs
 * quick|all [name of a failed step]…`. The last line is the sum, "N passed, N failed".
 */
import { exitWith } from './testing/results.mjs';
import { useBundle } from './testing/run-tier.mjs';
import { runWorkspace } from './testing/run-workspace.mjs';
import { REPOSITORY } from './workspace.mjs';

const [tier, ...failedSteps] = process.argv.slice(2);
if (tier !== 'quick' && tier !== 'all') {
  console.error('usage: node scripts/run-tests.mjs quick|all [name of a failed step]…');
  process.exit(2);
}
useBundle();
exitWith(await runWorkspace(REPOSITORY, tier, failedSteps));
