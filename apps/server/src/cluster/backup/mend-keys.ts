import { equalBytes, toText } from '@dle/common';
import { EMPTY_BYTES, latin1 } from '@dle/common/internal';
import { Collection, type CollectionHost } from '@dle/redis';
import { copyReadable, isWhole } from '@dle/redis/internal';
import type { LogStore, StoredValue } from '@dle/storage';
import { thresholds } from '../../base/shared/thresholds.js';
import {
  collectionIn,
  decodeLifetime,
  encodeCollection,
  encodeTouched,
  keyIndexOf,
  type StoredCollection,
  type StoredLifetime,
  type StoredPages,
  stringIn,
} from '../../state/records/lifetime-records.js';
import { KEPT_BASE, STRING_LABEL } from '../../state/records/string-records.js';
import {
  CLOCK_NAMES,
  collectionId,
  databaseOf,
  deadlineIn,
  deadlineKey,
  deadlinesFrom,
  decodeLock,
  droppedKey,
  encodeNumber,
  endedStringKey,
  ID_BYTES,
  KINDS,
  keyInDatabase,
  keyInLifetime,
  LOCKS,
  lifetimeKey,
  numberOfStringPage,
  OWNED_KEYS,
  ownedKey,
  ownershipIn,
  pagedKey,
  pageKey,
  pagesOfEnded,
  recordsOfKind,
  SLOTS,
  STRING_ID_BYTES,
  sessionKey,
  TAG_BYTES,
} from '../../state/records/system-keys.js';
import type { LostRecords } from './lost-records.js';
import type { Mending } from './mending.js';

/** The time to live of a session whose record is lost, in milliseconds. */
const LOST_SESSION_TTL_MS = 10_000;
const LABELS = [...Collection.labels, STRING_LABEL];

/**
 * A key can have several records: its value, its lifetime, a deadline or an owner, and pages. This
 * class makes them fit together again after some are lost, with as much of the data as it can.
 */
export class KeyMender {
  readonly #store: LogStore;
  readonly #lost: LostRecords;
  readonly #mending: Mending;
  /** The ids of the collections and strings that keep their pages, as Latin-1 text. */
  readonly #pageOwners = new Set<string>();
  /** The sessions and lifetimes that were written again, by their keys as Latin-1 text. */
  readonly #written = new Set<string>();

  constructor(store: LogStore, lost: LostRecords, mending: Mending) {
    this.#store = store;
    this.#lost = lost;
    this.#mending = mending;
  }

  async run(): Promise<void> {
    const store = this.#store;
    for await (const record of store.entries(recordsOfKind(KINDS.lifetime))) {
      await this.#checkLifetime(keyInLifetime(record.key), record);
    }
    for await (const { key, value, index } of store.entries()) this.#checkLabel(key, value, index);
    for (const clock of CLOCK_NAMES) {
      for await (const record of store.entries(deadlinesFrom({ clock, due: 0 }))) {
        const { key, due } = deadlineIn(record.key);
        this.#restoreLifetime(key, { clock, due }, record.index);
      }
    }
    for await (const { key, index } of store.entries(OWNED_KEYS)) {
      const { session, owned } = ownershipIn(key);
      this.#requireSession(session);
      if (databaseOf(owned) !== undefined) this.#restoreLifetime(owned, { session }, index);
    }
    for await (const { key, value } of store.entries(LOCKS)) {
      this.#requireIndex(key, { session: decodeLock(value).session });
    }
    for await (const key of store.keys(SLOTS)) {
      const session = sessionKey(ownershipIn(key).session);
      if (!store.has(session) && !this.#written.has(latin1(session))) this.#mending.delete(key);
    }
    await this.#dropPages(KINDS.page, ID_BYTES, droppedKey);
    await this.#dropPages(KINDS.stringPage, STRING_ID_BYTES, (id) => endedStringKey(0, id));
  }

  /** Keeps a lifetime record that belongs to its key, with all that it needs. Deletes any other. */
  async #checkLifetime(key: Uint8Array, record: StoredValue): Promise<void> {
    const found = this.#store.getEntry(key);
    const isValid = found?.index === keyIndexOf(record);
    const [collection, string] = [collectionIn(record.value), stringIn(record.value)];
    const lifetime = decodeLifetime(record.value);
    let stays = isValid;
    if (collection !== undefined) stays = this.#checkCollection(key, record, collection, found);
    else if (string !== undefined && isValid) stays = await this.#checkString(key, string);
    if (stays) {
      if (lifetime !== undefined) this.#requireIndex(key, lifetime);
      return;
    }
    this.#mending.delete(lifetimeKey(key));
    if (string !== undefined) this.#mending.delete(pagedKey(key));
    if (found === undefined || isLabel(found.value)) return;
    // An older value must not outlive the one that has replaced it.
    if (found.index < keyIndexOf(record) && lifetime !== undefined) {
      this.#giveLifetime(key, lifetime, found.index);
    }
  }

