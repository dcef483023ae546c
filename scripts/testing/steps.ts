/** Runs the commands of test.sh, and ends those that hang. */
import { spawn } from 'node:child_process';
import { availableParallelism } from 'node:os';

export interface Step {
  readonly name: string;
  readonly command: readonly string[];
  /** The seconds that the step may take on two cores. */
  readonly budget: number;
}

export interface StepResult {
  readonly name: string;
  readonly seconds: number;
  readonly budget: number;
  readonly isOk: boolean;
}

/** Returns the seconds after which a step counts as hanging. A slow machine must not reach them. */
export function timeoutOf(budget: number): number {
  return Math.max(600, 3 * budget);
}

/** Runs as many steps at a time as there are cores, because most use one. */
export async function runSteps(steps: readonly Step[]): Promise<StepResult[]> {
  const waiting = steps.values();
  const results: StepResult[] = [];
  const work = async () => {
    for (const step of waiting) results.push(await runStep(step));
  };
  await Promise.all(Array.from({ length: availableParallelism() }, work));
  return results;
}

/** Prints one line for a step, and its warnings. If the step fails, prints all of its output. */
export async function runStep(
  { name, command, budget }: Step,
  timeout: number = timeoutOf(budget),
): Promise<StepResult> {
  const began = performance.now();
  const { output, isOk } = await run(command, timeout);
  const seconds = (performance.now() - began) / 1_000;
  if (isOk) {
    console.log(`ok    ${name.padEnd(58)} ${seconds.toFixed(0).padStart(4)} s`);
    const warnings = output.match(/^.*(?:warning|not tried|tried without).*$/gim) ?? [];
    for (const warning of warnings) console.log(`        ${warning}`);
  } else console.log(`FAIL  ${name}\n${output}\n`);
  return { name, seconds, budget, isOk };
}

async function run([program = '', ...words]: readonly string[], timeout: number) {
  // In a process group of its own, the command can be ended with all that it has started.
  const child = spawn(program, words, { detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
  const { promise: ended, resolve: end } = Promise.withResolvers<boolean>();
  let output = '';
  const note = (text: unknown) => {
    output += text;
  };
  const kill = () => {
    try {
      if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
    } catch {
      // The group has ended already.
    }
  };
  const timer = setTimeout(() => {
    note(`\nIt has not ended within ${timeout} s, and was killed.`);
    kill();
    end(false);
  }, timeout * 1_000);
  process.once('exit', kill);
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', note);
  child.on('error', note).on('close', (code) => end(code === 0));
  const isOk = await ended;
  clearTimeout(timer);
  process.off('exit', kill);
  return { output, isOk };
}
