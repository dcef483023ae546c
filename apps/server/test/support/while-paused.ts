import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { vi } from 'vitest';
import type { ServerProcess } from '../../src/testing/index.js';

/**
 * Runs `step` while no thread of the node runs. A running node creates, renames and deletes files
 * at any time, also between the listing of its directory and the use of a name.
 */
export async function whilePaused<T>(server: ServerProcess, step: () => T): Promise<T> {
  server.pause();
  try {
    await vi.waitFor(() => expectStopped(server.pid), { interval: 1, timeout: 20_000 });
    return step();
  } finally {
    server.resume();
  }
}

/** A signal takes effect later, and a thread that is renaming a file finishes that first. */
function expectStopped(pid: number | undefined): void {
  if (pid === undefined || process.platform !== 'linux') return;
  const threads = `/proc/${pid}/task`;
  for (const id of readdirSync(threads)) {
    const isStopped = /\) T /.test(readFileSync(join(threads, id, 'stat'), 'utf8'));
    if (!isStopped) throw new Error(`thread ${id} of process ${pid} has not stopped`);
  }
}
