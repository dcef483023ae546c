import { latin1, memoryScale, type Sliced, type TurnComponents } from '@dle/common/internal';
import { DATABASES, type KeyChange, type Protocol, type TopicKind } from '../../backend.js';
import { GlobMatch, globPrefix, matchInSlices, STEPS_PER_SLICE } from '../../commands/glob.js';
import { isServerChannel } from '../../protocol/channels.js';
import { bulkReply, errorMessage, pushReply, textReply } from '../../protocol/replies.js';
import { bytesOf } from '../peer-request-words.js';
import { SlicedQueue } from '../sliced-queue.js';
import { includesEvent } from './event-flags.js';

export type Kind = TopicKind;

/**
 * The maximum lengths of names. They are limited because a pattern match can take the product of
 * both lengths, and later messages wait meanwhile.
 */
export const MAX_BYTES: Readonly<Record<Kind, number>> = {
  channels: 65_536,
  patterns: 8_192,
  shardChannels: 65_536,
};
/** The limit for queued messages from other nodes, and the memory overhead of each message. */
const MAX_BACKLOG_BYTES = memoryScale.ofBuffers(64 * 1024 * 1024);
const MESSAGE_OVERHEAD = 1024;
/** The cost of one socket write, measured in byte comparisons. */
const SEND_STEPS = 4_000;

const MESSAGE = textReply('message');
const PATTERN_MESSAGE = textReply('pmessage');
const SHARD_MESSAGE = textReply('smessage');
/** How the channels of events begin, by database. */
const KEYSPACE = Array.from({ length: DATABASES }, (_, at) => Buffer.from(`__keyspace@${at}__:`));
const KEYEVENT = Array.from({ length: DATABASES }, (_, at) => Buffer.from(`__keyevent@${at}__:`));

/** A receiver of messages. */
export interface Subscriber {
  readonly protocol: Protocol;
  readonly push: (message: Uint8Array) => void;
  /** Whether it may still get messages, and hear of `key`. */
  mayRead(key?: Uint8Array, database?: number): boolean;
  /** Whether it may get what clients publish on `channel`. */
  mayHear(channel: Uint8Array): boolean;
}

interface Topic {
  readonly bytes: Uint8Array;
  /** The subscribers, each with the number of its subscription. */
  readonly since: Map<Subscriber, number>;
}

/** Channels, or patterns of channels, with their subscribers. The names are Latin-1 text. */
export class Topics {
  readonly #topics = new Map<string, Topic>();

  get all(): Iterable<Topic> {
    return this.#topics.values();
  }

  get count(): number {
    return this.#topics.size;
  }

  of(name: string): Topic | undefined {
    return this.#topics.get(name);
  }

  add(name: string, subscriber: Subscriber, number: number): void {
    const topic = this.#topics.get(name) ?? { bytes: bytesOf(name), since: new Map() };
    this.#topics.set(name, topic);
    if (!topic.since.has(subscriber)) topic.since.set(subscriber, number);
  }

  delete(name: string, subscriber: Subscriber): void {
    const topic = this.#topics.get(name);
    topic?.since.delete(subscriber);
    if (topic?.since.size === 0) this.#topics.delete(name);
  }
}

/** A message on its way to the subscribers. */
interface Delivery {
  readonly channel: Uint8Array;
  readonly message: Uint8Array;
  /** The number of the last subscription before the message. Later subscriptions do not get it. */
  readonly last: number;
  /** The change of a key, if the message is a keyspace event. */
  readonly change: KeyChange | undefined;
}

/** All subscriptions at a port, and the delivery of messages to them within the time budget. */
export class Subscriptions {
  readonly channels: Topics = new Topics();
  readonly patterns: Topics = new Topics();
  readonly shardChannels: Topics = new Topics();
  /** The subscribers of key-space events, each with the revision after which it gets them. */
  readonly eventsAfter: WeakMap<Subscriber, number> = new WeakMap();
  /** Resolves when all current subscribers know that revision. Undefined if they already do. */
  starting: Promise<void> | undefined;
  /**
   * Messages have their own queue, so that they do not wait behind thousands of keyspace events.
   */
  readonly #messages: SlicedQueue;
  readonly #events: SlicedQueue;
  readonly #overflow: () => void;
  #lastNumber = 0;
  #backlogBytes = 0;

  /** `overflow` is called when a message is dropped because too many are waiting. */
  constructor(time: TurnComponents, overflow: () => void) {
    this.#messages = new SlicedQueue(time);
    this.#events = new SlicedQueue(time);
    this.#overflow = overflow;
  }

  get isEmpty(): boolean {
    return this.channels.count === 0 && this.patterns.count === 0 && this.shardChannels.count === 0;
  }

  /** The number of the newest subscription. See `Delivery.last`. */
  get lastNumber(): number {
    return this.#lastNumber;
  }

