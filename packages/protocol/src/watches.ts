import { ByteReader } from './byte-reader.js';
import { ByteWriter } from './byte-writer.js';
import { badAnswer, FieldReader } from './field-reader.js';
import { type Envelope, type LeaderHint, readHint } from './message.js';
import { type KeyBounds, writeBounds } from './ranges.js';

/**
 * Requests the changes of a range after the revision `after`. The node answers at the next change,
 * or after `waitMs`. It keeps no state between two requests.
 */
export interface WatchRequest {
  readonly op: 'watch';
  readonly range: KeyBounds;
  readonly after: number;
  readonly waitMs: number;
}

/** A put, or a delete if `value` is undefined. */
export interface WrittenChange {
  readonly revision: number;
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
  /** Whether `value` is a label. */
  readonly isLabel?: boolean;
}

/** The byte before the value of a change. */
const [NO_VALUE, VALUE, LABEL] = [0, 1, 2];

/** The revisions of an atomic entry group, which have taken effect together: a large Redis step. */
export interface RevisionGroup {
  readonly first: number;
  readonly last: number;
}

/** The answer as a node creates it. */
export interface WatchAnswer extends LeaderHint {
  /** The answer contains all changes after `after` up to this revision. */
  readonly through: number;
  /** Encoded by `writeChange`: complete revisions, in order. */
  readonly changes: readonly Uint8Array[];
  /** The atomic entry groups among these revisions, in order. The last may end after `through`. */
  readonly groups?: readonly RevisionGroup[] | undefined;
}

/** The answer as a client reads it. Keys and values are views of the received message. */
export interface WatchPage extends LeaderHint {
  readonly through: number;
  readonly changes: readonly WrittenChange[];
  readonly groups?: readonly RevisionGroup[] | undefined;
}

export function watchRequest(range: KeyBounds, after: number, waitMs: number): Envelope {
  return watchRequests(range)(after, waitMs);
}

/** Like `watchRequest`, for all polls of one watch. It encodes the range only once. */
export function watchRequests(range: KeyBounds): (after: number, waitMs: number) => Envelope {
  const writer = new ByteWriter();
  writeBounds(writer, range);
  const raw = [writer.finish()];
  return (after, waitMs) => ({ control: { op: 'watch', after, waitMs }, raw });
}

export function watchResult({ through, changes, leader, groups }: WatchAnswer): Envelope {
  const control = groups === undefined ? { through, leader } : { through, leader, groups };
  return { control, raw: changes };
}

/** @throws DleError `DLE_FORMAT` */
export function parseWatchPage(control: unknown, raw: Uint8Array): WatchPage {
  const fields = new FieldReader(control, badAnswer);
  const through = fields.integer('through');
  const page = { through, changes: readChanges(raw), leader: readHint(fields) };
  if (!fields.has('groups')) return page;
  const groups = fields
    .maps('groups', Number.MAX_SAFE_INTEGER)
    .map((group) => ({ first: group.integer('first'), last: group.integer('last') }));
  return { ...page, groups };
}

export function writeChange(writer: ByteWriter, change: WrittenChange): void {
  const { revision, key, value, isLabel } = change;
  writer.uint64(revision);
  writer.key(key);
  writer.uint8(value === undefined ? NO_VALUE : isLabel === true ? LABEL : VALUE);
  if (value !== undefined) writer.value(value);
}

function readChanges(changes: Uint8Array): WrittenChange[] {
  const reader = new ByteReader(changes, badAnswer);
  const found: WrittenChange[] = [];
  while (!reader.isAtEnd) {
    const revision = reader.uint64();
    const key = reader.key();
    const kind = reader.uint8();
    const change = { revision, key, value: kind === NO_VALUE ? undefined : reader.value() };
    found.push(kind === LABEL ? { ...change, isLabel: true } : change);
  }
  return found;
}
