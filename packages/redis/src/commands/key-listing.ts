import { DleError } from '@dle/common';
import type { Step } from '../backend.js';
import type { Keyspace } from '../keyspace.js';
import { giveArray, type Receiver, type Replied } from '../protocol/receiver.js';
import { MAX_REPLY_BYTES, replyAdvice } from '../protocol/replies.js';
import { ITEM_BYTES } from '../protocol/reply-limits.js';
import { encodeReply, RespWriter } from '../protocol/resp-writer.js';
import { isWord } from '../protocol/words.js';
import { globPrefix, matchesGlob } from './glob.js';

/**
 * The limit is twice the longest key. A match can take the product of the lengths of pattern and
 * key.
 */
const MAX_PATTERN_BYTES = 8_192;

/** Collects the reply of `KEYS`. */
export class KeyListing {
  /** All keys that can match begin with these bytes. */
  readonly prefix: Uint8Array;
  readonly #pattern: Uint8Array;
  readonly #found: Receiver;

  /**
   * `found` must be empty, and receives the keys. @throws DleError `DLE_LIMIT` if the pattern is
   * too long
   */
  constructor(pattern: Uint8Array, found: Receiver) {
    checkPattern(pattern);
    this.#pattern = pattern;
    this.#found = found;
    this.prefix = globPrefix(pattern);
  }

  /** The size of the reply so far. */
  get bytes(): number {
    return this.#found.length;
  }

  /**
   * Adds the key if it matches, and has not expired in `keyspace`, which may have to ask the disk.
   * Returns an upper bound for the byte comparisons that this has taken.
   *
   * @throws DleError `DLE_LIMIT` if the reply becomes too large
   */
  add(key: Uint8Array, keyspace?: Keyspace): number {
    if (matchesGlob(this.#pattern, key) && keyspace?.exists(key) !== false) {
      const bytes = this.bytes + 2 * ITEM_BYTES + key.length;
      if (bytes > MAX_REPLY_BYTES) {
        const message = `the reply of KEYS can have at most ${MAX_REPLY_BYTES} bytes: use SCAN${replyAdvice(bytes)}`;
        throw new DleError('DLE_LIMIT', message);
      }
      this.#found.bytes(key);
    }
    return this.#pattern.length * key.length;
  }

  giveTo(to: Receiver): Replied {
    return giveArray(to, this.#found);
  }

  /** Returns the encoded reply of a listing from `listingOf`. It is the same in RESP2 and RESP3. */
  reply(): Uint8Array {
    return encodeReply(2, (to) => this.giveTo(to));
  }
}

/**
 * Whether the step is a `KEYS` outside a transaction. A backend can fill its listing over many
 * turns of the event loop, instead of calling `runStep`.
 */
export function isListing({ commands, isTransaction }: Step): boolean {
  const words = commands[0]!;
  if (isTransaction || words.length !== 2 || !isWord(words[0]!, 'keys')) return false;
  // `runStep` refuses a longer pattern.
  return words[1]!.length <= MAX_PATTERN_BYTES;
}

export function listingOf({ commands }: Step): KeyListing {
  return new KeyListing(commands[0]![1]!, new RespWriter(2));
}

/** @throws DleError `DLE_LIMIT` */
export function checkPattern({ length }: Uint8Array): void {
  if (length <= MAX_PATTERN_BYTES) return;
  throw new DleError('DLE_LIMIT', `a pattern for keys can have at most ${MAX_PATTERN_BYTES} bytes`);
}
