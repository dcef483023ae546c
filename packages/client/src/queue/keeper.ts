import type { KeyEntry } from '@dle/protocol';
import type { Test } from '../kv/txn.js';
import type { KvCalls } from '../kv-calls.js';
import {
  decodeTicket,
  encodeTicket,
  failedTicket,
  lastPart,
  type QueueKeys,
  type Ticket,
  WORKER,
} from './queue-keys.js';

/** Maximum number of owners whose jobs are returned at the same time. */
const MAX_GROUP = 100;

/**
 * Returns jobs whose owner is gone: those of lost workers, and those whose time has come. One
 * worker of each queue does this at a time. A second one would do no harm, because each step tests
 * what it changes.
 */
export class Keeper {
  readonly #client: KvCalls;
  readonly #keys: QueueKeys;
  readonly #maxTries: number;

  constructor(client: KvCalls, keys: QueueKeys, maxTries: number) {
    this.#client = client;
    this.#keys = keys;
    this.#maxTries = maxTries;
  }

  /** Runs until `signal` aborts, or rejects. */
  async run(signal: AbortSignal): Promise<void> {
    const { asOf } = await this.#client.entry(this.#keys.keeper, { signal });
    await this.#returnOrphans(signal);
    const watch = this.#client.watch({ prefix: this.#keys.owners }, { after: asOf, signal });
    for await (const { changes } of watch) {
      const gone = changes.filter(({ type }) => type === 'del');
      await this.#returnAll(gone.map(({ key }) => lastPart(key)));
    }
  }

  /** Returns the jobs that a living worker does not carry out. They have not failed. */
  async giveBack(worker: string, isRunning: (revision: number) => boolean): Promise<void> {
    const held = await this.#heldBy(worker);
    const left = held.filter(({ revision }) => !isRunning(revision));
    await Promise.all(left.map((one) => this.#returnJob(one, decodeTicket(one.value!))));
  }

  async #returnAll(owners: readonly string[]): Promise<void> {
    for (let at = 0; at < owners.length; at += MAX_GROUP) {
      await Promise.all(owners.slice(at, at + MAX_GROUP).map((owner) => this.#returnJobs(owner)));
    }
  }

  /** Returns the jobs of an owner that is gone. If it was a worker, their tries have failed. */
  async #returnJobs(owner: string): Promise<void> {
    const isGone = { key: this.#keys.owner(owner), absent: true } as const;
    if (!owner.startsWith(WORKER)) {
      // A timer holds one job.
      const move = { move: this.#keys.heldBy(owner), to: this.#keys.ready };
      await this.#client.txn({ if: [isGone], do: [move] });
      return;
    }
    const returning = (await this.#heldBy(owner)).map((held) => {
      const ticket = failedTicket(decodeTicket(held.value!), 'the worker was lost');
      return this.#returnJob(held, ticket, isGone);
    });
    await Promise.all(returning);
  }

  async #heldBy(owner: string): Promise<readonly KeyEntry[]> {
    const tickets: KeyEntry[] = [];
    for await (const ticket of this.#client.range({ prefix: this.#keys.heldBy(owner) })) {
      tickets.push(ticket);
    }
    return tickets;
  }

  /** Returns the jobs of owners that were gone before the watch began. */
  async #returnOrphans(signal: AbortSignal): Promise<void> {
    const keysOnly = { keysOnly: true, signal } as const;
    const owners = new Set<string>();
    for await (const { key } of this.#client.range({ prefix: this.#keys.held }, keysOnly)) {
      owners.add(key.toString().split('/').at(-2)!);
    }
    for await (const { key } of this.#client.range({ prefix: this.#keys.owners }, keysOnly)) {
      owners.delete(lastPart(key));
    }
    await this.#returnAll([...owners]);
  }

  #returnJob(
    { key, revision }: KeyEntry,
    ticket: Ticket,
    ...conditions: readonly Test[]
  ): Promise<unknown> {
    const { ready, failed } = this.#keys;
    const isFailed = (ticket.tries ?? 0) >= this.#maxTries;
    const place = (isFailed ? failed : ready) + lastPart(key);
    return this.#client.txn({
      if: [...conditions, { key, revision }],
      do: [{ del: key }, { put: place, value: encodeTicket(ticket) }],
    });
  }
}
