/* From the request for a range to its query, and from a page to its answer. */
import { compareBytes, DleError, toBytes } from '@dle/common';
import { EMPTY_BYTES, PackedReader, prefixEnd } from '@dle/common/internal';
import {
  dumpResult,
  type Envelope,
  type KeyBounds,
  PairsWriter,
  type RangeRequest,
  rangeResult,
} from '@dle/protocol';
import { countResult } from '@dle/protocol/internal';
import type { Deadline, Moment } from '../records/system-keys.js';
import type { RecordKinds } from '../records/tally.js';
import type { RangeQuery, ReadEntries } from './range-reader.js';

/**
 * If a Redis `database` is given, only the keys are reliable: paged strings lack their values and
 * revisions.
 */
export function queryOf(
  request: RangeRequest,
  { mayHaveLifetimes, mayHavePagedStrings }: RecordKinds,
  expiredAt?: Moment,
  database?: number,
): RangeQuery {
  const { op, range, reverse, keysOnly, links, limit = Number.POSITIVE_INFINITY } = request;
  const isExport = op === 'dump' || request.omitsLabels === true;
  return {
    range,
    parts: request.prefixes?.map((prefix) => partOf(range, toBytes(prefix))),
    reverse,
    keysOnly,
    links,
    limit,
    expiredAt,
    database,
    omitsCollections: mayHaveLifetimes && isExport,
    hasDeadlines: mayHaveLifetimes && op === 'dump',
    hasLabels: mayHaveLifetimes && !isExport && !keysOnly && !database && links === undefined,
    hasPagedStrings: mayHavePagedStrings && database === undefined && links === undefined,
  };
}

/** A prefix must lie within the range, because only the range is checked against the role. */
function partOf({ gte, lt }: KeyBounds, prefix: Uint8Array): KeyBounds {
  const end = prefixEnd(prefix);
  const endsWithin = lt === undefined || (end !== undefined && compareBytes(end, lt) <= 0);
  if (endsWithin && compareBytes(gte, prefix) <= 0) return { gte: prefix, lt: end };
  throw new DleError('DLE_INVALID_ARGUMENT', 'each prefix must lie within the range');
}

/** The facts that the answer to a dump needs in addition to its page. */
export interface DumpFacts {
  /** Returns the number of keys in the Redis databases 1 to 15. */
  readonly otherKeys: () => number;
  /** Returns deadlines as milliseconds since 1970, with 0 for none. */
  readonly timesOf: (deadlines: readonly (Deadline | undefined)[]) => number[];
}

/** `cursor` is undefined for the last page. */
export function pageAnswer(
  { op, maxBytes }: RangeRequest,
  page: ReadEntries,
  cursor: string | undefined,
  { otherKeys, timesOf }: DumpFacts,
): Envelope {
  const { entries, collections, deadlines, labels, index } = page;
  if (op === 'range') return rangeResult({ cursor, index, collections, labels }, entries);
  if (op === 'count') return countAnswer(page, cursor);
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
  return dumpResult({ cursor, index, count, pairs: bytes, omitted, expiry });
}

/** Answers with the number and the size of the entries of a page, in place of the entries. */
function countAnswer(page: ReadEntries, cursor: string | undefined): Envelope {
  const labelled = new Map(page.labels?.map((place, at) => [place, page.labelledBytes![at]!]));
  let [keys, bytes, last] = [0, 0, EMPTY_BYTES as Uint8Array];
  for (const packed of page.entries) {
    let [start, end] = [0, 0];
    for (const reader = new PackedReader(packed); reader.next(); keys++) {
      start = reader.keyStart;
      end = reader.valueStart;
      bytes += labelled.get(keys) ?? reader.end - start;
    }
    last = packed.subarray(start, end);
  }
  return countResult({ cursor, index: page.index, keys, bytes, last });
}
