import { type Clock, DleError, EMPTY_BYTES, type Random, randomId } from '@dle/common';
import type { BackupPart, BackupRequest } from '@dle/protocol';
import type { LogStore, SnapshotExport } from '@dle/storage';
import { RecordView } from '@dle/storage/internal';
import type { Membership } from '../membership/membership.js';
import type { CursorComponents } from './range-cursors.js';

/** Maximum number of backups at a time. Each one keeps files that compaction has replaced. */
const MAX_EXPORTS = 4;
/** A backup ends if its client asks for no further part within this time, in milliseconds. */
const IDLE_MS = 600_000;
/** A new backup may end one that has been idle for this time, in milliseconds. */
const EVICTABLE_AFTER_MS = 60_000;

interface Export {
  readonly snapshot: SnapshotExport;
  askedAt: number;
  cancelTimer: () => void;
}

/** Holds the states that clients are backing up from this node, and returns them in parts. */
export class BackupExports {
  readonly #store: LogStore;
  readonly #clock: Clock;
  readonly #random: Random;
  /** By cursor. The least recently used one is first. */
  readonly #exports = new Map<string, Export>();

  constructor(components: CursorComponents) {
    this.#store = components.store;
    this.#clock = components.clock;
    this.#random = components.random;
  }

  /**
   * Returns the next part of a backup. Without a cursor, it returns the first part of the current
   * state.
   *
   * @throws DleError `DLE_CURSOR_LOST`, `DLE_OVERLOADED`
   */
  async read(
    { cursor = this.#begin(), after, maxBytes }: BackupRequest,
    { cluster, level, wantsTokens = false }: Pick<Membership, 'cluster' | 'level' | 'wantsTokens'>,
  ): Promise<BackupPart> {
    const found = this.#exports.get(cursor);
    if (found === undefined) {
      const message =
        'this node has closed the snapshot that the backup was reading; start the backup again';
      throw new DleError('DLE_CURSOR_LOST', message);
    }
    this.#touch(cursor, found);
    const { snapshot } = found;
    const { records, next } = await snapshot.read(after, maxBytes);
    const { index, term, bytes: totalBytes } = snapshot;
    const count = countOf(records);
    const from = { cluster, level, wantsTokens };
    return { cursor, ...from, index, term, totalBytes, count, records, next };
  }

  release(cursor: string): void {
    const found = this.#exports.get(cursor);
    this.#exports.delete(cursor);
    found?.cancelTimer();
    found?.snapshot.close();
  }

  closeAll(): void {
    for (const cursor of [...this.#exports.keys()]) this.release(cursor);
  }

  #begin(): string {
    const now = this.#clock.now();
    const [leastRecent] = this.#exports;
    const isFull = this.#exports.size >= MAX_EXPORTS;
    if (isFull && now - leastRecent![1].askedAt >= EVICTABLE_AFTER_MS)
      this.release(leastRecent![0]);
    if (this.#exports.size >= MAX_EXPORTS) {
      const message = `${MAX_EXPORTS} backups are already being read from this node; ask another node, or try again later`;
      throw new DleError('DLE_OVERLOADED', message, { retryable: true });
    }
    const cursor = randomId(this.#random);
    const snapshot = this.#store.exportSnapshot(EMPTY_BYTES);
    this.#exports.set(cursor, { snapshot, askedAt: now, cancelTimer: () => {} });
    return cursor;
  }

  #touch(cursor: string, found: Export): void {
    found.cancelTimer();
    found.askedAt = this.#clock.now();
    this.#exports.delete(cursor);
    this.#exports.set(cursor, found);
    found.cancelTimer = this.#clock.setTimer(() => this.release(cursor), IDLE_MS);
  }
}

/** Returns the number of records in a part of a backup. */
export function countOf(records: Uint8Array): number {
  const record = new RecordView(records, { name: 'a part of a backup', offset: 0 });
  let count = 0;
  for (; record.end < records.length; count++) record.moveTo(record.end);
  return count;
}
