/*
 * The block format of LZ4: sequences of a token, literals and a match. A match repeats earlier
 * bytes of the output, or of a dictionary that counts as lying in front of it. The last sequence
 * has only literals. `native/lz4.c` writes and reads the same bytes.
 *
 *   ├ literals, 4 bits ┼ match, 4 bits ┼ more length ┼ literals ┼ distance, 2 ┼ more length ┤
 */
export const MIN_MATCH = 4;
/** A length of this size in a token continues in further bytes. */
export const LONG = 15;
export const MAX_DICTIONARY_BYTES: number = 32 * 1024;
