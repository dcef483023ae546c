import { DleError, MAX_KEY_BYTES, toBytes } from '@dle/common';
import { PackedEntries, type PackedPage, PackedReader } from '@dle/common/internal';
import type { RangeRequest } from '@dle/protocol';
import type { LogStore } from '@dle/storage';
import { readersOf, resultOf, type ScanTask } from '@dle/storage/internal';
import { locate, locateAll, wholeOf } from '../records/located.js';
import { isSystemKey, NOOP_KEY } from '../records/system-keys.js';
import type { RangePage, RangeState } from './range-lifetimes.js';

type Links = NonNullable<RangeRequest['links']>;

/** The number of links that are followed in one call of the store. */
const FOLLOWED_AT_ONCE = 64;

/** @throws DleError `DLE_CONFLICT` */
export function checkGuard(store: LogStore, { guard, revision }: Links): void {
  if ((locate(store, toBytes(guard))?.index ?? 0) === revision) return;
  throw new DleError('DLE_CONFLICT', `the key ${guard} has changed: read it again`);
}

/** Replaces the values of a range by those of the keys they lead to, in the state at its creation. */
export class RangeLinks {
  readonly #state: RangeState;
  readonly #prefix: Uint8Array;

  constructor(state: RangeState, { prefix }: Links) {
    this.#state = state;
    this.#prefix = toBytes(prefix);
  }

  /**
   * Follows the first links of `page`, at least one, up to about `maxBytes`. Returns these entries,
   * and then the rest of the page. An entry that leads to no key has no value.
   */
  *follow({ bytes, count }: PackedPage, maxBytes: number): ScanTask<RangePage[]> {
    const targets: Uint8Array[] = [];
    for (let reader = new PackedReader(bytes); targets.length < FOLLOWED_AT_ONCE && reader.next();)
      targets.push(this.#targetOf(bytes.subarray(reader.valueStart, reader.end)));
    const values = this.#unchanged(targets, maxBytes);
    if (values.length === 0) {
      const { store, snapshot } = this.#state;
      const value = yield* resultOf(store.get(targets[0]!, { snapshot }));
      values.push(targets[0] === NOOP_KEY ? undefined : value);
    }
    const followed = new PackedEntries();
    const reader = new PackedReader(bytes);
    for (const value of values) {
      reader.next();
      const key = bytes.subarray(reader.keyStart, reader.valueStart);
      followed.push({ key, value, index: reader.index });
    }
    if (followed.length === count) return [...followed.pages];
    const rest = { bytes: bytes.subarray(reader.end), count: count - followed.length };
    return [...followed.pages, { ...rest, hasLinks: true }];
  }

  /**
   * Returns the values of the first keys, as long as they are in memory and no newer than the
   * snapshot. The key index finds these much faster than the snapshot does.
   */
  #unchanged(keys: readonly Uint8Array[], maxBytes: number): (Uint8Array | undefined)[] {
    const { store, index } = this.#state;
    const { reader } = readersOf(store);
    const cold = keys.findIndex((key) => key === NOOP_KEY || !reader.isCached(key));
    const values: Uint8Array[] = [];
    let left = maxBytes;
    for (const found of locateAll(store, cold < 0 ? keys : keys.slice(0, cold))) {
      if (found === undefined || found.index > index) break;
      values.push(wholeOf(found.value));
      left -= found.value.length;
      if (left <= 0) break;
    }
    return values;
  }

  #targetOf(link: Uint8Array): Uint8Array {
    if (this.#prefix.length + link.length > MAX_KEY_BYTES) return NOOP_KEY;
    const key = Buffer.concat([this.#prefix, link]);
    return isSystemKey(key) ? NOOP_KEY : key;
  }
}
