import type { CollectionType } from '../collections/collection.js';
import { badData, CODES, noFieldExpiry, RdbError } from './format.js';
import type { Input, Reading } from './input.js';
import {
  type Item,
  Items,
  intsetItems,
  listpackItems,
  ziplistItems,
  zipmapItems,
} from './packed.js';
import { readStream, type StreamVisitor } from './read-stream.js';

/**
 * Receives the parts of a value as they are read. The reader does not check that members are
 * distinct.
 */
export interface Visitor extends StreamVisitor {
  string?(bytes: Uint8Array): void;
  /** Receives an element of a list, or a member of a set. */
  member?(member: string): void;
  field?(field: string, value: string): void;
  scored?(member: string, score: number): void;
  /**
   * Called if a field of the hash has an expiry. If the visitor lacks this method, such a hash is
   * refused.
   */
  fieldExpiry?(): void;
}

export interface Encoding {
  readonly type: CollectionType | 'string';
  /** Reads the value that follows the type code, or in a file the key. @throws RdbError */
  readonly read: (input: Input, visitor: Visitor) => Reading;
}

type Read = Encoding['read'];
type Unpack = (blob: Buffer) => Iterator<Item, void>;
/** Reads the next member from `items`, and passes it to the visitor. */
type Visit = (items: Items, visitor: Visitor) => void;

/**
 * Valkey 9 and later use RDB versions from this one on. Their type codes from 22 on differ from
 * those of Redis.
 */
const VALKEY_VERSION = 80;
const FIRST_OWN_CODE = 22;
const MODULE_CODES = [6, 7];
/** The type codes that previews of Redis 7.4 use for hashes whose fields expire. */
const EXPIRING_CODES = [22, 23];
/** A node of a list that is one large element, and not a listpack. */
const PLAIN_NODE = 1;
const PACKED_NODE = 2;

const member: Visit = (items, visitor) => {
  const text = items.text();
  visitor.member?.(text);
};

const field: Visit = (items, visitor) => {
  const [name, value] = [items.text(), items.text()];
  visitor.field?.(name, value);
};

const scored: Visit = (items, visitor) => visitScored(visitor, items.text(), scoreIn(items.text()));

const ENCODINGS = new Map<number, Encoding>(
  (
    [
      [CODES.string, 'string', readString],
      [CODES.list, 'list', readMembers],
      [CODES.listZiplist, 'list', packed(ziplistItems, member)],
      [CODES.listOfZiplists, 'list', readZiplists],
      [CODES.listOfListpacks, 'list', readListpacks],
      [CODES.set, 'set', readMembers],
      [CODES.intset, 'set', packed(intsetItems, member)],
      [CODES.setListpack, 'set', packed(listpackItems, member)],
      [CODES.zset, 'zset', readScored],
      [CODES.zsetWithTexts, 'zset', readScoredTexts],
      [CODES.zsetZiplist, 'zset', packed(ziplistItems, scored)],
      [CODES.zsetListpack, 'zset', packed(listpackItems, scored)],
      [CODES.hash, 'hash', (input, visitor) => input.each(() => readField(input, visitor))],
      [CODES.hashZipmap, 'hash', packed(zipmapItems, field)],
      [CODES.hashZiplist, 'hash', packed(ziplistItems, field)],
      [CODES.hashListpack, 'hash', packed(listpackItems, field)],
      [CODES.hashWithExpiry, 'hash', readOnceExpiring],
      [CODES.hashListpackWithExpiry, 'hash', readOnceExpiringListpack],
    ] satisfies [number, Encoding['type'], Read][]
  ).map(([code, type, read]) => [code, { type, read }]),
);
for (const [name, code] of Object.entries(CODES)) {
  const read: Read = (input, visitor) => readStream(input, visitor, code);
  if (name.startsWith('stream')) ENCODINGS.set(code, { type: 'stream', read });
}

/**
 * Returns the reader for a type code. `version` is the RDB version of the payload or file.
 *
 * @throws RdbError if dle has no such type
 */
