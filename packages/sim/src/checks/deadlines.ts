import { SESSION_ID_BYTES } from '@dle/protocol/internal';
import type { LedgerEntry } from './ledger.js';
import { partsOf, systemKey } from './system-records.js';

/* What the committed entries say about the end of a key. apps/server/FORMAT.md has the records. */

/** The offset of each clock's time in a stamp. */
const CLOCKS = { slow: 0, real: 8 } as const;
/** The last of 17 bytes, in a lifetime that ends by the real-time clock. */
const TAGS = { realExpiry: 1, prolongedExpiry: 2 } as const;
const STAMP_KEY = systemKey('clock', '');

interface Deadline {
  readonly clock: keyof typeof CLOCKS;
  readonly due: number;
}

/** Whether the value that `key` has after the entry at `index` has a time to live. */
export function hasDeadline(entries: readonly LedgerEntry[], key: string, index: number): boolean {
  return deadlineOf(entries, key, index) !== undefined;
}

/** Whether the value that `key` has after the entry at `index` belongs to a session. */
export function isOfSession(entries: readonly LedgerEntry[], key: string, index: number): boolean {
  const last = lastChangeOf(entries, key, index);
  const record = last && valueIn(last, systemKey('lifetime', key));
  return record !== undefined && partsOf(record).lifetime.length === SESSION_ID_BYTES;
}

/** Whether `key` had a time to live after some entry from `least` on. */
export function hasHadDeadline(
  entries: readonly LedgerEntry[],
  key: string,
  least: number,
): boolean {
  return (
    hasDeadline(entries, key, least) ||
    entries.some((entry) => entry.index > least && deadlineIn(entry, key) !== undefined)
  );
}

/**
 * Whether a stamp up to `index` has reached the deadline of `key`. A leader with a backlog of
 * expired keys writes such a stamp, and hides the keys from reads until it has deleted them.
 */
export function hasExpired(entries: readonly LedgerEntry[], key: string, index: number): boolean {
  const deadline = deadlineOf(entries, key, index);
  if (deadline === undefined) return false;
  return entries.some((entry) => {
    const stamp = entry.index <= index ? valueIn(entry, STAMP_KEY) : undefined;
    return stamp !== undefined && timeIn(stamp, CLOCKS[deadline.clock]) >= deadline.due;
  });
}

function deadlineOf(
  entries: readonly LedgerEntry[],
  key: string,
  index: number,
): Deadline | undefined {
  const last = lastChangeOf(entries, key, index);
  return last && deadlineIn(last, key);
}

/** A put without a lifetime record ends the lifetime, and a touch writes only that record. */
function lastChangeOf(
  entries: readonly LedgerEntry[],
  key: string,
  index: number,
): LedgerEntry | undefined {
  const lifetimeKey = systemKey('lifetime', key);
  return entries.findLast(
    (entry) =>
      entry.index <= index &&
      entry.records.some((one) => one.key === key || one.key === lifetimeKey),
  );
}

function deadlineIn(entry: LedgerEntry, key: string): Deadline | undefined {
  const record = valueIn(entry, systemKey('lifetime', key));
  if (record === undefined) return undefined;
  const { lifetime } = partsOf(record);
  if (lifetime.length === 0 || lifetime.length === SESSION_ID_BYTES) return undefined;
  const isReal = lifetime[16] === TAGS.realExpiry || lifetime[16] === TAGS.prolongedExpiry;
  return { clock: isReal ? 'real' : 'slow', due: timeIn(lifetime, 0) };
}

function valueIn({ records }: LedgerEntry, key: string): Uint8Array | undefined {
  return records.findLast((record) => record.key === key)?.value;
}

/** A prolonged lifetime has only six bytes for its time, and no time of a simulation needs more. */
function timeIn(bytes: Uint8Array, offset: number): number {
  return Buffer.from(bytes).readUIntLE(offset, 6);
}
