/** Gives the processes of a benchmark the disks and the links of a data center, on one host. */
import { once } from 'node:events';
import { MessageChannel, Worker } from 'node:worker_threads';
import type { ProcessClusterOptions } from '@dle/server/testing';
import { isInstalled } from '../programs.js';
import type { RelayOrder } from './relay.js';

export type Distance = 'zones' | 'regions';

/** In milliseconds. The round trip is that between any two nodes. */
export const DISTANCES: Readonly<
  Record<Distance, { readonly fsyncMs: number; readonly roundTripMs: number }>
> = {
  zones: { fsyncMs: 1, roundTripMs: 1 },
  regions: { fsyncMs: 2, roundTripMs: 60 },
};

export interface DistanceOptions {
  /** Undefined for the disk and the loopback of this host as they are. */
  readonly distance?: Distance | undefined;
}

/** One thread has all relays. It ends with the process. */
let relays: Worker | undefined;

/**
 * Returns the words in front of the command line of a node. The node keeps its process id, and
 * strace stops it only in its fsyncs. A preloaded library would not reach etcd, which is in Go.
 */
export function launcherAt(distance: Distance | undefined): string[] {
  if (distance === undefined) return [];
  if (!isInstalled('strace')) throw new Error('a distance needs Linux, with strace');
  const microseconds = DISTANCES[distance].fsyncMs * 1_000;
  return [
    ...['strace', '-D', '-f', '--seccomp-bpf', '-qq', '-o', '/dev/null', '-e', 'signal=none'],
    ...['-e', 'trace=fsync,fdatasync'],
    ...['-e', `inject=fsync,fdatasync:retval=0:delay_exit=${microseconds}`],
  ];
}

/** Returns the first two arguments of `spawn` for a node. */
export function commandAt(
  distance: Distance | undefined,
  program: string,
  words: readonly string[],
): [string, string[]] {
  const [first, ...others] = [...launcherAt(distance), program, ...words];
  return [first!, others];
}

/** Resolves with the port at which other nodes reach `port`. `isDle`: its clients stay near. */
export async function portAt(
  distance: Distance | undefined,
  port: number,
  isDle: boolean = false,
): Promise<number> {
  if (distance === undefined) return port;
  relays ??= new Worker(new URL('./relay.js', import.meta.url));
  relays.unref();
  const { port1, port2: answer } = new MessageChannel();
  const order: RelayOrder = { port, isDle, oneWayMs: DISTANCES[distance].roundTripMs / 2, answer };
  relays.postMessage(order, [answer]);
  const [far] = await once(port1, 'message');
  port1.close();
  return far;
}

export function clusterAt(distance: Distance | undefined): ProcessClusterOptions {
  return {
    launcher: launcherAt(distance),
    front: async (_, port) => `127.0.0.1:${await portAt(distance, port, true)}`,
  };
}

export function distanceNotes(distance: Distance | undefined): string[] {
  if (distance === undefined) return [];
  const { fsyncMs, roundTripMs } = DISTANCES[distance];
  return [
    `Across ${distance}: in each process that stores data, a wait of ${fsyncMs} ms replaces each fsync.`,
    `Relays add ${roundTripMs} ms to each round trip between nodes. Clients are beside the leader or primary.`,
  ];
}
