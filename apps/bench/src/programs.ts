import type { ChildProcess } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';

export const DLE_COMMAND: string = join(import.meta.dirname, '../../dle/bin/dle.js');

export function isInstalled(program: string): boolean {
  const path = (process.env.PATH ?? '').split(delimiter);
  return path.some((directory) => existsSync(join(directory, program)));
}

/** Kills the process. Resolves when it has ended. */
export async function kill(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const gone = new Promise((resolve) => child.once('close', resolve));
  child.kill('SIGKILL');
  await gone;
}
