import { Socket as NetSocket } from 'node:net';
import { Client, type JobRun, json, type Worker, type WorkOptions } from '@dle/client';
import { isDleError, systemClock } from '@dle/common';
import type { Socket } from '@dle/net';
import { idleSockets } from '@dle/net/internal';

/**
 * A client process that runs jobs. The parent can pause it, kill it, or cut it off from the
 * cluster at any point.
 */

/**
 * A job of the kind `count` increments a counter, `kill` kills the process, and `keep` never ends
 * its first attempt.
 */
export interface TestJob {
  readonly name: string;
  readonly kind: 'count' | 'kill' | 'keep';
}

/** Messages from the process to its parent. */
export type FromWorker =
  | { readonly type: 'keeps'; readonly tries: number }
  /** An error that no fault explains. */
  | { readonly type: 'problem'; readonly text: string };

/** Messages from the parent: cut off the process for some time, or end it. */
export type ToWorker = { readonly type: 'cutOff'; readonly ms: number } | { readonly type: 'end' };

/** The shortest time to live that sessions allow. */
const SESSION_TTL_MS = 5_000;
const CONCURRENCY = 3;
const MAX_WORK_MS = 20;
/** The first attempt fails for each job whose id is a multiple of this. */
const FAILING = 10;

const [name = '', results = '', tries = '', ...endpoints] = process.argv.slice(2);
const open = new Set<Socket>();
let isCutOff = false;

const client = new Client(
  {
    sockets: {
      ...idleSockets,
      connect: (address) => {
        if (isCutOff) return refused();
        const socket = idleSockets.connect(address);
        open.add(socket);
        socket.on('close', () => open.delete(socket));
        return socket;
      },
    },
  },
  { endpoints },
);

process.on('message', (message: ToWorker) => {
  if (message.type === 'end') void end();
  else {
    isCutOff = true;
    for (const socket of open) socket.destroy();
    systemClock.setTimer(() => {
      isCutOff = false;
    }, message.ms);
  }
});
// Ends the process if its parent has ended.
process.on('disconnect', () => process.exit(1));
process.on('warning', ({ message }) => tell({ type: 'problem', text: message }));

const options: WorkOptions = {
  concurrency: CONCURRENCY,
  tries: Number(tries),
  pauseMs: 100,
  ttlMs: SESSION_TTL_MS,
  onError: () => {},
};
let worker: Worker<TestJob> | undefined;
while (worker === undefined) {
  try {
    worker = await client.queue(name, json<TestJob>()).work(handle, options);
  } catch (thrown) {
    // Injected faults cause only a `DleError`. Any other error is a bug.
    if (!isDleError(thrown)) throw thrown;
    if (isDleError(thrown, 'DLE_CLOSED')) break;
  }
}

async function handle(job: TestJob, run: JobRun): Promise<void> {
  if (job.kind === 'kill') process.kill(process.pid, 'SIGKILL');
  if (job.kind === 'keep') {
    tell({ type: 'keeps', tries: run.tries + run.stalls });
    if (run.stalls === 0) await new Promise(() => {});
    return;
  }
  if (run.tries === 0 && Number(run.id) % FAILING === 0) throw new Error('the first try fails');
  await new Promise((resolve) => setTimeout(resolve, Math.random() * MAX_WORK_MS));
  run.done({ increment: results + job.name });
}

/** Returns a socket that never opens. */
function refused(): Socket {
  const socket = new NetSocket();
  process.nextTick(() => socket.destroy(new Error('this process is cut off')));
  return socket;
}

async function end(): Promise<void> {
  await worker?.close();
  await client.close();
  process.exit(0);
}

function tell(message: FromWorker): void {
  process.send!(message);
}
