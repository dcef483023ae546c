import { DleError, isDleError } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { Answer } from '@dle/net';
import {
  type DelRequest,
  delResult,
  type PutRequest,
  type Puts,
  putResult,
  type SessionCall,
} from '@dle/protocol';
import type { Caller } from '../access/access.js';
import type { RehearseOnKeys } from '../keyspace/rehearsal.js';
import type { RequestKeys, RequestKeysOf } from '../keyspace/request-keys.js';
import { type Batch, EntryDraft, type Settle, type Write } from '../records/batch.js';
import type { LatestState } from '../records/latest-state.js';
import { lifetimeRecord } from '../records/lifetime-records.js';
import { NOOP_KEY, slotKey } from '../records/system-keys.js';
import { NO_PROGRESS, progressIn, resultAfter, slotRecords } from '../sessions/put-progress.js';
import type { Sessions } from '../sessions/sessions.js';
import { expectSlot, recordOf, type Slot, sessionEnded, slotOf } from '../sessions/slots.js';
import { isFirstAttempt, resumeWriteSession } from '../sessions/write-sessions.js';
import { laneOf } from './client-writes.js';

/** What the slot of a delete stores: the place in this list of whether the key existed. */
const EXISTED = [false, true, undefined] as const;

interface PlainWriteParts {
  readonly requestKeysOf: RequestKeysOf;
  readonly rehearse: RehearseOnKeys;
  readonly sessions: Sessions;
}

/** A write without conditions. If it has the call of a write session, it takes effect once. */
abstract class PlainWrite<Request extends PutRequest | DelRequest> implements Write {
  readonly lane: Write['lane'];
  protected readonly request: Request;
  protected readonly caller: Caller;
  protected readonly parts: PlainWriteParts;
  readonly #settle: Settle;
  #outcome: Answer | DleError | undefined;

  constructor(request: Request, caller: Caller, parts: PlainWriteParts, settle: Settle) {
    this.lane = laneOf(caller);
    this.request = request;
    this.caller = caller;
    this.parts = parts;
    this.#settle = settle;
  }

  evaluate(batch: Batch): void {
    const { call } = this.request;
    this.caller.requireWaiting();
    const slot = call && this.#slotOf(batch, call);
    // The end of the session is reported only when it is committed: the client then sends this
    // write and all later ones again, so none of them may still take effect.
    this.#outcome = call && !slot ? sessionEnded() : this.write(batch, slot);
  }

  rehearse(round: number): void {
    const { call } = this.request;
    this.parts.rehearse(round, (keys) => {
      if (call !== undefined) expectSlot(keys, call);
      this.expect(keys);
    });
  }

  settle(error: DleError | undefined): void {
    const outcome = error ?? this.#outcome;
    if (error !== undefined) this.caller.orderGuard?.failed(error);
    if (outcome instanceof DleError) this.#settle(outcome, undefined);
    else this.#settle(undefined, outcome);
  }

  /**
   * Adds the entries that no earlier attempt has written. The caller is checked only if there are
   * some: a call that has taken effect gets its answer even if its token was revoked meanwhile.
   */
  protected abstract write(batch: Batch, slot: Slot | undefined): Answer | DleError;

  protected abstract expect(keys: RequestKeys): void;

  /** Returns undefined if the session has ended. One with a damaged record is as good as ended. */
  #slotOf(batch: Batch, call: SessionCall): Slot | undefined {
    const { state } = batch;
    try {
      if (!isFirstAttempt(call, this.request.repeated === true, this.caller))
        return slotOf(state, call);
      const slot = { key: slotKey(call.session, call.slot), isNew: false, kept: undefined };
      if (state.looksAhead) state.requireOldRecords([slot]);
      resumeWriteSession(this.parts.sessions, batch, call, this.caller);
      return slot;
    } catch (thrown) {
      if (!isDleError(thrown, 'DLE_SESSION_ENDED', 'DLE_CORRUPT', 'DLE_FORMAT')) throw thrown;
      return undefined;
    }
  }
}

