/*
 * A thread that reads and writes a warm key. It is a separate thread, so that the large replies of
 * the cold calls do not delay it. Each message starts or ends a measurement. At the end, the thread
 * answers with the latencies of all calls.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { Redis } from 'ioredis';

const PAUSE_MS = 5;

const { leader, follower } = workerData as { leader: number; follower: number };
const [reader, writer, other] = [leader, leader, follower].map(
  (port) => new Redis(port, '127.0.0.1'),
) as [Redis, Redis, Redis];
const calls = [
  () => reader.get('warm'),
  () => writer.set('warm', 'value'),
  () => other.get('warm'),
];
let isRunning = false;

async function measure(call: () => Promise<unknown>): Promise<Float64Array> {
  const latencies: number[] = [];
  do {
    const began = performance.now();
    await call();
    latencies.push(performance.now() - began);
    await sleep(PAUSE_MS);
  } while (isRunning);
  return Float64Array.from(latencies);
}

parentPort!.on('message', async () => {
  isRunning = !isRunning;
  if (isRunning) parentPort!.postMessage(await Promise.all(calls.map(measure)));
});
