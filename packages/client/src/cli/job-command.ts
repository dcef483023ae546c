import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { complain } from '@dle/cli-kit/internal';
import { NO_TIMEOUT_MS } from '../base/duration.js';
import type { JobRun } from '../queue/attempt.js';
import { describeError, RetryAfterError } from '../queue/job-errors.js';
import { printable, type Queue } from '../queue/queue.js';
import type { WorkOptions } from '../queue/worker.js';
import { ChildCommand } from './child-command.js';
import type { Interruption } from './interruption.js';

/** A command gets SIGKILL this long after SIGTERM, in milliseconds. */
const KILL_MS = 2_000;
/** The exit codes of a command that SIGINT or SIGTERM has ended. */
const INTERRUPTED: readonly number[] = [130, 143];

/**
 * Runs a command for each job. After Ctrl-C, it takes no more jobs. When `abort` aborts, it ends
 * the commands that still run, and then gives their jobs back. Returns the exit code.
 */
export async function runJobs(
  queue: Queue<Uint8Array>,
  program: readonly string[],
  options: WorkOptions,
  { stop, abort }: Interruption,
): Promise<number> {
  /** Each running command, with the id of its job. */
  const running = new Map<ChildCommand, string>();
  const allEnded = () => Promise.all([...running.keys()].map(({ exitCode }) => exitCode));
  let exitCode = 0;
  const handler = async (job: Uint8Array, { id, signal }: JobRun): Promise<void> => {
    const command = new ChildCommand(program, randomUUID(), { DLE_JOB_ID: id }, job);
    signal.addEventListener('abort', () => end(command, id));
    running.set(command, id);
    const code = await command.exitCode;
    running.delete(command);
    // Give the job back if the command was interrupted. A service manager sends its signal to the
    // commands as well.
    if (abort.aborted || (stop.aborted && INTERRUPTED.includes(code))) throw new RetryAfterError(0);
    if (code === 0) return;
    if (command.pid !== undefined) throw failureOf(command, code);
    // The command cannot be started, so no job can be done. This one goes back to the queue.
    exitCode = code;
    void worker.close({ timeoutMs: 0 });
    await once(signal, 'abort');
  };
  const onError = (error: unknown, id: string): void =>
    complain('dle', printable(`job ${id}: ${describeError(error)}`));
  const worker = await queue.work(handler, { onError, ...options });
  const finish = (): void => void worker.close({ timeoutMs: NO_TIMEOUT_MS });
  if (stop.aborted) finish();
  stop.addEventListener('abort', finish);
  abort.addEventListener('abort', () => {
    for (const [command, id] of running) end(command, id);
    void allEnded().then(() => worker.close({ timeoutMs: 0 }));
  });
  await worker.closed.finally(allEnded);
  return exitCode;
}

/** The job stores the error output of its command in place of a stack trace. */
function failureOf({ errorOutput }: ChildCommand, code: number): Error {
  const message = `the command ended with exit code ${code}`;
  return Object.assign(new Error(message), { stack: `${message}\n${errorOutput}`.trimEnd() });
}

function end(command: ChildCommand, id: string): void {
  command.end();
  const timer = setTimeout(() => {
    complain('dle', printable(`job ${id}: the command has not ended at SIGTERM; killing it`));
    command.kill();
  }, KILL_MS);
  void command.exitCode.then(() => clearTimeout(timer));
}
