// BullMQ, unchanged, on the Redis ports of a dle cluster. It adds and runs a job each second, and
// loses none if a node is killed.
//
//   node bullmq.ts
import { randomUUID } from 'node:crypto';
import { mkdir, writeFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { type JobsOptions, Queue, Worker } from 'bullmq';

type Receipt = { order: number };

// Each node is also a sentinel, so the client moves to another node if its own one fails.
const addresses = process.env.REDIS_SENTINELS ?? '127.0.0.1:6379,127.0.0.1:6380,127.0.0.1:6381';
const sentinels = addresses.split(',').map((address) => {
  const { hostname, port } = new URL(`redis://${address}`);
  return { host: hostname, port: Number(port) };
});
const connection = { name: 'dle', sentinels, failoverDetector: true, sentinelCommandTimeout: 2000 };

// BullMQ waits for a server without a timeout, at the start and at the end.
function exitAfter(ms: number, message: string): NodeJS.Timeout {
  return setTimeout(() => {
    console.error(message);
    process.exit(1);
  }, ms).unref();
}

const defaultJobOptions: JobsOptions = {
  attempts: 5,
  backoff: { type: 'exponential', delay: 1_000 },
  removeOnComplete: { age: 3_600 }, // dle evicts nothing
};
const queue = new Queue<Receipt>('receipts', { connection, defaultJobOptions });
queue.on('error', (error) => console.error(`queue: ${error.message}`));
const advice = 'Start a cluster with "npx dle up --redis-port 6379", or set REDIS_SENTINELS.';
const starting = exitAfter(10_000, `No answer from ${addresses}.\n${advice}`);
await queue.waitUntilReady();
clearTimeout(starting);

await mkdir('data/receipts', { recursive: true });
const worker = new Worker<Receipt>(
  'receipts',
  // A job can run twice, so the handler is idempotent: a second run writes the same file.
  ({ id, data }) => writeFile(`data/receipts/${id}.txt`, `order ${data.order}\n`, { flush: true }),
  { connection, concurrency: 4 },
);
worker.on('completed', (job) => console.log(`order ${job.data.order}: done`));
worker.on('failed', (job, error) => console.error(`order ${job?.data.order}: ${error.message}`));
worker.on('error', (error) => console.error(`worker: ${error.message}`));

let isStopping = false;
const stop = () => {
  isStopping = true;
  exitAfter(20_000, 'Could not stop in time. Other workers will get the running jobs.');
};
process.on('SIGINT', stop).on('SIGTERM', stop);

// The producer, usually another process.
const run = randomUUID();
for (let order = 1; !isStopping; await sleep(1_000)) {
  try {
    // If a reply is lost, ioredis or this loop retries. With the same id, that adds no second job.
    await queue.add('receipt', { order }, { jobId: `${run}-${order}` });
    console.log(`order ${order++}: added, and on the disks of a majority`);
  } catch (error) {
    console.error(`order ${order}: will be retried after ${error}`);
  }
}
await worker.close(); // waits for the running jobs
await queue.close();
