import { DleError } from '@dle/common';
import type { Step } from '../backend.js';
import { bulkReply, joinReplies, MAX_REPLY_BYTES, replyAdvice } from '../protocol/replies.js';
import { isWord } from '../protocol/words.js';
import { globPrefix, matchesGlob } from './glob.js';

/** Twice the longest key. Matching can take one step for each pair of bytes of pattern and key. */
const MAX_PATTERN_BYTES = 8_192;
/** So many keys are joined into one part of the reply, because each array takes 100 bytes. */
const KEYS_PER_PART = 1_024;

/** Collects the reply of `KEYS`. */
export class KeyListing {
  /** All keys that can match begin with these bytes. */
  readonly prefix: Uint8Array;
  /** The size of the reply so far. */
  bytes = 0;
  readonly #pattern: Uint8Array;
  readonly #parts: Uint8Array[] = [];
  #unjoined: Uint8Array[] = [];
  #count = 0;

  /** @throws DleError `DLE_LIMIT` */
  constructor(pattern: Uint8Array) {
    checkPattern(pattern);
    this.#pattern = pattern;
    this.prefix = globPrefix(pattern);
  }

  /** Adds the key if it matches. Returns the most steps that this can have taken. */
  add(key: Uint8Array): number {
    if (matchesGlob(this.#pattern, key)) {
      const reply = bulkReply(key);
      this.bytes += reply.length;
      this.#count++;
      if (this.#unjoined.push(reply) === KEYS_PER_PART) {
        this.#parts.push(joinReplies(this.#unjoined));
        this.#unjoined = [];
      }
    }
    return this.#pattern.length * key.length;
  }

  /** @throws DleError `DLE_LIMIT` if the reply has become too large */
  checkSize(): void {
    if (this.bytes <= MAX_REPLY_BYTES) return;
    const message = `the reply of KEYS can have at most ${MAX_REPLY_BYTES} bytes: use SCAN${replyAdvice(this.bytes)}`;
    throw new DleError('DLE_LIMIT', message);
  }

  reply(): Uint8Array {
    return joinReplies([Buffer.from(`*${this.#count}\r\n`), ...this.#parts, ...this.#unjoined]);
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
  return new KeyListing(commands[0]![1]!);
}

/** @throws DleError `DLE_LIMIT` */
export function checkPattern({ length }: Uint8Array): void {
  if (length <= MAX_PATTERN_BYTES) return;
  throw new DleError('DLE_LIMIT', `a pattern for keys can have at most ${MAX_PATTERN_BYTES} bytes`);
}
