import type { Clock, Logger } from '@dle/common';
import type { ChangeFeed, FeedSource } from './change-feed.js';
import type { ChangeCursor } from './changes.js';

export interface SubscriptionComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly feed: ChangeFeed;
}

/** A receiver of changes. It gets nothing more until a promise that it has returned has settled. */
export interface Subscriber {
  take(changes: ChangeCursor): void | Promise<void>;
  /**
   * Any key may have changed up to `revision`: a snapshot has replaced entries, or they are
   * damaged.
   */
  lost(revision: number): void | Promise<void>;
}

/** Delivers the changes of the feed to a subscriber, in order and as fast as it takes them. */
export class Subscription {
  readonly #components: SubscriptionComponents;
  readonly #subscriber: Subscriber;
  /** The subscriber has got the changes up to this revision. Undefined while it is stopped. */
  #position: number | undefined;
  #isTaking = false;
  /** The position before the changes that the subscriber is processing now. */
  #taken = 0;
  /** The position after which entries were last loaded from the disk. */
  #loadedAfter: number | undefined;
  #waiting: { readonly revision: number; readonly resolve: () => void }[] = [];

  constructor(components: SubscriptionComponents, subscriber: Subscriber) {
    this.#components = components;
    this.#subscriber = subscriber;
  }

  /** Begins after the entries that are applied now, unless it is running. */
  start(): void {
    const { feed } = this.#components;
    this.#position ??= feed.source?.store.appliedIndex ?? 0;
    feed.awaitChanges(this.#review);
  }

  stop(): void {
    this.#position = undefined;
    this.#resolveUpTo(Number.POSITIVE_INFINITY);
  }

  /** Resolves when the subscriber has finished with the changes up to `revision`, or stops. */
  whenTaken(revision: number): void | Promise<void> {
    const taken = this.#isTaking ? this.#taken : this.#position;
    if (taken === undefined || taken >= revision) return;
    return new Promise((resolve) => this.#waiting.push({ revision, resolve }));
  }

  #resolveUpTo(taken: number): void {
    if (this.#waiting.length === 0) return;
    for (const { revision, resolve } of this.#waiting) if (revision <= taken) resolve();
    this.#waiting = this.#waiting.filter(({ revision }) => revision > taken);
  }

  readonly #review = (): void => {
    const { clock, feed } = this.#components;
    const { source } = feed;
    if (this.#position === undefined || this.#isTaking) return;
    feed.awaitChanges(this.#review);
    if (source === undefined || this.#position >= source.store.appliedIndex) return;
    const taken = (): void => {
      this.#isTaking = false;
      this.#resolveUpTo(this.#position ?? Number.POSITIVE_INFINITY);
      const isBehind = this.#position! < (feed.source?.store.appliedIndex ?? 0);
      if (isBehind) clock.defer(this.#review);
      else if (this.#position !== undefined) feed.awaitChanges(this.#review);
    };
    this.#isTaking = true;
    this.#taken = this.#position;
    const taking = this.#take(source, this.#position);
    if (taking instanceof Promise) void taking.finally(taken);
    else taken();
  };

  #take({ store, retention }: FeedSource, after: number): void | Promise<void> {
    const { feed, logger } = this.#components;
    const { appliedIndex, log } = store;
    if (after + 1 < log.firstIndex) return this.#lose(log.firstIndex - 1);
    retention?.watched(after);
    let changes: ChangeCursor;
    try {
      const loaded = this.#loadedAfter === after ? undefined : feed.load(after, appliedIndex);
      if (loaded !== undefined) {
        this.#loadedAfter = after;
        return loaded;
      }
      changes = feed.read(after, appliedIndex);
    } catch (err) {
      logger.warn({ err }, 'cannot read the log for the clients that follow its changes');
      return this.#lose(appliedIndex);
    }
    this.#position = changes.through;
    return this.#subscriber.take(changes);
  }

  #lose(revision: number): void | Promise<void> {
    this.#position = revision;
    return this.#subscriber.lost(revision);
  }
}
