import { Queue, Worker } from 'bullmq';

/** What one round at one server has measured. */
export interface Figures {
  readonly operationsPerSecond: number;
  readonly medianMs: number;
  readonly p99Ms: number;
}

/** Adds and runs `count` jobs of BullMQ that do nothing, `inFlight` at a time. */
export async function runJobs(port: number, count: number, inFlight: number): Promise<Figures> {
  const connection = { host: '127.0.0.1', port };
  const queue = new Queue<{ addedAt: number }>('jobs', { connection });
  const worker = new Worker<{ addedAt: number }>('jobs', async () => {}, {
    connection,
    concurrency: inFlight,
    removeOnComplete: { count: 0 },
  });
  try {
    await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);
    const times: number[] = [];
    const start = performance.now();
    await new Promise<void>((resolve, reject) => {
      let added = 0;
      const add = (): void => {
        if (added++ < count) queue.add('job', { addedAt: performance.now() }).catch(reject);
      };
      worker.on('error', reject).on('completed', ({ data }) => {
        if (times.push(performance.now() - data.addedAt) === count) resolve();
        else add();
      });
      for (let at = 0; at < inFlight; at++) add();
    });
    const operationsPerSecond = (count / (performance.now() - start)) * 1_000;
    times.sort((one, other) => one - other);
    const timeAt = (share: number): number => times[Math.floor(share * count)]!;
    return { operationsPerSecond, medianMs: timeAt(0.5), p99Ms: timeAt(0.99) };
  } finally {
    await Promise.all([worker.close(), queue.close()]);
  }
}
