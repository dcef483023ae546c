/** The overhead of a record on disk, besides its key and value. */
const RECORD_BYTES = 36;

/** Returns what `MEMORY USAGE` reports for a key that has `bytes` with its content, and `pages`. */
export function storedSize(bytes: number, pages: number): number {
  return (1 + pages) * RECORD_BYTES + bytes;
}
