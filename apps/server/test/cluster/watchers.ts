import type { Client, WatchEvent } from '@dle/client';
import { WatchedState } from '@dle/client/testing';
import { isDleError, type Random, SeededRandom } from '@dle/common';
import { randomBelow } from '@dle/common/internal';
import type { History } from '../../src/testing/history/history.js';
import { nameOfPayload, payloadOf } from '../../src/testing/history/payload.js';
import type { FaultyCluster } from './faulty-cluster.js';
import { type SeenByWatch, type SeenRevision, watchProblems } from './history/watches.js';
import { ONCE } from './workload.js';

/**
 * How long a watch may take to receive the last change after all faults have ended, in
 * milliseconds.
 */
const CATCH_UP_MS = 20_000;
/** A watcher with `isRestless` changes nodes after at most this many revisions or milliseconds. */
const MAX_VISIT = 200;
const MAX_VISIT_MS = 3_000;
const LAST_KEY = `${ONCE}last`;

interface Watcher {
  readonly name: string;
  readonly prefix: string;
  /** Whether the watcher changes nodes all the time. */
  readonly isRestless: boolean;
  /** Whether the watcher requests the current state if older changes are no longer available. */
  readonly initial: boolean;
}

const WATCHERS: readonly Watcher[] = [
  { name: 'the watch of everything', prefix: '', isRestless: false, initial: false },
  { name: 'the restless watch', prefix: '', isRestless: true, initial: true },
  { name: 'the watch of a prefix', prefix: ONCE, isRestless: false, initial: true },
];

/** Watches from the first revision on that continue through all faults. */
export class Watchers {
  readonly problems: string[] = [];
  readonly #cluster: FaultyCluster;
  readonly #history: History;
  readonly #mayForget: boolean;
  readonly #seen: SeenByWatch[] = [];
  readonly #leaving = new AbortController();
  readonly #watching: Promise<unknown>;
  /** What each watch has received results in. */
  readonly #states = new Map<Watcher, WatchedState>();
  /** Revision of the last write. Infinity until all clients have stopped. */
  #last = Number.POSITIVE_INFINITY;

  /**
   * `mayForget`: the log is so short that changes can be purged before a watch has received them.
   */
  constructor(cluster: FaultyCluster, history: History, seed: number, mayForget: boolean) {
    this.#mayForget = mayForget;
    this.#cluster = cluster;
    this.#history = history;
    const watching = WATCHERS.map((watcher, at) => {
      return this.#watch(watcher, new SeededRandom(seed * 100 + 90 + at)).catch((thrown) => {
        this.problems.push(`${watcher.name} ended: ${thrown}`);
      });
    });
    this.#watching = Promise.all(watching);
  }

  /**
   * Waits until all watches have received the last change. Compares the changes with the operations
   * of the clients, and what they result in with the keys of the cluster. To be called after all
   * faults and clients have ended.
   */
  async finish(): Promise<void> {
    const client = this.#cluster.processes.client(this.#cluster.endpoints);
    await this.#history.record(
      { client: 'the last', kind: 'put', key: LAST_KEY, value: 'last' },
      async () => {
        const written = await client.put(LAST_KEY, payloadOf('last', 10));
        this.#last = written.index;
        return written;
      },
    );
    const late = setTimeout(() => {
      for (const [{ name }, { revision }] of this.#states) {
        if (revision >= this.#last) continue;
        const what = `${name} is at ${revision}, and not at ${this.#last}`;
        this.problems.push(`${what}, ${CATCH_UP_MS} ms after the last write`);
      }
      this.#leaving.abort();
    }, CATCH_UP_MS);
    await this.#watching;
    clearTimeout(late);
    for (const [{ name, prefix }, state] of this.#states) {
      const found = await Array.fromAsync(client.range({ prefix }));
      const difference = state.differenceFrom(found);
      if (difference !== undefined) this.problems.push(`${name}: ${difference}`);
    }
    await client.close();
    this.problems.push(...watchProblems(this.#seen, this.#history.operations));
  }

  /** Ends the watches. Idempotent. */
  async close(): Promise<void> {
    this.#leaving.abort();
    await this.#watching;
  }

  async #watch(watcher: Watcher, random: Random): Promise<void> {
    const { name, prefix, isRestless, initial } = watcher;
    let revisions: SeenRevision[] = [];
    let start: Pick<SeenByWatch, 'after' | 'state'> = { after: 0 };
    let through = 0;
    let state = new WatchedState(0);
    this.#states.set(watcher, state);
    /** Starts a new record, because changes in between may be missing. */
    const begin = (next: typeof start): void => {
      this.#seen.push({ name, prefix, ...start, through, revisions });
      revisions = [];
      start = next;
      through = next.after;
    };
    const note = (event: WatchEvent): void => {
      const { revision, reset, changes } = event;
      state.take(event);
      const seen = changes.map(({ key, value, revision }) => {
        const text = value && nameOfPayload(value);
        return { key: Buffer.from(key).toString(), value: text, revision };
      });
      if (reset) begin({ after: revision, state: seen });
      else if (seen.length > 0) revisions.push({ revision, changes: seen });
      through = revision;
    };
    while (through < this.#last && !this.#leaving.signal.aborted) {
      const client = this.#clientFor(isRestless, random);
      const most = isRestless ? randomBelow(random, MAX_VISIT) : Number.POSITIVE_INFINITY;
      try {
        await this.#follow(
          client.watch(
            { prefix },
            {
              after: through,
              initial,
              signal: this.#signalFor(isRestless),
            },
          ),
          most,
          note,
        );
      } catch (thrown) {
        const isTooLate = this.#mayForget && !initial && isDleError(thrown, 'DLE_HISTORY_GONE');
        if (!isTooLate) throw thrown;
        begin({ after: (await client.entry(LAST_KEY, { timeoutMs: CATCH_UP_MS })).asOf });
        state = new WatchedState(through);
        this.#states.set(watcher, state);
      } finally {
        await client.close();
      }
    }
    this.#seen.push({ name, prefix, ...start, through, revisions });
  }

  /** Resolves at the end of the run or after `most` revisions. */
  async #follow(
    events: AsyncIterable<WatchEvent>,
    most: number,
    note: (event: WatchEvent) => void,
  ): Promise<void> {
    let count = 0;
    try {
      for await (const event of events) {
        note(event);
        if (event.revision >= this.#last || ++count > most) break;
      }
    } catch (thrown) {
      if (!isDleError(thrown, 'DLE_ABORTED')) throw thrown;
    }
  }

  #signalFor(isRestless: boolean): AbortSignal {
    const { signal } = this.#leaving;
    // The node may have lost its data or may have been removed from the cluster.
    return isRestless ? AbortSignal.any([signal, AbortSignal.timeout(MAX_VISIT_MS)]) : signal;
  }

  #clientFor(isRestless: boolean, random: Random): Client {
    const { endpoints, ids, processes } = this.#cluster;
    if (!isRestless) return processes.client(endpoints);
    const id = ids[randomBelow(random, ids.length)]!;
    return processes.client([this.#cluster.addressOf(id)]);
  }
}
