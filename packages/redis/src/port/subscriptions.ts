import type { Protocol } from '../backend.js';
import { matchesGlob } from '../commands/glob.js';
import { bulkReply, pushReply, textReply } from '../protocol/replies.js';
import { latin1 } from '../protocol/words.js';

/** Who gets messages. */
export interface Subscriber {
  readonly protocol: Protocol;
  readonly push: (message: Uint8Array) => void;
  /** Whether it may still get messages, and hear of `key`. */
  mayRead(key?: Uint8Array): boolean;
}

/** Channels, or patterns of channels, with their subscribers. The names have one character a byte. */
export class Topics {
  readonly #subscribers = new Map<string, Set<Subscriber>>();

  get names(): Iterable<string> {
    return this.#subscribers.keys();
  }

  get count(): number {
    return this.#subscribers.size;
  }

  of(name: string): ReadonlySet<Subscriber> | undefined {
    return this.#subscribers.get(name);
  }

  add(name: string, subscriber: Subscriber): void {
    const subscribers = this.#subscribers.get(name);
    if (subscribers === undefined) this.#subscribers.set(name, new Set([subscriber]));
    else subscribers.add(subscriber);
  }

  delete(name: string, subscriber: Subscriber): void {
    const subscribers = this.#subscribers.get(name);
    subscribers?.delete(subscriber);
    if (subscribers?.size === 0) this.#subscribers.delete(name);
  }
}

const MESSAGE = textReply('message');
const PATTERN_MESSAGE = textReply('pmessage');

/** All subscriptions at a port. */
export class Subscriptions {
  readonly channels: Topics = new Topics();
  readonly patterns: Topics = new Topics();

  get isEmpty(): boolean {
    return this.channels.count === 0 && this.patterns.count === 0;
  }

  /** Returns how many subscriptions the message has reached. `key`: what an event is about. */
  deliver(channel: Uint8Array, message: Uint8Array, key?: Uint8Array): number {
    const name = latin1(channel);
    const content = [bulkReply(channel), bulkReply(message)];
    let count = send(this.channels.of(name), [MESSAGE, ...content], key);
    for (const pattern of this.patterns.names) {
      const bytes = Buffer.from(pattern, 'latin1');
      if (!matchesGlob(bytes, channel)) continue;
      count += send(
        this.patterns.of(pattern),
        [PATTERN_MESSAGE, bulkReply(bytes), ...content],
        key,
      );
    }
    return count;
  }
}

function send(
  subscribers: ReadonlySet<Subscriber> | undefined,
  items: readonly Uint8Array[],
  key: Uint8Array | undefined,
): number {
  if (subscribers === undefined) return 0;
  const encoded: Partial<Record<Protocol, Uint8Array>> = {};
  let count = 0;
  for (const subscriber of subscribers) {
    if (!subscriber.mayRead(key)) continue;
    const { protocol, push } = subscriber;
    count++;
    encoded[protocol] ??= pushReply(items, protocol);
    push(encoded[protocol]);
  }
  return count;
}
