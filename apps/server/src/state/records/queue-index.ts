import { toBytes, toText } from '@dle/common';
import type { QueueCounts } from '@dle/protocol';
import { isPosition, QUEUES, QueueKeys, WORKER } from '@dle/protocol/internal';

const PREFIX = toBytes(QUEUES);
const NOT_ASCII = /[\x80-\xff]/;
/**
 * Matches only the owner names that clients generate, because applications may have similar keys.
 */
const OWNER = 'worker-(?:2-)?[0-9a-f]{24}|timer-[0-9a-z]{2,14}';
/** The parts of a key: queue, state, time of a delay, owner, position. */
const JOB_KEY = new RegExp(
  `^queue/([^/]+)/(?:(ready|failed)|held/timer-/([0-8]\\d{15})/due|held/(${OWNER}))/([\\d.]+)$`,
);
/** The parts of a key: queue, owner. */
const OTHER_KEY = new RegExp(`^queue/([^/]+)/(?:paused|owner/(${OWNER}))$`);

/** The owner of held jobs: a worker, or a timer, which holds one delayed job. */
export interface Owner {
  readonly name: string;
  /** The positions of the jobs that it holds. */
  readonly jobs: Set<string>;
  hasKey: boolean;
}

/** What a node knows about one queue without reading it. */
export class IndexedQueue {
  readonly keys: QueueKeys;
  readonly counts = { ready: 0, later: 0, running: 0, failed: 0, workers: 0, paused: 0 };
  /** No job has a higher serial number. Jobs from a dump can be ahead of the revision. */
  highest = 0;
  /** No delayed job is due before this time. */
  nextDueAt: number = Number.POSITIVE_INFINITY;
  readonly owners: Map<string, Owner> = new Map();
  /** The owners that have changed since the leader last found them alive. */
  readonly unchecked: Set<Owner> = new Set();
  /** The owner of each held job, by its serial number. */
  readonly holders: Map<string, Owner> = new Map();

  constructor(name: string) {
    this.keys = new QueueKeys(name);
  }

  get isEmpty(): boolean {
    return Object.values(this.counts).every((count) => count === 0);
  }

  report(): QueueCounts {
    return { name: this.keys.name, ...this.counts, paused: this.counts.paused > 0 };
  }

  /**
   * Notes whether the owner holds the job at `position`. Without a position, it notes whether the
   * owner's own key exists.
   */
  setOwned(name: string, position: string | undefined, exists: boolean): void {
    const owner = this.owners.get(name) ?? { name, jobs: new Set(), hasKey: false };
    const isWorker = name.startsWith(WORKER);
    const by = exists ? 1 : -1;
    if (exists === (position === undefined ? owner.hasKey : owner.jobs.has(position))) return;
    if (position === undefined) {
      owner.hasKey = exists;
      if (isWorker) this.counts.workers += by;
    } else {
      this.counts[isWorker ? 'running' : 'later'] += by;
      this.#setHeld(owner, position, exists);
    }
    if (owner.hasKey || owner.jobs.size > 0) {
      this.owners.set(name, owner);
      this.unchecked.add(owner);
    } else {
      this.owners.delete(name);
      this.unchecked.delete(owner);
    }
  }

  #setHeld(owner: Owner, position: string, exists: boolean): void {
    const serial = position.slice(1);
    if (exists) {
      owner.jobs.add(position);
      this.holders.set(serial, owner);
      return;
    }
    owner.jobs.delete(position);
    // The entry may have handed the job to another owner already.
    if (this.holders.get(serial) === owner) this.holders.delete(serial);
  }
}

/**
 * The index of the job queues in the applied state. Ready, delayed and failed jobs are only
 * counted, so the size of the index depends on the number of running jobs. `KeyCounts` keeps it up
 * to date.
 */
export class QueueIndex {
  readonly #queues = new Map<string, IndexedQueue>();

  get all(): Iterable<IndexedQueue> {
    return this.#queues.values();
  }

  get(name: string): IndexedQueue | undefined {
    return this.#queues.get(name);
  }

  open(name: string): IndexedQueue {
    let queue = this.#queues.get(name);
    if (queue === undefined) {
      queue = new IndexedQueue(name);
      this.#queues.set(name, queue);
    }
    return queue;
  }

  /** Returns the queues that have jobs or workers or are paused, by name. */
  report(): QueueCounts[] {
    const queues = [...this.all].filter(({ isEmpty }) => !isEmpty);
    return queues.map((queue) => queue.report()).sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /**
   * Notes that a key was added or deleted. `key` is its `latin1` text. The initial count runs
   * concurrently with later changes, so it passes `exists` to check that the key is still there.
   */
  add(key: string, by: 1 | -1, exists?: () => boolean): void {
    const text = NOT_ASCII.test(key) ? (toText(Buffer.from(key, 'latin1')) ?? '') : key;
    const job = JOB_KEY.exec(text);
    if (job === null) {
      const [, name, owner] = OTHER_KEY.exec(text) ?? [];
      if (owner !== undefined) this.open(name!).setOwned(owner, undefined, exists?.() ?? by > 0);
      else if (name !== undefined) this.open(name).counts.paused += by;
      return;
    }
    const [, name, state, dueAt, owner, position] = job;
    if (!isPosition(position!)) return;
    const queue = this.open(name!);
    queue.highest = Math.max(queue.highest, Number.parseInt(position!.slice(1), 10));
    if (owner !== undefined) queue.setOwned(owner, position, exists?.() ?? by > 0);
    else queue.counts[(state as 'ready' | 'failed' | undefined) ?? 'later'] += by;
    if (dueAt !== undefined && by > 0) queue.nextDueAt = Math.min(queue.nextDueAt, Number(dueAt));
  }

  /** Forgets empty queues, unless their serial numbers are ahead of the revision. */
  forgetEmpty(revision: number): void {
    for (const [name, queue] of this.#queues) {
      if (queue.highest > revision || queue.owners.size > 0) continue;
      if (queue.isEmpty) this.#queues.delete(name);
    }
  }
}

/** Whether the key, which begins at `start`, is below `queue/`. */
export function isQueueKey(bytes: Uint8Array, start: number = 0): boolean {
  for (let at = 0; at < PREFIX.length; at++) if (bytes[start + at] !== PREFIX[at]) return false;
  return true;
}
