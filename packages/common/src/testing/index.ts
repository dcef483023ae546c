/** Tools for the tests of all packages. */

import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';

export { Dice } from './dice.js';
export { LeapClock } from './leap-clock.js';
export { ManualClock, turns } from './manual-clock.js';

/**
 * Returns how many seeds, kills or faults a random test should try. `quick` is the number for a
 * quick run. The result grows with `DLE_TEST_EFFORT`; the nightly run sets it to 5.
 */
export function rounds(quick: number): number {
  // Read here, and not when the module loads: a browser has no `process`.
  const effort = Number(process.env.DLE_TEST_EFFORT ?? 1);
  return Math.max(1, Math.round(quick * effort));
}

/**
 * Returns a `host:port` of this machine that refuses connections. The port is the local port of an
 * open outgoing connection, so no other process can listen on it.
 */
export async function refusingAddress(): Promise<string> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const holder = connect((server.address() as AddressInfo).port, '127.0.0.1');
  await once(holder, 'connect');
  server.unref();
  holder.unref();
  return `127.0.0.1:${holder.localPort}`;
}
