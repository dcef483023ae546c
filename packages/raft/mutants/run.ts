/** Checks that the simulation of the core finds deliberate mistakes. */
import { parseFlags } from '@dle/cli-kit/internal';
import { runMutants } from '../../../scripts/mutants/run.ts';

await runMutants({
  about: 'Adds one mistake at a time to @dle/raft, and simulates until an invariant is violated.',
  patches: import.meta.dirname,
  parseFlags,
  subject: {
    folder: 'packages/raft',
    patched: 'packages/raft',
    program: 'packages/raft/dist/test-support/sim-cli.js',
    costs: { share: 40, start: 2, seedOf: () => 0.04 },
    argumentsFor: (seeds, first) => ['--seed', `${first}`, '--seeds', `${seeds}`],
  },
});
