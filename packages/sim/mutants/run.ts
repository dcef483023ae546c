/** Checks that the simulation of clusters finds known mistakes. */
import { parseFlags } from '@dle/cli-kit/internal';
import { runMutants } from '../../../scripts/mutants/run.ts';

/** Returns about how many seconds one seed of a mutant takes. */
function seedOf({ flags }: { flags: string[] }) {
  if (flags.includes('replicate')) return 12;
  if (flags.includes('--impatient')) return 2;
  return /redis|coordination|singleFault|queue|expiry|redelivery/.test(flags.join()) ? 5 : 2;
}

await runMutants({
  about:
    'Compiles dle with one mistake at a time, and simulates clusters until the mistake is found.',
  patches: import.meta.dirname,
  parseFlags,
  subject: {
    folder: 'packages/sim',
    program: 'packages/sim/dist/cli.js',
    costs: { share: 170, start: 9, seedOf },
    argumentsFor: (seeds, first) => [
      ...['--first', `${first}`, '--seeds', `${seeds}`],
      ...['--jobs', '1', '--until-failure', '--no-shrink'],
    ],
  },
});
