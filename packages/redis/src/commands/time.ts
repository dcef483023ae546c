import type { Keyspace } from '../keyspace.js';
import { arrayReply, textReply } from '../protocol/replies.js';
import { type KeyCommand, NO_KEYS, read } from './command.js';

/** `TIME` as a step. The port answers it itself if its backend has no clock. */
export const TIME_COMMAND: KeyCommand = read('time', 1, NO_KEYS, (_words, keyspace) =>
  timeIn(keyspace),
);

export function timeIn(keyspace: Keyspace): Uint8Array {
  return timeReply(keyspace.microseconds?.() ?? Math.floor(keyspace.now * 1_000));
}

export function timeReply(microseconds: number): Uint8Array {
  const parts = [Math.floor(microseconds / 1e6), microseconds % 1e6];
  return arrayReply(parts.map((part) => textReply(`${part}`)));
}
