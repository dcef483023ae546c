import type { Clock } from '@dle/common';
import { bytesOf } from '../peer-request-words.js';
import type { Subscriptions } from '../pubsub/subscriptions.js';

const SWITCH = '+switch-master';
/** The time that clients get to find the new master, in milliseconds. */
const RECONNECT_MS = 1_000;

/**
 * Publishes the events of a sentinel to the subscribers of this node.
 *
 * Some clients close for good if they hear `+switch-master` while they ask for the master. After a
 * crash, all clients are asking, because the answer waits for the election. So the message then
 * comes late. A client that has found the new master by then has a new subscription, which does not
 * get it.
 */
export class SentinelEvents {
  readonly #subscriptions: Subscriptions;
  readonly #clock: Clock;
  /** Each function sends a message that is held back, the oldest first. */
  readonly #held = new Set<() => void>();

  constructor(subscriptions: Subscriptions, clock: Clock) {
    this.#subscriptions = subscriptions;
    this.#clock = clock;
  }

  publish(event: string, text: string, last?: number): unknown {
    return this.#subscriptions.publish(bytesOf(event), bytesOf(text), false, last);
  }

  /** `areClientsAsking` says whether the clients of the old master lose their connections anyway. */
  publishSwitch(text: string, areClientsAsking: boolean): unknown {
    if (!areClientsAsking) {
      // The last message that a subscriber gets must name the present master.
      for (const send of this.#held) send();
      return this.publish(SWITCH, text);
    }
    const { lastNumber } = this.#subscriptions;
    const send = (): void => {
      if (this.#held.delete(send)) this.publish(SWITCH, text, lastNumber);
    };
    this.#held.add(send);
    this.#clock.setTimer(send, RECONNECT_MS);
    return undefined;
  }
}
