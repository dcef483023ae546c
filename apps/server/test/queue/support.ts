import { type Client, type JobState, json, type Queue } from '@dle/client';
import type { VirtualProcess } from '@dle/virtual';
import { world } from '@dle/virtual/testing';
import type { VirtualCluster } from '../support/virtual-cluster.js';

export const QUIET = { onError: (): void => {} };

export interface Application {
  readonly process: VirtualProcess;
  readonly client: Client;
  readonly queue: Queue<string>;
  /** Stands still while the process is paused, and never ends after it was killed. */
  readonly sleep: (ms: number) => Promise<void>;
}

/** Starts a process that uses the queue `jobs`. */
export function application(cluster: VirtualCluster): Application {
  const process = world.process();
  const client = cluster.newClient({}, process);
  const sleep = (ms: number) =>
    new Promise<void>((resolve) => process.components.clock.setTimer(resolve, ms));
  return { process, client, queue: client.queue('jobs', json<string>()), sleep };
}

/** Returns `state job tries` for each job. */
export async function listed(queue: Queue<string>, only?: JobState): Promise<string[]> {
  return Array.fromAsync(queue.list(only), ({ state, job, tries }) => `${state} ${job} ${tries}`);
}

export function drained(queue: Queue<string>, timeoutMs?: number): Promise<boolean> {
  const isDrained = async (): Promise<boolean> => {
    await world.sleep(200);
    const { ready, later, running } = await queue.counts();
    return ready + later + running === 0;
  };
  return world.until('the end of all jobs', isDrained, timeoutMs);
}

export function forever(): Promise<never> {
  return new Promise(() => {});
}

/** Does what `dle dump` and `dle load` do: keys lose their revisions, times to live and sessions. */
export async function dump(client: Client): Promise<(to: Client) => Promise<unknown>> {
  const pairs = await Array.fromAsync(
    client.dump(),
    ({ key, value }) => [key.slice(), value.slice()] as const,
  );
  return (to) => Promise.all(pairs.map(([key, value]) => to.put(key, value)));
}
