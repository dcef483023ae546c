import type { Clock } from '@dle/common';
import type { Answer, Control, Rpc } from '@dle/net';
import { decodeWords, encodeWords, SubscriberCounts, type TopicKind } from '@dle/redis/internal';
import { thresholds } from '../../base/shared/thresholds.js';
import type { Peer } from '../../cluster/peers/peer.js';
import type { Consensus } from '../../cluster/raft/raft-runner.js';

/** The request in which a member says how many subscribers its channels and patterns have. */
export const SUBSCRIBERS = 'subscribers';

/** The limit for unanswered bytes to one member. Each request counts `REQUEST_BYTES` extra. */
const MAX_SENT_BYTES = 256 * 1024;
const REQUEST_BYTES = 256;

export interface SharedSubscribersComponents {
  readonly clock: Clock;
  readonly consensus: () => Consensus | undefined;
}

/** The state of sending this node's subscriber counts to one member, on one connection. */
interface Feed {
  readonly rpc: Rpc;
  /** The topics whose counts have changed and are not sent yet. */
  readonly changed: Set<string>;
  /** The size of the requests that are not answered yet. */
  sentBytes: number;
  /** The `whenShared` calls whose changes are not all sent (`waiting`), or not yet acknowledged. */
  waiting: (() => void)[];
  readonly sent: Set<() => void>;
  /** The last term in which this node told the member, as the leader, that it has all counts. */
  completeIn: number;
}

/** The subscriber counts that one member has sent on one connection. */
interface Heard {
  readonly rpc: Rpc;
  readonly counts: SubscriberCounts;
  /** See `Feed.completeIn`. */
  completeIn: number;
}

/**
 * Lets each member know the subscriber counts of all members, so that `PUBLISH` in a script can
 * return its count at once. A new connection gets all counts, and then the changes. The counts of a
 * member are dropped when its connection ends.
 *
 * A follower confirms a subscription only when its leader has counted it, and tells each new leader
 * when all earlier counts have been sent. So a leader with a lease knows which members need not get
 * a message.
 */
export class SharedSubscribers {
  readonly #components: SharedSubscribersComponents;
  readonly #own = new SubscriberCounts();
  readonly #others = new Map<number, Heard>();
  readonly #feeds = new Map<Peer, Feed>();
  /** The last leader that this node has told that its counts are complete. */
  #promised: { readonly leader: Peer; readonly term: number } | undefined;
  /** The calls of `whenShared` that wait for a new connection to that leader. */
  readonly #unconnected: (() => void)[] = [];
  #isScheduled = false;
  /** The `Consensus` whose probes trigger `#review`. */
  #reviewed: Consensus | undefined;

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

  /**
   * Returns those of `peers` that may have confirmed a subscription to which a message would go.
   */
  receiversAmong(peers: readonly Peer[], channel: Uint8Array, isSharded: boolean): readonly Peer[] {
    const raft = this.#components.consensus()?.raft;
    if (peers.length === 0 || raft?.hasLease() !== true) return peers;
    return peers.filter(({ member, isAnswering }) => {
      const heard = this.#others.get(member.id);
      const isKnown = isAnswering && heard?.completeIn === raft.core.term;
      return !isKnown || heard.counts.mayReach(channel, isSharded);
    });
  }

  /** Whether clients of this node have subscribed to key-space events. */
  get hasOwnEvents(): boolean {
    return this.#own.hasEvents;
  }

