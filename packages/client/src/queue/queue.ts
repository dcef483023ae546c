import {
  bytesOf,
  type Codec,
  checkOptions,
  checkWriteOptions,
  DleError,
  MAX_VALUE_BYTES,
  type OptionNames,
} from '@dle/common';
import { TypedRecords } from '@dle/common/internal';
import { type KeyEntry, MAX_TTL_MS } from '@dle/protocol';
import type { RetryComponents } from '../base/retry.js';
import type { TxnOperation } from '../kv/txn.js';
import type { KvCalls } from '../kv-calls.js';
import type { Session } from '../sessions/session.js';
import type { SessionOptions } from '../sessions/sessions.js';
import { checkTtl } from '../sessions/write-options.js';
import {
  automaticId,
  decodeRecord,
  describeError,
  encodeRecord,
  idOf,
  lastPart,
  QueueKeys,
  TIMER,
  timerName,
  timerTtl,
  WORKER,
} from './queue-keys.js';
import { type JobHandler, MAX_BACKOFF_MS, Worker, type WorkOptions } from './worker.js';

export interface QueueOptions {
  /**
   * How long the id of a job that is done stays taken, in milliseconds. Default: one day. Only for
   * jobs that were added with an id.
   */
  readonly keepMs?: number;
}

export interface AddOptions {
  /** A job with this id is added only once. Default: the cluster chooses an id. */
  readonly id?: string;
  /** The job starts after this number of milliseconds, or about a second later. Default 0. */
  readonly delayMs?: number;
  /** Jobs with a higher priority come first, 0 to 9. Default 5. */
  readonly priority?: number;
}

/**
 * `ready`: a worker can take it. `later`: it is delayed, or waits for its retry. `running`: a
 * worker has it. `failed`: all its attempts have failed.
 */
export type JobState = 'ready' | 'later' | 'running' | 'failed';

export interface QueuedJob<Job> {
  readonly id: string;
  readonly state: JobState;
  /** Reading it throws if the codec cannot decode the job. */
  readonly job: Job;
  /** Number of attempts that have failed. */
  readonly tries: number;
  /** Why the last attempt has failed. */
  readonly error?: string;
}

export interface QueueComponents {
  readonly client: KvCalls;
  readonly openSession: (options: SessionOptions) => Promise<Session>;
  readonly runtime: RetryComponents;
}

const QUEUE_OPTIONS: OptionNames<QueueOptions> = { keepMs: true };
const ADD_OPTIONS: OptionNames<AddOptions> = { id: true, delayMs: true, priority: true };
const WORK_OPTIONS: OptionNames<WorkOptions> = {
  concurrency: true,
  tries: true,
  pauseMs: true,
  ttlMs: true,
  onError: true,
};
const STATES: readonly JobState[] = ['ready', 'later', 'running', 'failed'];
const MAX_ID_BYTES = 200;
const MAX_PRIORITY = 9;
const MAX_CONCURRENCY = 256;
const ONE_DAY_MS = 86_400_000;
/** Maximum size of the description of a job in its record, in bytes. */
const MAX_DESCRIPTION_BYTES = 4_096;
/** Maximum number and size of the records that are changed at the same time. */
const MAX_GROUP = 100;
const MAX_GROUP_BYTES: number = 1024 * 1024;

/**
 * A durable queue. Jobs start in the order of `add`, and each one is done once: its end and the
 * changes of the handler are one transaction. A handler may run again after a crash.
 */
export class Queue<Job> {
  readonly #components: QueueComponents;
  readonly #name: string;
  readonly #keys: QueueKeys;
  readonly #records: TypedRecords<Job>;
  readonly #keepMs: number;

  /** @internal */
  constructor(
    components: QueueComponents,
    name: string,
    codec: Codec<Job>,
    options: QueueOptions = {},
  ) {
    checkOptions(options, QUEUE_OPTIONS, 'queue');
    this.#components = components;
    this.#name = name;
    this.#keys = new QueueKeys(name);
    this.#records = new TypedRecords(`queue/${name}/`, codec);
    this.#keepMs = checkTtl(options.keepMs ?? ONE_DAY_MS);
  }

