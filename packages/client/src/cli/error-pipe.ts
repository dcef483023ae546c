import { execFileSync } from 'node:child_process';
import { constants, mkdtempDisposableSync, openSync } from 'node:fs';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export interface ErrorPipe {
  /** The standard error of the command. Close it when the command has started. */
  readonly descriptor: number;
  readonly output: Socket;
}

/**
 * Returns a real pipe for the error output of a command, or undefined if the system makes none.
 * What Node calls a pipe is a socket, on which `>/dev/stderr` fails.
 */
export function openErrorPipe(): ErrorPipe | undefined {
  if (process.platform === 'win32') return undefined;
  try {
    using folder = mkdtempDisposableSync(join(tmpdir(), 'dle-'));
    const path = join(folder.path, 'errors');
    execFileSync('mkfifo', [path], { stdio: 'ignore' });
    const fd = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
    // The command counts as a reader too, so it gets no SIGPIPE if this process is killed.
    const descriptor = openSync(path, constants.O_RDWR);
    return { descriptor, output: new Socket({ fd, readable: true, writable: false }) };
  } catch {
    return undefined;
  }
}
