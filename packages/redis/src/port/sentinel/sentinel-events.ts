import type { Clock } from '@dle/common';
import { bytesOf } from '../peer-request-words.js';
import type { Audience, Subscriber, Subscriptions } from '../pubsub/subscriptions.js';

const SWITCH = '+switch-master';
/** The time that clients get to find the new master. The manual advises timeouts of this length. */
const RECONNECT_MS = 5_000;

/**
 * Publishes the events of a sentinel to the subscribers of this node.
 *
 * Before version 6.1, ioredis closes for good if its `failoverDetector` hears `+switch-master`
 * while the client asks for the master. After a crash, all clients are asking, because the answer
 * waits for the election. So these versions get that message late. A client that has found the new
 * master by then has a new subscription, which does not get it.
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

  publish(event: string, text: string, audience?: Audience): unknown {
    return this.#subscriptions.publish(bytesOf(event), bytesOf(text), false, audience);
  }

  /** `areClientsAsking` says whether the clients of the old master lose their connections anyway. */
  publishSwitch(text: string, areClientsAsking: boolean): unknown {
    if (!areClientsAsking) {
      // The last message that a subscriber gets must name the present master.
      for (const send of this.#held) send();
      return this.publish(SWITCH, text);
    }
    const subscribers = this.#subscriptions.channels.of(SWITCH)?.since.keys() ?? [];
    const late = new Set([...subscribers].filter(isOldIoredis));
    const send = (): void => {
      if (this.#held.delete(send)) this.publish(SWITCH, text, (one) => late.has(one));
    };
    if (late.size > 0) {
      this.#held.add(send);
      this.#clock.setTimer(send, RECONNECT_MS);
    }
    return this.publish(SWITCH, text, (one) => !late.has(one));
  }
}

/** In a bundle, ioredis may not know its version, and then counts as old. */
function isOldIoredis({ libraryName, libraryVersion = '' }: Subscriber): boolean {
  const [major = 0, minor = 0] = libraryVersion.split('.').map(Number);
  return libraryName === 'ioredis' && !(major > 6 || (major === 6 && minor >= 1));
}
