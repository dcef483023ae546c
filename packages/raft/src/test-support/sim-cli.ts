#!/usr/bin/env node
import { parseFlags, wholeNumber } from '@dle/cli-kit/internal';
import { Coverage } from '../testing/coverage.js';
import { SimulationFailure, simulate } from '../testing/simulation.js';

const HELP = `Simulates clusters of Raft cores with random faults, and checks all invariants.

  --seeds N    number of seeds to run (1000)
  --seed S     the first seed (1)
  --steps N    steps per seed in the phase with faults (1500)
  --trace      print each event and effect (for one seed)
`;

function main(): void {
  const { values } = parseFlags({
    args: process.argv.slice(2).filter((argument) => argument !== '--'),
    options: {
      seeds: { type: 'string', default: '1000' },
      seed: { type: 'string', default: '1' },
      steps: { type: 'string', default: '1500' },
      trace: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) {
    process.stdout.write(HELP);
    return;
  }
  const first = wholeNumber('--seed', values.seed);
  // `--seed` without `--seeds` runs only that seed.
  const isOne = values.trace || !process.argv.includes('--seeds');
  const count = isOne && process.argv.includes('--seed') ? 1 : wholeNumber('--seeds', values.seeds);
  const trace = values.trace ? (line: string) => process.stdout.write(`${line}\n`) : undefined;
  runSeeds(first, count, wholeNumber('--steps', values.steps), trace);
}

function runSeeds(
  first: number,
  count: number,
  steps: number,
  trace: ((line: string) => void) | undefined,
): void {
  const coverage = new Coverage();
  const totals = { steps: 0, committed: 0 };
  const started = performance.now();
  for (let seed = first; seed < first + count; seed++) {
    const result = simulate(seed, trace === undefined ? { steps } : { steps, trace });
    coverage.add(result.coverage);
    totals.steps += result.steps;
    totals.committed += result.committed;
  }
  const seconds = (performance.now() - started) / 1_000;
  const lines = [
    `${count} seeds from ${first}: no violation`,
    `${totals.steps} steps, ${totals.committed} entries committed`,
    `${seconds.toFixed(1)} s, ${(count / seconds).toFixed(1)} seeds/s, ${Math.round(totals.steps / seconds)} steps/s`,
    ...[...coverage.counts].map(([branch, times]) => `${String(times).padStart(12)}  ${branch}`),
  ];
  process.stdout.write(`${lines.join('\n')}\n`);
}

try {
  main();
} catch (thrown) {
  const isKnown = thrown instanceof SimulationFailure;
  process.stderr.write(`${isKnown ? thrown.message : String((thrown as Error).stack)}\n`);
  process.exitCode = 1;
}
