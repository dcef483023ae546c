import { type Codec, checkOptions, DleError, MAX_VALUE_BYTES, type OptionNames } from '@dle/common';
import { bytesOf, TypedRecords } from '@dle/common/internal';
import type { FoundEntry, JobState, KeyEntry, QueueCounts } from '@dle/protocol';
import {
  decodeJob,
  encodeJob,
  idOf,
  JOB_STATES,
  type JobRecord,
  MAX_PRIORITY,
  MAX_TTL_MS,
  positionIn,
  QueueKeys,
} from '@dle/protocol/internal';
import { CALL_OPTIONS, type CallOptions } from '../base/client-options.js';
import { NO_TIMEOUT_MS } from '../base/duration.js';
import { traceCall } from '../base/tracing.js';
import { QueueOperation, type TxnOperation } from '../kv/txn.js';
import type { KvCalls } from '../kv-calls.js';
import type { JobHandler } from './attempt.js';
import { MAX_BACKOFF_MS, putJob } from './job-changes.js';
import { checkDelay, describeError, stackOf } from './job-errors.js';
import type { Queues } from './queues.js';
import { Worker, type WorkOptions } from './worker.js';

/** Options of `queue`. */
export interface QueueOptions {
  /**
   * How long the id of a job that is done stays taken, in milliseconds. Default: one day. Only for
   * jobs that were added with an id.
   */
  readonly keepMs?: number | undefined;
}

/** The id, delay, priority and timeout of a job. */
export interface JobOptions {
  /** A job with this id is added only once. Default: the cluster chooses an id. */
  readonly id?: string | undefined;
  /** The job is ready after this number of milliseconds, or about a second later. Default 0. */
  readonly delayMs?: number | undefined;
  /** Jobs with a higher priority come first, 0 to 9. Default 5. */
  readonly priority?: number | undefined;
  /** An attempt fails after this number of milliseconds. Default: the option of the worker. */
  readonly jobTimeoutMs?: number | undefined;
}

/** Options of `queue.add`. */
export interface AddOptions extends JobOptions, CallOptions {}

/** A job that is not done, with its state. */
export interface QueuedJob<Job> {
  readonly id: string;
  readonly state: JobState;
  /** The decoded job. Reading this field throws if the codec cannot decode it. */
  readonly job: Job;
  /** Number of attempts that have failed. */
  readonly tries: number;
  /** Why the last attempt has failed. */
  readonly error?: string;
  /** The stack trace of the last error that the handler has thrown, and those of its causes. */
  readonly stack?: string;
  /** When the last attempt has failed, in milliseconds since 1970. Unknown for a lost worker. */
  readonly failedAt?: number;
  /** When a job in the state `later` is due, in milliseconds since 1970. */
  readonly dueAt?: number;
}

/** A job as it is stored. */
interface Stored {
  readonly key: string;
  readonly revision: number;
  readonly record: JobRecord;
}

const QUEUE_OPTIONS: OptionNames<QueueOptions> = { keepMs: true };
const JOB_OPTIONS: OptionNames<JobOptions> = {
  id: true,
  delayMs: true,
  priority: true,
  jobTimeoutMs: true,
};
const ADD_OPTIONS: OptionNames<AddOptions> = { ...JOB_OPTIONS, ...CALL_OPTIONS };
const WORK_OPTIONS: OptionNames<WorkOptions> = {
  concurrency: true,
  tries: true,
  pauseMs: true,
  ttlMs: true,
  jobTimeoutMs: true,
  onError: true,
};
const MAX_ID_BYTES = 200;
const MAX_CONCURRENCY = 256;
const ONE_DAY_MS = 86_400_000;
/** The bytes that are reserved in the record of a job for its metadata. */
const MAX_DESCRIPTION_BYTES = 4_096;
/** Maximum number and size of the jobs that `retry` changes at the same time. */
const MAX_BATCH = 100;
const MAX_BATCH_BYTES: number = 1024 * 1024;

/**
 * A durable queue. Jobs start in the order of `add`, and each one is completed once: one
 * transaction marks it as done and stores the changes of its handler. A handler may run again after
 * a crash.
 */
