import { equalBytes } from '@dle/common';
import type { StoredValue } from '@dle/storage';
import type { Batch, EntryDraft } from '../records/batch.js';
import {
  collectionIn,
  keyIndexOf,
  kindOfLifetime,
  type StoredCollection,
  stringIn,
} from '../records/lifetime-records.js';
import { dropPages } from '../redis-values/collections.js';
import { endString } from '../redis-values/strings.js';
import type { Change } from './key-change.js';
import type { StoredKeys } from './stored-keys.js';

/**
 * Adds the records of `changes` to `draft`: keys, pages and lifetimes. Frees the pages of what they
 * replace, and returns the size of those that are left to `PageSweeper`.
 */
export function writeChanges(
  keys: StoredKeys,
  changes: Iterable<Change>,
  batch: Batch,
  draft: EntryDraft,
): number {
  let replaced: StoredCollection[] | undefined;
  let ended: [Uint8Array, StoredValue][] | undefined;
  for (const change of changes) {
    const { key, value, lifetime, checksum, isStored, parked, paged } = change;
    const collection = parked ? keys.collections!.unpark(parked) : change.collection;
    const record = change.record === null ? undefined : (change.record ?? keys.recordOf(key));
    const before = record && collectionIn(record.value);
    const after = collection && keys.collections!.write(batch, draft, collection);
    const isSame = before !== undefined && after !== undefined && equalBytes(before.id, after.id);
    if (collection !== undefined && !isSame) keys.collections!.noteMoved(collection);
    const string = paged && keys.strings!.write(batch, draft, key, paged);
    if (
      record &&
      kindOfLifetime(record.value) === 'string' &&
      string?.baseIndex !== keyIndexOf(record)
    ) {
      ended ??= [];
      ended.push([key, record]);
    }
    if (paged !== undefined) {
      // `Strings` has written the key.
    } else if (isSame && !collection!.hasGrown) draft.putFreeing(key, value!);
    else if (value !== undefined) draft.put(key, value, checksum);
    else if (isStored || batch.state.has(key)) draft.delete(key);
    // The request has put the key and deleted it again.
    else batch.state.noteDelete(key, batch.index);
    if ((record ?? lifetime ?? after ?? string) === undefined) continue;
    keys.lifetimes.replace(draft, key, record, lifetime, after, string);
    if (before === undefined || isSame) continue;
    replaced ??= [];
    replaced.push(before);
  }
  for (const [key, record] of ended ?? []) {
    endString(batch, draft, key, record, keys.strings?.isWritten(stringIn(record.value)!));
  }
  let swept = 0;
  for (const stored of replaced ?? []) {
    if (keys.collections?.isMoved(stored) !== true) swept += dropPages(batch, draft, stored);
  }
  return swept;
}
