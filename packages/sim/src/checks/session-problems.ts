import { isWriteSession } from '@dle/protocol/internal';
import { reliesOn, type SessionTenure } from '../clients/tenures.js';
import type { Ledger } from './ledger.js';
import { isOfRedis, isSystemKey, nameIn, POPPED, systemKey } from './system-records.js';

/** The size of the sequence and the random number, with which the record of a slot begins. */
const SLOT_HEADER_BYTES = 12;
/** The next byte if the entry has the first of several puts of a request. */
const PUTS_BEGUN = 3;

/** Checks that no session ends while its client relies on it, unless the client was paused. */
export function sessionProblems(ledger: Ledger, sessions: readonly SessionTenure[]): string[] {
  const ends = new Map<string, number>();
  for (const { records, writtenAt } of ledger.entries) {
    for (const { key, value } of records) {
      const id = nameIn('session', key);
      if (id !== undefined && value === undefined) ends.set(id, writtenAt);
    }
  }
  return sessions.flatMap((session) => {
    const endedAt = ends.get(session.id);
    if (endedAt === undefined || !reliesOn(session, endedAt)) return [];
    return [`${session.client} relies on its session, which ended at ${endedAt} ms`];
  });
}

/** Checks that each call of a session takes effect once: its result is in the log once. */
export function slotProblems(ledger: Ledger): string[] {
  const problems: string[] = [];
  const slots = new Map<string, Buffer>();
  for (const { index, records } of ledger.entries) {
    for (const { key, value } of records) {
      const slot = nameIn('slot', key);
      if (slot === undefined || value === undefined) continue;
      const [record, before] = [Buffer.from(value), slots.get(slot)];
      const [sequence, last] = [record.readBigUInt64LE(), before?.readBigUInt64LE() ?? 0n];
      if (sequence < last || (sequence === last && !goesOn(slot, record, before!))) {
        problems.push(`entry ${index}: call ${sequence} of a slot after ${last}`);
      }
      slots.set(slot, record);
    }
  }
  return problems;
}

/** Whether a further record of the same call is right. */
function goesOn(slot: string, record: Buffer, before: Buffer): boolean {
  if (isOfWriteSession(slot)) return before[SLOT_HEADER_BYTES] === PUTS_BEGUN;
  return addsReplies(record, before);
}

/** The entry of a later Redis call stores the replies that a slot has left out, behind the others. */
function addsReplies(record: Buffer, before: Buffer): boolean {
  const countAt = SLOT_HEADER_BYTES;
  if (Math.min(record.length, before.length) < countAt + 4) return false;
  const repliesOf = (one: Buffer): Buffer =>
    one.subarray(countAt + 4 + 4 * one.readUInt32LE(countAt));
  const [all, first] = [repliesOf(record), repliesOf(before)];
  return all.length > first.length && all.subarray(0, first.length).equals(first);
}

/** Whether a name begins with the id of a write session. */
function isOfWriteSession(name: string): boolean {
  return isWriteSession(Buffer.from(name, 'latin1'));
}

/** Size of a session id in bytes. */
const SESSION_ID_BYTES = 12;
const LASTING = [
  'clock',
  'page',
  'script',
  'scriptAge',
  'events',
  'eventFlags',
  'backupTime',
  'master',
  'timeOfDay',
  'stringPage',
  'pagedString',
  'endedString',
] as const;

/**
 * Returns the locks, deadlines, session keys and deleted collections that still exist after all
 * clients have ended.
 * `areSessionsOver` says that even the sessions of abandoned clients must have expired.
 */
export function leftovers(keys: ReadonlySet<string>, areSessionsOver: boolean): string[] {
  const system = [...keys].filter(
    (key) => isSystemKey(key) && !isLasting(key) && !key.includes(POPPED),
  );
  const sessions = new Set<string>();
  for (const key of system) {
    const session = nameIn('session', key);
    // A write session outlasts every run.
    if (session && (!areSessionsOver || isOfWriteSession(session))) sessions.add(session);
  }
  const isLive = (owned: string): boolean => sessions.has(owned.slice(0, SESSION_ID_BYTES));
  const kept = new Set<string>();
  for (const key of system) {
    const owned = nameIn('owned', key);
    if (owned === undefined || !isLive(owned)) continue;
    const name = owned.slice(SESSION_ID_BYTES);
    kept.add(key).add(name).add(systemKey('lifetime', name));
  }
  return system.filter((key) => {
    if (kept.has(key) || sessions.has(nameIn('session', key) ?? '')) return false;
    return !isLive(nameIn('slot', key) ?? '');
  });
}

/** Whether the record may outlive all clients. `pageProblems` looks at heads and pages. */
function isLasting(key: string): boolean {
  if (isOfRedis(nameIn('lifetime', key) ?? key)) return true;
  return LASTING.some((kind) => nameIn(kind, key) !== undefined);
}
