import { copyBetween, damaged, type Reader, type Writer } from './encoding.js';

/** About what a record costs beside its value, in bytes. */
const RECORD_BYTES = 52;
/** About the bytes of a splice beside those that it inserts. */
const SPLICE_BYTES = 3;
/** What a splice removes: nothing, as much as it inserts, or a number of bytes that follows. */
const [NOTHING, AS_MUCH, NUMBER] = [0, 1, 2];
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
   * Reads a stored patch, and applies it to the items at the beginning of `bytes`, which has room
   * for that. Returns their new length. @throws DleError
   */
  read(reader: Reader, bytes: Uint8Array): number {
    let end = this.#baseBytes;
    for (let at = 0; !reader.isAtEnd; ) {
      at += reader.number();
      const sizes = reader.number();
      const length = Math.floor(sizes / KINDS);
      const kind = sizes % KINDS;
      const removed = kind === NUMBER ? reader.number() : kind === AS_MUCH ? length : 0;
      if (at + removed > end || reader.at + length > reader.bytes.length) {
        throw damaged('a patch does not fit its page');
      }
      if (kind !== AS_MUCH) bytes.copyWithin(at + length, at + removed, end);
      copyBetween(reader.bytes, reader.at, reader.at + length, bytes, at);
      this.#splices.push(at, at + length, removed);
      reader.at += length;
      at += length;
      end += length - removed;
    }
    return end;
  }

  /** `bytes`: the changed items. */
  write(writer: Writer, bytes: Uint8Array): void {
    const splices = this.#splices;
    for (let at = 0, before = 0; at < splices.length; at += 3) {
      const start = splices[at]!;
      const end = splices[at + 1]!;
      const removed = splices[at + 2]!;
      const kind = removed === 0 ? NOTHING : removed === end - start ? AS_MUCH : NUMBER;
      writer.number(start - before);
      writer.number((end - start) * KINDS + kind);
      if (kind === NUMBER) writer.number(removed);
      writer.bytes(bytes, start, end);
      before = end;
    }
  }

  /** Notes that `length` bytes have replaced those from `from` to below `to` in the changed items. */
  note(from: number, to: number, length: number): void {
    const splices = this.#splices;
    let first = 0;
    while (first < splices.length && splices[first + 1]! < from) first += 3;
    // It swallows the splices that it touches.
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
   * Whether to write the patch rather than the page, which has `pageBytes` now. A patch costs more
   * with each splice. The mean is least if it ends when its writes have cost as much as the page.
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
