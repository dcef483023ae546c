import { latin1 } from '@dle/common/internal';
import { nameIn, partsOf, systemKey } from './system-records.js';

/*
 * Reads paged strings from their records, as apps/server/FORMAT.md describes them. It shares no
 * code with the product.
 */

const ID_AT = 12;
const LENGTH_AT = 21;
const PAGE_COUNT_AT = 29;
const PAGE_BYTES_AT = 41;
const PAGE_HEADER_BYTES = 6;
const NEW_PAGE = 0xffff;
const KEPT_BASE = '\xff\xff\xff';

type Records = ReadonlyMap<string, Uint8Array>;

/** Returns the value of `key` if it is a paged string in `records`. */
export function pagedValue(records: Records, key: string): Uint8Array | undefined {
  const head = headOf(records, key);
  if (head === undefined) return undefined;
  const value = Buffer.alloc(head.readUInt32LE(LENGTH_AT));
  const pageBytes = head.readUInt16LE(PAGE_BYTES_AT);
  if (head.readUIntLE(0, 6) !== 0) Buffer.from(records.get(key)!).copy(value);
  for (const [number, page] of pagesOf(records, head)) {
    const replaced = page.readUInt16LE(4);
    const start = number * pageBytes;
    value.fill(0, start, Math.min(start + pageBytes, value.length));
    const content = page.subarray(PAGE_HEADER_BYTES + (replaced === NEW_PAGE ? 0 : replaced));
    content.copy(value, start + page.readUInt16LE(0));
  }
  return value;
}

/** Checks that each record of a page belongs to a string, or to one that is deleted. */
export function stringProblems(name: string, records: Records): string[] {
  const problems: string[] = [];
  const ids = new Set<string>();
  const keysOf = (kind: 'pagedString' | 'endedString' | 'stringPage'): string[] => {
    const mark = systemKey(kind, '');
    return [...records.keys()].flatMap((key) =>
      key.startsWith(mark) ? key.slice(mark.length) : [],
    );
  };
  for (const key of keysOf('pagedString')) {
    const head = headOf(records, key);
    if (head === undefined) problems.push(`${name}: ${key} is marked as paged, and has no head`);
    else {
      ids.add(idIn(head));
      const [found, said] = [pagesOf(records, head).length, head.readUInt32LE(PAGE_COUNT_AT)];
      if (found !== said) problems.push(`${name}: ${key} has ${found} pages, and says ${said}`);
    }
  }
  for (const revisionAndId of keysOf('endedString')) ids.add(revisionAndId.slice(8));
  const orphans = keysOf('stringPage').filter((key) => !ids.has(key.slice(0, -3)));
  if (orphans.length > 0) problems.push(`${name}: ${orphans.length} pages belong to no string`);
  return problems;
}

/**
 * Returns the records that the paged strings need, with none of the bytes that they had before:
 * their pages, and their bases with zeros in place of these.
 */
export function presentStrings(records: Records): Map<string, Uint8Array> {
  const present = new Map<string, Uint8Array>();
  for (const mark of records.keys()) {
    const key = nameIn('pagedString', mark);
    const head = key === undefined ? undefined : headOf(records, key);
    if (head === undefined) continue;
    const prefix = systemKey('stringPage', idIn(head));
    for (const [name, record] of records) {
      if (!name.startsWith(prefix) || name === prefix + KEPT_BASE) continue;
      const page = Buffer.from(record);
      const replaced = page.readUInt16LE(4) % NEW_PAGE;
      if (replaced > 0) page.writeUInt32LE(NEW_PAGE * 0x10000, 2);
      const parts = [
        page.subarray(0, PAGE_HEADER_BYTES),
        page.subarray(PAGE_HEADER_BYTES + replaced),
      ];
      present.set(name, Buffer.concat(parts));
    }
    if (head.readUIntLE(0, 6) === 0) continue;
    const [base, pageBytes] = [
      new Uint8Array(records.get(key!)!),
      head.readUInt16LE(PAGE_BYTES_AT),
    ];
    for (const [at] of pagesOf(records, head)) base.fill(0, at * pageBytes, (at + 1) * pageBytes);
    present.set(key!, base);
  }
  return present;
}

function headOf(records: Records, key: string): Buffer | undefined {
  const record = records.get(systemKey('lifetime', key));
  const head = record && partsOf(record).stringHead;
  return head && Buffer.from(head);
}

function idIn(head: Buffer): string {
  return latin1(head.subarray(ID_AT, LENGTH_AT));
}

function pagesOf(records: Records, head: Buffer): (readonly [number, Buffer])[] {
  const count = Math.ceil(head.readUInt32LE(LENGTH_AT) / head.readUInt16LE(PAGE_BYTES_AT));
  return Array.from({ length: count }, (_, number) => number).flatMap((number) => {
    const place = Buffer.alloc(3);
    place.writeUIntBE(2 * number + 1, 0, 3);
    const page = records.get(systemKey('stringPage', idIn(head) + latin1(place)));
    return page === undefined ? [] : [[number, Buffer.from(page)] as const];
  });
}
