import { type Clock, equalBytes, type Logger } from '@dle/common';
import type { KeyChange, RedisPort } from '@dle/redis';
import { RecordKind } from '@dle/storage/internal';
import type { Consensus } from '../consensus/raft-runner.js';
import { readEvents } from '../state/key-events.js';
import { databaseOf, EVENT_FLAGS_KEY, EVENTS_KEY, keyInDatabase } from '../state/system-keys.js';
import { endOfRead, type Log } from './log-reads.js';

/** Interval at which this node looks whether clients have asked for events, in milliseconds. */
const REVIEW_MS = 100;

export interface KeyChangesComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly consensus: () => Consensus | undefined;
  readonly port: Pick<RedisPort, 'hasSubscribers' | 'report' | 'lostEvents'>;
}

/**
 * Reports the changes of keys that this node applies, as Redis names them, while clients want to
 * hear of them. The log is the backlog: it is read only as fast as the port sends the events.
 */
export class KeyChanges {
  readonly #components: KeyChangesComponents;
  /** Changes up to this revision are reported. Undefined until the node has a store. */
  #position: number | undefined;
  #isReporting = false;
  #isClosed = false;
  #cancelTimer: () => void = () => {};

  constructor(components: KeyChangesComponents) {
    this.#components = components;
    this.#review();
  }

  /** Call it before a client subscribes: it may write before the next review. */
  begin(): void {
    this.#position ??= this.#serving?.replica.store.appliedIndex;
    this.#components.clock.defer(() => this.#review());
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelTimer();
  }

  readonly #applied = (): void => this.#review();

  #review(): void {
    this.#cancelTimer();
    if (this.#isClosed) return;
    this.#cancelTimer = this.#components.clock.setTimer(() => this.#review(), REVIEW_MS);
    const serving = this.#serving;
    if (serving === undefined || this.#isReporting) return;
    const { store } = serving.replica;
    const flags = store.getEntry(EVENT_FLAGS_KEY);
    if (flags === undefined || flags.value.length === 0 || !this.#components.port.hasSubscribers) {
      this.#position = store.appliedIndex;
      return;
    }
    this.#position = Math.max(this.#position ?? store.appliedIndex, flags.index);
    if (this.#position < store.appliedIndex) {
      serving.replica.retention?.watched(this.#position);
      void this.#report(store.log, this.#position + 1, store.appliedIndex);
      return;
    }
    serving.watches.awaitEntries(this.#applied);
  }

  /** Undefined while the node has no open store. */
  get #serving(): Consensus | undefined {
    const consensus = this.#components.consensus();
    return consensus?.replica.isClosed === false ? consensus : undefined;
  }

  /** Reports the first of the entries `from` to `last`. */
  async #report(log: Log, from: number, last: number): Promise<void> {
    const { logger, port } = this.#components;
    this.#isReporting = true;
    // A snapshot has replaced these entries, or the log was purged before they were reported.
    const isGone = from < log.firstIndex;
    const to = isGone ? log.firstIndex - 1 : endOfRead(log, from, last);
    this.#position = to;
    try {
      await (isGone ? port.lostEvents(to) : port.report(changesIn(log, from, to)));
    } catch (err) {
      logger.warn({ err }, 'key-space events are lost; their subscribers are disconnected');
      port.lostEvents(to);
      // The timer goes on from here.
      return;
    } finally {
      this.#isReporting = false;
    }
    this.#review();
  }
}

/** Returns the changes of the entries `from` to `to`. */
function changesIn({ entries }: Log, from: number, to: number): readonly KeyChange[] {
  const changes: KeyChange[] = [];
  /** An entry that names its events itself. */
  let named = 0;
  /** The present entry, and the number of changes before it. */
  let entry = { index: 0, start: 0 };
  entries.visit(from, to, (batch, first, last) => {
    batch.slice(first, last).forEachRecord(({ kind, key, value, index: revision }) => {
      if (revision !== entry.index) entry = { index: revision, start: changes.length };
      if (kind === RecordKind.opaque && revision !== named) {
        // More entries of the same step follow, and the last ones name its events.
        changes.length = entry.start;
      }
      if (revision === named || (kind !== RecordKind.put && kind !== RecordKind.delete)) return;
      if (equalBytes(key, EVENTS_KEY)) {
        named = revision;
        changes.length = entry.start;
        for (const event of readEvents(value.slice())) {
          changes.push(changeOf(event.name, event.key, revision));
        }
      } else if (databaseOf(key) !== undefined) {
        changes.push(changeOf(kind === RecordKind.put ? 'set' : 'del', key.slice(), revision));
      }
    });
  });
  return changes;
}

function changeOf(name: string, stored: Uint8Array, revision: number): KeyChange {
  return { name, key: keyInDatabase(stored), database: databaseOf(stored), revision };
}
