import type { Client } from '@dle/client';
import { WatchedState } from '@dle/client/testing';
import { DleError, isDleError } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { Dice } from '@dle/common/testing';
import type { SimCluster } from '../cluster/sim-cluster.js';
import type { CallLog } from './call-log.js';

/** Probability that a watch ends after an event, and another one continues from there. */
const RESUMES = 0.05;

export interface WatchedEvent {
  readonly revision: number;
  /** Whether `changes` contains all existing keys. */
  readonly reset: boolean;
  /** Keys with their new values. Undefined for a deleted key. */
  readonly changes: readonly (readonly [string, string | undefined])[];
}

/** The events of a sequence of watches, each of which continued where the previous one ended. */
export interface WatchRecord {
  readonly client: string;
  /** Prefix of the watched keys. */
  readonly prefix: string;
  /** Undefined if it began at the current revision. */
  readonly after: number | undefined;
  /** When it began, in the time of the simulation. */
  readonly began: number;
  readonly events: WatchedEvent[];
  /** What its events result in. */
  readonly state: WatchedState;
}

export interface WatcherComponents {
  readonly cluster: SimCluster;
  readonly dice: Dice;
  readonly calls: CallLog;
  readonly client: Client;
  readonly name: string;
  readonly watches: WatchRecord[];
}

/** Watches some keys until it is stopped, with one watch after the other. */
export class Watcher {
  readonly #components: WatcherComponents;
  readonly #prefix: string;
  /** Whether the watches begin with the current state, and repeat it when changes are missing. */
  readonly #isInitial: boolean;
  readonly #stopping = new AbortController();
  #revision = 0;

  constructor(components: WatcherComponents, prefix: string) {
    this.#components = components;
    this.#prefix = prefix;
    this.#isInitial = components.dice.chance(0.4);
    void this.#work();
  }

  /** One of the watched keys. */
  get example(): string {
    return `${this.#prefix}z`;
  }

  /** All changes up to this revision were reported. */
  get revision(): number {
    return this.#revision;
  }

  stop(): void {
    this.#stopping.abort();
  }

  async #work(): Promise<void> {
    const { dice, calls, watches, name, cluster } = this.#components;
    const { signal } = this.#stopping;
    let after = dice.chance(0.5) ? 0 : undefined;
    while (!signal.aborted) {
      const began = cluster.time.now;
      const state = new WatchedState(after);
      const record = { client: name, prefix: this.#prefix, after, began, events: [], state };
      watches.push(record);
      cluster.say(name, `watches ${this.#prefix} after ${after}`);
      try {
        await this.#follow(record);
      } catch (thrown) {
        if (signal.aborted) return;
        const error = DleError.from(thrown);
        calls.check(name, error);
        cluster.say(name, `its watch ends: ${error.code} ${error.message}`);
        after = undefined;
        if (isDleError(error, 'DLE_HISTORY_GONE'))
          cluster.coverage.count('watch history compacted');
        if (isDleError(error, 'DLE_CLOSED')) return;
      }
    }
  }

  /** Continues a watch in a new one. Their events must fit together. */
  async #follow({ after, events, state }: WatchRecord): Promise<void> {
    const { client, dice, cluster } = this.#components;
    let from = after;
    for (;;) {
      const options = {
        signal: this.#stopping.signal,
        initial: this.#isInitial,
        ...(from === undefined ? {} : { after: from }),
      };
      const watch = client.watch({ prefix: this.#prefix }, options);
      for await (const event of watch) {
        const { revision, reset, changes } = event;
        state.take(event);
        events.push({
          revision,
          reset,
          changes: changes.map(({ key, value }) => [latin1(key), value && latin1(value)]),
        });
        cluster.coverage.count('watch event');
        this.#revision = revision;
        from = revision;
        if (dice.chance(RESUMES)) break;
      }
      if (this.#stopping.signal.aborted) return;
    }
  }
}
