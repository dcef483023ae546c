import { MessageChannel, Worker } from 'node:worker_threads';
import { DleError } from '@dle/common';
import type { BusyHeartbeatNews, BusyHeartbeatOrder, StartBeatThread } from './heartbeat-thread.js';
import { threadPortOf } from './message-port.js';

/** The thread gets a small young generation, because it allocates next to nothing. */
const THREAD_LIMITS = { maxYoungGenerationSizeMb: 1 };

/** Starts the real thread. It fails with the code `MODULE_NOT_FOUND` in a bundle. */
export function startHeartbeatWorker(
  ...[settings, failed]: Parameters<StartBeatThread>
): ReturnType<StartBeatThread> {
  // A CommonJS bundle has no `import.meta.url`.
  if (import.meta.url?.endsWith('.js') !== true) {
    throw Object.assign(new Error('dle does not run from its own files'), {
      code: 'MODULE_NOT_FOUND',
    });
  }
  const { port1: own, port2: port } = new MessageChannel();
  const worker = new Worker(new URL('./beat-worker.js', import.meta.url), {
    name: 'dle beats',
    // The thread needs no loaders or inspectors of the application.
    execArgv: [],
    env: { ...process.env, NODE_OPTIONS: '' },
    resourceLimits: THREAD_LIMITS,
    workerData: { settings, port },
    transferList: [port],
  });
  let hasEnded = false;
  const end = (thrown: unknown): void => {
    if (!hasEnded) failed(thrown);
    hasEnded = true;
  };
  worker.on('error', end);
  worker.on('exit', (code) => end(new DleError('DLE_INTERNAL', `it has ended with code ${code}`)));
  const threadPort = threadPortOf<BusyHeartbeatNews, BusyHeartbeatOrder>(own);
  // The thread must not keep the process alive if the node is never closed. `unref` has to follow
  // the listeners, because adding a listener keeps the process alive again.
  worker.unref();
  own.unref();
  const stop = async (): Promise<void> => {
    hasEnded = true;
    await worker.terminate();
    own.close();
  };
  return { ...threadPort, stop };
}
