import { concatBytes } from '@dle/common';
import type { SessionCall } from '@dle/protocol';
import { isWriteSession, WRITE_SESSION_TTL_MS } from '@dle/protocol/internal';
import type { Caller } from '../access/access.js';
import { type Batch, EntryDraft } from '../records/batch.js';
import type { LatestState } from '../records/latest-state.js';
import { encodeNumber, sessionKey } from '../records/system-keys.js';
import type { Sessions } from './sessions.js';

/**
 * Adds the record of a write session to `draft`. Neither a limit nor a full disk refuses it,
 * because every write needs it. `since`: the session knows no call with a lower sequence.
 */
export function openWriteSession(
  sessions: Sessions,
  draft: EntryDraft,
  id: Uint8Array,
  since: number,
): void {
  const value = concatBytes([encodeNumber(WRITE_SESSION_TTL_MS), encodeNumber(since)]);
  draft.putFreeing(sessionKey(id), value);
  draft.whenAccepted(() => sessions.openedForWrites(id));
}

/**
 * Whether a call of a write session cannot have taken effect yet. The order mark of a first attempt
 * refuses it if its retry has come first.
 */
export function isFirstAttempt(call: SessionCall, isRetry: boolean, caller: Caller): boolean {
  return !isRetry && caller.orderGuard !== undefined && isWriteSession(call.session);
}

/**
 * Opens the write session of a first attempt again if it has ended, in an entry of its own. So its
 * end fails no write that is not being retried.
 *
 * @throws DleError `DLE_UNAUTHENTICATED`, `DLE_CORRUPT`
 */
export function resumeWriteSession(
  sessions: Sessions,
  batch: Batch,
  { session, sequence }: SessionCall,
  caller: Caller,
): void {
  if (exists(sessions, batch.state, session)) return;
  caller.check(batch.state, () => {});
  const draft = new EntryDraft();
  openWriteSession(sessions, draft, session, sequence);
  batch.add(draft);
}

/** Reads no record of a session that this leader knows. */
function exists(sessions: Sessions, state: LatestState, id: Uint8Array): boolean {
  const key = sessionKey(id);
  return sessions.isOpen(id) ? !state.isDeleted(key) : state.has(key);
}
