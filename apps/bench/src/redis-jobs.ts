import { Queue, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import type { Figures } from './redis-benchmark.js';
import type { Credentials } from './secured-cluster.js';

/** Returns the options with which ioredis logs in. */
export function optionsOf(credentials?: Credentials): { password?: string; tls?: { ca: string } } {
  return credentials ? { password: credentials.token, tls: credentials.tls } : {};
}

/** Adds jobs of BullMQ that do nothing for `ms`, and runs them. `inFlight` are unfinished at a time. */
export async function runJobs(
  port: number,
  ms: number,
  inFlight: number,
  Client: typeof Redis = Redis,
  credentials?: Credentials,
): Promise<Figures & { readonly count: number }> {
  const connect = () =>
    new Client(port, '127.0.0.1', { maxRetriesPerRequest: null, ...optionsOf(credentials) });
  const connections = [connect(), connect()] as const;
  const queue = new Queue<{ addedAt: number }>('jobs', { connection: connections[0] });
  const worker = new Worker<{ addedAt: number }>('jobs', async () => {}, {
    connection: connections[1],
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
        added++;
        queue.add('job', { addedAt: performance.now() }).catch(reject);
      };
      worker.on('error', reject).on('completed', ({ data }) => {
        const now = performance.now();
        times.push(now - data.addedAt);
        if (now - start < ms) add();
        else if (times.length === added) resolve();
      });
      for (let at = 0; at < inFlight; at++) add();
    });
    const count = times.length;
    const operationsPerSecond = (count / (performance.now() - start)) * 1_000;
    times.sort((one, other) => one - other);
    const timeAt = (share: number): number => times[Math.floor(share * count)]!;
    return { count, operationsPerSecond, medianMs: timeAt(0.5), p99Ms: timeAt(0.99) };
  } finally {
    await Promise.all([worker.close(), queue.close()]);
    for (const connection of connections) connection.disconnect();
  }
}