/** The plain puts of one request. Each becomes an entry. */
export class PutsWrite extends PlainWrite<PutRequest> {
  protected write(batch: Batch, slot: Slot | undefined): Answer {
    const { state } = batch;
    const { puts: all, call } = this.request;
    const progress = slot === undefined ? NO_PROGRESS : progressIn(state, slot, all.count);
    if (progress.written === all.count) return putResult(progress.result!);
    const puts = all.from(progress.written);
    this.caller.authorize(state, this.request);
    if (state.looksAhead) state.requireOldRecords(puts);
    const { requestKeysOf } = this.parts;
    const drafts = endsLifetime(state, puts) ? draftsOf(puts, batch, requestKeysOf) : undefined;
    if (drafts && state.looksAhead) state.requireOldRecords(drafts.flatMap(({ open }) => open));
    const answer = putResult(resultAfter(progress, batch.index));
    const records = slot && slotRecords(slot, call!, answer.raw[0]!, puts.count);
    if (drafts === undefined) batch.addPuts(puts, records);
    else {
      if (records?.begun !== undefined) drafts[0]!.putBeside(records.key, records.begun);
      if (records !== undefined) drafts.at(-1)!.putBeside(records.key, records.done);
      for (const draft of drafts) batch.add(draft);
    }
    return answer;
  }

  protected expect(keys: RequestKeys): void {
    for (const { key } of this.request.puts) {
      keys.expect(key, false);
      keys.isExpired(key);
    }
  }
}

/** Whether one of the keys has a lifetime. */
function endsLifetime(state: LatestState, puts: Puts): boolean {
  if (!state.mayHaveLifetimes) return false;
  try {
    for (let place = 0; place < puts.count; place++) {
      const start = puts.payloadAt(place);
      const key = puts.bytes.subarray(start, start + puts.keyLengthAt(place));
      if (lifetimeRecord(state, key) !== undefined) return true;
    }
  } catch (thrown) {
    ignoreDamage(thrown);
  }
  return false;
}

/** Returns an entry for each put, or undefined if a record that they replace is damaged. */
function draftsOf(
  puts: Puts,
  batch: Batch,
  requestKeysOf: RequestKeysOf,
): EntryDraft[] | undefined {
  try {
    const all = requestKeysOf(batch.state);
    for (const { key } of puts) all.isExpired(key);
    all.deleteExpired(batch);
    const seen = new Set<string>();
    return Array.from(puts, ({ key, value }, place) => {
      const draft = new EntryDraft();
      const checksum = puts.checksumAt(place);
      // A repeated key needs only the put, because its first put has ended the lifetime.
      if (seen.has(latin1(key))) draft.put(key, value, checksum);
      else {
        seen.add(latin1(key));
        const keys = requestKeysOf(batch.state);
        keys.put(key, value, undefined, checksum);
        keys.write(batch, draft);
      }
      return draft;
    });
  } catch (thrown) {
    return ignoreDamage(thrown);
  }
}

/**
 * Ignores an error about a damaged record, so that a put or delete can replace that record. The
 * key's lifetime then stays in the store, but has no effect without the value it was written with.
 */
function ignoreDamage(thrown: unknown): undefined {
  if (!isDleError(thrown, 'DLE_CORRUPT', 'DLE_FORMAT')) throw thrown;
  return undefined;
}

/** A plain delete. It creates an entry even without such a key, to get a revision. */
export class DeleteWrite extends PlainWrite<DelRequest> {
  protected write(batch: Batch, slot: Slot | undefined): Answer | DleError {
    if (slot?.kept !== undefined) {
      return deleted(slot.kept.revision, EXISTED[slot.kept.outcome[0]!]);
    }
    const { key, call } = this.request;
    this.caller.authorize(batch.state, this.request);
    let draft = new EntryDraft();
    let existed: boolean | undefined;
    try {
      const keys = this.parts.requestKeysOf(batch.state);
      existed = keys.delete(key);
      keys.deleteExpired(batch);
      keys.write(batch, draft);
      if (draft.isEmpty) draft.delete(NOOP_KEY);
      draft.requireOldRecords(batch.state);
    } catch (thrown) {
      ignoreDamage(thrown);
      draft = new EntryDraft();
      draft.delete(key);
      existed = undefined;
    }
    if (slot !== undefined) {
      draft.putFreeing(slot.key, recordOf(call!, Uint8Array.of(EXISTED.indexOf(existed))));
    }
    const index = batch.add(draft);
    return existed === undefined && !call ? existedUnknown() : deleted(index, existed);
  }

  protected expect(keys: RequestKeys): void {
    keys.expect(this.request.key, true);
  }
}

function deleted(index: number, existed: boolean | undefined): Answer {
  return delResult(
    existed === undefined ? { index, existed: false, isUnsure: true } : { index, existed },
  );
}

function existedUnknown(): DleError {
  const message =
    'the key is deleted, but it is unknown whether it existed: its record may be damaged and is ' +
    'being repaired';
  return new DleError('DLE_OUTCOME_UNKNOWN', message, { effect: 'unknown' });
}
