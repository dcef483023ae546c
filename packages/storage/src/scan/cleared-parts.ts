import { compareBytes } from '@dle/common';
import { EMPTY_BYTES } from '@dle/common/internal';
import type { Clear } from '../log/clears.js';
import { includesKey } from '../log/key-span.js';
import type { Bound } from './range.js';

/** A range of keys in which the same clears apply to every key. */
export interface ClearedPart {
  /** The log index of the last clear of this range, or 0. Earlier records are deleted. */
  readonly clearedAt: number;
  /** Where the next part begins, in reading direction. Undefined if this is the last one. */
  readonly next: Bound | undefined;
}

const EVERYTHING: ClearedPart = { clearedAt: 0, next: undefined };

/** Returns the index of the last clear of `key`; 0 if there is none. */
export function clearedAt(clears: readonly Clear[], key: Uint8Array): number {
  return clears.findLast((clear) => includesKey(clear, key))?.index ?? 0;
}

/** Returns the part in which a scan begins. */
export function partFrom(
  clears: readonly Clear[],
  start: Bound | undefined,
  reverse: boolean,
): ClearedPart {
  if (clears.length === 0) return EVERYTHING;
  /** Whether the scan begins before the edge of a clear. */
  const isAhead = (edge: Uint8Array): boolean => {
    if (!reverse) return compareBytes(edge, start?.key ?? EMPTY_BYTES) > 0;
    const order = start === undefined ? -1 : compareBytes(edge, start.key);
    return order < 0 || (order === 0 && start!.inclusive);
  };
  const direction = reverse ? -1 : 1;
  let key: Uint8Array | undefined;
  const consider = (edge: Uint8Array | undefined): void => {
    if (edge === undefined || edge.length === 0 || !isAhead(edge)) return;
    if (key === undefined || compareBytes(edge, key) * direction < 0) key = edge;
  };
  for (const { from, to } of clears) {
    consider(from);
    consider(to);
  }
  const isHere = ({ from, to }: Clear): boolean =>
    isAhead(from) === reverse && (to === undefined || isAhead(to) !== reverse);
  return {
    clearedAt: clears.findLast(isHere)?.index ?? 0,
    next: key && { key, inclusive: !reverse },
  };
}
