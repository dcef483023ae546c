import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { vi } from 'vitest';
import { run } from '../../src/cli/run.js';

const PROGRAM = join(import.meta.dirname, '../../bin/dle-store.js');

/** The result of a command. */
export interface Ended {
  readonly code: number | null;
  readonly out: string;
  readonly error: string;
}

/** Starts `dle-store` as a process. */
export function startProgram(words: readonly string[]): ChildProcessWithoutNullStreams {
  return spawn(process.execPath, [PROGRAM, ...words]);
}

export function endOf(child: ChildProcessWithoutNullStreams): Promise<Ended> {
  let [out, error] = ['', ''];
  child.stdout.on('data', (chunk) => {
    out += chunk;
  });
  child.stderr.on('data', (chunk) => {
    error += chunk;
  });
  // The process may end before it has read all its input.
  child.stdin.on('error', () => {});
  return new Promise((resolve) => child.on('close', (code) => resolve({ code, out, error })));
}

/** Runs `dle-store` as a process. */
export function runProcess(words: readonly string[], input: string): Promise<Ended> {
  const child = startProgram(words);
  child.stdin.end(input);
  return endOf(child);
}

/** Runs `dle-store` in this process, which takes a tenth of the time. */
export async function runHere(
  words: readonly string[],
  input: string | Uint8Array = '',
): Promise<Ended> {
  const printed = { stdout: '', stderr: '' };
  const spies = [
    vi.spyOn(process, 'stdin', 'get').mockReturnValue(Readable.from([Buffer.from(input)]) as never),
    ...(['stdout', 'stderr'] as const).map((name) =>
      vi.spyOn(process[name], 'write').mockImplementation((chunk, ...rest) => {
        printed[name] += Buffer.from(chunk as Uint8Array).toString();
        for (const written of rest) if (typeof written === 'function') written();
        return true;
      }),
    ),
  ];
  try {
    const code = await run(words);
    return { code, out: printed.stdout, error: printed.stderr };
  } finally {
    process.exitCode = undefined;
    for (const spy of spies) spy.mockRestore();
  }
}
