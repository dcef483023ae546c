import { EMPTY_BYTES, type Sliced } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import { decodeWords, encodeWords } from '../../protocol/steps.js';
import type { Topics } from './subscriptions.js';

/** This many names are packed into one word, because encoding a word per name could not yield. */
const NAMES_PER_WORD = 256;

/**
 * Packs the names for another port. Two empty words mark the packed format, because a plain list
 * never has a name twice.
 */
export function* packTopics(topics: Topics): Sliced<Command> {
  const words: Uint8Array[] = [EMPTY_BYTES, EMPTY_BYTES];
  const names: Uint8Array[] = [];
  for (const { bytes } of topics.all) {
    if (names.push(bytes) < NAMES_PER_WORD) continue;
    words.push(encodeWords(names.splice(0)));
    yield;
  }
  return [...words, encodeWords(names)];
}

/** Returns the names in an answer. */
export function* unpackTopics(answer: Command): Iterable<Uint8Array> {
  for (const word of answer.slice(2)) yield* decodeWords(word);
}
