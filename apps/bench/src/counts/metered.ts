/**
 * `bench counts` loads this into each process that it measures. A line on the socket names a meter
 * to begin, and the next line ends it. Each gets a line of JSON as its answer.
 */
import { createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { isMainThread } from 'node:worker_threads';
import { METERS, type MeterName, type Tally } from './meters.js';

const server = createServer(async (socket) => {
  let end: (() => Promise<Tally>) | undefined;
  for await (const name of createInterface(socket)) {
    const tally = await end?.();
    end = tally === undefined ? await METERS[name as MeterName]() : undefined;
    socket.write(`${JSON.stringify(tally ?? {})}\n`);
  }
});
if (isMainThread) server.listen(new URL(import.meta.url).searchParams.get('socket')!).unref();
