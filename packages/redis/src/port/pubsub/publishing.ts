import { DleError } from '@dle/common';
import { nextTurn, type TimeBudget } from '@dle/common/internal';
import type { Backend } from '../../backend.js';
import { errorReply } from '../../protocol/errors.js';
import { detachMessages, type StepMessage, type StepNote } from '../../protocol/messages.js';
import { thresholds } from '../../thresholds.js';
import { numberIn, peerRequest } from '../peer-request-words.js';
import { MAX_BYTES, type Subscriptions } from './subscriptions.js';

interface Publisher {
  readonly backend: Backend;
  readonly turns: TimeBudget;
  readonly subscriptions: Subscriptions;
}

/** Messages that wait until earlier messages of the client have been delivered. */
interface Waiting {
  readonly messages: readonly StepMessage[];
  /** The number of these messages that have been sent. */
  sent: number;
  readonly resolve: (count: Promise<number>) => void;
}

/** Sends the messages of one client in their order, and a limited number at once. */
export class Outbox {
  readonly #port: Publisher;
  readonly #waiting: Waiting[] = [];
  #sending = 0;

  constructor(port: Publisher) {
    this.#port = port;
  }

  /**
   * Resolves when all nodes have the messages, with the number of receivers of the last message.
   */
  send(messages: readonly StepMessage[]): Promise<number> {
    const fits = this.#sending + messages.length <= thresholds.messagesAtOnce;
    if (fits && this.#waiting.length === 0) return this.#sendPart(messages);
    return new Promise((resolve) => {
      const isFirst = this.#waiting.push({ messages, sent: 0, resolve }) === 1;
      if (isFirst && this.#sending === 0) this.#sendWaiting();
    });
  }

  #sendWaiting(): void {
    while (this.#waiting.length > 0 && this.#sending < thresholds.messagesAtOnce) {
      const next = this.#waiting[0]!;
      const { messages, sent, resolve } = next;
      next.sent += thresholds.messagesAtOnce - this.#sending;
      const count = this.#sendPart(messages.slice(sent, next.sent));
      if (next.sent < messages.length) count.catch(() => resolve(count));
      else {
        this.#waiting.shift();
        resolve(count);
      }
    }
  }

  async #sendPart(messages: readonly StepMessage[]): Promise<number> {
    this.#sending += messages.length;
    try {
      const counts = await Promise.all(messages.map((one) => publishEverywhere(this.#port, one)));
      return counts.at(-1)!;
    } finally {
      this.#sending -= messages.length;
      if (this.#sending === 0 && this.#waiting.length > 0) {
        void nextTurn(this.#port.turns).then(() => this.#sendWaiting());
      }
    }
  }
}

/** Sends a message to the subscribers of all nodes. Resolves with their number. */
async function publishEverywhere(
  { backend, subscriptions }: Publisher,
  { channel, message, isSharded }: StepMessage,
): Promise<number> {
  const own = subscriptions.publish(channel, message, isSharded);
  const request = peerRequest(isSharded ? 'spublish' : 'publish', [channel, message]);
  const others = await backend.publish(request, channel, isSharded);
  return others.reduce((sum, [count]) => sum + numberIn(count), await own);
}

/**
 * Publishes the messages that scripts have attached to replies, and passes on their notes. Calls
 * `passed` at once for each reply, when its messages are in the outbox. Resolves with the bare
 * replies.
 */
export async function publishAttached(
  outbox: Outbox,
  replies: readonly Uint8Array[],
  noted: (note: StepNote) => void,
  passed: () => void,
): Promise<readonly Uint8Array[]> {
  const bare = [...replies];
  const sent: Promise<unknown>[] = [];
  for (const [at, detached] of replies.map(detachMessages).entries()) {
    if (detached !== undefined) {
      bare[at] = detached.reply;
      detached.notes.forEach(noted);
      // Channels above the limit cannot have subscribers, and would be slow to match with patterns.
      const messages = detached.messages.filter(
        ({ channel }) => channel.length <= MAX_BYTES.channels,
      );
      const fail = (thrown: unknown): void => {
        const { code, message } = DleError.from(thrown);
        bare[at] = errorReply(new DleError(code, message, { effect: 'unknown' }));
      };
      if (messages.length > 0) sent.push(outbox.send(messages).catch(fail));
    }
    passed();
  }
  await Promise.all(sent);
  return bare;
}