  add(kind: Kind, name: string, subscriber: Subscriber): void {
    this[kind].add(name, subscriber, ++this.#lastNumber);
  }

  /** Lets a new subscriber get the events after `revision`. Events wait until that is known. */
  startEvents(subscriber: Subscriber, revision: Promise<number>): void {
    this.eventsAfter.set(subscriber, Number.POSITIVE_INFINITY);
    const known = revision.then((after) => this.eventsAfter.set(subscriber, after));
    const starting = Promise.allSettled([known, this.starting]).then(() => {
      if (this.starting === starting) this.starting = undefined;
    });
    this.starting = starting;
  }

  /** Publishes a message behind the earlier ones. Returns how many subscriptions it has reached. */
  publish(
    channel: Uint8Array,
    message: Uint8Array,
    isSharded: boolean,
    last: number = this.#lastNumber,
  ): number | Promise<number> {
    if (this.isEmpty) return 0;
    const delivery = { channel, message, last, change: undefined };
    return this.#messages.run(isSharded ? this.#deliverSharded(delivery) : this.#deliver(delivery));
  }

  /** Publishes a message of another node. Its sender may not wait, so the backlog has a limit. */
  relay(channel: Uint8Array, message: Uint8Array, isSharded: boolean): number | Promise<number> {
    if (this.isEmpty) return 0;
    const bytes = channel.length + message.length + MESSAGE_OVERHEAD;
    if (this.#backlogBytes + bytes > MAX_BACKLOG_BYTES) {
      this.#overflow();
      return 0;
    }
    // The words are copied, because they are views of a network buffer that may be reused.
    const count = this.publish(Buffer.from(channel), Buffer.from(message), isSharded);
    if (typeof count === 'number') return count;
    this.#backlogBytes += bytes;
    return count.finally(() => {
      this.#backlogBytes -= bytes;
    });
  }

  /** Sends the key-space events that `flags` ask for. */
  report(changes: Iterable<KeyChange>, flags: string): void | Promise<void> {
    const work = this.#report(changes, flags, this.#lastNumber);
    const { starting } = this;
    return starting ? starting.then(() => this.#events.run(work)) : this.#events.run(work);
  }

  *#report(changes: Iterable<KeyChange>, flags: string, last: number): Sliced<void> {
    for (const change of changes) {
      if (!includesEvent(flags, change.name)) continue;
      const name = Buffer.from(change.name);
      if (flags.includes('K')) {
        const channel = Buffer.concat([KEYSPACE[change.database ?? 0]!, change.key]);
        yield* this.#deliver({ channel, message: name, last, change });
      }
      if (flags.includes('E')) {
        const channel = Buffer.concat([KEYEVENT[change.database ?? 0]!, name]);
        yield* this.#deliver({ channel, message: change.key, last, change });
      }
      yield;
    }
  }

  *#deliverSharded(delivery: Delivery): Sliced<number> {
    const topic = this.shardChannels.of(latin1(delivery.channel));
    return topic === undefined ? 0 : yield* this.#send(topic, [SHARD_MESSAGE], delivery);
  }

  *#deliver(delivery: Delivery): Sliced<number> {
    const { channel } = delivery;
    const direct = this.channels.of(latin1(channel));
    let count = direct === undefined ? 0 : yield* this.#send(direct, [MESSAGE], delivery);
    if (this.patterns.count === 0) return count;
    const match = new GlobMatch();
    let steps = 0;
    for (const topic of this.patterns.all) {
      const { bytes } = topic;
      // This is the worst case of the match. Most matches fail at one of the first bytes.
      const most = (bytes.length + 1) * (channel.length + 1);
      const isMatch =
        most > STEPS_PER_SLICE
          ? yield* matchInSlices(match, bytes, channel)
          : match.advance(bytes, channel, channel.length);
      if (isMatch) count += yield* this.#send(topic, [PATTERN_MESSAGE, bulkReply(bytes)], delivery);
      steps += most;
      if (isMatch || steps > STEPS_PER_SLICE) {
        steps = 0;
        yield;
      }
    }
    return count;
  }

  *#send({ since }: Topic, head: readonly Uint8Array[], delivery: Delivery): Sliced<number> {
    const { channel, message, last, change } = delivery;
    const items = [...head, bulkReply(channel), bulkReply(message)];
    const isOfClient = change === undefined && !isServerChannel(channel);
    const encoded: Partial<Record<Protocol, Uint8Array>> = {};
    let count = 0;
    let steps = 0;
    for (const [subscriber, number] of since) {
      if (number > last) break;
      const isOld = change !== undefined && change.revision <= this.eventsAfter.get(subscriber)!;
      const isDue = isOfClient
        ? subscriber.mayHear(channel)
        : !isOld && subscriber.mayRead(change?.key, change && (change.database ?? 0));
      if (isDue) {
        const { protocol, push } = subscriber;
        count++;
        encoded[protocol] ??= pushReply(items, protocol);
        push(encoded[protocol]);
      }
      steps += SEND_STEPS + message.length;
      if (steps > STEPS_PER_SLICE) {
        steps = 0;
        yield;
      }
    }
    return count;
  }
}

/** Whether a subscription may get key-space events. */
export function hasEvents(kind: Kind, topic: Uint8Array): boolean {
  if (kind === 'shardChannels') return false;
  const prefix = kind === 'patterns' ? globPrefix(topic) : topic;
  if (prefix.length === topic.length && topic.length < KEYSPACE[0]!.length) return false;
  const begins = (start: Uint8Array): boolean =>
    start.every((byte, at) => at >= prefix.length || prefix[at] === byte);
  return KEYSPACE.some(begins) || KEYEVENT.some(begins);
}

/** Returns an error reply if one of the channels or patterns is too long. */
export function refuseLong(kind: Kind, topics: readonly Uint8Array[]): Uint8Array | undefined {
  if (topics.every(({ length }) => length <= MAX_BYTES[kind])) return undefined;
  const names = kind === 'patterns' ? kind : 'channels';
  return errorMessage(
    `ERR DLE_LIMIT ${names} have at most ${MAX_BYTES[kind]} bytes; use a shorter one`,
  );
}
