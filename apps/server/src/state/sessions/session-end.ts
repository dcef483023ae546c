import { equalBytes } from '@dle/common';
import { MAX_CALL_KEYS } from '@dle/protocol/internal';
import type { RequestKeys } from '../keyspace/request-keys.js';
import type { Batch, EntryDraft } from '../records/batch.js';
import { decodeLifetime, keyIndexOf, kindOfLifetime } from '../records/lifetime-records.js';
import {
  decodeLock,
  lifetimeKey,
  lockNameIn,
  ownedBy,
  ownershipIn,
  pagedKey,
  sessionKey,
  slotsOf,
} from '../records/system-keys.js';
import { endString } from '../redis-values/strings.js';
import type { Locks } from './locks.js';
import type { Sessions } from './sessions.js';

/**
 * Announces the records that `endSession` will read, so that a rehearsal can load the cold ones.
 */
export function expectSessionEnd(keys: RequestKeys, session: Uint8Array): void {
  keys.expect(sessionKey(session), true);
  for (const owned of keys.list([ownedBy(session)], MAX_CALL_KEYS)) {
    keys.expect(owned, false);
    keys.expect(ownershipIn(owned).owned, true);
  }
  for (const slot of keys.list([slotsOf(session)], MAX_CALL_KEYS)) keys.expect(slot, false);
}

/** Adds to `draft` the deletes that end a session: its keys, its locks and its slots. */
export function endSession(
  { sessions, locks }: { readonly sessions: Sessions; readonly locks: Locks },
  batch: Batch,
  draft: EntryDraft,
  session: Uint8Array,
): void {
  const { state } = batch;
  for (const owned of state.keysIn(ownedBy(session), Number.POSITIVE_INFINITY)) {
    draft.delete(owned);
    const key = ownershipIn(owned).owned;
    const lockName = lockNameIn(key);
    const found = state.read(key);
    if (lockName !== undefined) {
      if (found === undefined || !equalBytes(decodeLock(found.value).session, session)) continue;
      draft.delete(key);
      locks.grantNext(draft, lockName);
      continue;
    }
    const lifetime = state.read(lifetimeKey(key));
    const owner = lifetime && decodeLifetime(lifetime.value);
    const isOwned = owner !== undefined && 'session' in owner && equalBytes(owner.session, session);
    if (!isOwned) continue;
    if (kindOfLifetime(lifetime!.value) === 'string') draft.delete(pagedKey(key));
    endString(batch, draft, key, lifetime!);
    draft.delete(lifetimeKey(key));
    // A value that was put later without the session stays.
    if (found !== undefined && found.index === keyIndexOf(lifetime!)) draft.delete(key);
  }
  for (const slot of state.keysIn(slotsOf(session), Number.POSITIVE_INFINITY)) draft.delete(slot);
  draft.delete(sessionKey(session));
  draft.whenAccepted(() => sessions.ended(session));
}
