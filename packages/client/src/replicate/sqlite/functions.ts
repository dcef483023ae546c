import { createHash } from 'node:crypto';
import type { Connection, Stored } from './connection.js';
import { refusal } from './result-codes.js';

/** The SQL functions that can read the clock, with the positions of their time arguments. */
const TIME_AT: Readonly<Record<string, readonly number[]>> = {
  date: [0],
  time: [0],
  datetime: [0],
  julianday: [0],
  unixepoch: [0],
  strftime: [1],
  timediff: [0, 1],
};
const MAX_RANDOM_BYTES: number = 16 * 1024 * 1024;

/**
 * Replaces the SQL functions that read the clock or draw random numbers, so that they return the
 * same values in all replicas.
 */
export class SharedFunctions {
  /** A connection that still has the original functions of SQLite. */
  readonly #plain: Connection;
  readonly #isIndexed: (name: string) => boolean;
  #now = 0;
  #seed = '';
  #draws = 0;

  /** `isIndexed` tells whether an index or a generated column uses a function. */
  constructor(writer: Connection, plain: Connection, isIndexed: (name: string) => boolean) {
    this.#plain = plain;
    this.#isIndexed = isIndexed;
    for (const name of Object.keys(TIME_AT)) {
      writer.define(name, true, (...values) => this.#time(name, values));
    }
    writer.define('current_date', false, () => this.#timestamp.slice(0, 10));
    writer.define('current_time', false, () => this.#timestamp.slice(11, 19));
    writer.define('current_timestamp', false, () => this.#timestamp.slice(0, 19));
    writer.define('random', false, () => this.#draw(8).readBigInt64LE());
    writer.define('randomblob', false, (length) => this.#draw(Math.trunc(Number(length)) || 1));
    writer.define('fail', false, (message) => {
      throw refusal(String(message), 'SQLITE_CONSTRAINT_FUNCTION');
    });
  }

  /**
   * Sets the time and the random seed for the next command. All replicas pass the same arguments.
   */
  begin(now: number, seed: string): void {
    this.#now = now;
    this.#seed = seed;
    this.#draws = 0;
  }

  get #timestamp(): string {
    return new Date(this.#now).toISOString().slice(0, -1).replace('T', ' ');
  }

  #draw(length: number): Buffer {
    if (length > MAX_RANDOM_BYTES) {
      throw refusal(`randomblob returns at most ${MAX_RANDOM_BYTES} bytes`, 'SQLITE_TOOBIG');
    }
    const hash = createHash('shake128', { outputLength: Math.max(1, length) });
    return hash.update(`${this.#seed}/${this.#draws++}`).digest();
  }

  #time(name: string, given: readonly Stored[]): Stored {
    const places = TIME_AT[name]!;
    const values = given.length === places[0] ? [...given, 'now'] : [...given];
    if (values.slice(places.at(-1)! + 1).some((value) => /^(localtime|utc)$/.test(wordOf(value)))) {
      throw refusal(`the time zone is not the same in all replicas: give ${name}() an offset`);
    }
    for (const at of places) {
      const word = wordOf(values[at]);
      if (!/^(now|subsec|subsecond)$/.test(word)) continue;
      // SQLite also refuses this, because the index entry could not be found again later.
      if (this.#isIndexed(name)) {
        const why = `an index or a generated column uses ${name}()`;
        throw refusal(`${why}, so it cannot take 'now': give it CURRENT_TIMESTAMP`);
      }
      values[at] = this.#timestamp;
      if (word !== 'now' && name !== 'timediff') values.push('subsec');
    }
    const marks = values.map(() => '?').join();
    return this.#plain.query(`SELECT ${name}(${marks}) AS value`, ...values)[0]!.value!;
  }
}

/**
 * Returns an argument as SQLite reads it for a time, in lower case: bytes count as text, and text
 * ends at the first zero byte.
 */
function wordOf(value: Stored | undefined): string {
  const text = value instanceof Uint8Array ? Buffer.from(value).toString('latin1') : value;
  return typeof text === 'string' ? text.split('\0', 1)[0]!.toLowerCase() : '';
}
