import { checkOptions, type OptionNames, type StoredBytes } from '@dle/common';
import { type FoundEntry, parseReadResult, readRequest } from '@dle/protocol';
import { copyBytes } from '../base/bytes.js';
import { READ_OPTIONS, type ReadOptions } from '../base/client-options.js';
import type { Calls } from '../transport/calls.js';

/** The value of a key with its revision. */
export interface Entry extends FoundEntry {
  /** Undefined if the key does not exist. */
  readonly value: StoredBytes | undefined;
  /** The revision at which the key was read. Later writes are not visible. */
  readonly asOf: number;
}

const OPTIONS: OptionNames<ReadOptions> = READ_OPTIONS;

/** The reads of a client that return revisions. */
export class Reads {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  async entry(key: Uint8Array, options: ReadOptions | undefined): Promise<Entry> {
    return (await this.getMany([key], options))[0]!;
  }

  /** Returns the entries of `keys` in the same order, all read at one revision. */
  async getMany(
    keys: readonly Uint8Array[],
    options: ReadOptions | undefined,
  ): Promise<readonly Entry[]> {
    const { level = 'linearizable', ...callOptions } = options ?? {};
    checkOptions(options, OPTIONS, 'entry');
    const { pool } = this.#calls.components;
    const { index: asOf, entries } = await this.#calls.perform(
      {
        name: 'read',
        envelope: readRequest(keys, level),
        idempotent: true,
        route: this.#calls.route(level),
        parse: ({ control, raw }, connection) => {
          const result = parseReadResult(control, raw, keys.length);
          if (level === 'linearizable' || level === 'lease')
            pool.followLeader(connection, result.leader);
          return result;
        },
      },
      callOptions,
    );
    const isAlone = entries.length === 1;
    return entries.map(({ value, revision, ttlMs }) => {
      return {
        value: isAlone ? (value as StoredBytes | undefined) : value && copyBytes(value),
        revision,
        ttlMs,
        asOf,
      };
    });
  }
}