export function encodingOf(code: number, version: number): Encoding {
  const isOwn = version >= VALKEY_VERSION && code >= FIRST_OWN_CODE;
  const encoding = isOwn ? undefined : ENCODINGS.get(code);
  if (encoding !== undefined) return encoding;
  if (isOwn && code === FIRST_OWN_CODE) return { type: 'hash', read: readExpiringOfValkey };
  if (EXPIRING_CODES.includes(code)) throw noFieldExpiry();
  if (!MODULE_CODES.includes(code)) throw badData(`dle has no type ${code} of RDB ${version}`);
  const message = 'the value belongs to a module, and dle has none: store it as a string or a hash';
  throw new RdbError('DLE_UNSUPPORTED', message);
}

function* readString(input: Input, visitor: Visitor): Reading {
  const bytes = yield* input.take(() => input.blob());
  visitor.string?.(bytes);
}

function readMembers(input: Input, visitor: Visitor): Reading {
  return input.each(() => readMember(input, visitor));
}

function readMember(input: Input, visitor: Visitor): void {
  const text = input.string();
  visitor.member?.(text);
}

function readField(input: Input, visitor: Visitor): void {
  const [name, value] = [input.string(), input.string()];
  visitor.field?.(name, value);
}

function packed(unpack: Unpack, visit: Visit): Read {
  return (input, visitor) => input.repeat(1, () => visitAll(unpack(input.blob()), visit, visitor));
}

function visitAll(all: Iterator<Item, void>, visit: Visit, visitor: Visitor): void {
  for (const items = new Items(all); items.hasMore;) visit(items, visitor);
}

function readZiplists(input: Input, visitor: Visitor): Reading {
  return input.each(() => visitAll(ziplistItems(input.blob()), member, visitor));
}

function readListpacks(input: Input, visitor: Visitor): Reading {
  return input.each(() => {
    const kind = input.length();
    if (kind === PLAIN_NODE) readMember(input, visitor);
    else if (kind === PACKED_NODE) visitAll(listpackItems(input.blob()), member, visitor);
    else throw badData('a node of a list has an unknown encoding');
  });
}

function readScored(input: Input, visitor: Visitor): Reading {
  return input.each(() => visitScored(visitor, input.string(), input.double()));
}

function readScoredTexts(input: Input, visitor: Visitor): Reading {
  return input.each(() => {
    const text = input.string();
    const length = input.byte();
    const score = ['nan', 'inf', '-inf'][length - 253] ?? input.text(length);
    visitScored(visitor, text, scoreIn(score));
  });
}

function scoreIn(text: string): number {
  return text === '' ? Number.NaN : Number(text.replace('inf', 'Infinity'));
}

function visitScored(visitor: Visitor, text: string, score: number): void {
  if (Number.isNaN(score)) throw badData('a score is not a number');
  visitor.scored?.(text, score);
}

/**
 * Reads a hash in an encoding with field expiry. Redis keeps such an encoding even when no field
 * expires any more. It begins with the earliest expiry.
 */
function* readOnceExpiring(input: Input, visitor: Visitor): Reading {
  yield* input.take(() => input.skip(8));
  yield* input.each(() => {
    if (input.length() !== 0) visitExpiry(visitor);
    readField(input, visitor);
  });
}

function* readOnceExpiringListpack(input: Input, visitor: Visitor): Reading {
  yield* input.take(() => input.skip(8));
  yield* packed(listpackItems, (items) => {
    field(items, visitor);
    if (items.integer() !== 0) visitExpiry(visitor);
  })(input, visitor);
}

/** Reads a hash of Valkey in which each field is followed by its expiry, or by -1. */
function readExpiringOfValkey(input: Input, visitor: Visitor): Reading {
  // Valkey uses this type code only while at least one field has an expiry.
  visitExpiry(visitor);
  return input.each(() => {
    const [name, value] = [input.string(), input.string(), input.skip(8)];
    visitor.field?.(name, value);
  });
}

function visitExpiry(visitor: Visitor): void {
  if (visitor.fieldExpiry === undefined) throw noFieldExpiry();
  visitor.fieldExpiry();
}
