import { randomUUID } from 'node:crypto';
import {
  closeSync,
  existsSync,
  fsyncSync,
  openSync,
  readSync,
  renameSync,
  rmSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { DleError } from '@dle/common';
import { Checksum, int64Text, lengthText, stringText } from '@dle/redis/internal';
import { type Entry, NEVER, ttlOf } from './entry.js';
import { encodedIn, FOOTER_BYTES } from './payload.js';
import { OPCODES } from './rdb-reader.js';
import { Refused } from './replies.js';
import type { Outcome } from './report.js';

/** That of Redis 5 to 6.2. A value may need a later one. */
const FIRST_VERSION = 9;
const PIECE_BYTES = 1024 * 1024;
const NO_PAYLOAD = new Refused('the source refuses DUMP: finish its upgrade');
const { fromCharCode } = String;

/** Writes a file that `redis-server` loads. It gets its name when it is complete. */
export class RdbWriter {
  readonly #path: string;
  readonly #draft: string;
  readonly #descriptor: number;
  #version = FIRST_VERSION;

  constructor(path: string, replaces: boolean) {
    if (!replaces && existsSync(path)) {
      throw new DleError('DLE_INVALID_ARGUMENT', `${path} exists: --replace overwrites it`);
    }
    this.#path = path;
    this.#draft = `${path}.${randomUUID()}.part`;
    this.#descriptor = openSync(this.#draft, 'wx+', 0o600);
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

  /** The version is known only now, and the checksum covers it. */
  finish(): void {
    this.#append(fromCharCode(OPCODES.end));
    writeSync(this.#descriptor, this.#head(), 0);
    const checksum = new Checksum();
    const piece = Buffer.allocUnsafe(PIECE_BYTES);
    let at = 0;
    for (let size = 1; size > 0; at += size) {
      size = readSync(this.#descriptor, piece, 0, piece.length, at);
      checksum.add(piece.subarray(0, size));
    }
    writeSync(this.#descriptor, checksum.bytes, 0, 8, at);
    fsyncSync(this.#descriptor);
    renameSync(this.#draft, this.#path);
    if (process.platform === 'win32') return;
    const folder = openSync(dirname(this.#path), 'r');
    fsyncSync(folder);
    closeSync(folder);
  }

  close(): void {
    closeSync(this.#descriptor);
    rmSync(this.#draft, { force: true });
  }

  #head(): string {
    return `REDIS${`${this.#version}`.padStart(4, '0')}`;
  }

  #append(text: string): void {
    writeFileSync(this.#descriptor, text, 'latin1');
  }
}
