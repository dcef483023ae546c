import { type Clock, checkOptions, type Random } from '@dle/common';
import { untilAborted } from '@dle/common/internal';
import type { KeyEntry, QueueCounts } from '@dle/protocol';
import { CALL_OPTIONS, type CallOptions } from '../base/client-options.js';
import type { Warn } from '../base/logging.js';
import type { RetryComponents } from '../base/retry.js';
import type { Requirement } from '../kv/transactor.js';
import { QueueOperation, type Txn } from '../kv/txn.js';
import type { TxnAnswer, TxnOptions } from '../kv/writes.js';
import type { KvCalls } from '../kv-calls.js';
import type { Session } from '../sessions/session.js';
import type { SessionOptions } from '../sessions/sessions.js';
import type { TransactionWork, TransactOptions } from '../transact/transaction.js';
import { JobGate } from './job-gate.js';

export interface QueuesComponents {
  readonly client: KvCalls;
  /** Reads the keys with `prefixes`, which all begin with `start`, in this order at one revision. */
  readonly readPrefixes: (
    start: string,
    prefixes: readonly string[],
    options: CallOptions | undefined,
  ) => AsyncIterable<KeyEntry>;
  readonly openSession: (options: SessionOptions) => Promise<Session>;
  /** Runs a transaction in `session`, and not in the client's own one. */
  readonly txnIn: (session: Session, txn: Txn, options: TxnOptions) => Promise<TxnAnswer>;
  /** Runs a transaction that commits only together with `required`. */
  readonly transact: <Result>(
    work: TransactionWork<Result>,
    options: TransactOptions | undefined,
    required: Requirement,
  ) => Promise<Result>;
  readonly runtime: RetryComponents & {
    readonly clock: Clock;
    readonly random: Random;
    readonly warn: Warn;
  };
}

/** What all queues of a client share. */
export class Queues {
  readonly components: QueuesComponents;
  readonly gate: JobGate;
  readonly workers: Set<{ close(options: { timeoutMs: number }): Promise<void> }> = new Set();
  /** The calls in progress that read jobs and then change them. */
  readonly changes: Set<Promise<unknown>> = new Set();

  constructor(components: QueuesComponents) {
    this.components = components;
    this.gate = new JobGate(components.runtime.clock);
  }

  /** Lets `close` of the client wait for a call of several requests. */
  change<Result>(call: Promise<Result>): Promise<Result> {
    this.changes.add(call);
    return call.finally(() => this.changes.delete(call));
  }

  /** Resolves when the calls of `change` have settled, or `signal` aborts. */
  changesEnded(signal: AbortSignal): Promise<unknown> {
    return untilAborted(signal, Promise.allSettled(this.changes)).catch(() => {});
  }

  /** Returns the counts of one queue, or of all if `queue` is empty. */
  async count(queue: string, options: CallOptions | undefined): Promise<readonly QueueCounts[]> {
    checkOptions(options, CALL_OPTIONS, queue === '' ? 'queues' : 'counts');
    const count = new QueueOperation({ type: 'countJobs', queue });
    const { results } = await this.components.client.txn({ do: [count] }, options);
    return JSON.parse(results[0] as string) as readonly QueueCounts[];
  }

  /**
   * Closes all workers, and gives back their jobs, so that closing the client does not use up an
   * attempt of these jobs. Running jobs get `timeoutMs` to end.
   */
  async close(timeoutMs: number): Promise<void> {
    await Promise.all([...this.workers].map((worker) => worker.close({ timeoutMs })));
  }
}
