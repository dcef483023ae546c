import { type Clock, DleError, EMPTY_BYTES, isDleError, type Random, randomId } from '@dle/common';
import type { BackupPart, BackupRequest } from '@dle/protocol';
import type { LogStore, SnapshotExport } from '@dle/storage';
import type { Membership } from '../membership/membership.js';
import { BackupParts, MAX_SKIP } from './backup-parts.js';
import type { CursorComponents, CursorOwner } from './range-cursors.js';

/** Maximum number of backups at a time. Each one keeps files that compaction has replaced. */
const MAX_EXPORTS = 4;
/** A backup ends if its client asks for no further part within this time, in milliseconds. */
const IDLE_MS = 600_000;
/** A new backup may end one whose client has left, or has been idle for this many milliseconds. */
const EVICTABLE_AFTER_MS = 60_000;

interface Export {
  readonly snapshot: SnapshotExport;
  readonly parts: BackupParts;
  owner: CursorOwner;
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
   * @throws DleError `DLE_CURSOR_LOST`, `DLE_OVERLOADED`, `DLE_INVALID_ARGUMENT`
   */
  async read(
    request: BackupRequest,
    { cluster, level, wantsTokens = false }: Pick<Membership, 'cluster' | 'level' | 'wantsTokens'>,
    owner: CursorOwner,
  ): Promise<BackupPart> {
    if ((request.skip ?? 0) > MAX_SKIP) {
      throw new DleError('DLE_INVALID_ARGUMENT', `skip must be at most ${MAX_SKIP}`);
    }
    const { cursor = this.#begin(owner) } = request;
    const found = this.#exports.get(cursor);
    if (found === undefined) {
      const message =
        'this node has closed the snapshot that the backup was reading; start the backup again';
      throw new DleError('DLE_CURSOR_LOST', message);
    }
    found.owner = owner;
    this.#touch(cursor, found);
    const { snapshot, parts } = found;
    const { records, next, count } = await parts.read(request).catch((thrown: unknown) => {
      if (isDleError(thrown, 'DLE_CURSOR_LOST')) this.release(cursor);
      throw thrown;
    });
    const { index, term, bytes: totalBytes } = snapshot;
    const from = { cluster, level, wantsTokens };
    return { cursor, ...from, index, term, totalBytes, count, records, next, maxSkip: MAX_SKIP };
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

  #begin(owner: CursorOwner): string {
    const now = this.#clock.now();
    for (const [cursor, old] of this.#exports) {
      const isLeft =
        old.owner.closedReason !== undefined || now - old.askedAt >= EVICTABLE_AFTER_MS;
      if (isLeft && this.#exports.size >= MAX_EXPORTS) this.release(cursor);
    }
    if (this.#exports.size >= MAX_EXPORTS) {
      const message = `${MAX_EXPORTS} backups are already being read from this node; ask another node, or try again later`;
      throw new DleError('DLE_OVERLOADED', message, { retryable: true });
    }
    const cursor = randomId(this.#random);
    const snapshot = this.#store.exportSnapshot(EMPTY_BYTES);
    const parts = new BackupParts(snapshot);
    this.#exports.set(cursor, { snapshot, parts, owner, askedAt: now, cancelTimer: () => {} });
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
