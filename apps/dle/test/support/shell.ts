import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { onTestFinished } from 'vitest';
import { DLE } from './copying.js';

export interface Ended {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

/** Runs a script of bash in `cwd`. It has the command `dle`, and fails if a part of a pipe does. */
export async function shell(cwd: string, script: string): Promise<Ended> {
  const prelude = 'set -o pipefail; dle() { "$NODE" "$DLE" "$@"; }';
  const env = { ...process.env, NODE: process.execPath, DLE };
  const child = spawn('bash', ['-c', `${prelude}; ${script}`], { cwd, env, detached: true });
  let [out, err, hasEnded] = ['', '', false];
  onTestFinished(() => void (hasEnded || process.kill(-child.pid!, 'SIGKILL')));
  child.stdout.on('data', (chunk) => (out += chunk));
  child.stderr.on('data', (chunk) => (err += chunk));
  const [code] = await once(child, 'close');
  hasEnded = true;
  return { code, out, err };
}
