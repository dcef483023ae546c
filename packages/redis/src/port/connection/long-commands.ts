import type { Command } from '../../backend.js';
import { errorMessage } from '../../protocol/replies.js';
import type { PortClient } from '../client.js';
import { NAME_OVERHEAD } from '../names.js';

/** Limit for the words of a command that the port answers in one piece. */
const MAX_WORDS = 1_000;
/** The commands that may have more. */
const LONGER: Readonly<Record<string, number>> = {
  'pubsub|numsub': 10_000,
  'pubsub|shardnumsub': 10_000,
  watch: Number.POSITIVE_INFINITY,
  subscribe: Number.POSITIVE_INFINITY,
  psubscribe: Number.POSITIVE_INFINITY,
  ssubscribe: Number.POSITIVE_INFINITY,
  sunsubscribe: Number.POSITIVE_INFINITY,
  unsubscribe: Number.POSITIVE_INFINITY,
  punsubscribe: Number.POSITIVE_INFINITY,
};

/**
 * Returns an error if a command of the port would take too much time or memory. `name` includes a
 * subcommand.
 */
export function refusalOfLong(
  name: string,
  words: Command,
  client: PortClient,
): Uint8Array | undefined {
  const most = words.length > MAX_WORDS ? (LONGER[name] ?? MAX_WORDS) : MAX_WORDS;
  if (words.length > most) {
    return errorMessage(`ERR '${name}' takes at most ${most} arguments: send several commands`);
  }
  if (name !== 'subscribe' && name !== 'psubscribe' && name !== 'ssubscribe') return undefined;
  const bytes = words.reduce((sum, { length }) => sum + length + NAME_OVERHEAD, 0);
  const refusal = client.link.refusalOf(bytes);
  // The memory is reserved now, because adding the subscriptions takes several event-loop turns.
  if (refusal === undefined) client.reservedBytes = client.subscriptionBytes + bytes;
  return refusal;
}
