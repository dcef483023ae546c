import { latin1 } from '@dle/common/internal';
import type { Command, TopicKind } from '../../backend.js';
import { GlobMatch, matchesGlob, STEPS_PER_SLICE } from '../../commands/glob.js';
import { bytesOf, numberIn, numberWord } from '../peer-request-words.js';
import { hasEvents } from './subscriptions.js';

/** A topic is the name of a channel or pattern, prefixed with the letter of its kind. */
const LETTERS: Readonly<Record<TopicKind, string>> = {
  channels: 'c',
  patterns: 'p',
  shardChannels: 's',
};
/** Pattern matching reports its work once per this many backtracking attempts. */
const RETRIES = 16;

/** How many subscribers the channels and patterns of one port have. */
export class SubscriberCounts {
  readonly #counts = new Map<string, number>();
  /** The bytes of each pattern, by its topic. */
  readonly #patterns = new Map<string, Uint8Array>();
  /** The topics that can get key-space events. */
  readonly #ofEvents = new Set<string>();

  get hasEvents(): boolean {
    return this.#ofEvents.size > 0;
  }

  get topics(): Iterable<string> {
    return this.#counts.keys();
  }

  /**
   * Changes the count of a channel or pattern by `by`, and returns its topic. `name` is Latin-1.
   */
  add(kind: TopicKind, name: string, by: number): string {
    const topic = LETTERS[kind] + name;
    this.#set(topic, (this.#counts.get(topic) ?? 0) + by);
    return topic;
  }

  /** Returns the words for `update` at another node. */
  describe(topics: readonly string[]): Command {
    return topics.flatMap((topic) => [bytesOf(topic), numberWord(this.#counts.get(topic) ?? 0)]);
  }

  update(words: Command): void {
    for (let at = 0; at < words.length; at += 2) {
      this.#set(latin1(words[at]!), numberIn(words[at + 1]));
    }
  }

  /**
   * Returns how many subscriptions a message would reach. `spend` is as in `Keyspace`. Without it,
   * patterns are left out.
   */
  count(channel: Uint8Array, isSharded: boolean, spend?: (work: number) => void): number {
    if (this.#counts.size === 0) return 0;
    spend?.(channel.length);
    const letter = isSharded ? LETTERS.shardChannels : LETTERS.channels;
    let count = this.#counts.get(letter + latin1(channel)) ?? 0;
    if (isSharded || spend === undefined) return count;
    const match = new GlobMatch();
    for (const [topic, pattern] of this.#patterns) {
      let isMatch: boolean | undefined;
      while (isMatch === undefined) {
        spend(RETRIES * (pattern.length + 1));
        isMatch = match.advance(pattern, channel, RETRIES);
      }
      if (isMatch) count += this.#counts.get(topic)!;
    }
    return count;
  }

  /** Whether a message would reach a subscription. True also if that takes long to find out. */
  mayReach(channel: Uint8Array, isSharded: boolean): boolean {
    if (this.count(channel, isSharded) > 0) return true;
    if (isSharded) return false;
    let steps = 0;
    for (const pattern of this.#patterns.values()) {
      steps += (pattern.length + 1) * (channel.length + 1);
      if (steps > STEPS_PER_SLICE || matchesGlob(pattern, channel)) return true;
    }
    return false;
  }

  #set(topic: string, count: number): void {
    if (count <= 0) {
      this.#counts.delete(topic);
      this.#patterns.delete(topic);
      this.#ofEvents.delete(topic);
      return;
    }
    this.#counts.set(topic, count);
    if (topic[0] === LETTERS.shardChannels) return;
    const [name, isPattern] = [bytesOf(topic.slice(1)), topic[0] === LETTERS.patterns];
    if (isPattern) this.#patterns.set(topic, name);
    if (hasEvents(isPattern ? 'patterns' : 'channels', name)) this.#ofEvents.add(topic);
  }
}
