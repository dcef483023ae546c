import type { Clock } from '@dle/common';
import type { Answer, Rpc } from '@dle/net';
import { decodeWords, encodeWords } from '@dle/redis';
import { SubscriberCounts, type TopicKind } from '@dle/redis/internal';
import type { Consensus } from '../consensus/raft-runner.js';
import type { Peer } from '../peers/peer.js';
import { LARGE_STEPS_LEVEL } from '../shared/level.js';
import { thresholds } from '../shared/thresholds.js';

/** The request in which a member says how many subscribers its channels and patterns have. */
export const SUBSCRIBERS = 'subscribers';

/** So many bytes are on their way to a member. A request counts as `REQUEST_BYTES` more. */
const MAX_SENT_BYTES = 256 * 1024;
const REQUEST_BYTES = 256;

export interface SharedSubscribersComponents {
  readonly clock: Clock;
  readonly consensus: () => Consensus | undefined;
}

/** What one connection still has to tell its member. */
interface Feed {
  readonly rpc: Rpc;
  /** The topics whose counts it has not sent. */
  readonly changed: Set<string>;
  /** The size of the requests that are not answered yet. */
  sentBytes: number;
  /** The calls that wait for the changes so far, and those that wait for the last part. */
  waiting: (() => void)[];
  readonly sent: Set<() => void>;
}

/**
 * Lets each member know the subscribers of all members, so that `PUBLISH` in a script can count
 * them at once. A new connection gets all counts, and then the changes. They end with it.
 */
export class SharedSubscribers {
  readonly #components: SharedSubscribersComponents;
  readonly #own = new SubscriberCounts();
  readonly #others = new Map<number, { readonly rpc: Rpc; readonly counts: SubscriberCounts }>();
  readonly #feeds = new Map<Peer, Feed>();
  #isScheduled = false;

  constructor(components: SharedSubscribersComponents) {
    this.#components = components;
  }

  /** Returns the number of subscriptions in the cluster that a message would reach. */
  count(channel: Uint8Array, isSharded: boolean, spend?: (work: number) => void): number {
    let count = this.#own.count(channel, isSharded, spend);
    for (const { counts } of this.#others.values())
      count += counts.count(channel, isSharded, spend);
    return count;
  }

  /** Notes that a client of this node subscribes (1) or unsubscribes (-1). */
  change(kind: TopicKind, name: string, by: number): void {
    const topic = this.#own.add(kind, name, by);
    for (const { changed } of this.#feeds.values()) changed.add(topic);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#components.clock.defer(this.#review);
  }

  /** Resolves when the leader has all changes so far, or is lost. Undefined if there is no need. */
  whenShared(): Promise<void> | undefined {
    const { raft, transport } = this.#components.consensus() ?? {};
    const leader = transport?.peer(raft!.core.leader);
    const feed = leader && this.#feedOf(leader);
    if (feed === undefined || feed.changed.size + feed.sentBytes === 0) return undefined;
    return new Promise((resolve) => {
      feed.waiting.push(resolve);
      this.#send(feed);
    });
  }

  /** Takes a request of another member. */
  hear(raw: Uint8Array, rpc: Rpc): Answer {
    const node = rpc.hello.node!;
    if (this.#others.get(node)?.rpc !== rpc) {
      this.#others.set(node, { rpc, counts: new SubscriberCounts() });
      void rpc.gone.then(() => this.#others.get(node)?.rpc === rpc && this.#others.delete(node));
    }
    this.#others.get(node)!.counts.update(decodeWords(raw));
    return { control: {} };
  }

  readonly #review = (): void => {
    this.#isScheduled = false;
    const { raft, transport } = this.#components.consensus() ?? {};
    // The probe notices new connections and a new leader.
    transport?.onProbed(this.#review);
    for (const [peer, feed] of this.#feeds) {
      if (peer.member.id !== raft?.core.leader) release(feed);
    }
    for (const peer of transport?.peers ?? []) {
      const feed = this.#feedOf(peer);
      if (feed !== undefined) this.#send(feed);
    }
  };

  #feedOf(peer: Peer): Feed | undefined {
    const rpc = peer.rpc('forward');
    if (rpc === undefined || (rpc.welcome.level ?? 0) < LARGE_STEPS_LEVEL) return undefined;
    const known = this.#feeds.get(peer);
    if (known?.rpc === rpc) return known;
    const changed = new Set(this.#own.topics);
    const feed: Feed = { rpc, changed, sentBytes: 0, waiting: [], sent: new Set() };
    this.#feeds.set(peer, feed);
    void rpc.gone.then(() => {
      release(feed);
      if (this.#feeds.get(peer) === feed) this.#feeds.delete(peer);
    });
    return feed;
  }

  #send(feed: Feed): void {
    const { rpc, changed, sent } = feed;
    while (changed.size + feed.waiting.length > 0 && feed.sentBytes < MAX_SENT_BYTES) {
      const topics: string[] = [];
      let bytes = REQUEST_BYTES;
      for (const topic of changed) {
        changed.delete(topic);
        topics.push(topic);
        bytes += topic.length + 16;
        if (bytes > thresholds.subscriberPartBytes) break;
      }
      const waiting = changed.size === 0 ? feed.waiting.splice(0) : [];
      for (const resolve of waiting) sent.add(resolve);
      const end = (): void => {
        feed.sentBytes -= bytes;
        for (const resolve of waiting) if (sent.delete(resolve)) resolve();
      };
      const succeed = (): void => {
        end();
        this.#send(feed);
      };
      // The next review tries again.
      const fail = (): void => {
        for (const topic of topics) changed.add(topic);
        end();
      };
      const { sentBytes } = feed;
      feed.sentBytes += bytes;
      rpc.ask({ op: SUBSCRIBERS }, encodeWords(this.#own.describe(topics)), { succeed, fail });
      if (feed.sentBytes === sentBytes) return;
    }
  }
}

function release({ waiting, sent }: Feed): void {
  for (const resolve of [...waiting.splice(0), ...sent]) resolve();
  sent.clear();
}
