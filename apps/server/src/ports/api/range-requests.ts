import { compareBytes, DleError, toBytes } from '@dle/common';
import { PackedReader, prefixEnd } from '@dle/common/internal';
import type { Answer } from '@dle/net';
import {
  dumpResult,
  type KeyBounds,
  PairsWriter,
  type RangeRequest,
  rangeResult,
} from '@dle/protocol';
import { FAILURE_CODE } from '../../cluster/repair/error-mapper.js';
import type { PagedRange, UndoablePage } from '../../state/replica/range-cursors.js';

export function pagedRangeOf(request: RangeRequest): PagedRange {
  const { range, reverse, keysOnly, links, limit = Number.POSITIVE_INFINITY } = request;
  const parts = request.prefixes?.map((prefix) => partOf(range, toBytes(prefix)));
  return { range, parts, reverse, keysOnly, links, limit };
}

/** A prefix must lie within the range, because only the range is checked against the role. */
function partOf({ gte, lt }: KeyBounds, prefix: Uint8Array): KeyBounds {
  const end = prefixEnd(prefix);
  const endsWithin = lt === undefined || (end !== undefined && compareBytes(end, lt) <= 0);
  if (endsWithin && compareBytes(gte, prefix) <= 0) return { gte: prefix, lt: end };
  throw new DleError('DLE_INVALID_ARGUMENT', 'each prefix must lie within the range');
}

/** The facts that the answer to a dump needs in addition to its page. */
export interface PageFacts {
  /** Returns the number of keys in the Redis databases 1 to 15. */
  readonly otherKeys: () => number;
  /** Returns deadlines as milliseconds since 1970, with 0 for none. */
  readonly timesOf: (deadlines: NonNullable<UndoablePage['deadlines']>) => number[];
}

export function pageAnswer(
  { op, maxBytes }: RangeRequest,
  { entries, undo, collections, deadlines, labels, cursor, index }: UndoablePage,
  { otherKeys, timesOf }: PageFacts,
): Answer {
  if (op === 'range') {
    const { control } = rangeResult({ cursor, index, collections, labels }, entries);
    return { control, raw: entries, undo };
  }
  const pairs = new PairsWriter(maxBytes);
  for (const bytes of entries) {
    const reader = new PackedReader(bytes);
    while (reader.next()) {
      const key = bytes.subarray(reader.keyStart, reader.valueStart);
      pairs.add(key, bytes.subarray(reader.valueStart, reader.end));
    }
  }
  const omitted = cursor === undefined ? { collections, otherKeys: otherKeys() } : undefined;
  const { count, bytes } = pairs;
  const expiry = deadlines && timesOf(deadlines);
  return { ...dumpResult({ cursor, index, count, pairs: bytes, omitted, expiry }), undo };
}

/**
 * Returns the error that tells the client to restart its range or dump. `clientError` is `error` as
 * mapped for clients.
 */
export function rangeLost(
  op: RangeRequest['op'],
  clientError: DleError,
  error: DleError,
): DleError {
  const { details, message } = clientError;
  const options = { cause: error, details: { [FAILURE_CODE]: error.code, ...details } };
  const why = clientError === error ? `${error.code}: ${message}` : message;
  const what = `the ${op} cannot continue at this node, start it again: ${why}`;
  return new DleError('DLE_CURSOR_LOST', what, options);
}