  /**
   * Starts sending counts to the other members. Call it when one turns out to have a Redis port.
   */
  start(): void {
    if (this.#reviewed !== this.#components.consensus()) this.#reviewSoon();
  }

  /** Notes that a client of this node subscribes (1) or unsubscribes (-1). */
  change(kind: TopicKind, name: string, by: number): void {
    const topic = this.#own.add(kind, name, by);
    for (const { changed } of this.#feeds.values()) changed.add(topic);
    this.#reviewSoon();
  }

  /** Resolves when the leader has all changes so far, or is lost. Undefined if there is no need. */
  whenShared(): Promise<void> | undefined {
    return this.#isShared() ? undefined : new Promise((resolve) => this.#await(resolve));
  }

  /** Handles a request with the subscriber counts of another member. */
  hear({ term }: Control, raw: Uint8Array, rpc: Rpc): Answer {
    const node = rpc.hello.node!;
    if (this.#others.get(node)?.rpc !== rpc) {
      this.#others.set(node, { rpc, counts: new SubscriberCounts(), completeIn: 0 });
      void rpc.gone.then(() => this.#others.get(node)?.rpc === rpc && this.#others.delete(node));
    }
    const heard = this.#others.get(node)!;
    heard.counts.update(decodeWords(raw));
    if (typeof term === 'number') heard.completeIn = term;
    return { control: {} };
  }

  #isShared(): boolean {
    const leader = this.#leader();
    const feed = leader && this.#feedOf(leader);
    if (feed === undefined) return this.#relyingLeader() === undefined;
    return feed.changed.size + feed.sentBytes === 0;
  }

  #await(resolve: () => void): void {
    const leader = this.#leader();
    const feed = leader && this.#feedOf(leader);
    if (this.#isShared()) resolve();
    else if (feed === undefined) this.#unconnected.push(resolve);
    else {
      feed.waiting.push(resolve);
      this.#send(leader!, feed);
    }
  }

  #leader(): Peer | undefined {
    const { raft, transport } = this.#components.consensus() ?? {};
    return transport?.peer(raft!.core.leader) ?? this.#relyingLeader();
  }

  /**
   * Returns the leader that may still rely on this node's counts. It may hold its lease even though
   * this node has missed heartbeats or lost a connection.
   */
  #relyingLeader(): Peer | undefined {
    const { leader, term } = this.#promised ?? {};
    const isCurrent = term === this.#components.consensus()?.raft.core.term;
    return isCurrent && leader?.isAnswering ? leader : undefined;
  }

  #reviewSoon(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#components.clock.defer(this.#review);
  }

  readonly #review = (): void => {
    this.#isScheduled = false;
    this.#reviewed = this.#components.consensus();
    const transport = this.#reviewed?.transport;
    // The probe notices new connections and a new leader.
    transport?.onProbed(this.#review);
    const leader = this.#leader();
    const waiting = [...this.#feeds].flatMap(([peer, feed]) =>
      peer === leader ? [] : takeWaits(feed),
    );
    for (const resolve of [...this.#unconnected.splice(0), ...waiting]) this.#await(resolve);
    for (const peer of transport?.peers ?? []) {
      const feed = this.#feedOf(peer);
      if (feed !== undefined) this.#send(peer, feed);
    }
  };

  #feedOf(peer: Peer): Feed | undefined {
    const rpc = peer.rpc('forward');
    if (rpc === undefined) return undefined;
    const known = this.#feeds.get(peer);
    if (known?.rpc === rpc) return known;
    const changed = new Set(this.#own.topics);
    const feed: Feed = { rpc, changed, sentBytes: 0, waiting: [], sent: new Set(), completeIn: 0 };
    this.#feeds.set(peer, feed);
    void rpc.gone.then(() => {
      for (const resolve of takeWaits(feed)) this.#unconnected.push(resolve);
      if (this.#feeds.get(peer) === feed) this.#feeds.delete(peer);
      if (this.#unconnected.length > 0) this.#reviewSoon();
    });
    return feed;
  }

  #send(peer: Peer, feed: Feed): void {
    const { rpc, changed, sent } = feed;
    const core = this.#components.consensus()?.raft.core;
    const isNewLeader = (): boolean =>
      core?.leader === peer.member.id && feed.completeIn < core.term;
    const isDue = (): boolean => changed.size + feed.waiting.length > 0 || isNewLeader();
    while (isDue() && feed.sentBytes < MAX_SENT_BYTES) {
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
      const term = changed.size === 0 && isNewLeader() ? core!.term : undefined;
      if (term !== undefined) {
        feed.completeIn = term;
        this.#promised = { leader: peer, term };
      }
      const succeed = (): void => {
        feed.sentBytes -= bytes;
        for (const resolve of waiting) if (sent.delete(resolve)) resolve();
        this.#send(peer, feed);
      };
      // After a failure, the topics are marked as changed again, and the next review resends them.
      const fail = (): void => {
        for (const topic of topics) changed.add(topic);
        if (term !== undefined) feed.completeIn = 0;
        feed.sentBytes -= bytes;
        for (const resolve of waiting) if (sent.delete(resolve)) feed.waiting.push(resolve);
      };
      const { sentBytes } = feed;
      feed.sentBytes += bytes;
      rpc.ask({ op: SUBSCRIBERS, term }, encodeWords(this.#own.describe(topics)), {
        succeed,
        fail,
      });
      if (feed.sentBytes === sentBytes) return;
    }
  }
}

function takeWaits({ waiting, sent }: Feed): readonly (() => void)[] {
  const waits = [...waiting.splice(0), ...sent];
  sent.clear();
  return waits;
}
