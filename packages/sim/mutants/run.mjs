/** Checks that the simulation of clusters finds known mistakes. */
import { fileURLToPath } from 'node:url';
import { parseFlags } from '@dle/cli-kit';
import { runMutants } from '../../../scripts/mutants/run.mjs';

await runMutants({
  about:
    'Compiles dle with one mistake at a time, and simulates clusters until the mistake is found.',
  patches: fileURLToPath(new URL('.', import.meta.url)),
  parseFlags,
  subject: {
    folder: 'packages/sim',
    program: 'packages/sim/dist/cli.js',
    workloadOf: (name) => /^(queue|replicate)-/.exec(name)?.[1],
    argumentsFor: (seeds, first, workload) => [
      ...(workload === undefined ? [] : ['--workload', workload]),
      ...['--first', `${first}`, '--seeds', `${seeds}`],
      ...['--jobs', '1', '--until-failure', '--no-shrink'],
    ],
  },
});
