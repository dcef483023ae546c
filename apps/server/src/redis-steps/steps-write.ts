import { DleError, MAX_VALUE_BYTES } from '@dle/common';
import { MAX_CALL_KEYS, type SessionCall } from '@dle/protocol';
import {
  abortedReply,
  errorReply,
  isReadOnly,
  MAX_RUN_BYTES,
  type Protocol,
  type Step,
} from '@dle/redis';
import { isBasic } from '@dle/redis/internal';
import type { Caller } from '../access/access.js';
import type { Permissions } from '../access/permissions.js';
import type { WriteParts } from '../coordination/coordinator.js';
import type { Keyspace } from '../coordination/keyspace.js';
import type { LongTurn } from '../coordination/long-steps.js';
import { keepBytes, type Slot, slotOf } from '../coordination/slots.js';
import { type Batch, EntryDraft, type Write } from '../state/batch.js';
import { isUnreadable, type LatestState } from '../state/latest-state.js';
import { joinReplies, readReplies } from './encoding.js';
import { type LeaderParts, RedisKeyspace } from './redis-keyspace.js';
import { watchedBy } from './watched-keys.js';

/** An entry gets no further step when it changes so many bytes or keys. */
const MAX_ENTRY_BYTES: number = 1024 * 1024;
const MAX_ENTRY_KEYS = MAX_CALL_KEYS / 2;
/** A long step may change so many keys. With their lifetimes, they nearly fill an entry. */
const MAX_LONG_KEYS = 30_000;
/** No further write joins replies of this size, because the slot would have to store them. */
const MAX_EARLIER_REPLY_BYTES: number = 1024 * 1024;
/** The replies in a slot are the value of a record. */
const MAX_KEPT_BYTES = MAX_VALUE_BYTES - 4 * 1024;

const REPLY_LOST = errorReply(
  new DleError('DLE_LIMIT', 'the command has run, but its large reply was lost with the leader'),
);

/** The commands that a Redis client has sent together. The watches of their steps are `KeyWatch`es. */
export interface StepsCall {
  readonly steps: readonly Step[];
  readonly protocol: Protocol;
  readonly caller: Caller;
  /** The slot that keeps the replies. Without one, the call must not be retried. */
  readonly call: SessionCall | undefined;
  /** Whether an earlier copy of the call may have arrived, or may still arrive. */
  readonly isRetry: boolean;
  /** The key from which the first step, a `FLUSHALL`, goes on. */
  readonly from: Uint8Array | undefined;
  readonly countSubscribers: LeaderParts['countSubscribers'];
  /** Called at the leader before each step, and with undefined after the last: see `RunningSteps`. */
  readonly running?: ((step: number | undefined) => void) | undefined;
}

export interface StepsResult {
  /** The replies of the first steps. The other steps have not run. */
  readonly replies: readonly Uint8Array[];
  /** Without a reply: the key from which `FLUSHALL` goes on in the next call. */
  readonly rest?: Uint8Array | undefined;
}

/** Called once, with a result or with an error. */
export type SettleSteps = (error: DleError | undefined, result?: StepsResult) => void;

/** Steps that have run on a keyspace. */
export interface Run extends StepsResult {
  /** Undefined if none of its changes may take effect. */
  readonly keyspace: RedisKeyspace | undefined;
  /** The number of steps up to the last one that has changed something. */
  readonly changing: number;
  /** Whether the first step has passed a limit, and may succeed as a long step. */
  readonly mayBeLong?: boolean;
}

/**
 * Runs the first of `steps`, at least one and as many as fit into one entry and one turn. A refused
 * step gets an error reply and does not concern the others. `begin` returns an unchanged keyspace.
 *
 * @throws DleError if the first step should be tried again, or at another node
 */
