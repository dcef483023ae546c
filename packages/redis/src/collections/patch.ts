import { pooledBytes } from '@dle/common/internal';
import { copyBetween } from '../copy-bytes.js';
import { damaged, numberAt, numberBytes, putNumber } from './encoding.js';

/** The approximate overhead of a record in addition to its value, in bytes. */
const RECORD_BYTES = 52;
/** The approximate overhead of a splice in addition to the bytes that it inserts. */
const SPLICE_BYTES = 3;
/** What a splice removes: nothing, as much as it inserts, or a number of bytes that follows. */
const NOTHING = 0;
const AS_MUCH = 1;
const NUMBER = 2;
const KINDS = 3;

/**
 * How the items of a page differ from those in its record. A small change writes only the patch, as
 * a second record. The patch has all changes since the page was written, so a read needs no more.
 */
export class Patch {
  /** The length of the items in the record of the page. */
  readonly #baseBytes: number;
  /**
   * Three numbers for each splice, in rising order: where it begins and ends in the changed items,
   * and how many bytes of the record it replaces.
   */
  readonly #splices: number[] = [];

  constructor(baseBytes: number) {
    this.#baseBytes = baseBytes;
  }

  /**
   * Reads the splices of a stored patch from `first` on, and applies them to the items at the
   * beginning of `bytes`, which has room for that. Returns their new length. @throws DleError
   */
  read(record: Uint8Array, first: number, bytes: Uint8Array): number {
    const splices = this.#splices;
    const last = record.length;
    let end = this.#baseBytes;
    for (let from = first, at = 0; from < last;) {
      const kept = numberAt(record, from);
      from += numberBytes(kept);
      const sizes = numberAt(record, from);
      from += numberBytes(sizes);
      const kind = sizes % KINDS;
      const length = (sizes - kind) / KINDS;
      let removed = kind === AS_MUCH ? length : 0;
      if (kind === NUMBER) {
        removed = numberAt(record, from);
        from += numberBytes(removed);
      }
      at += kept;
      if (!(at + removed <= end && from + length <= last)) {
        throw damaged('a patch does not fit its page');
      }
      if (kind !== AS_MUCH) bytes.copyWithin(at + length, at + removed, end);
      copyBetween(record, from, from + length, bytes, at);
      splices.push(at, at + length, removed);
      from += length;
      at += length;
      end += length - removed;
    }
    return end;
  }

  /** Returns the record. `first`: its first number. `bytes`: the changed items. */
  encode(first: number, bytes: Uint8Array): Uint8Array {
    const splices = this.#splices;
    let size = numberBytes(first);
    for (let at = 0, before = 0; at < splices.length; at += 3) {
      const start = splices[at]!;
      const length = splices[at + 1]! - start;
      const removed = splices[at + 2]!;
      const kind = kindOf(length, removed);
      size += numberBytes(start - before) + numberBytes(length * KINDS + kind) + length;
      if (kind === NUMBER) size += numberBytes(removed);
      before = start + length;
    }
    const record = pooledBytes(size);
    let to = putNumber(record, 0, first);
    for (let at = 0, before = 0; at < splices.length; at += 3) {
      const start = splices[at]!;
      const length = splices[at + 1]! - start;
      const removed = splices[at + 2]!;
      const kind = kindOf(length, removed);
      to = putNumber(record, putNumber(record, to, start - before), length * KINDS + kind);
      if (kind === NUMBER) to = putNumber(record, to, removed);
      before = start + length;
      copyBetween(bytes, start, before, record, to);
      to += length;
    }
    return record;
  }

  /** Notes that `length` bytes have replaced those from `from` to below `to` in the changed items. */
  note(from: number, to: number, length: number): void {
    const splices = this.#splices;
    let first = 0;
    while (first < splices.length && splices[first + 1]! < from) first += 3;
    // The new splice absorbs the splices that it touches.
    let start = from;
    let end = to;
    let grown = 0;
    let next = first;
    for (; next < splices.length && splices[next]! <= to; next += 3) {
      start = Math.min(start, splices[next]!);
      end = Math.max(end, splices[next + 1]!);
      grown += splices[next + 1]! - splices[next]! - splices[next + 2]!;
    }
    const shift = length - (to - from);
    for (let at = next; at < splices.length; at += 3) {
      splices[at]! += shift;
      splices[at + 1]! += shift;
    }
    const removed = end - start - grown;
    if (removed === 0 && end + shift === start) splices.splice(first, next - first);
    else this.#replace(first, next, start, end + shift, removed);
  }

  /** Puts one splice in place of those from `first` to below `next`. `Array.splice` is slow. */
  #replace(first: number, next: number, start: number, end: number, removed: number): void {
    const splices = this.#splices;
    if (next === first) {
      for (let at = splices.push(0, 0, 0) - 4; at >= first; at--) splices[at + 3] = splices[at]!;
    } else if (next > first + 3) splices.splice(first, next - first - 3);
    splices[first] = start;
    splices[first + 1] = end;
    splices[first + 2] = removed;
  }

  /**
   * Whether to write the patch rather than the page, which has `pageBytes` now. A patch grows with
   * each splice. The mean cost is lowest if the page is rewritten once the writes of its patch have
   * cost as much as the page.
   */
  isWorthIt(pageBytes: number): boolean {
    const splices = this.#splices;
    let bytes = 0;
    for (let at = 0; at < splices.length; at += 3) {
      bytes += SPLICE_BYTES + splices[at + 1]! - splices[at]!;
    }
    // The record of a page that has shrunk wastes space.
    if (2 * bytes > this.#baseBytes || 2 * pageBytes < this.#baseBytes) return false;
    return (bytes / 2) * (splices.length / 3) <= this.#baseBytes + 2 * RECORD_BYTES;
  }
}

function kindOf(length: number, removed: number): number {
  return removed === 0 ? NOTHING : removed === length ? AS_MUCH : NUMBER;
}
