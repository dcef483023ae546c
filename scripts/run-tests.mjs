/**
 * Runs the tests of all packages, as the last step of test.sh. Usage: `node scripts/run-tests.mjs
 * quick|all [name of a failed step]…`. The last line is the sum, "N passed, N failed".
 */
import { join } from 'node:path';
import { runTier } from './testing/run-tier.mjs';
import { REPOSITORY } from './workspace.mjs';

const [tier, ...failedSteps] = process.argv.slice(2);
if (tier !== 'quick' && tier !== 'all') {
  console.error('usage: node scripts/run-tests.mjs quick|all [name of a failed step]…');
  process.exit(2);
}
// Test clusters start from the bundle, which takes a quarter of the time of the separate modules.
process.env.DLE_TEST_BIN ??= join(REPOSITORY, 'apps/dle/bin');
const failed = await runTier(REPOSITORY, tier, failedSteps);
// Exits also if a test has left something open, but only after the output is written.
process.stdout.write('', () => process.exit(failed > 0 ? 1 : 0));