export function runSteps(
  call: Pick<StepsCall, 'steps' | 'protocol' | 'call' | 'from' | 'running'>,
  begin: () => RedisKeyspace,
  state?: LatestState,
): Run {
  const { steps, protocol } = call;
  const keyspace = begin();
  const { keys } = keyspace;
  const replies: Uint8Array[] = [];
  let [bytes, changing] = [0, 0];
  keyspace.clearsFrom = call.from;
  for (const step of steps) {
    const { version } = keys;
    const at = replies.length;
    if (at > 0 && isFull(keys, bytes)) break;
    if (call.call !== undefined && bytes > MAX_EARLIER_REPLY_BYTES && !isReadOnly(step)) break;
    const hasSecondAttempt = !isBasic(step);
    keys.work.beginStep(hasSecondAttempt);
    call.running?.(at);
    let reply: Uint8Array;
    try {
      const isAborted = state !== undefined && hasChanged(step, state, keys);
      reply = isAborted ? abortedReply(protocol) : keyspace.run(step, protocol);
      if (keyspace.clearsFrom !== undefined) {
        if (at > 0 || step.isTransaction) throw tooManyKeys();
        return { replies, rest: keyspace.clearsFrom, keyspace, changing };
      }
    } catch (thrown) {
      const error = DleError.from(thrown);
      const isPassing = error.retryable || isUnreadable(error);
      const mayBeLong = error.code === 'DLE_LIMIT' && hasSecondAttempt;
      const isChanged = keys.version !== version || keyspace.clearsFrom !== undefined;
      const isUndone = isPassing || mayBeLong || isChanged;
      // The step begins the next run, where it has the limits of an entry to itself.
      if (isUndone && at > 0) return runSteps({ ...call, steps: steps.slice(0, at) }, begin, state);
      if (isPassing) throw error;
      if (isUndone) return { ...refused(error), mayBeLong };
      reply = errorReply(error);
    }
    bytes += reply.length;
    replies.push(reply);
    if (keys.version !== version) changing = replies.length;
  }
  return { replies, keyspace, changing };
}

function isFull(keys: Keyspace, replyBytes: number): boolean {
  if (replyBytes >= MAX_RUN_BYTES || keys.bytes >= MAX_ENTRY_BYTES) return true;
  return keys.changed >= MAX_ENTRY_KEYS || keys.work.isTurnOver;
}

function hasChanged(step: Step, state: LatestState, keys: Keyspace): boolean {
  for (const watched of watchedBy(step)) if (watched.hasChanged(state, keys)) return true;
  return false;
}

function refused(error: DleError): Run {
  return { replies: [errorReply(error)], keyspace: undefined, changing: 0 };
}

/** Runs the first steps of a call at the leader, after the writes that wait already. */
export function writeAtLeader(call: StepsCall, parts: WriteParts, settle: SettleSteps): void {
  parts.push(new StepsWrite(call, parts, settle));
}

/**
 * Runs the first steps of a call at the leader. They become one entry, with their replies. A
 * script or a command on collections that passes a limit runs once more, alone, as a long step.
 */
class StepsWrite implements Write {
  readonly #components: WriteParts;
  readonly #settle: SettleSteps;
  #call: StepsCall;
  /** Undefined after an evaluation if the step has to run as a long one. */
  #result: StepsResult | undefined;
  #turn: LongTurn | undefined;
  /** Why the step gets no turn. Like any reply, that has to reach the slot of a retried call. */
  #refusal: DleError | undefined;

  constructor(call: StepsCall, components: WriteParts, settle: SettleSteps) {
    this.#call = call;
    this.#components = components;
    this.#settle = settle;
  }

