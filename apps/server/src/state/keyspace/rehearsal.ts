import { DleError } from '@dle/common';
import type { KeyBounds } from '@dle/protocol';
import type { StoredValue } from '@dle/storage';
import type { ColdReads } from '@dle/storage/internal';
import { thresholds } from '../../base/shared/thresholds.js';
import type { Located } from '../records/located.js';
import { isPageKey } from '../records/system-keys.js';
import type { KeyState, KnownTime } from './key-state.js';
import { RequestKeys } from './request-keys.js';
import type { StoredKeysComponents } from './stored-keys.js';

/** The work limit of a rehearsal doubles with each round of a request, at most this many times. */
const MAX_DOUBLINGS = 4;

/** Thrown to end a rehearsal that has reached its work limit. */
export const REHEARSED: DleError = new DleError('DLE_LIMIT', 'the rehearsal has ended');

/** Runs a request on keys whose changes are thrown away. See `Rehearse` for `round`. */
export type RehearseOnKeys = (round: number, request: (keys: RequestKeys) => void) => void;

/**
 * Runs a request only to learn which cold records it needs. A cold key counts as absent, so that
 * the request goes on to its other keys. That can lead it astray, so its work is limited.
 */
export function rehearse(
  components: StoredKeysComponents & { readonly cold: ColdReads },
  { state, time }: { readonly state: KeyState; readonly time: KnownTime },
  round: number,
  request: (keys: RequestKeys) => void,
): void {
  const keys = new RequestKeys(components, new RehearsedState(state, components.cold), time);
  keys.beginStep();
  keys.work.endAfter(thresholds.rehearsalWork * 2 ** Math.min(round, MAX_DOUBLINGS), REHEARSED);
  try {
    request(keys);
  } finally {
    keys.expectChanged();
  }
}

/**
 * A view of the state in which cold keys look absent. A cold page still throws, because a
 * collection with a missing page would be inconsistent.
 */
class RehearsedState implements KeyState {
  readonly #state: KeyState;
  readonly #cold: ColdReads;

  constructor(state: KeyState, cold: ColdReads) {
    this.#state = state;
    this.#cold = cold;
  }

  get scriptCount(): number {
    return this.#state.scriptCount;
  }

  get mayHaveLifetimes(): boolean {
    return this.#state.mayHaveLifetimes;
  }

  read(key: Uint8Array): StoredValue | undefined {
    return this.#isAbsent(key) ? undefined : this.#state.read(key);
  }

  locate(key: Uint8Array): Located | undefined {
    return this.#isAbsent(key) ? undefined : this.#state.locate(key);
  }

  view(key: Uint8Array): Uint8Array | undefined {
    return this.#isAbsent(key) ? undefined : this.#state.view(key);
  }

  keysInOrder(range: KeyBounds, limit: number): Uint8Array[] {
    return this.#state.keysInOrder(range, limit);
  }

  isDeleted(key: Uint8Array): boolean {
    return this.#state.isDeleted(key);
  }

  keyCount(database: number): number {
    return this.#state.keyCount(database);
  }

  expect(key: Uint8Array, isWhole: boolean): boolean {
    return this.#cold.expect(key, isWhole);
  }

  #isAbsent(key: Uint8Array): boolean {
    return this.#cold.expect(key, true) && !isPageKey(key);
  }
}
