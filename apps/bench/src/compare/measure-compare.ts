import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { untilAborted } from '@dle/common/internal';
import { CHECKOUT, findBuild } from '../builds.js';
import type { BenchComponents } from '../in-turns.js';
import { describeMachine } from '../machine.js';
import { isInstalled } from '../programs.js';
import type { Report } from '../report.js';
import { Steps } from '../steps.js';
import { compareReport, type Sample } from './compare-report.js';
import { Contestant, type Costs } from './contestant.js';
import { type Block, type Figures, figuresOf } from './figures.js';
import type { RowName } from './rows.js';
import { confine, moveCompilers, outerCores } from './scheduling.js';

/**
 * The builds take turns this often, so that both see the same speed. The memory of a shared machine
 * can become four times slower from one tenth of a second to the next.
 */
const ROUND_MS = 8;
/**
 * The number of blocks per row. Shorter blocks would often have no garbage collection, and those
 * with one would be dropped as outliers.
 */
const BLOCKS_OF_ROW = 12;
/** The fraction of each start that is warm-up, in which V8 compiles the hot code. */
const WARM_UP_SHARE = 0.4;

export interface CompareOptions {
  /** A commit, or the folder of a built checkout. */
  readonly old: string;
  /** A commit or a folder, as `old`. Default: this checkout, as it was last built. */
  readonly new: string | undefined;
  readonly rows: readonly RowName[];
  /** Duration of the whole run, without building. */
  readonly seconds: number;
  readonly starts: number;
}

type Pair = readonly [Contestant, Contestant];

/** Measures what an operation costs in one build relative to another. */
export async function measureCompare(
  components: BenchComponents,
  options: CompareOptions & { readonly directory: string },
): Promise<Report> {
  const { signal, progress } = components;
  const { rows, seconds, starts, directory } = options;
  if (!existsSync('/proc/self/schedstat') || !['taskset', 'chrt'].every(isInstalled)) {
    throw new Error('bench compare needs Linux, with taskset and chrt of util-linux');
  }
  progress('building');
  const builds = {
    old: await findBuild(options.old),
    new: options.new === undefined ? CHECKOUT : await findBuild(options.new),
  };
  const names = { old: options.old, new: options.new ?? 'this checkout' };
  const machine = describeMachine(directory);
  const samples = new Map<RowName, Sample[]>();
  const skipped = new Set<RowName>();
  const steps = new Steps(components, () => compareReport({ names, machine, samples, skipped }));
  const end = performance.now() + seconds * 1_000;
  for (let start = 0; start < starts && skipped.size < rows.length; start++) {
    const deadline = performance.now() + (end - performance.now()) / (starts - start);
    const data = join(directory, `${start}`);
    const old = new Contestant(builds.old, join(data, 'old'));
    const fresh = new Contestant(builds.new, join(data, 'new'));
    // The build that goes first may have an advantage, so the order alternates.
    const pair: Pair = start % 2 === 0 ? [old, fresh] : [fresh, old];
    const measure = async (): Promise<void> => {
      const wanted = rows.filter((row) => !skipped.has(row));
      for (const one of pair) await one.prepare(wanted);
      const known = await Promise.all(pair.map((one) => one.start(wanted)));
      for (const row of wanted) if (!known.every((some) => some.includes(row))) skipped.add(row);
      const common = wanted.filter((row) => !skipped.has(row));
      // Rotates the order of the rows. Segments become full at the same points of each start, and
      // that must not always hit the same rows.
      common.push(...common.splice(0, Math.floor((start * common.length) / starts)));
      // On a busy machine, starting can use up the time. The run then takes longer.
      const until = Math.max(deadline, performance.now() + (seconds * 1_000) / starts / 2);
      for await (const [row, figures] of measureStart(pair, common, until)) {
        const sample = { old: figures[pair.indexOf(old)]!, new: figures[pair.indexOf(fresh)]! };
        samples.getOrInsert(row, []).push(sample);
      }
    };
    try {
      await steps.run(`start ${start + 1} of ${starts}`, () => untilAborted(signal, measure()));
    } finally {
      await Promise.all(pair.map((one) => one.stop()));
      rmSync(data, { recursive: true, force: true });
    }
  }
  return steps.report();
}

/** Warms up all rows, so that the code is compiled for all of them. Then measures each. */
async function* measureStart(
  pair: Pair,
  rows: readonly RowName[],
  deadline: number,
): AsyncGenerator<[RowName, Figures[]]> {
  const cores = outerCores();
  await Promise.all(pair.map((one, at) => confine(one.pids, cores[at]!)));
  const warmUpMs = (WARM_UP_SHARE * (deadline - performance.now())) / rows.length;
  const waves: number[] = [];
  for (const row of rows) waves.push(await warmUp(pair, row, warmUpMs));
  await confine(pair[0].pids, cores[1]);
  await moveCompilers([...pair[0].pids, ...pair[1].pids], cores[0]);
  for (const [at, row] of rows.entries()) {
    const ms = (deadline - performance.now()) / (rows.length - at);
    const figures = await measureRow(pair, row, waves[at]!, ms);
    for (const one of pair) {
      if (!(await one.hasKeptLeader())) throw new Error(`an election has disturbed ${row}`);
    }
    yield [row, figures];
  }
}

/**
 * Runs the same operations on both builds at the same time. Returns how many waves fill a round.
 */
async function warmUp(pair: Pair, row: RowName, ms: number): Promise<number> {
  const deadline = performance.now() + ms;
  let waves = 1;
  do {
    const began = performance.now();
    await Promise.all(pair.map((one) => one.run(row, Math.round(waves))));
    const factor = ROUND_MS / (performance.now() - began);
    // The number is corrected in small steps, so that one slow round does not decide it.
    waves = Math.max(1, waves * factor ** 0.2);
  } while (performance.now() < deadline);
  return Math.round(waves);
}

/**
 * Measures one row. Both builds run the same operations, so their data is the same. Costs also
 * count between rounds, so work that a build defers until the other's turn is included.
 */
async function measureRow(pair: Pair, row: RowName, waves: number, ms: number): Promise<Figures[]> {
  const deadline = performance.now() + ms;
  for (const one of pair) await one.run(row, waves);
  const blocks: Block[][] = [];
  let before = pair.map((one) => one.costs(row));
  do {
    const end = deadline - ms * (1 - (blocks.length + 1) / BLOCKS_OF_ROW);
    const tallies = await takeTurns(pair, row, waves, end);
    const after = pair.map((one) => one.costs(row));
    blocks.push(tallies.map((tally, at) => ({ ...tally, ...difference(after[at]!, before[at]!) })));
    before = after;
  } while (performance.now() < deadline);
  return figuresOf(blocks);
}

async function takeTurns(pair: Pair, row: RowName, waves: number, deadline: number) {
  const tallies = pair.map(() => ({ operations: 0, elapsedMs: 0 }));
  do {
    for (const [at, tally] of tallies.entries()) {
      const began = performance.now();
      tally.operations += (await pair[at]!.run(row, waves))!;
      tally.elapsedMs += performance.now() - began;
    }
  } while (performance.now() < deadline);
  return tallies;
}

function difference(after: Costs, before: Costs): Costs {
  const costs = { ...after };
  for (const field of Object.keys(costs) as (keyof Costs)[]) costs[field] -= before[field];
  return costs;
}
