import type { Command, Protocol } from '../backend.js';
import type { Keyspace } from '../keyspace.js';
import { nullArrayReply } from '../protocol/replies.js';
import type { Wait } from './command.js';

/**
 * Returns the words for a further attempt of a blocking command, or else its reply. A key that has
 * got another type meanwhile counts as absent.
 */
export function wordsWhenWoken(
  words: Command,
  { keys, type, isReady }: Wait,
  keyspace: Keyspace,
  protocol: Protocol,
): Command | Uint8Array {
  if (isReady !== undefined) return isReady(keyspace) ? words : nullArrayReply(protocol);
  const others = new Set(keys.filter((key) => keyspace.get(key)?.collection?.type !== type));
  if (others.size === 0) return words;
  const ready = keys.find((key) => !others.has(key));
  if (ready === undefined) return nullArrayReply(protocol);
  // A pop takes from its first key that has something. Reads of streams take from all.
  return type === 'stream' ? words : words.map((word) => (others.has(word) ? ready : word));
}
