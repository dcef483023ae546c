/**
 * The script `test` of each package, which `turbo run test` calls. It runs the quick tests of the
 * working directory. Usage: `node test-package.ts [--all] [part of a file name]…`.
 */
import { basename, dirname } from 'node:path';
import { install } from './checkout.ts';
import { exitWith, printSum } from './testing/results.ts';
import { runTier, useBundle } from './testing/run-tier.ts';
import { TIERS } from './testing/tiers.ts';

const words = process.argv.slice(2);
const filters = words.filter((word) => word !== '--all' && word !== '--');
if (filters.some((word) => word.startsWith('-'))) {
  console.error('The only option is --all. For the options of Vitest, use: npx vitest run');
  process.exit(2);
}
const root = process.cwd();
if (basename(dirname(root)) === 'apps') {
  // A plain `pnpm install` does not link the programs and the examples, which these tests start.
  install();
  useBundle();
}
const tier = words.includes('--all') ? TIERS.all : TIERS.quick;
exitWith(printSum(await runTier(root, tier, { filters }), root));
