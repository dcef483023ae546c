/**
 * A command that adds to a value, without its key. Its name may have two words, as in
 * `XGROUP CREATE`.
 */
export type Write = readonly [name: string, ...words: string[]];

/** Receives the next writes of a value. */
export type Take = (writes: readonly Write[]) => Promise<void>;

/**
 * A command ends at this many words or at `PART_BYTES`, so that it does not block the leader for
 * long.
 */
const PART_WORDS = 500;
export const PART_BYTES: number = 1024 * 1024;

export function bytesOf(words: readonly string[]): number {
  return words.reduce((sum, word) => sum + word.length, 0);
}

/** Cuts a list into parts. An item that is too large for one is a part of its own. */
export function partsOf<T>(
  items: readonly T[],
  wordsOf: (item: T) => readonly string[],
  maxWords: number = PART_WORDS,
): readonly T[][] {
  const parts: T[][] = [];
  let count = 0;
  let bytes = 0;
  for (const item of items) {
    const words = wordsOf(item);
    const size = bytesOf(words);
    count += words.length;
    bytes += size;
    if (parts.length === 0 || count > maxWords || bytes > PART_BYTES) {
      parts.push([]);
      count = words.length;
      bytes = size;
    }
    parts.at(-1)!.push(item);
  }
  return parts;
}

/**
 * Returns the commands that add members. Each item of `members` has the arguments for one member.
 */
export function memberWrites(add: string, members: readonly (readonly string[])[]): Write[] {
  return partsOf(members, (member) => member).map((part) => [add, ...part.flat()]);
}

/**
 * Returns the write for one part of a long string. A part that has only zeros needs none, except
 * for the last one, which sets the length.
 */
export function longStringWrites(start: number, part: string, length: number): Write[] {
  return start + PART_BYTES >= length || /[^\0]/.test(part) ? [['SETRANGE', `${start}`, part]] : [];
}
