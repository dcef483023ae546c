import { DleError } from '@dle/common';
import { nextTurn, type TimeBudget } from '@dle/common/internal';
import type { Backend } from '../backend.js';
import { errorReply } from '../protocol/errors.js';
import { detachMessages, type StepMessage, type StepNote } from '../protocol/messages.js';
import { numberIn, peerRequest } from './peer-request-words.js';
import { MAX_BYTES, type Subscriptions } from './subscriptions.js';

/** So many messages of a script are on their way at once. */
const MESSAGES_AT_ONCE = 256;

interface Publisher {
  readonly backend: Backend;
  readonly turns: TimeBudget;
  readonly subscriptions: Subscriptions;
}

/** Sends a message to the subscribers of all nodes. Resolves with their number. */
export async function publishEverywhere(
  { backend, subscriptions }: Publisher,
  { channel, message, isSharded }: StepMessage,
): Promise<number> {
  const own = subscriptions.publish(channel, message, isSharded);
  const others = await backend.ask(
    peerRequest(isSharded ? 'spublish' : 'publish', [channel, message]),
  );
  return others.reduce((sum, [count]) => sum + numberIn(count), await own);
}

/**
 * Publishes the messages that scripts have attached to replies, and passes on their notes.
 * Resolves with the bare replies.
 */
export async function publishAttached(
  port: Publisher,
  replies: readonly Uint8Array[],
  noted: (note: StepNote) => void,
): Promise<readonly Uint8Array[]> {
  const detached = replies.map(detachMessages);
  for (const one of detached) one?.notes.forEach(noted);
  const messages = detached
    .flatMap((one) => one?.messages ?? [])
    // Longer channels have no subscribers, and take too long to match with patterns.
    .filter(({ channel }) => channel.length <= MAX_BYTES.channels);
  try {
    for (let at = 0; at < messages.length; at += MESSAGES_AT_ONCE) {
      if (at > 0) await nextTurn(port.turns);
      const part = messages.slice(at, at + MESSAGES_AT_ONCE);
      await Promise.all(part.map((message) => publishEverywhere(port, message)));
    }
  } catch (thrown) {
    const { code, message } = DleError.from(thrown);
    const failure = errorReply(new DleError(code, message, { effect: 'unknown' }));
    return replies.map((reply, at) =>
      detached[at]?.messages.length ? failure : (detached[at]?.reply ?? reply),
    );
  }
  return replies.map((reply, at) => detached[at]?.reply ?? reply);
}
