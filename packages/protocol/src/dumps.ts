import { badAnswer, FieldReader } from './field-reader.js';
import { MAX_CURSOR_LENGTH } from './limits.js';
import type { Envelope } from './message.js';
import { checkPairs } from './pairs.js';
import type { ReadLevel } from './reads.js';

/** Releases the state that the node holds for `cursor`. */
export interface ReleaseRequest {
  readonly op: 'release';
  readonly cursor: string;
}

/** Says that the client still works through the last page, so that the node keeps `cursor`. */
export interface KeepCursorRequest {
  readonly op: 'keepCursor';
  readonly cursor: string;
}

/** The data of Redis clients that a dump does not contain. */
export interface Omitted {
  /** Number of hashes, lists, sets, sorted sets and streams in database 0. */
  readonly collections: number;
  /** Number of keys in the databases 1 to 15. */
  readonly otherKeys: number;
}

export interface DumpPage {
  /** Requests the next page. Undefined after the last page. */
  readonly cursor?: string | undefined;
  /** Number of pairs. May be 0. */
  readonly count: number;
  /** The log index at which all pages of the dump were read. */
  readonly index: number;
  /** `PairsWriter` encodes the pairs, and `readPairs` decodes them. */
  readonly pairs: Uint8Array;
  /** When each pair expires, in milliseconds since 1970, or 0. Absent if none does. */
  readonly expiry?: readonly number[] | undefined;
  /** Only on the last page. */
  readonly omitted?: Omitted | undefined;
}

export function dumpRequest(
  maxBytes: number,
  level: ReadLevel,
  cursor: string | undefined,
): Envelope {
  return { control: { op: 'dump', cursor, maxBytes, level }, raw: [] };
}

export function releaseRequest(cursor: string): Envelope {
  return { control: { op: 'release', cursor }, raw: [] };
}

export function keepCursorRequest(cursor: string): Envelope {
  return { control: { op: 'keepCursor', cursor }, raw: [] };
}

export function dumpResult(page: DumpPage): Envelope {
  const { cursor, count, index, pairs, omitted, expiry } = page;
  const isWhole = omitted === undefined || omitted.collections + omitted.otherKeys === 0;
  return {
    control: { cursor, count, index, omitted: isWhole ? undefined : omitted, expiry },
    raw: [pairs],
  };
}

/** The answer to `release`. */
export function emptyResult(): Envelope {
  return { control: {}, raw: [] };
}

/** @throws DleError `DLE_FORMAT` */
export function parseDumpPage(control: unknown, raw: Uint8Array): DumpPage {
  const fields = new FieldReader(control, badAnswer);
  const count = fields.integer('count');
  checkPairs(raw, count);
  const omitted = fields.has('omitted') ? fields.map('omitted') : undefined;
  const expiry = fields.has('expiry') ? fields.list('expiry', count) : undefined;
  if (expiry?.some((time) => typeof time !== 'number')) throw badAnswer('an expiry is no number');
  return {
    expiry: expiry as readonly number[] | undefined,
    omitted: omitted && {
      collections: omitted.integer('collections'),
      otherKeys: omitted.integer('otherKeys'),
    },
    cursor: fields.optionalText('cursor', MAX_CURSOR_LENGTH),
    count,
    index: fields.integer('index'),
    pairs: raw,
  };
}