export class Queue<Job> {
  readonly #queues: Queues;
  readonly #client: KvCalls;
  readonly #keys: QueueKeys;
  readonly #records: TypedRecords<Job>;
  readonly #keepMs: number;

  /** @internal */
  constructor(queues: Queues, name: string, codec: Codec<Job>, options: QueueOptions = {}) {
    checkOptions(options, QUEUE_OPTIONS, 'queue');
    if (typeof name !== 'string' || name === '' || name.includes('/')) {
      const message = 'the name of a queue must be text without a slash';
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    this.#queues = queues;
    this.#client = queues.components.client;
    this.#keys = new QueueKeys(name);
    this.#records = new TypedRecords(this.#keys.start, codec, 'queue');
    this.#keepMs = checkDuration('keepMs', options.keepMs ?? ONE_DAY_MS, 0, MAX_TTL_MS);
  }

  /** Resolves when the job is stored. `added` is false if the id is taken. */
  add(job: Job, options: AddOptions = {}): Promise<{ id: string; added: boolean }> {
    return traceCall('queue.add', this.#keys.name, () => this.#add(job, options));
  }

  async #add(job: Job, options: AddOptions): Promise<{ id: string; added: boolean }> {
    checkOptions(options, ADD_OPTIONS, 'add');
    const { id, delayMs, priority, jobTimeoutMs, ...call } = options;
    const adding = this.#adding(job, options);
    const { results } = await this.#client.txn({ do: [adding] }, call);
    return { id: id ?? (results[0] as string), added: results[0] !== false };
  }

  /**
   * Returns an operation for `txn` or `done` that adds the job. Its result is the id, or false if
   * the id is taken. The other operations take effect in both cases.
   */
  adding(job: Job, options: JobOptions = {}): QueueOperation {
    checkOptions(options, JOB_OPTIONS, 'adding');
    return this.#adding(job, options);
  }

  /**
   * Starts a worker that calls `handler` with one job after the other. If the handler throws, the
   * job is retried later. Resolves when the worker is ready to take jobs.
   */
  async work(handler: JobHandler<Job>, options: WorkOptions = {}): Promise<Worker<Job>> {
    checkOptions(options, WORK_OPTIONS, 'work');
    const warn = (text: string, stack?: string): void =>
      this.#queues.components.runtime.warn(
        printable(`queue "${this.#keys.name}": ${text}`),
        stack?.split('\n').map(printable).join('\n'),
      );
    const { concurrency = 1, tries = 5, pauseMs = 1_000, ttlMs = 10_000 } = options;
    const onError =
      options.onError ??
      ((error, id) => warn(`job ${id} has failed: ${describeError(error)}`, stackOf(error)));
    if (typeof handler !== 'function' || typeof onError !== 'function') {
      const what = typeof handler === 'function' ? 'onError' : 'the handler';
      throw new DleError('DLE_INVALID_ARGUMENT', `work: ${what} must be a function`);
    }
    const parts = {
      ...this.#queues.components,
      queues: this.#queues,
      warn,
      keys: this.#keys,
      keepMs: this.#keepMs,
      handler,
      decode: (id: string, job: Uint8Array) => this.#records.decode(id, job) as Job,
    };
    return Worker.start(parts, {
      concurrency: checkNumber('concurrency', concurrency, 1, MAX_CONCURRENCY),
      tries: checkNumber('tries', tries, 1, Number.MAX_SAFE_INTEGER),
      pauseMs: checkNumber('pauseMs', pauseMs, 1, MAX_BACKOFF_MS),
      ttlMs,
      jobTimeoutMs: checkJobTimeout(options.jobTimeoutMs),
      onError,
    });
  }

