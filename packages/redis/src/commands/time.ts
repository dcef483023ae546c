import type { Receiver, Replied } from '../protocol/receiver.js';
import { type KeyCommand, NO_KEYS, read } from './command.js';

/** `TIME` is a step, so that all nodes answer by the clock of the leader. */
export const TIME_COMMAND: KeyCommand = read('time', 1, NO_KEYS, (_words, keyspace, to) =>
  giveTime(to, keyspace.microseconds()),
);

export function giveTime(to: Receiver, microseconds: number): Replied {
  to.array(2);
  to.text(`${Math.floor(microseconds / 1e6)}`);
  return to.text(`${microseconds % 1e6}`);
}
