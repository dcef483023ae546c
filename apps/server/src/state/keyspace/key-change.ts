import { Collection } from '@dle/redis';
import type { StoredValue } from '@dle/storage';
import type { Deadline } from '../records/system-keys.js';
import type { Packing } from './changes.js';
import type { KeyEntry } from './key-state.js';

/** What a request has put under a key. */
export interface Put extends KeyEntry {
  readonly key: Uint8Array;
  readonly checksum: number | undefined;
  /** Whether the key is known to exist in the state. */
  readonly isStored: boolean;
  /** The stored lifetime record of the key, once it is read. Null if there is none. */
  record: StoredValue | null | undefined;
  collection: Collection | undefined;
  /** The encoded form of `collection`, while the collection is not in use. */
  parked: Uint8Array | undefined;
}

/** A put, or a delete without a value. */
export type Change = Put | (Omit<Put, 'value'> & { readonly value: undefined });

export const PACKING: Packing<Change> = {
  plainOf: (change) => {
    const { lifetime, collection, checksum } = change;
    const isPlain = (collection ?? checksum) === undefined && !(lifetime && 'session' in lifetime);
    if (!isPlain || change.paged !== undefined) return undefined;
    const { key, value, isStored, parked } = change;
    const isParked = parked !== undefined;
    return { key, value: parked ?? value, lifetime: lifetime as Deadline, isStored, isParked };
  },
  changeOf: ({ key, value, lifetime, isStored, isParked }) =>
    ({
      key,
      value: isParked ? Collection.labelOf(value!) : value,
      index: 0,
      lifetime,
      collection: undefined,
      paged: undefined,
      checksum: undefined,
      isStored,
      record: undefined,
      parked: isParked ? value : undefined,
    }) as Change,
};
