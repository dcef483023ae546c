import type { Command } from '../backend.js';
import type { Keyspace } from '../keyspace.js';
import { integerReply } from '../protocol/replies.js';
import { unsupported } from './access.js';
import { type KeyCommand, NO_KEYS, write } from './command.js';

/** Messages of a script, or of a transaction with a script. The port sends all others itself. */
export const PUBLISH_COMMANDS: readonly KeyCommand[] = [
  write('publish', 3, NO_KEYS, (words, keyspace) => publish(words, keyspace, false)),
  write('spublish', 3, NO_KEYS, (words, keyspace) => publish(words, keyspace, true)),
];

function publish(words: Command, keyspace: Keyspace, isSharded: boolean): Uint8Array {
  if (keyspace.publish === undefined) throw unsupported('messages from scripts');
  return integerReply(keyspace.publish(words[1]!, words[2]!, isSharded) ?? 0);
}
