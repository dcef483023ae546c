import type { Step, Watch } from '@dle/redis';
import type { RequestKeys } from '../../state/keyspace/request-keys.js';
import type { LatestState } from '../../state/records/latest-state.js';

const NO_KEYS: readonly never[] = [];

/** A key as it was at the command `WATCH`. */
export class WatchedKey {
  readonly key: Uint8Array;
  /** 0 if the key did not exist. */
  readonly revision: number;
  /** The revision of the state in which the key was read. */
  readonly seenAt: number;

  constructor(key: Uint8Array, revision: number, seenAt: number) {
    this.key = key;
    this.revision = revision;
    this.seenAt = seenAt;
  }

  /** Whether the key was changed, also if it has the same value again. */
  hasChanged(state: LatestState, keys: RequestKeys): boolean {
    if (keys.hasChanged(this.key)) return true;
    const revision = keys.stored(this.key)?.index ?? 0;
    if (revision !== this.revision) return true;
    if (revision !== 0) return false;
    const expired = state.locate(this.key);
    if (expired !== undefined) return expired.index > this.seenAt;
    return state.mayBeDeletedSince(this.key, this.seenAt);
  }
}

/** The keys of one command `WATCH`. */
export class KeyWatch implements Watch {
  readonly keys: readonly WatchedKey[];

  constructor(keys: readonly WatchedKey[]) {
    this.keys = keys;
  }

  /** Nothing has to be released. */
  close(): void {}
}

/** Returns the keys that a step depends on. */
export function watchedBy({ watches }: Step): readonly WatchedKey[] {
  return watches.length === 0 ? NO_KEYS : (watches as KeyWatch[]).flatMap(({ keys }) => keys);
}
