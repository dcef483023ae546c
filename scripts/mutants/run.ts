/** Tests a simulation with mutants: it must find each deliberate mistake. */
import { resolve } from 'node:path';
import { type Mutant, readMutants } from './mutant.ts';
import { sharesOf } from './shares.ts';
import { type Subject, Workbench } from './workbench.ts';

const OPTIONS = `  --only NAME    this one; may be given more than once
  --share N      the share that this number chooses; N to N + shares - 1 give all mutants
  --margin N     search N times as many seeds as a mutant names, before it counts as missed (1)
  --jobs N       how many at a time (1)
  --seed S       the first seed (1)
  --check        only see whether every patch applies and compiles
  --patches DIR  where they are
`;

export interface Task {
  /** a description for the help */
  about: string;
  /** the folder of the patches */
  patches: string;
  /** the sources that the patches change */
  subject: Subject;
  /** that of */
  parseFlags: typeof import('node:util').parseArgs;
}

/**
 * Runs the command line of a mutant test. The simulation must find each mutant within its number of
 * seeds.
 */
export async function runMutants(task: Task) {
  try {
    await run(task);
  } catch (thrown) {
    fail(Error.isError(thrown) ? thrown.message : String(thrown));
  }
}

async function run({ about, patches, subject, parseFlags }: Task) {
  const { values } = parseFlags({
    args: process.argv.slice(2).filter((argument) => argument !== '--'),
    options: {
      only: { type: 'string', multiple: true, default: [] },
      share: { type: 'string' },
      margin: { type: 'string', default: '1' },
      jobs: { type: 'string', default: '1' },
      seed: { type: 'string', default: '1' },
      check: { type: 'boolean', default: false },
      patches: { type: 'string', default: patches },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) {
    process.stdout.write(`${about}\n\n${OPTIONS}`);
    return;
  }
  const jobs = wholeNumber('--jobs', values.jobs);
  const margin = wholeNumber('--margin', values.margin);
  const first = wholeNumber('--seed', values.seed);
  const all = readMutants(resolve(values.patches));
  for (const name of values.only) {
    if (!all.some((mutant) => mutant.name === name)) throw new Error(`there is no mutant ${name}`);
  }
  const { only } = values;
  let chosen = only.length === 0 ? all : all.filter(({ name }) => only.includes(name));
  if (values.share !== undefined) {
    const shares = sharesOf(chosen, subject.costs);
    const at = wholeNumber('--share', values.share, 0) % shares.length;
    chosen = shares[at] ?? [];
    say(`share ${at} of the shares 0 to ${shares.length - 1}`);
  }
  if (!(await onWorkbench(subject, (workbench) => allFit(workbench, chosen))) || values.check)
    return;

  let caught = 0;
  const queue = [...chosen];
  const search: Search = { first, margin, passing: new Set() };
  const work = async (workbench: Workbench) => {
    for (let mutant = queue.shift(); mutant !== undefined; mutant = queue.shift()) {
      if (await isCaught(workbench, mutant, search)) caught++;
    }
  };
  await Promise.all(Array.from({ length: jobs }, () => onWorkbench(subject, work)));
  say(`${caught} of ${chosen.length} mutants caught`);
  if (caught < chosen.length) process.exitCode = 1;
}

/**
 * Whether all patches apply and compile. A patch with an outdated name in its new lines would be
 * caught for the wrong reason.
 */
async function allFit(workbench: Workbench, mutants: readonly Mutant[]) {
  const misfits = [];
  for (const { name, file } of mutants) {
    const problem = await workbench.apply(file, '--check');
    if (problem !== undefined) misfits.push(`${name} does not apply any more:\n${problem}`);
  }
  // Checking types is slow, so each round checks all patches that apply together.
  for (let left = mutants.map(({ file }) => file); left.length > 0 && misfits.length === 0;) {
    const applied: string[] = [];
    for (const file of left) if ((await workbench.apply(file)) === undefined) applied.push(file);
    const problem = await workbench.checkTypes(applied);
    if (problem !== undefined) misfits.push(`a patch does not compile:\n${problem}`);
    left = left.filter((file) => !applied.includes(file));
    for (const file of applied.reverse()) await workbench.apply(file, '--reverse');
  }
  for (const misfit of misfits) fail(misfit);
  if (misfits.length === 0) say(`${mutants.length} patches apply`);
  return misfits.length === 0;
}

export interface Search {
  /** the first seed */
  first: number;
  /** the factor by which a mutant may exceed its number of seeds */
  margin: number;
  /** the runs that are known to pass without a patch */
  passing: Set<string>;
}

/** Whether a seed fails a check with the patch, and passes without it. */
export async function isCaught(
  workbench: Workbench,
  { name, file, mistake, seeds, flags }: Mutant,
  search: Search,
) {
  const most = seeds * search.margin;
  const found = await workbench.withPatch(file, () =>
    workbench.simulate(most, search.first, flags),
  );
  if (found === undefined) {
    fail(`missed  ${name} in ${most} seeds: ${mistake}`);
    return false;
  }
  const { seed, ran, violation, isTimeout } = found;
  if (isTimeout) {
    fail(`timeout ${name} at seed ${seed}, where no check has failed: ${violation}`);
    return false;
  }
  const control = `${seed} ${flags.join(' ')}`;
  const anyway = search.passing.has(control) ? undefined : await workbench.simulate(1, seed, flags);
  if (anyway !== undefined) {
    fail(`without a patch, seed ${seed} fails: ${anyway.violation}`);
    return false;
  }
  search.passing.add(control);
  const late = ran > seeds ? ', which is late' : '';
  say(`caught  ${name} by seed ${seed}, run ${ran} of ${seeds}${late}: ${violation}`);
  return true;
}

async function onWorkbench<T>(subject: Subject, task: (workbench: Workbench) => Promise<T>) {
  const workbench = await Workbench.create(subject);
  try {
    return await task(workbench);
  } finally {
    await workbench.remove();
  }
}

function wholeNumber(name: string, text: string, least = 1) {
  const value = Number(text);
  if (Number.isSafeInteger(value) && value >= least) return value;
  throw new Error(`${name} must be a whole number of at least ${least}, not ${text}`);
}

function say(line: string) {
  process.stdout.write(`${line}\n`);
}

function fail(line: string) {
  process.stdout.write(`${line}\n`);
  process.exitCode = 1;
}
