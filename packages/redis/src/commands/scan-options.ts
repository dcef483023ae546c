import type { Command } from '../backend.js';
import type { Keyspace } from '../keyspace.js';
import { BAD_SYNTAX, type Refusal, refusal } from '../protocol/errors.js';
import { giveArray, type Receiver, type Replied } from '../protocol/receiver.js';
import { isWord } from '../protocol/words.js';
import { integerIn } from './arguments.js';
import { GlobMatch } from './glob.js';
import { checkPattern } from './key-listing.js';

/**
 * The approximate maximum of keys or members in one reply of a scan, because a step delays all
 * others.
 */
export const MAX_PAGE = 10_000;
const DEFAULT_PAGE = 10;
/** The work of one step of matching a pattern. */
export const MATCH_WORK = 4;
/** A match reports its work each time that it has backtracked this often. */
const RETRIES = 64;

export const INVALID_CURSOR: Refusal = refusal('invalid cursor');

export interface ScanOptions {
  readonly pattern: Uint8Array | undefined;
  readonly limit: number;
  readonly type: Uint8Array | undefined;
}

/** Reads the options from the word `start` on. @throws Refusal, or DleError `DLE_LIMIT` */
export function scanOptionsIn(words: Command, start: number): ScanOptions {
  let pattern: Uint8Array | undefined;
  let limit = DEFAULT_PAGE;
  let type: Uint8Array | undefined;
  for (let at = start; at < words.length; at += 2) {
    const value = words[at + 1];
    if (value === undefined) throw BAD_SYNTAX;
    if (isWord(words[at]!, 'count')) limit = integerIn(value);
    else if (isWord(words[at]!, 'match')) pattern = value;
    else if (isWord(words[at]!, 'type')) type = value;
    else throw BAD_SYNTAX;
    if (limit < 1) throw BAD_SYNTAX;
  }
  if (pattern !== undefined) checkPattern(pattern);
  return { pattern, limit: Math.min(limit, MAX_PAGE), type };
}

/**
 * Matches a glob pattern, and counts the work against the time limit of the step, because a member
 * can have megabytes.
 */
export function matches(pattern: Uint8Array, text: Uint8Array, keyspace: Keyspace): boolean {
  const match = new GlobMatch();
  for (;;) {
    keyspace.spend(pattern.length * Math.min(text.length, RETRIES) * MATCH_WORK);
    const isMatch = match.advance(pattern, text, RETRIES);
    if (isMatch !== undefined) return isMatch;
  }
}

/** Writes the reply of a scan. `found` must come from `newList`. */
export function giveScanned(to: Receiver, cursor: string, found: Receiver): Replied {
  to.array(2);
  to.text(cursor);
  return giveArray(to, found);
}
