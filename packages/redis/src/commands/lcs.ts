import type { Command } from '../backend.js';
import type { Keyspace } from '../keyspace.js';
import { BAD_SYNTAX, refusal } from '../protocol/errors.js';
import type { Receiver, Replied } from '../protocol/receiver.js';
import { isWord } from '../protocol/words.js';
import type { Content } from '../strings/content.js';
import { integerIn } from './arguments.js';
import { type KeyCommand, read, TWO_KEYS } from './command.js';
import { contentOf } from './string-content.js';

const NO_STRINGS = refusal('The specified keys must contain string values');
const LENGTH_AND_INDEXES = refusal('If you want both the length and indexes, please just use IDX.');
const TOO_LARGE = refusal(
  'Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len',
);

/**
 * The limit of Redis for the product of the two lengths. dle needs one bit for each cell of the
 * table.
 */
const MAX_CELLS = 2 ** 27;
/** The work of computing one cell. See `Keyspace.spend`. */
const CELL_WORK = 8;

/** A run of consecutive bytes that both strings have, with its start in each of them. */
interface Match {
  inA: number;
  inB: number;
  length: number;
}

/** `LCS`: the longest common subsequence of two strings. */
export const LCS_COMMAND: KeyCommand = read('lcs', -3, TWO_KEYS, run);

function run(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const first = stringAt(keyspace, words[1]!);
  const second = stringAt(keyspace, words[2]!);
  let wantsLength = false;
  let wantsIndexes = false;
  let withLengths = false;
  let least = 0;
  for (let at = 3; at < words.length; at++) {
    const word = words[at]!;
    if (isWord(word, 'len')) wantsLength = true;
    else if (isWord(word, 'idx')) wantsIndexes = true;
    else if (isWord(word, 'withmatchlen')) withLengths = true;
    else if (isWord(word, 'minmatchlen') && at + 1 < words.length) least = integerIn(words[++at]!);
    else throw BAD_SYNTAX;
  }
  if (wantsLength && wantsIndexes) throw LENGTH_AND_INDEXES;
  if ((first.length + 1) * (second.length + 1) > MAX_CELLS) throw TOO_LARGE;
  const [a, b] = [first.read(0, first.length), second.read(0, second.length)];
  const matches = findMatches(a, b, keyspace);
  const total = matches.reduce((sum, { length }) => sum + length, 0);
  if (wantsLength) return to.integer(total);
  if (!wantsIndexes) {
    const parts = matches.reverse().map(({ inA, length }) => a.subarray(inA, inA + length));
    return to.bytes(Buffer.concat(parts));
  }
  const shown = matches.filter(({ length }) => length >= least);
  to.map(2);
  to.text('matches');
  to.array(shown.length);
  for (const match of shown) giveMatch(to, match, withLengths);
  to.text('len');
  return to.integer(total);
}

function stringAt(keyspace: Keyspace, key: Uint8Array): Content {
  const stored = keyspace.get(key);
  if (stored?.collection !== undefined) throw NO_STRINGS;
  return contentOf(stored);
}

function giveMatch(to: Receiver, { inA, inB, length }: Match, withLength: boolean): void {
  to.array(withLength ? 3 : 2);
  for (const first of [inA, inB]) {
    to.array(2);
    to.integer(first);
    to.integer(first + length - 1);
  }
  if (withLength) to.integer(length);
}

/** Returns the matches from the last to the first. */
function findMatches(a: Uint8Array, b: Uint8Array, keyspace: Keyspace): Match[] {
  const skipsA = chooseSkips(a, b, keyspace);
  const matches: Match[] = [];
  for (let inA = a.length - 1, inB = b.length - 1; inA >= 0 && inB >= 0;) {
    const cell = inA * b.length + inB;
    if (a[inA] === b[inB]) {
      const last = matches.at(-1);
      const joins = last?.inA === inA + 1 && last.inB === inB + 1;
      const length = joins ? matches.pop()!.length + 1 : 1;
      matches.push({ inA: inA--, inB: inB--, length });
    } else if ((skipsA[cell >> 3]! >> (cell & 7)) & 1) inA--;
    else inB--;
  }
  return matches;
}

/**
 * Fills the table of the dynamic program. It has a bit for each pair of positions, which is set if
 * the backtrace skips the byte of `a`, and clear if it skips that of `b`.
 */
function chooseSkips(a: Uint8Array, b: Uint8Array, keyspace: Keyspace): Uint8Array {
  const skipsA = new Uint8Array(Math.ceil((a.length * b.length) / 8));
  // `lengths[n]` is the length of the LCS of the bytes of `a` so far and the first `n` of `b`.
  const lengths = new Uint16Array(b.length + 1);
  for (let inA = 0, cell = 0; inA < a.length; inA++) {
    keyspace.spend((b.length + 1) * CELL_WORK);
    let withoutBoth = 0;
    for (let inB = 0; inB < b.length; inB++, cell++) {
      const withoutA = lengths[inB + 1]!;
      if (a[inA] === b[inB]) lengths[inB + 1] = withoutBoth + 1;
      else if (withoutA > lengths[inB]!) skipsA[cell >> 3]! |= 1 << (cell & 7);
      else lengths[inB + 1] = lengths[inB]!;
      withoutBoth = withoutA;
    }
  }
  return skipsA;
}
