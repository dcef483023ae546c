import { latin1 } from '@dle/common/internal';
import { Refusal } from './errors.js';

/** node-redis subscribes to `switch-master` without its sign. */
const SERVER_CHANNEL =
  /^(?:[+-][a-z][a-z-]*|switch-master|__redis__:invalidate|__sentinel__:hello)$/;
const FIRST_BYTES: readonly number[] = [...Buffer.from('+-s_')];
const MAX_BYTES = 64;

/**
 * Whether the channel is one of Sentinel's events or of invalidations. Every client may subscribe
 * to these, and none may publish on them.
 */
export function isServerChannel(channel: Uint8Array): boolean {
  if (channel.length > MAX_BYTES || !FIRST_BYTES.includes(channel[0]!)) return false;
  return SERVER_CHANNEL.test(latin1(channel));
}

export const NOT_FOR_CLIENTS: Refusal = new Refusal(
  'NOPERM only the server publishes events of Sentinel and invalidations: use another channel',
);
