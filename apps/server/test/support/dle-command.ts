import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';

export const DLE: string = join(
  process.env.DLE_TEST_BIN ?? join(import.meta.dirname, '../../../../packages/client/bin'),
  'dle.js',
);

export interface CommandResult {
  readonly exitCode: number;
  readonly stdout: Buffer;
  readonly stderr: string;
}

/** Runs the command `dle`. */
export function dle(args: readonly string[], input?: Uint8Array): Promise<CommandResult> {
  return startDle(args, input).result;
}

/** Removes what `dle` says if an election or a slow answer coincides with one of its checks. */
export function withoutNotices(stderr: string): string {
  return stderr.replaceAll(
    /^dle: ((the cluster has no leader|no node answers at .*); trying .*|the cluster answers again)\n/gm,
    '',
  );
}

/** Like `dle`, but the caller can send input while the command runs. */
export function startDle(
  args: readonly string[],
  input?: Uint8Array,
): { readonly child: ChildProcess; readonly result: Promise<CommandResult> } {
  const child = spawn(process.execPath, [DLE, ...args], { stdio: ['pipe', 'pipe', 'pipe'] });
  const stdout: Buffer[] = [];
  const stderr: Buffer[] = [];
  child.stdout.on('data', (chunk: Buffer) => stdout.push(chunk));
  child.stderr.on('data', (chunk: Buffer) => stderr.push(chunk));
  child.stdin.end(input);
  const result = new Promise<CommandResult>((resolve, reject) => {
    child.on('error', reject);
    child.on('close', (code) => {
      resolve({
        exitCode: code ?? -1,
        stdout: Buffer.concat(stdout),
        stderr: Buffer.concat(stderr).toString(),
      });
    });
  });
  return { child, result };
}
