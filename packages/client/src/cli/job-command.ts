import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { complain } from '@dle/cli-kit';
import { NO_TIMEOUT_MS } from '../base/duration.js';
import type { Queue } from '../queue/queue.js';
import type { JobRun, WorkOptions } from '../queue/worker.js';
import { ChildCommand } from './child-command.js';
import type { Interruption } from './interruption.js';

/**
 * Runs a command for each job. After Ctrl-C, it takes no more jobs. When `abort` aborts, it ends
 * the commands that still run, and gives their jobs back. Returns the exit code.
 */
export async function runJobs(
  queue: Queue<Uint8Array>,
  program: readonly string[],
  options: WorkOptions,
  { stop, abort }: Interruption,
): Promise<number> {
  const running = new Set<Promise<number>>();
  let exitCode = 0;
  const handler = async (job: Uint8Array, { id, signal }: JobRun): Promise<void> => {
    const command = new ChildCommand(program, randomUUID(), { DLE_JOB_ID: id }, job);
    signal.addEventListener('abort', () => command.end());
    running.add(command.exitCode);
    const code = await command.exitCode;
    running.delete(command.exitCode);
    if (code === 0) return;
    if (command.pid !== undefined) throw new Error(`the command ended with exit code ${code}`);
    // The command cannot be started, so no job can be done. This one goes back to the queue.
    exitCode = code;
    void worker.close({ timeoutMs: 0 });
    await once(signal, 'abort');
    throw signal.reason;
  };
  const onError = (error: unknown, id: string): void =>
    complain('dle', `job ${id}: ${(error as Error).message}`);
  const worker = await queue.work(handler, { onError, ...options });
  const closed = once(worker.signal, 'abort');
  stop.addEventListener('abort', () => void worker.close({ timeoutMs: NO_TIMEOUT_MS }));
  abort.addEventListener('abort', () => void worker.close({ timeoutMs: 0 }));
  await closed;
  await worker.close();
  await Promise.all(running);
  return exitCode;
}
