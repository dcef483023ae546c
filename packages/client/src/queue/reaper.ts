import type { KeyEntry } from '@dle/protocol';
import type { Test } from '../kv/txn.js';
import type { KvCalls } from '../kv-calls.js';
import {
  decodeRecord,
  encodeRecord,
  failedRecord,
  type JobRecord,
  lastPart,
  type QueueKeys,
  WORKER,
} from './queue-keys.js';

/** Maximum number of owners whose jobs are requeued at the same time. */
const MAX_GROUP = 100;

/**
 * Requeues jobs whose owner is gone: those of lost workers, and delayed jobs that are due. One
 * worker of each queue does this at a time. A second one would do no harm, because each step tests
 * what it changes.
 */
export class Reaper {
  readonly #client: KvCalls;
  readonly #keys: QueueKeys;
  readonly #maxAttempts: number;

  constructor(client: KvCalls, keys: QueueKeys, maxAttempts: number) {
    this.#client = client;
    this.#keys = keys;
    this.#maxAttempts = maxAttempts;
  }

  /** Runs until `signal` aborts, or rejects. */
  async run(signal: AbortSignal): Promise<void> {
    const { asOf } = await this.#client.entry(this.#keys.reaperLock, { signal });
    await this.#requeueOrphans(signal);
    const watch = this.#client.watch({ prefix: this.#keys.owners }, { after: asOf, signal });
    for await (const { changes } of watch) {
      const gone = changes.filter(({ type }) => type === 'del');
      await this.#requeueAll(gone.map(({ key }) => lastPart(key)));
    }
  }

  /** Requeues the jobs that a living worker does not run. They have not failed. */
  async giveBack(worker: string, isRunning: (revision: number) => boolean): Promise<void> {
    const held = await this.#heldBy(worker);
    const left = held.filter(({ revision }) => !isRunning(revision));
    await Promise.all(left.map((one) => this.#requeueJob(one, decodeRecord(one.value!))));
  }

  async #requeueAll(owners: readonly string[]): Promise<void> {
    for (let at = 0; at < owners.length; at += MAX_GROUP) {
      await Promise.all(owners.slice(at, at + MAX_GROUP).map((owner) => this.#requeueJobs(owner)));
    }
  }

  /** Requeues the jobs of an owner that is gone. If it was a worker, their attempts have failed. */
  async #requeueJobs(owner: string): Promise<void> {
    const isGone = { key: this.#keys.owner(owner), absent: true } as const;
    if (!owner.startsWith(WORKER)) {
      // A timer holds one job.
      const move = { move: this.#keys.heldBy(owner), to: this.#keys.ready };
      await this.#client.txn({ if: [isGone], do: [move] });
      return;
    }
    const requeuing = (await this.#heldBy(owner)).map((held) => {
      const record = failedRecord(decodeRecord(held.value!), 'the worker was lost');
      return this.#requeueJob(held, record, isGone);
    });
    await Promise.all(requeuing);
  }

  async #heldBy(owner: string): Promise<readonly KeyEntry[]> {
    const records: KeyEntry[] = [];
    for await (const record of this.#client.range({ prefix: this.#keys.heldBy(owner) })) {
      records.push(record);
    }
    return records;
  }

  /** Requeues the jobs of owners that were gone before the watch began. */
  async #requeueOrphans(signal: AbortSignal): Promise<void> {
    const keysOnly = { keysOnly: true, signal } as const;
    const owners = new Set<string>();
    for await (const { key } of this.#client.range({ prefix: this.#keys.held }, keysOnly)) {
      owners.add(key.toString().split('/').at(-2)!);
    }
    for await (const { key } of this.#client.range({ prefix: this.#keys.owners }, keysOnly)) {
      owners.delete(lastPart(key));
    }
    await this.#requeueAll([...owners]);
  }

  #requeueJob(
    { key, revision }: KeyEntry,
    record: JobRecord,
    ...conditions: readonly Test[]
  ): Promise<unknown> {
    const { ready, failed } = this.#keys;
    const isFailed = (record.tries ?? 0) >= this.#maxAttempts;
    const target = (isFailed ? failed : ready) + lastPart(key);
    return this.#client.txn({
      if: [...conditions, { key, revision }],
      do: [{ del: key }, { put: target, value: encodeRecord(record) }],
    });
  }
}