  /** Returns the number of jobs in each state, without reading them. */
  async counts(options?: CallOptions): Promise<QueueCounts> {
    return (await this.#queues.count(this.#keys.name, options))[0]!;
  }

  /** Returns a job that is not done. */
  async get(id: string, options?: CallOptions): Promise<QueuedJob<Job> | undefined> {
    checkOptions(options, CALL_OPTIONS, 'get');
    const found = await this.#find(id, options);
    return found && this.#listed(found);
  }

  /** Returns the jobs in `state`, or by default all jobs that are not done, as of one moment. */
  async *list(state?: JobState): AsyncGenerator<QueuedJob<Job>, void, undefined> {
    const entries =
      state === undefined
        ? this.#allJobs(undefined)
        : this.#client.range({ prefix: this.#keys[checkState(state)] });
    for await (const entry of entries) yield this.#listed(storedOf(entry));
  }

  /** Returns the jobs in `state` behind the position `after`, each with its own. @internal */
  async *listAfter(
    state: JobState,
    after: string | undefined,
  ): AsyncGenerator<[position: string, job: QueuedJob<Job>], void, undefined> {
    const prefix = this.#keys[checkState(state)];
    for await (const entry of this.#client.range({ prefix, gt: after && prefix + after })) {
      const stored = storedOf(entry);
      yield [stored.key.slice(prefix.length), this.#listed(stored)];
    }
  }

  /** Makes a failed job ready again, or by default all of them. Returns their number. */
  retry(id?: string): Promise<number> {
    return this.#queues.change(this.#retry(id));
  }

  async #retry(id: string | undefined): Promise<number> {
    if (id !== undefined) {
      const found = await this.#find(id, undefined);
      return found?.key.startsWith(this.#keys.failed) ? this.#retryAll([found]) : 0;
    }
    let [retried, bytes] = [0, 0];
    const batch: Stored[] = [];
    for await (const entry of this.#client.range({ prefix: this.#keys.failed })) {
      batch.push(storedOf(entry));
      bytes += entry.value!.length;
      if (batch.length < MAX_BATCH && bytes < MAX_BATCH_BYTES) continue;
      retried += await this.#retryAll(batch.splice(0));
      bytes = 0;
    }
    return retried + (await this.#retryAll(batch));
  }

  /**
   * Removes a job that is not done, and frees its id. Returns whether there was one. If a worker
   * has the job, its handler goes on, but its result and its changes are not stored.
   */
  remove(id: string, options?: CallOptions): Promise<boolean> {
    return this.#queues.change(this.#remove(id, options));
  }

  async #remove(id: string, options: CallOptions | undefined): Promise<boolean> {
    checkOptions(options, CALL_OPTIONS, 'remove');
    const keys = this.#keys;
    for (;;) {
      const found = await this.#find(id, options);
      if (found === undefined) return false;
      const changes: TxnOperation[] = [{ del: keys.dueOf(positionIn(found.key).slice(1)) }];
      if (found.record.id !== undefined) changes.push({ del: keys.id(id) });
      if (await this.#replace(found, changes, options)) return true;
    }
  }

  /** Stops all workers from taking more jobs until `resume`. Jobs that are running continue. */
  async pause(): Promise<void> {
    await this.#client.put(this.#keys.paused, '', { exactlyOnce: true });
  }

  /** Lets the workers take jobs again after `pause`. */
  async resume(): Promise<void> {
    await this.#client.del(this.#keys.paused, { exactlyOnce: true });
  }

  #adding(job: Job, { id, delayMs = 0, priority = 5, jobTimeoutMs }: JobOptions): QueueOperation {
    const rank = MAX_PRIORITY - checkNumber('priority', priority, 0, MAX_PRIORITY);
    const encoded = bytesOf(this.#records.encode(id ?? '', job), 'job');
    checkSize(encoded);
    if (id !== undefined) checkId(id);
    const record = { job: encoded, id, timeoutMs: checkJobTimeout(jobTimeoutMs) };
    return putJob(this.#keys, String(rank), record, checkDelay(delayMs));
  }

  async #find(id: string, options: CallOptions | undefined): Promise<Stored | undefined> {
    checkId(id);
    const find = new QueueOperation({ type: 'findJob', queue: this.#keys.name, id });
    const { results } = await this.#client.txn({ do: [find] }, options);
    const found = results[0] as Required<FoundEntry> | undefined | false;
    if (found !== false) return found && storedOf(found);
    // The key of the id does not say where the job is.
    for await (const entry of this.#allJobs(options)) {
      const stored = storedOf(entry);
      if (idOf(stored.record, positionIn(stored.key)) === id) return stored;
    }
    return undefined;
  }

  /** Reads the jobs of all states at one revision, because a job can move between two reads. */
  #allJobs(options: CallOptions | undefined): AsyncIterable<KeyEntry> {
    const { start } = this.#keys;
    const prefixes = JOB_STATES.map((state) => this.#keys[state]);
    return this.#queues.components.readPrefixes(start, prefixes, options);
  }

  async #retryAll(jobs: readonly Stored[]): Promise<number> {
    const answers = jobs.map((stored) => {
      const { job, id, timeoutMs } = stored.record;
      const put = this.#keys.ready + positionIn(stored.key);
      return this.#replace(stored, [{ put, value: encodeJob({ job, id, timeoutMs }) }], undefined);
    });
    return (await Promise.all(answers)).filter(Boolean).length;
  }

  /**
   * Deletes the record of a job, and makes the other changes in the same transaction. Returns
   * false, and changes nothing, if the record has changed since it was read.
   */
  async #replace(
    { key, revision }: Stored,
    changes: readonly TxnOperation[],
    options: CallOptions | undefined,
  ): Promise<boolean> {
    const txn = { if: [{ key, revision }], do: [{ del: key }, ...changes] };
    return (await this.#client.txn(txn, options)).succeeded;
  }

  /**
   * Converts a stored job for `get` and `list`. If it cannot be decoded, only reading its field
   * `job` throws, so that it does not hide the other jobs.
   */
  #listed({ key, record }: Stored): QueuedJob<Job> {
    const { tries = 0, error, stack, failure, job } = record;
    const [id, dueAt] = [idOf(record, positionIn(key)), this.#keys.dueAtIn(key)];
    const facts: Record<string, unknown> = { id, state: this.#keys.stateOf(key), tries };
    if (error !== undefined) facts.error = error;
    if (stack !== undefined) facts.stack = stack;
    // The loss of a worker adds an attempt without a time.
    if (failure?.tries === tries) facts.failedAt = failure.at;
    if (dueAt !== undefined) facts.dueAt = dueAt;
    try {
      facts.job = this.#records.decode(id, job);
    } catch (thrown) {
      const get = (): never => {
        throw thrown;
      };
      Object.defineProperty(facts, 'job', { get });
    }
    return facts as unknown as QueuedJob<Job>;
  }
}

/**
 * Escapes control characters, so that text from users cannot send escape sequences to a terminal.
 */
export function printable(text: string): string {
  return text.replace(/\p{Cc}/gu, (one) => `\\x${one.charCodeAt(0).toString(16).padStart(2, '0')}`);
}

function storedOf({ key, value, revision }: KeyEntry | Required<FoundEntry>): Stored {
  return { key: Buffer.from(key).toString(), revision, record: decodeJob(value!) };
}

function checkNumber(name: string, number: number, min: number, max: number): number {
  if (Number.isInteger(number) && number >= min && number <= max) return number;
  const message = `${name} must be a whole number from ${min} to ${max}`;
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

function checkDuration(name: string, ms: number, min: number, max: number): number {
  if (typeof ms === 'number' && ms >= min && ms <= max) return Math.ceil(ms);
  throw new DleError('DLE_INVALID_ARGUMENT', `${name} must be from ${min} to ${max}`);
}

function checkJobTimeout(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : checkDuration('jobTimeoutMs', ms, 1, NO_TIMEOUT_MS);
}

function checkId(id: string): void {
  const length = typeof id === 'string' ? bytesOf(id, 'id').length : 0;
  if (length > 0 && length <= MAX_ID_BYTES) return;
  throw new DleError('DLE_INVALID_ARGUMENT', `id must be text of 1 to ${MAX_ID_BYTES} bytes`);
}

/** @throws DleError `DLE_VALUE_TOO_LARGE` */
function checkSize({ length }: Uint8Array): void {
  const max = MAX_VALUE_BYTES - MAX_DESCRIPTION_BYTES;
  if (length <= max) return;
  throw new DleError('DLE_VALUE_TOO_LARGE', `the job has ${length} bytes; the limit is ${max}`);
}

function checkState(state: JobState): JobState {
  if (JOB_STATES.includes(state)) return state;
  const message = `the state of a job is one of ${JOB_STATES.join(', ')}`;
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}
