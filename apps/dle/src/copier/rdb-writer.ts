import { writeSync } from 'node:fs';
import { Checksum, int64Text, lengthText, stringText } from '@dle/redis/internal';
import { type Entry, NEVER, ttlOf } from './entry.js';
import { encodedIn, FOOTER_BYTES } from './payload.js';
import type { RdbOutput } from './rdb-output.js';
import { OPCODES } from './rdb-reader.js';
import { Refused } from './replies.js';
import type { Outcome } from './report.js';

/** The RDB version of Redis 5 to 6.2. The file gets a later one only if a value needs it. */
const FIRST_VERSION = 9;
const FOR_OLDER = '; --for-redis-6 writes one for all from 6.2 on';
/** For each RDB version, the oldest supported Redis that loads it. */
const RELEASES: Readonly<Record<number, string>> = { 9: '6.2', 10: '7.0', 11: '7.2' };
const NO_PAYLOAD = new Refused('the source refuses DUMP: finish its upgrade');
const { fromCharCode } = String;

/** Writes a file that `redis-server` loads. */
export class RdbWriter {
  readonly #output: RdbOutput;
  #version = FIRST_VERSION;

  constructor(output: RdbOutput) {
    this.#output = output;
    this.#append(this.#head());
  }

  put(database: number, entries: readonly Entry[]): Outcome[] {
    let text = fromCharCode(OPCODES.database) + lengthText(database);
    const outcomes = entries.map(({ key, value, deadline }): Outcome => {
      if (value instanceof Refused) return value;
      const ttlMs = ttlOf(deadline);
      if (ttlMs <= 0) return 'gone';
      if (typeof value !== 'string') return NO_PAYLOAD;
      this.#version = Math.max(this.#version, encodedIn(value).version);
      if (ttlMs !== NEVER) text += fromCharCode(OPCODES.expiry) + int64Text(Date.now() + ttlMs);
      text += value[0] + stringText(key) + value.slice(1, -FOOTER_BYTES);
      return 'copied';
    });
    this.#append(text);
    return outcomes;
  }

  /** Completes the file. Returns a sentence that says which versions of Redis load it. */
  async finish(): Promise<string> {
    const { draft } = this.#output;
    this.#append(fromCharCode(OPCODES.end));
    // Rewrite the header first: the version is known only now, and the checksum covers it.
    writeSync(draft.descriptor, this.#head(), 0);
    const checksum = new Checksum();
    for (const piece of draft.pieces()) checksum.add(piece);
    draft.append(checksum.bytes);
    await this.#output.finish();
    const advice = this.#version === FIRST_VERSION ? '' : FOR_OLDER;
    return `The file loads in Redis ${RELEASES[this.#version]} or later, and in Valkey${advice}`;
  }

  #head(): string {
    return `REDIS${`${this.#version}`.padStart(4, '0')}`;
  }

  #append(text: string): void {
    this.#output.draft.append(Buffer.from(text, 'latin1'));
  }
}