  evaluate(batch: Batch): void {
    const { caller, call, from } = this.#call;
    const slot = call && slotOf(batch.state, call);
    // Before the caller is checked: the steps have run, even if its token was revoked meanwhile.
    if (slot?.kept !== undefined) {
      const replies = readReplies(slot.kept.outcome);
      this.#result = { replies, rest: replies.length === 0 ? from : undefined };
      return;
    }
    if (slot?.isNew === true) this.#components.sessions.checkSlotLimit();
    caller.requireWaiting();
    try {
      if (!caller.isChecked) this.#run(batch, slot, undefined);
      else caller.check(batch.state, (permissions) => this.#run(batch, slot, permissions));
    } finally {
      this.#call.running?.(undefined);
    }
  }

  settle(error: DleError | undefined): void {
    const { steps, call } = this.#call;
    this.#turn?.end();
    this.#turn = undefined;
    if (error === undefined && this.#result === undefined) {
      this.#runAsLong();
      return;
    }
    const isDiskFull = error?.code === 'DLE_DISK_FULL' && error.effect === 'none';
    // The node of a call with a slot sends it again without one.
    if (!isDiskFull || call !== undefined) this.#settle(error, this.#result);
    else if (steps.length === 1) this.#settle(undefined, refused(error));
    else {
      // A step that only deletes can still succeed.
      this.#keepFirstStep();
      this.#components.push(this);
    }
  }

  #run(batch: Batch, slot: Slot | undefined, permissions: Permissions | undefined): void {
    const { keyspaceOf, sessions, random, maxStepKeys = MAX_CALL_KEYS } = this.#components;
    const { state } = batch;
    const { dayClock } = this.#components;
    const leader = { dayClock, countSubscribers: this.#call.countSubscribers };
    const begin = (): RedisKeyspace => {
      const keys = keyspaceOf(state);
      if (batch.isDiskFull) keys.scripts.isDiskFull = true;
      if (this.#turn !== undefined) keys.work.allow(this.#turn.remainingMs());
      keys.maxKeys = this.#turn === undefined ? maxStepKeys : MAX_LONG_KEYS;
      return new RedisKeyspace(keys, permissions, random, leader);
    };
    let run = this.#refusal ? refused(this.#refusal) : runSteps(this.#call, begin, state);
    this.#result = undefined;
    if (run.mayBeLong === true && this.#turn === undefined) return;
    let draft = new EntryDraft();
    try {
      if (run.keyspace?.keepsOldFormats === false) dayClock.reserve(batch);
      run.keyspace?.keys.deleteExpired(batch);
      run.keyspace?.keys.write(batch, draft, run.keyspace.events);
    } catch (thrown) {
      const error = DleError.from(thrown);
      if (error.code !== 'DLE_LIMIT') throw error;
      if (run.replies.length > 1) {
        this.#keepFirstStep();
        this.#run(batch, slot, permissions);
        return;
      }
      [run, draft] = [refused(error), new EntryDraft()];
    }
    const { call, isRetry } = this.#call;
    // Without a change, the slot only keeps an earlier copy of the call from running later.
    if (slot !== undefined && (isRetry || !draft.isEmpty)) {
      keepBytes(sessions, draft, slot, call!, keptOf(run));
    }
    if (!draft.isEmpty) batch.add(draft);
    this.#result = { replies: run.replies, rest: run.rest };
  }

  #runAsLong(): void {
    this.#keepFirstStep();
    this.#components.longSteps.request((turn) => {
      if (!(turn instanceof DleError)) this.#turn = turn;
      else if (turn.code === 'DLE_LIMIT') this.#refusal = turn;
      else {
        this.#settle(turn);
        return;
      }
      this.#components.pushFirst(this);
    });
  }

  #keepFirstStep(): void {
    this.#call = { ...this.#call, steps: this.#call.steps.slice(0, 1) };
  }
}

/** Returns the replies that a retried call gets. Its other steps have changed nothing and run again. */
function keptOf({ replies, changing }: Run): Uint8Array {
  const kept = replies.slice(0, changing);
  let bytes = 0;
  for (const { length } of kept) bytes += length;
  if (bytes > MAX_KEPT_BYTES) kept[changing - 1] = REPLY_LOST;
  return joinReplies(kept);
}

function tooManyKeys(): DleError {
  const message = `a transaction can delete at most ${MAX_CALL_KEYS} short keys: send FLUSHALL alone`;
  return new DleError('DLE_LIMIT', message);
}
