import { DleError } from '@dle/common';
import type { Log } from '../log/log.js';
import { MAX_FLOOR_STATE_BYTES } from '../shared/limits.js';
import type { SealedFile } from './catalog.js';
import type { ManifestFloor } from './manifest.js';

/** The last log entry that Raft no longer needs. @internal */
export interface Floor {
  /** The entries up to this index are applied and no longer needed. 0 if there is none. */
  readonly index: number;
  /** Term of the entry at `index`. */
  readonly term: number;
  /** State of Raft at that index, at most 64 KiB. The store does not interpret it. */
  readonly state: Uint8Array;
}

export interface LogFloorComponents {
  readonly log: Log;
  readonly applied: { readonly appliedIndex: number };
}

/**
 * The floor of a replicated store. Compaction may rewrite the log up to the floor. Above it,
 * entries can be read by index. A new floor is valid once the manifest with it is durable.
 */
export class LogFloor implements CompactionScope {
  readonly #components: LogFloorComponents;
  #current: Floor;

  constructor(components: LogFloorComponents, { index, term, state }: Floor) {
    this.#components = components;
    this.#current = { index, term, state };
  }

  get current(): Floor {
    return this.#current;
  }

  covers({ kind, id }: SealedFile): boolean {
    const { index } = this.#current;
    return index > 0 && (kind === 'sorted' || id <= this.#lastSegmentBelow(index));
  }

  coversAll(): boolean {
    const { index } = this.#current;
    return index > 0 && index === this.#components.log.lastIndex;
  }

  /** Throws `DLE_INVALID_ARGUMENT` if `floor` is not a valid floor. */
  check({ index, term, state }: Floor): void {
    const { log, applied } = this.#components;
    if (!Number.isSafeInteger(index) || index < 1 || index > applied.appliedIndex) {
      throw refused(
        `the floor must be from 1 to the applied index ${applied.appliedIndex}, not ${index}`,
      );
    }
    if (state.length > MAX_FLOOR_STATE_BYTES) {
      throw refused(`${state.length} bytes of state; at most ${MAX_FLOOR_STATE_BYTES} are allowed`);
    }
    if (index <= this.#current.index || term === log.termAt(index)) return;
    throw refused(`entry ${index} has term ${log.termAt(index)} in the log, not ${term}`);
  }

  /**
   * Returns the state of the log for the next manifest. It is valid once everything that the log
   * has accepted so far is flushed.
   */
  forManifest(floor: Floor = this.#current): ManifestFloor {
    const { log, applied } = this.#components;
    const segment = this.#lastSegmentBelow(floor.index);
    const dead = log.entries.dead.all();
    return { ...floor, segment, applied: applied.appliedIndex, dead };
  }

  /** Raises the floor after the manifest with it is durable. */
  raise(floor: Floor): void {
    if (floor.index <= this.#current.index) return;
    this.#current = floor;
    this.#components.log.releaseEntriesBelow(floor.index + 1);
  }

  /** Returns the last segment without live entries above `index`. */
  #lastSegmentBelow(index: number): number {
    const { entries, lastSegment } = this.#components.log;
    const above = index < entries.lastIndex ? entries.segmentAt(index + 1) : lastSegment;
    return Math.max(0, above - 1);
  }
}

function refused(message: string): DleError {
  return new DleError('DLE_INVALID_ARGUMENT', message);
}

/** Which files compaction may rewrite. */
export interface CompactionScope {
  covers(file: SealedFile): boolean;
  /** Whether it may rewrite the whole log once that is sealed. */
  coversAll(): boolean;
}

/** For a standalone store, whose entries are never read by index. */
export const WHOLE_STORE: CompactionScope = { covers: () => true, coversAll: () => true };
