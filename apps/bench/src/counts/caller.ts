/** The process that makes the calls of `bench counts`, with the client of the measured build. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { CountingConnection } from '../counting-connection.js';
import { CALLERS, type CallName, clientCalls, makeCalls, redisCalls } from './calls.js';

export interface Order {
  readonly name: CallName;
  readonly callers: number;
  readonly count: number;
}

const MEMBERS = 100_000;
/** `place` is the argument of `open`, or a port for Redis clients. */
const [build, place] = process.argv.slice(2) as [string, string];

async function connect() {
  if (/^\d+$/.test(place)) {
    const opening = Array.from({ length: CALLERS[1] }, () => CountingConnection.open(+place));
    return redisCalls(await Promise.all(opening), MEMBERS);
  }
  const entry = pathToFileURL(join(build, 'apps/dle/dist/modules/index.js')).href;
  const { open, json }: typeof import('@dle/dle') = await import(entry);
  return clientCalls(await open(place), json);
}

const calls = await connect();
let first = 0;
process.on('message', async ({ name, callers, count }: Order) => {
  await makeCalls(calls[name]!, { first, count, callers });
  first += count;
  process.send!('done');
});
process.on('disconnect', () => process.exit());
process.send!('ready');