  /** Resolves when the job is stored. `added` is false if the id is taken. */
  async add(job: Job, options: AddOptions = {}): Promise<{ id: string; added: boolean }> {
    checkWriteOptions(options, ADD_OPTIONS, 'add');
    const { id, delayMs = 0, priority = 5 } = options;
    const { client, runtime } = this.#components;
    const [keys, rank] = [
      this.#keys,
      MAX_PRIORITY - checkNumber('priority', priority, 0, MAX_PRIORITY),
    ];
    const encoded = bytesOf(this.#records.encode(id ?? '', job), 'job');
    checkSize(encoded);
    const record = id === undefined ? { job: encoded } : { job: encoded, id: checkId(id) };
    const timer = timerName(runtime.random);
    checkDelay(delayMs);
    const start = delayMs > 0 ? keys.heldBy(timer) : keys.ready;
    const { succeeded, revision } = await client.txn({
      if: id === undefined ? [] : [{ key: keys.id(id), absent: true }],
      do: [
        { append: `${start}${rank}`, value: encodeRecord(record) },
        ...(delayMs > 0 ? [{ put: keys.owner(timer), value: '', ttlMs: timerTtl(delayMs) }] : []),
        ...(id === undefined ? [] : [{ put: keys.id(id), value: '' }]),
      ],
    });
    return { id: id ?? automaticId(revision), added: succeeded };
  }

  /**
   * Calls `handler` with one job after the other. If it throws, the job is retried later. Resolves
   * when the worker takes jobs.
   */
  async work(handler: JobHandler<Job>, options: WorkOptions = {}): Promise<Worker<Job>> {
    checkOptions(options, WORK_OPTIONS, 'work');
    if (typeof handler !== 'function') {
      throw new DleError('DLE_INVALID_ARGUMENT', 'work: the handler must be a function');
    }
    const warn = (text: string): void => process.emitWarning(`queue "${this.#name}": ${text}`);
    const parts = {
      ...this.#components,
      warn,
      keys: this.#keys,
      keepMs: this.#keepMs,
      handler,
      decode: (id: string, job: Uint8Array) => this.#records.decode(id, job) as Job,
    };
    const onError = (error: unknown, id: string): void =>
      warn(`job ${id} has failed: ${describeError(error)}`);
    const { concurrency = 1, tries = 5, pauseMs = 1_000, ttlMs = 10_000 } = options;
    return Worker.start(parts, {
      concurrency: checkNumber('concurrency', concurrency, 1, MAX_CONCURRENCY),
      tries: checkNumber('tries', tries, 1, Number.MAX_SAFE_INTEGER),
      pauseMs: checkNumber('pauseMs', pauseMs, 1, MAX_BACKOFF_MS),
      ttlMs,
      onError: options.onError ?? onError,
    });
  }

  /** Returns the jobs in `state`, or by default all jobs that are not done. */
  async *list(state?: JobState): AsyncGenerator<QueuedJob<Job>, void, undefined> {
    for (const one of state === undefined ? STATES : [checkState(state)]) {
      const range = this.#components.client.range({ prefix: this.#startOf(one) });
      for await (const entry of range) yield this.#listed(entry, one);
    }
  }

  /** Retries a failed job, or by default all of them. Returns their number. */
  async retry(id?: string): Promise<number> {
    const { ready, failed } = this.#keys;
    let retried = 0;
    for await (const records of this.#recordGroups(failed)) {
      const answers = records.map((entry) => {
        const { tries, error, ...record } = decodeRecord(entry.value!);
        const position = lastPart(entry.key);
        if (id !== undefined && idOf(record, position) !== id) return false;
        return this.#replace(entry, [{ put: ready + position, value: encodeRecord(record) }]);
      });
      retried += (await Promise.all(answers)).filter(Boolean).length;
    }
    return retried;
  }

  /**
   * Removes a job that is not done, and frees its id. Returns whether there was one. If a worker
   * has the job, its handler goes on, but the end of the job changes nothing.
   */
  async remove(id: string): Promise<boolean> {
    checkId(id);
    for (;;) {
      const entry = await this.#find(id);
      if (entry === undefined) return false;
      const hasOwnId = decodeRecord(entry.value!).id !== undefined;
      if (await this.#replace(entry, hasOwnId ? [{ del: this.#keys.id(id) }] : [])) return true;
    }
  }

  /** Lets workers take no more jobs until `resume`. Jobs that are running go on. */
  async pause(): Promise<void> {
    await this.#components.client.put(this.#keys.paused, '', { exactlyOnce: true });
  }

  async resume(): Promise<void> {
    await this.#components.client.del(this.#keys.paused, { exactlyOnce: true });
  }

  /** Looks at all states at one moment, because jobs move between them. */
  async #find(id: string): Promise<KeyEntry | undefined> {
    const { start, ready, held, failed } = this.#keys;
    for await (const entry of this.#components.client.range({ prefix: start })) {
      const key = entry.key.toString();
      if (![ready, held, failed].some((state) => key.startsWith(state))) continue;
      if (idOf(decodeRecord(entry.value!), lastPart(entry.key)) === id) return entry;
    }
    return undefined;
  }

  /** Deletes a record, and makes the other changes, unless the record has moved. */
  async #replace({ key, revision }: KeyEntry, changes: readonly TxnOperation[]): Promise<boolean> {
    const txn = { if: [{ key, revision }], do: [{ del: key }, ...changes] };
    return (await this.#components.client.txn(txn)).succeeded;
  }

  /** A job that cannot be decoded throws when it is read, so that it does not hide the others. */
  #listed({ key, value }: KeyEntry, state: JobState): QueuedJob<Job> {
    const { tries = 0, error, job, ...record } = decodeRecord(value!);
    const id = idOf(record, lastPart(key));
    const facts = { id, state, tries, ...(error !== undefined && { error }) };
    try {
      return { ...facts, job: this.#records.decode(id, job) as Job };
    } catch (thrown) {
      const get = (): never => {
        throw thrown;
      };
      return Object.defineProperty(facts, 'job', { get }) as QueuedJob<Job>;
    }
  }

  /** Returns the records in groups that fit into memory. */
  async *#recordGroups(start: string): AsyncGenerator<readonly KeyEntry[], void, undefined> {
    let records: KeyEntry[] = [];
    let bytes = 0;
    for await (const record of this.#components.client.range({ prefix: start })) {
      records.push(record);
      bytes += record.value!.length;
      if (records.length < MAX_GROUP && bytes < MAX_GROUP_BYTES) continue;
      yield records;
      [records, bytes] = [[], 0];
    }
    if (records.length > 0) yield records;
  }