  /** Returns whether the collection stays. One that lacks a record is written again. */
  #checkCollection(
    key: Uint8Array,
    record: StoredValue,
    { id, head }: StoredCollection,
    found: StoredValue | undefined,
  ): boolean {
    const isValid = found?.index === record.index;
    const isOwn = found === undefined || equalBytes(found.value, Collection.labelOf(head));
    const isNewer = found !== undefined && found.index > record.index;
    const hasLostOne = isNewer
      ? this.#lost.mayInclude(lifetimeKey(key), found.index)
      : this.#lost.mayInclude(key, record.index);
    if (!isValid && !(isOwn && hasLostOne)) return false;
    const stored = Collection.open(head, this.#pagesOf(id));
    const isShared = this.#pageOwners.has(latin1(id));
    if (isValid && !isShared && isWhole(stored)) {
      this.#pageOwners.add(latin1(id));
      return true;
    }
    const made = Collection.create(stored.type, this.#pagesOf(undefined));
    copyReadable(stored, made);
    if (made.items.size === 0 && made.type !== 'stream') {
      this.#deleteKey(key);
      return false;
    }
    const newId = collectionId(this.#mending.nextIndex, 0);
    made.writePages((number, page) => page && this.#mending.put([pageKey(newId, number), page]));
    const value = encodeCollection(decodeLifetime(record.value), { id: newId, head: made.head() });
    this.#mending.put([key, made.label], [lifetimeKey(key), value]);
    this.#written.add(latin1(lifetimeKey(key)));
    const sizes = `${made.items.size} of its ${stored.items.size} members`;
    this.#mending.note(`The Redis ${made.type} ${nameOf(key)} was rebuilt with ${sizes}.`);
    return true;
  }

  #pagesOf(id: Uint8Array | undefined): CollectionHost {
    const read = (number: number) => id && this.#store.getEntry(pageKey(id, number));
    const page = (number: number): Uint8Array | undefined => {
      const found = read(number);
      // The delete of a patch may be lost, and it does not fit a newer page.
      const isStale = number < 0 && found && found.index < (read(-number)?.index ?? 0);
      return isStale ? undefined : found?.value;
    };
    return { pageBytes: thresholds.collectionPageBytes, page, spend: () => {}, changing: () => {} };
  }

  /** Returns whether the string stays. Nothing can stand for the bytes of a missing page. */
  async #checkString(key: Uint8Array, { id, head }: StoredPages): Promise<boolean> {
    let pages = 0;
    for await (const page of this.#store.keys(pagesOfEnded(endedStringKey(0, id)))) {
      const number = numberOfStringPage(page);
      if (number % 2 === 1 && number !== KEPT_BASE) pages++;
    }
    if (pages < head.pageCount) {
      this.#deleteKey(key);
      return false;
    }
    this.#pageOwners.add(latin1(id));
    if (!this.#store.has(pagedKey(key))) this.#mending.put([pagedKey(key), EMPTY_BYTES]);
    return true;
  }

  /** Deletes the label of a collection or a long string that has lost its head. */
  #checkLabel(key: Uint8Array, value: Uint8Array, index: number): void {
    if (index > this.#lost.lastIndex || !isLabel(value) || databaseOf(key) === undefined) return;
    if (!this.#hasLifetime(key, index)) this.#deleteKey(key);
  }

  /** The deadline or owner from the entry `index` says what the lost lifetime of `key` was. */
  #restoreLifetime(key: Uint8Array, lifetime: StoredLifetime, index: number): void {
    const found = this.#store.getEntry(key);
    if (found === undefined || found.index > index || this.#hasLifetime(key, found.index)) return;
    const isLost = [found.index, index].some((at) => this.#lost.mayInclude(lifetimeKey(key), at));
    if (isLost && !isLabel(found.value)) this.#giveLifetime(key, lifetime, found.index);
  }

  #giveLifetime(key: Uint8Array, lifetime: StoredLifetime, keyIndex: number): void {
    this.#mending.put([lifetimeKey(key), encodeTouched(lifetime, keyIndex)]);
    this.#written.add(latin1(lifetimeKey(key)));
    this.#requireIndex(key, lifetime);
  }

  #hasLifetime(key: Uint8Array, keyIndex: number): boolean {
    if (this.#written.has(latin1(lifetimeKey(key)))) return true;
    const record = this.#store.getEntry(lifetimeKey(key));
    return record !== undefined && keyIndexOf(record) === keyIndex;
  }

  /** Adds the records by which the leader finds `key` when its lifetime ends. */
  #requireIndex(key: Uint8Array, lifetime: StoredLifetime): void {
    if ('session' in lifetime) this.#requireSession(lifetime.session);
    const wanted =
      'session' in lifetime
        ? [ownedKey(lifetime.session, key)]
        : [lifetime.due, lifetime.filedAt ?? lifetime.due].map((due) =>
            deadlineKey({ ...lifetime, due }, key),
          );
    if (!wanted.some((one) => this.#store.has(one))) this.#mending.put([wanted[0]!, EMPTY_BYTES]);
  }

  /** The leader ends the session as usual, and so frees its keys and locks. */
  #requireSession(session: Uint8Array): void {
    const key = sessionKey(session);
    if (this.#store.has(key) || this.#written.has(latin1(key))) return;
    this.#mending.put([key, encodeNumber(LOST_SESSION_TTL_MS)]);
    this.#written.add(latin1(key));
  }

  /** Leaves the pages without an owner to `PageSweeper`. */
  async #dropPages(
    kind: number,
    idBytes: number,
    markOf: (id: Uint8Array) => Uint8Array,
  ): Promise<void> {
    let last: string | undefined;
    for await (const key of this.#store.keys(recordsOfKind(kind))) {
      const id = key.subarray(TAG_BYTES, TAG_BYTES + idBytes);
      if (latin1(id) === last) continue;
      last = latin1(id);
      const isOwned = this.#pageOwners.has(last);
      if (!isOwned) this.#mending.put([markOf(id), EMPTY_BYTES]);
      else if (this.#store.has(markOf(id))) this.#mending.delete(markOf(id));
    }
  }

  #deleteKey(key: Uint8Array): void {
    if (!this.#written.has(latin1(key))) {
      this.#mending.delete(key);
      this.#mending.note(`The Redis value ${nameOf(key)} is lost.`);
    }
    this.#written.add(latin1(key));
  }
}

function isLabel(value: Uint8Array): boolean {
  return LABELS.some((label) => equalBytes(label, value));
}

/** Returns a key of a client as a report shows it. */
export function nameOf(stored: Uint8Array): string {
  const key = keyInDatabase(stored);
  const text = toText(key);
  const name = text === undefined ? `0x${key.toHex()}` : JSON.stringify(text);
  return databaseOf(stored) ? `${name} of database ${databaseOf(stored)}` : name;
}
