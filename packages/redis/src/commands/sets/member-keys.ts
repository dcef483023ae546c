import { latin1 } from '@dle/common/internal';
import type { GiveItem } from '../slices.js';

/*
 * The keys of the tree of a set. Redis returns a small set of integers in numeric order, and
 * applications rely on it, so the keys of integers sort like their numbers:
 *
 *     an integer                       0, 64 + its length, its digits
 *     a negative integer               0, 64 - its length, 9 minus each digit
 *     a member that begins with a 0    0, 255, the member
 *     any other member                 the member
 */

const MARK = '\0';
const ESCAPE = '\0\xff';
const ZERO_LENGTH = 64;
const INTEGER = /^(?:0|-?[1-9]\d{0,18})$/;

const MIN_INT64 = keyOfMember('-9223372036854775808');
const MAX_INT64 = keyOfMember('9223372036854775807');

export function keyOf(word: Uint8Array): string {
  return keyOfMember(latin1(word));
}

export function keyOfMember(member: string): string {
  // A member whose first byte is above the digit 9 is not an integer, and needs no escape.
  if (member.charCodeAt(0) > 57) return member;
  if (!INTEGER.test(member)) return member.startsWith(MARK) ? ESCAPE + member : member;
  if (!member.startsWith('-'))
    return MARK + String.fromCharCode(ZERO_LENGTH + member.length) + member;
  return MARK + String.fromCharCode(ZERO_LENGTH - member.length) + complement(member.slice(1));
}

export function memberOf(key: string): string {
  if (key.charCodeAt(0) !== 0) return key;
  return key.charCodeAt(1) > ZERO_LENGTH ? key.slice(2) : `-${complement(key.slice(2))}`;
}

export const giveMember: GiveItem = (to, leaf, slot) => {
  const { memory } = leaf;
  const start = leaf.keyStart(slot);
  const end = leaf.keyEnd(slot);
  if (start === end || memory[start] !== 0) return to.part(memory, start, end);
  if (memory[start + 1]! > ZERO_LENGTH) return to.part(memory, start + 2, end);
  return to.text(memberOf(leaf.keyAt(slot)!));
};

/** Whether the member fits into an intset of Redis. */
export function isInt64Key(key: string): boolean {
  return key.charCodeAt(0) === 0 && key >= MIN_INT64 && key <= MAX_INT64;
}

function complement(digits: string): string {
  let result = '';
  for (const digit of digits) result += 9 - Number(digit);
  return result;
}
