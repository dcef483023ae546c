import { type Clock, EMPTY_BYTES, equalBytes } from '@dle/common';
import { RecordKind } from '@dle/storage/internal';
import type { Consensus } from '../consensus/raft-runner.js';
import { type KeyEvent, readEvents } from '../state/key-events.js';
import { EVENT_FLAGS_KEY, EVENTS_KEY, isSystemKey } from '../state/system-keys.js';

/** Interval at which this node looks whether clients have asked for events, in milliseconds. */
const REVIEW_MS = 100;

export interface KeyChangesComponents {
  readonly clock: Clock;
  readonly consensus: () => Consensus | undefined;
  readonly changed: (event: KeyEvent) => void;
}

/**
 * Reports the changes of keys that this node applies, as Redis names them, while clients want to
 * hear of them.
 */
export class KeyChanges {
  readonly #components: KeyChangesComponents;
  /** Changes up to this revision are reported. Undefined until the node has a store. */
  #position: number | undefined;
  #isWaiting = false;
  #isClosed = false;
  #cancelTimer: () => void = () => {};

  constructor(components: KeyChangesComponents) {
    this.#components = components;
    this.#review();
  }

  /** Call it when a client connects: it may subscribe and write before the first review. */
  begin(): void {
    this.#position ??= this.#serving?.replica.store.appliedIndex;
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelTimer();
  }

  #review(): void {
    if (this.#isClosed) return;
    this.#cancelTimer = this.#components.clock.setTimer(() => this.#review(), REVIEW_MS);
    const serving = this.#serving;
    if (serving === undefined || this.#isWaiting) return;
    const { store } = serving.replica;
    const flags = store.getEntry(EVENT_FLAGS_KEY);
    if (flags === undefined || flags.value.length === 0) {
      this.#position = store.appliedIndex;
      return;
    }
    this.#position = Math.max(this.#position ?? store.appliedIndex, flags.index);
    this.#isWaiting = true;
    serving.watches.awaitChange({ gte: EMPTY_BYTES, lt: undefined }, () => {
      this.#isWaiting = false;
      this.#report();
      this.#cancelTimer();
      this.#review();
    });
    this.#report();
  }

  /** Undefined while the node has no open store. */
  get #serving(): Consensus | undefined {
    const consensus = this.#components.consensus();
    return consensus?.replica.isClosed === false ? consensus : undefined;
  }

  #report(): void {
    const store = this.#serving?.replica.store;
    if (store === undefined || this.#position === undefined) return;
    const { log, appliedIndex } = store;
    // The changes of entries that a snapshot has replaced are lost.
    const from = Math.max(this.#position + 1, log.firstIndex);
    this.#position = Math.max(this.#position, appliedIndex);
    if (from > appliedIndex) return;
    for (const event of eventsIn(store.log, from, appliedIndex)) this.#components.changed(event);
  }
}

/** Returns the events of the entries `from` to `to`. */
function eventsIn(
  { entries }: Consensus['replica']['store']['log'],
  from: number,
  to: number,
): readonly KeyEvent[] {
  const events: KeyEvent[] = [];
  /** An entry that names its events itself. */
  let named = 0;
  /** The present entry, and the number of events before it. */
  let entry = { index: 0, start: 0 };
  entries.visit(from, to, (batch, first, last) => {
    batch.slice(first, last).forEachRecord(({ kind, key, value, index }) => {
      if (index !== entry.index) entry = { index, start: events.length };
      if (index === named || (kind !== RecordKind.put && kind !== RecordKind.delete)) return;
      if (equalBytes(key, EVENTS_KEY)) {
        named = index;
        events.length = entry.start;
        events.push(...readEvents(value.slice()));
      } else if (!isSystemKey(key)) {
        events.push({ name: kind === RecordKind.put ? 'set' : 'del', key: key.slice() });
      }
    });
  });
  return events;
}
