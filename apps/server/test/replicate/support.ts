import type { Client, MachineCopy, ReplicateOptions, StateMachine } from '@dle/client';
import type { VirtualProcess } from '@dle/virtual';
import { world } from '@dle/virtual/testing';
import type { VirtualCluster } from '../support/virtual-cluster.js';

/** The options of a copy that takes no snapshot, not even an early one. */
export const NEVER = { snapshotAfterBytes: 2 ** 30 };

/** A list of all commands, so that a lost, repeated or misplaced one shows. */
export class List implements StateMachine<string, number> {
  items: string[] = [];
  applies = 0;
  restores = 0;

  apply(item: string): number {
    this.applies++;
    return this.items.push(item);
  }

  snapshot(): string {
    return JSON.stringify(this.items);
  }

  restore(bytes: Uint8Array): void {
    this.restores++;
    this.items = JSON.parse(String(bytes));
  }
}

export interface Disk {
  items: readonly string[];
  applied?: string;
}

/** A list whose `disk` outlives its process. */
export class StoredList extends List {
  readonly applied: string | undefined;
  readonly #disk: Disk;

  constructor(disk: Disk) {
    super();
    this.#disk = disk;
    this.items = [...disk.items];
    this.applied = disk.applied;
  }

  transaction(applied: string, run: () => void): void {
    run();
    Object.assign(this.#disk, { items: [...this.items], applied });
  }

  isFatal(error: unknown): boolean {
    return Error.isError(error) && error.message === 'disk full';
  }
}

export interface Application<Machine> {
  readonly process: VirtualProcess;
  readonly client: Client;
  readonly machine: Machine;
  readonly copy: MachineCopy<string, number>;
  /** What `onError` has received. */
  readonly errors: unknown[];
}

/** Starts a process with a copy of the machine `list`. */
export async function start<Machine extends StateMachine<string, number>>(
  cluster: VirtualCluster,
  machine: Machine,
  options: ReplicateOptions<string> = {},
): Promise<Application<Machine>> {
  const process = world.process();
  const client = cluster.newClient({}, process);
  const errors: unknown[] = [];
  const onError = (error: unknown) => errors.push(error);
  const copy = await client.replicate('list', machine, { onError, ...options });
  return { process, client, machine, copy, errors };
}

/** Submits one command after the other, and lets snapshots end. Returns the commands. */
export async function submitMany(
  copy: MachineCopy<string, number>,
  count: number,
  name: string = 'item',
): Promise<string[]> {
  const items = Array.from({ length: count }, (_, at) => `${name} ${at}`);
  for (const item of items) await copy.submit(item);
  await world.sleep(200);
  return items;
}

export async function keysOf(client: Client, prefix: string): Promise<string[]> {
  const keys: string[] = [];
  const entries = client.range({ prefix: `machine/list/${prefix}` }, { keysOnly: true });
  for await (const { key } of entries) keys.push(String(key));
  return keys;
}

export function stopped(reason: string): object {
  return { code: 'DLE_COPY_STOPPED', details: { reason } };
}

/** Cuts a process off from the nodes, until `cluster.heal()`. */
export function cutOff({ host }: VirtualProcess): void {
  world.network.links.split([host], [1, 2, 3]);
}
