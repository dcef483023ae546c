import { DleError } from '@dle/common';
import type { Collection, CollectionType } from '../collections/collection.js';
import type { Keyspace, StoredString } from '../keyspace.js';
import { Refusal } from '../protocol/errors.js';

/*
 * Helpers with which commands read and write the value of a key. A command must check its arguments
 * and the types of all its keys before it changes anything, because an error reply undoes nothing.
 */

const WRONG_TYPE = new Refusal('WRONGTYPE Operation against a key holding the wrong kind of value');

/** Returns the string of a key, if it exists. @throws Refusal if the key is a collection */
export function findString(keyspace: Keyspace, key: Uint8Array): StoredString | undefined {
  const stored = keyspace.get(key);
  if (stored?.collection !== undefined) throw WRONG_TYPE;
  return stored;
}

/**
 * Returns the collection of a key, if it exists. Call `save` after changing it.
 *
 * @throws Refusal if the key has another type
 */
export function findCollection(
  keyspace: Keyspace,
  key: Uint8Array,
  type: CollectionType,
): Collection | undefined {
  const stored = keyspace.get(key);
  if (stored !== undefined && stored.collection?.type !== type) throw WRONG_TYPE;
  return stored?.collection;
}

/** Returns an empty collection. It belongs to no key until it is saved. */
export function newCollection(keyspace: Keyspace, type: CollectionType): Collection {
  return keyspace.collections.create(type);
}

/** Returns the collection of a key, or a new one. @throws Refusal if the key has another type */
export function openCollection(
  keyspace: Keyspace,
  key: Uint8Array,
  type: CollectionType,
): Collection {
  return findCollection(keyspace, key, type) ?? newCollection(keyspace, type);
}

/**
 * Stores a changed collection under `key`, and reports `event`. If the key already had this
 * collection, it keeps its expiry. Otherwise its old value and expiry are replaced. If the
 * collection is empty and is not a stream, the key is deleted.
 */
export function save(
  keyspace: Keyspace,
  key: Uint8Array,
  collection: Collection,
  event?: string,
): void {
  const isEmpty = collection.items.size === 0 && collection.type !== 'stream';
  if (!isEmpty) keyspace.collections.save(key, collection);
  if (event !== undefined) keyspace.event(event, key);
  if (isEmpty && keyspace.delete(key)) keyspace.event('del', key);
}

/** Gives `key` a stored value of any type. The other parameters are those of `Keyspace.set`. */
export function putStored(
  keyspace: Keyspace,
  key: Uint8Array,
  { value, collection, paged }: Pick<StoredString, 'value' | 'collection' | 'paged'>,
  expiresAt?: number,
  like?: StoredString,
): void {
  if (paged !== undefined) keyspace.strings.put(key, paged, expiresAt, like);
  else if (collection === undefined) keyspace.set(key, value, expiresAt, like);
  else keyspace.collections.put(key, collection, expiresAt, like);
}

export function unsupported(what: string): DleError {
  return new DleError('DLE_UNSUPPORTED', `this store has no ${what}`);
}
