import { EMPTY_BYTES } from '@dle/common';
import type { Sliced } from '@dle/common/internal';
import type { Command } from '../backend.js';
import { decodeWords, encodeWords } from '../protocol/steps.js';
import type { Topics } from './subscriptions.js';

/** So many names are one word of an answer. A word for each name would be encoded in one piece. */
const NAMES_PER_WORD = 256;

/** Returns the names for another port. Two empty words come first: a plain list has no name twice. */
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

/** Returns the names in an answer. Older releases answer with a plain list. */
export function* unpackTopics(answer: Command): Iterable<Uint8Array> {
  const isPacked = answer[0]?.length === 0 && answer[1]?.length === 0;
  if (isPacked) for (const word of answer.slice(2)) yield* decodeWords(word);
  else yield* answer;
}
