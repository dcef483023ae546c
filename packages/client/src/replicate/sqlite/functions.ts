import { createHash } from 'node:crypto';
import type { Connection, Stored } from './connection.js';
import { refusal } from './result-codes.js';

/** The functions that can read the clock, and where their time is among the arguments. */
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

/** Replaces the functions of SQLite that read the clock or draw random numbers. */
export class SharedFunctions {
  /** Has the functions of SQLite as they are. */
  readonly #plain: Connection;
  readonly #isIndexed: (name: string) => boolean;
  #now = 0;
  #seed = '';
  #draws = 0;

  /** `isIndexed`: whether an index or a generated column uses the function. */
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

  /** Begins a command. All copies give the same arguments. */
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
      throw refusal(`the time zone is not the same in all copies: give ${name}() an offset`);
    }
    for (const at of places) {
      const word = wordOf(values[at]);
      if (!/^(now|subsec|subsecond)$/.test(word)) continue;
      // SQLite refuses that too: the entry of an index could not be found again.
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

/** SQLite reads bytes as text too, and text up to the first zero. */
function wordOf(value: Stored | undefined): string {
  const text = value instanceof Uint8Array ? Buffer.from(value).toString('latin1') : value;
  return typeof text === 'string' ? text.split('\0', 1)[0]!.toLowerCase() : '';
}
