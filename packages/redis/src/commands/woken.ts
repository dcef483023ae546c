import type { Command, Protocol } from '../backend.js';
import type { Keyspace } from '../keyspace.js';
import { nullArrayReply } from '../protocol/replies.js';
import type { Wait } from './command.js';

/**
 * Prepares the retry of a blocking command that was woken. Returns the words to run, or the null
 * reply if the command has to keep waiting. A key that has another type by now counts as absent.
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
  // A pop takes from the first of its keys that has elements, so a key of another type can be
  // replaced by that one. A read of streams reads all its keys.
  return type === 'stream' ? words : words.map((word) => (others.has(word) ? ready : word));
}
