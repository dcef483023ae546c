import type { Command } from '../backend.js';
import type { Keyspace } from '../keyspace.js';
import { isServerChannel, NOT_FOR_CLIENTS } from '../protocol/channels.js';
import type { Receiver, Replied } from '../protocol/receiver.js';
import { type KeyCommand, NO_KEYS, write } from './command.js';

/**
 * `PUBLISH` and `SPUBLISH` in a script, or in a transaction that has a script. The port sends all
 * other messages itself.
 */
export const PUBLISH_COMMANDS: readonly KeyCommand[] = [
  write('publish', 3, NO_KEYS, (words, keyspace, to) => publish(words, keyspace, to, false)),
  write('spublish', 3, NO_KEYS, (words, keyspace, to) => publish(words, keyspace, to, true)),
];

function publish(words: Command, keyspace: Keyspace, to: Receiver, isSharded: boolean): Replied {
  if (isServerChannel(words[1]!)) throw NOT_FOR_CLIENTS;
  return to.integer(keyspace.publish(words[1]!, words[2]!, isSharded));
}
