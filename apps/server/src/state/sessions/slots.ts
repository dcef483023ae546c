import { concatBytes, DleError } from '@dle/common';
import { pooledBytes } from '@dle/common/internal';
import { type EncodedOutcome, encodeOutcome, type Outcome, type SessionCall } from '@dle/protocol';
import { isWriteSession, lacksResults, writeNumber, writeUint32 } from '@dle/protocol/internal';
import { thresholds } from '../../base/shared/thresholds.js';
import type { RequestKeys } from '../keyspace/request-keys.js';
import type { EntryDraft } from '../records/batch.js';
import type { LatestState } from '../records/latest-state.js';
import { decodeNumber, sessionKey, slotKey } from '../records/system-keys.js';
import type { Sessions } from './sessions.js';

const HEADER_BYTES = 12;
/** An overflow (a reply too large for its slot) is stored in records of this size, at most 256. */
const OVERFLOW_PART_BYTES = 4 * 1024 * 1024;

/** The slot of a call. `kept` is the stored outcome if the call has already been executed. */
export interface Slot {
  readonly key: Uint8Array;
  /** Whether no call has used the slot before. */
  readonly isNew: boolean;
  readonly kept: EncodedOutcome | undefined;
}

/**
 * @throws DleError `DLE_SESSION_ENDED`, `DLE_INVALID_ARGUMENT` if a later call, or a call of
 *   another process, has used the slot
 */
export function slotOf(state: LatestState, call: SessionCall): Slot {
  const session = state.read(sessionKey(call.session))?.value;
  // A write session that has been opened again has lost the outcomes of its earlier calls.
  if (session === undefined || (session.length > 8 && call.sequence < decodeNumber(session, 8))) {
    throw sessionEnded();
  }
  const key = slotKey(call.session, call.slot);
  const found = state.read(key);
  if (found === undefined) return { key, isNew: true, kept: undefined };
  const { value, index } = found;
  const sequence = decodeNumber(value);
  if (sequence < call.sequence) return { key, isNew: false, kept: undefined };
  const random = new DataView(value.buffer, value.byteOffset).getUint32(8, true);
  if (sequence !== call.sequence || random !== call.random) {
    // Order marks keep out late copies, so this is a clone of the client. It opens a new session.
    if (isWriteSession(call.session)) throw sessionEnded();
    throw sequence > call.sequence ? slotReused() : sessionShared();
  }
  return { key, isNew: false, kept: { revision: index, outcome: value.subarray(HEADER_BYTES) } };
}

/**
 * Returns the slot of a call whose session is alive, if the slot still lacks the call's replies.
 * Returns undefined if a later call has used the slot, or if it already holds `bytes` of this call:
 * the calls of several connections can follow one merged call.
 */
export function slotLacking(
  state: LatestState,
  call: SessionCall,
  bytes: number,
): Slot | undefined {
  const key = slotKey(call.session, call.slot);
  const found = state.read(key);
  if (found === undefined) return { key, isNew: true, kept: undefined };
  const sequence = decodeNumber(found.value);
  const isKept = sequence === call.sequence && found.value.length >= HEADER_BYTES + bytes;
  return isKept || sequence > call.sequence ? undefined : { key, isNew: false, kept: undefined };
}

/** In a rehearsal: expects what `slotOf` reads. */
export function expectSlot(keys: RequestKeys, { session, slot }: SessionCall): void {
  keys.expect(sessionKey(session), true);
  keys.expect(slotKey(session, slot), true);
}

/**
 * Stores the outcome of `call` in its slot, and returns it encoded. A retry then gets the same
 * answer. A full disk keeps no long results, which would use up the space that deletes need.
 */
export function keepOutcome(
  sessions: Sessions,
  draft: EntryDraft,
  slot: Slot,
  call: SessionCall,
  outcome: Outcome,
  isDiskFull: boolean = false,
): Uint8Array {
  const whole = encodeOutcome(outcome);
  const fits = whole.length <= thresholds.keptOutcomeBytes || outcome.results === undefined;
  if (!fits && !isDiskFull) keepOverflow(draft, call, whole);
  keepBytes(sessions, draft, slot, call, fits ? whole : encodeOutcome({ failed: outcome.failed }));
  return whole;
}

/** Returns what `keepOutcome` has stored. `kept`: the content of the slot. */
export function keptOutcome(
  state: LatestState,
  call: SessionCall,
  kept: EncodedOutcome,
): EncodedOutcome {
  const whole = lacksResults(kept.outcome) ? overflowOf(state, call) : undefined;
  return whole === undefined ? kept : { revision: kept.revision, outcome: whole };
}

/**
 * Like `keepOutcome`, for an outcome that is already encoded. It must be the entry's last record.
 */
export function keepBytes(
  sessions: Sessions,
  draft: EntryDraft,
  { key, isNew }: Slot,
  call: SessionCall,
  kept: Uint8Array,
): void {
  if (isNew) draft.whenAccepted(() => sessions.slotAdded(call.session));
  draft.putBeside(key, recordOf(call, kept));
}

/** Stores a reply that is too large for the slot of `call`. Its records end with the session. */
export function keepOverflow(draft: EntryDraft, call: SessionCall, bytes: Uint8Array): void {
  for (let part = 0; part * OVERFLOW_PART_BYTES < bytes.length; part++) {
    const start = part * OVERFLOW_PART_BYTES;
    const value = recordOf(call, bytes.subarray(start, start + OVERFLOW_PART_BYTES));
    draft.putBeside(overflowKey(call, part), value);
  }
}

/** Returns what `keepOverflow` has stored for `call`. Leftovers of an earlier call are ignored. */
export function overflowOf(state: LatestState, call: SessionCall): Uint8Array | undefined {
  const parts: Uint8Array[] = [];
  for (;;) {
    const value = state.read(overflowKey(call, parts.length))?.value;
    if (value === undefined || decodeNumber(value) !== call.sequence) break;
    parts.push(value.subarray(HEADER_BYTES));
  }
  return parts.length > 0 ? concatBytes(parts) : undefined;
}

function overflowKey({ session, slot }: SessionCall, part: number): Uint8Array {
  return concatBytes([slotKey(session, slot), Uint8Array.of(part)]);
}

/** Returns the value of the record that stores `kept` for `call`. */
export function recordOf(call: SessionCall, kept: Uint8Array): Uint8Array {
  const value = pooledBytes(HEADER_BYTES + kept.length);
  writeNumber(value, 0, call.sequence);
  writeUint32(value, 8, call.random);
  value.set(kept, HEADER_BYTES);
  return value;
}

export function sessionEnded(): DleError {
  const message = 'the session has ended: it expired or was closed';
  return new DleError('DLE_SESSION_ENDED', message);
}

export function slotReused(): DleError {
  const message = 'a later call of the session already uses the slot of this call';
  return new DleError('DLE_INVALID_ARGUMENT', message);
}

function sessionShared(): DleError {
  const message = 'two processes use the same session: each process needs its own client';
  return new DleError('DLE_INVALID_ARGUMENT', message);
}