  #startOf(state: JobState): string {
    if (state === 'running') return this.#keys.held + WORKER;
    return state === 'later' ? this.#keys.held + TIMER : this.#keys[state];
  }
}

function checkNumber(name: string, number: number, min: number, max: number): number {
  if (Number.isInteger(number) && number >= min && number <= max) return number;
  const message = `${name} must be a whole number from ${min} to ${max}`;
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

function checkDelay(delayMs: number): void {
  if (delayMs === 0 || (Number.isFinite(delayMs) && delayMs > 0 && delayMs <= MAX_TTL_MS)) return;
  const message = `delayMs must be from 0 to ${MAX_TTL_MS}, not ${String(delayMs)}`;
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

function checkId(id: string): string {
  const length = typeof id === 'string' ? bytesOf(id, 'id').length : 0;
  if (length > 0 && length <= MAX_ID_BYTES) return id;
  throw new DleError('DLE_INVALID_ARGUMENT', `id must be text of 1 to ${MAX_ID_BYTES} bytes`);
}

/** @throws DleError `DLE_VALUE_TOO_LARGE` */
function checkSize({ length }: Uint8Array): void {
  const max = MAX_VALUE_BYTES - MAX_DESCRIPTION_BYTES;
  if (length <= max) return;
  throw new DleError('DLE_VALUE_TOO_LARGE', `the job has ${length} bytes; the limit is ${max}`);
}

function checkState(state: JobState): JobState {
  if (STATES.includes(state)) return state;
  throw new DleError('DLE_INVALID_ARGUMENT', `the state of a job is one of ${STATES.join(', ')}`);
}
