import { badData, CODES, DELETED_ENTRY, SAME_FIELDS } from './format.js';
import type { Input, Reading } from './input.js';
import { Items, listpackItems } from './packed.js';

/**
 * Receives the parts of a stream in the order of these methods. The calls from `group` on repeat
 * for each group. An id is its two numbers as 16 bytes, big-endian. An argument that an older
 * encoding lacks is undefined.
 */
export interface StreamVisitor {
  /** Called in ascending order of the ids. `fields` has alternating fields and values. */
  entry?(id: string, fields: readonly string[]): void;
  counts?(lastId: string, maxDeletedId: string | undefined, entriesAdded: number): void;
  /** `entriesRead` is -1 if Redis does not know it. */
  group?(name: string, lastId: string, entriesRead: number | undefined): void;
  pending?(id: string, deliveredAt: number, deliveries: number): void;
  consumer?(name: string, seenAt: number, activeAt: number | undefined): void;
  /** Names the consumer of a pending entry. Undefined if `XNACK` has released it. */
  owner?(id: string, consumer: string | undefined): void;
}

const ID_BYTES = 16;
/** No entry that dle can store has more fields than this. */
const MAX_FIELDS = 2 ** 22;
const ITEM_WORK = 100;
const scratch = Buffer.alloc(ID_BYTES);

export function* readStream(input: Input, visitor: StreamVisitor, code: number): Reading {
  const hasCounts = code >= CODES.streamWithCounts;
  let topId = '';
  let size = 0;
  yield* input.each(() =>
    readNode(input, (id, fields) => {
      if (id <= topId) throw badData('the ids of a stream do not rise');
      topId = id;
      size++;
      visitor.entry?.(id, fields);
    }),
  );
  yield* input.repeat(1, () => {
    const [length, lastId] = [input.length(), readId(input)];
    // The first of these ids only repeats the id of the first entry.
    const [, maxDeletedId] = hasCounts ? [readId(input), readId(input)] : [];
    const entriesAdded = hasCounts ? input.length() : length;
    if (length !== size || lastId < topId) throw badData('a stream differs from its entries');
    visitor.counts?.(lastId, maxDeletedId, entriesAdded);
  });
  for (let left = yield* input.take(() => input.length()); left > 0; left--) {
    yield* readGroup(input, visitor, code);
  }
  if (code >= CODES.streamWithProducers) yield* skipProducers(input);
}

/**
 * Reads a node. It begins with the counts of live and deleted entries, and the field names that its
 * entries share. Its ids are differences to `firstId`.
 */
function readNode(input: Input, visit: (id: string, fields: string[]) => void): void {
  const [firstId, listpack] = [input.blob(), input.blob()];
  if (firstId.length !== ID_BYTES) throw badData('an id of a stream has a wrong length');
  const [time, sequence] = [firstId.readBigUInt64BE(0), firstId.readBigUInt64BE(8)];
  const items = new Items(listpackItems(listpack));
  let left = Number(items.integer()) + Number(items.integer());
  const usual: string[] = [];
  for (let count = fieldCount(items); count > 0; count--) usual.push(items.text());
  items.integer();
  for (; items.hasMore; left--) {
    const flags = Number(items.integer());
    const id = idOf(time + BigInt(items.integer()), sequence + BigInt(items.integer()));
    const fields: string[] = [];
    if (flags & SAME_FIELDS) for (const name of usual) fields.push(name, items.text());
    else for (let count = 2 * fieldCount(items); count > 0; count--) fields.push(items.text());
    // Skips the number of items of the entry, which Redis needs for reading backwards.
    items.integer();
    input.spend(ITEM_WORK * (4 + fields.length));
    if (!(flags & DELETED_ENTRY)) visit(id, fields);
  }
  if (left !== 0) throw badData('a node of a stream has a wrong count');
}

function fieldCount(items: Items): number {
  const count = Number(items.integer());
  if (count >= 1 && count <= MAX_FIELDS) return count;
  throw badData(`an entry of a stream has ${count} fields`);
}

function* readGroup(input: Input, visitor: StreamVisitor, code: number): Reading {
  const readOwned = (consumer: string | undefined): Reading =>
    input.each(() => {
      const id = input.text(ID_BYTES);
      visitor.owner?.(id, consumer);
    });
  yield* input.repeat(1, () => {
    const [name, lastId] = [input.string(), readId(input)];
    const read = code >= CODES.streamWithCounts ? input.length() : undefined;
    visitor.group?.(name, lastId, read !== undefined && read >= 2 ** 63 ? -1 : read);
  });
  yield* input.each(() => {
    const [id, deliveredAt, deliveries] = [input.text(ID_BYTES), readTime(input), input.length()];
    visitor.pending?.(id, deliveredAt, deliveries);
  });
  for (let left = yield* input.take(() => input.length()); left > 0; left--) {
    const consumer = yield* input.take(() => {
      const [name, seenAt] = [input.string(), readTime(input)];
      const activeAt = code >= CODES.streamWithActivity ? readTime(input) : undefined;
      visitor.consumer?.(name, seenAt, activeAt);
      return name;
    });
    yield* readOwned(consumer);
  }
  if (code >= CODES.streamWithReleased) yield* readOwned(undefined);
}

/**
 * Skips the producers of a stream. Only `XADD … IDMP` uses them, which dle does not have. Two
 * settings precede them, and two counts follow.
 */
function* skipProducers(input: Input): Reading {
  yield* input.repeat(2, () => input.length());
  for (let left = yield* input.take(() => input.length()); left > 0; left--) {
    yield* input.take(() => input.blob());
    yield* input.each(() => [input.blob(), readId(input)]);
  }
  yield* input.repeat(2, () => input.length());
}

function readId(input: Input): string {
  return idOf(BigInt(input.exactLength()), BigInt(input.exactLength()));
}

function idOf(time: bigint, sequence: bigint): string {
  scratch.writeBigUInt64BE(BigInt.asUintN(64, time), 0);
  scratch.writeBigUInt64BE(BigInt.asUintN(64, sequence), 8);
  return scratch.toString('latin1');
}

function readTime(input: Input): number {
  const most = Number.MAX_SAFE_INTEGER;
  return Math.min(Math.max(Number(input.signed(8)), -most), most);
}
