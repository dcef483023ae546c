import { bytes, type Queue } from '@dle/client';
import { untilAborted } from '@dle/common/internal';
import { BUSY, DURABILITY } from '../dle-cluster.js';
import { drive } from '../drive.js';
import { ofLimit } from '../rows.js';
import { atLeast, target } from '../targets.js';
import { VALUE_BYTES } from '../workload.js';
import type { Fleet, Results } from './fleet.js';

const QUEUES = 33;
/** Jobs that wait in each queue. */
const BACKLOG = 1_000;
const COMPILE_MS = 1_500;
const JOB = new Uint8Array(VALUE_BYTES).fill(1);

/** A worker that holds its job until `step` is called. */
interface SteppedWorker {
  /** Ends the job and adds another. Resolves when the next job has started. */
  readonly step: () => Promise<unknown>;
  readonly close: () => Promise<void>;
}

/** Compares workers that each have their own queue with as many that share one. */
export async function measureQueues(fleet: Fleet, { rows, targets }: Results): Promise<void> {
  const { signal } = fleet.components;
  const count = fleet.scaled(QUEUES);
  const own = Array.from({ length: count }, (_, at) => fleet.client.queue(`own-${at}`, bytes));
  const shared = fleet.client.queue('shared', bytes);
  const all = [...own, shared];
  await fleet.writeUntil();
  const jobs = all.length * (fleet.scaled(BACKLOG) + count);
  await drive((at) => all[at % all.length]!.add(JOB), { inFlight: BUSY, count: jobs, signal });
  const workers: SteppedWorker[] = [];
  try {
    for (const queue of [...own, ...own.map(() => shared)]) {
      workers.push(await untilAborted(signal, startWorker(queue)));
    }
    const row = await fleet.comparer().row({
      operation: `jobs of ${count} queues in turn`,
      inFlight: count,
      durability: DURABILITY.put,
      subject: (_, caller = 0) => workers[caller]!.step(),
      limit: (_, caller = 0) => workers[count + caller]!.step(),
      compileMs: COMPILE_MS,
    });
    rows.push(row);
    const what = `${row.operation}, relative to one queue`;
    targets.push(target(what, undefined, atLeast(0.7, '×'), ofLimit(row)));
  } finally {
    await Promise.all(workers.map((worker) => worker.close()));
  }
}

async function startWorker(queue: Queue<Uint8Array>): Promise<SteppedWorker> {
  let [started, finish] = [(): void => {}, (): void => {}];
  const nextStart = () =>
    new Promise<void>((resolve) => {
      started = resolve;
    });
  const hold = () =>
    new Promise<void>((resolve) => {
      finish = resolve;
      started();
    });
  const [, worker] = await Promise.all([nextStart(), queue.work(hold)]);
  return {
    step: () => {
      const next = nextStart();
      finish();
      return Promise.all([next, queue.add(JOB)]);
    },
    close: () => {
      const closed = worker.close({ timeoutMs: 0 });
      finish();
      return closed;
    },
  };
}
