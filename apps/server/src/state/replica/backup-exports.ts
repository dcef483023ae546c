import { type Clock, DleError, isDleError } from '@dle/common';
import { memoryScale } from '@dle/common/internal';
import type { BackupPart, BackupRequest } from '@dle/protocol';
import type { LogStore } from '@dle/storage';
import type { SnapshotExport } from '@dle/storage/internal';
import type { Membership } from '../records/membership.js';
import { BackupParts, MAX_SKIP } from './backup-parts.js';
import { type BackupCounts, BackupState } from './backup-state.js';
import {
  type Cursor,
  type CursorComponents,
  type CursorLimits,
  type CursorOwner,
  CursorTable,
} from './cursor-table.js';

const LIMITS: CursorLimits = {
  // Each holds several times its largest value in the background thread.
  maxCursors: memoryScale.isTight ? 1 : 4,
  refusal: 'backups are already being read from this node; ask another node, or try again later',
  idleMs: 600_000,
  disconnectedMs: 600_000,
};
/** A new backup may end one whose client has left, or has been idle for this many milliseconds. */
const EVICTABLE_AFTER_MS = 60_000;

interface Export extends Cursor {
  readonly reader: SnapshotExport;
  readonly parts: BackupParts;
}

/** Holds the states that clients are backing up from this node, and returns them in parts. */
export class BackupExports {
  readonly #store: LogStore;
  readonly #counts: BackupCounts;
  readonly #clock: Clock;
  readonly #exports: CursorTable<Export>;

  constructor(components: CursorComponents & { readonly counts: BackupCounts }) {
    this.#counts = components.counts;
    this.#store = components.store;
    this.#clock = components.clock;
    this.#exports = new CursorTable(components, LIMITS);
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
    found.usedAt = this.#clock.now();
    const { reader, parts } = found;
    const { records, next, count } = await parts.read(request).catch((thrown: unknown) => {
      if (isDleError(thrown, 'DLE_CURSOR_LOST')) this.release(cursor);
      throw thrown;
    });
    const { index, term, bytes: totalBytes } = reader;
    const from = { cluster, level, wantsTokens };
    return { cursor, ...from, index, term, totalBytes, count, records, next, maxSkip: MAX_SKIP };
  }

  /** Whether a client is between two parts of a backup. */
  get isInUse(): boolean {
    return this.#exports.isInUse;
  }

  refuseNew(): void {
    this.#exports.refuseNew();
  }

  release(cursor: string): void {
    this.#exports.close(cursor);
  }

  closeAll(): void {
    this.#exports.closeAll();
  }

  #begin(owner: CursorOwner): string {
    const cursor = this.#exports.newId();
    const state = new BackupState(this.#store, this.#counts);
    this.#exports.set(cursor, {
      reader: state.exported,
      parts: new BackupParts(state),
      owner,
      usedAt: this.#clock.now(),
      evictableAfterMs: EVICTABLE_AFTER_MS,
    });
    return cursor;
  }
}
