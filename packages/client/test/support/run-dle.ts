import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';
import { vi } from 'vitest';
import { run } from '../../src/cli/run.js';

const OWN_BIN = join(import.meta.dirname, '../../bin');
/** For `runDle`: the command of this package, also where the bundle of `dle` is at hand. */
export const UNBUNDLED = { DLE_TEST_BIN: OWN_BIN };

export interface Outcome {
  readonly code: number | null;
  readonly stdout: Buffer;
  readonly stderr: string;
}

export interface RunningDle {
  readonly child: ChildProcess;
  readonly outcome: Promise<Outcome>;
}

/** Starts `dle` with the arguments `words`. */
export function startDle(
  endpoints: string,
  words: readonly string[],
  variables: NodeJS.ProcessEnv = {},
): RunningDle {
  const { FORCE_COLOR: _, ...inherited } = process.env;
  const env = { ...inherited, DLE_ENDPOINTS: endpoints, ...variables };
  // The bundle starts in a third of the time.
  const program = join(variables.DLE_TEST_BIN ?? inherited.DLE_TEST_BIN ?? OWN_BIN, 'dle.js');
  const child = spawn(process.execPath, [program, ...words], { env });
  const stdout: Buffer[] = [];
  let stderr = '';
  child.stdout.on('data', (chunk: Buffer) => stdout.push(chunk));
  child.stderr.on('data', (chunk: Buffer) => {
    stderr += chunk.toString();
  });
  const outcome = new Promise<Outcome>((resolve, reject) => {
    child.on('error', reject);
    child.on('close', (code) => resolve({ code, stdout: Buffer.concat(stdout), stderr }));
  });
  return { child, outcome };
}

/** Runs `dle` until it ends. */
export function runDle(
  endpoints: string,
  words: readonly string[],
  input: Uint8Array | string = '',
  variables: NodeJS.ProcessEnv = {},
): Promise<Outcome> {
  const { child, outcome } = startDle(endpoints, words, variables);
  // A command that fails early closes its standard input.
  child.stdin!.on('error', () => {});
  child.stdin!.end(input);
  return outcome;
}

/** Same as `runDle`, but ten times as fast, because it runs in this process. */
export async function runHere(words: readonly string[]) {
  const printed = { stdout: '', stderr: '' };
  const spies = (['stdout', 'stderr'] as const).map((name) =>
    vi.spyOn(process[name], 'write').mockImplementation((chunk, ...rest) => {
      printed[name] += chunk.toString();
      for (const written of rest) if (typeof written === 'function') written();
      return true;
    }),
  );
  try {
    const code = await run(words);
    return { code, ...printed };
  } finally {
    process.exitCode = undefined;
    for (const spy of spies) spy.mockRestore();
  }
}
