import { DleError, equalBytes, MAX_VALUE_BYTES } from '@dle/common';
import type { MemoryScale } from '@dle/common/internal';
import { rawLength } from '@dle/net/internal';
import type { EarlierCall, SessionCall } from '@dle/protocol';
import {
  abortedReply,
  errorReply,
  MAX_RUN_BYTES,
  type Protocol,
  type ReplyRest,
  type Step,
} from '@dle/redis';
import {
  checkReplyFits,
  drops,
  hasBlocked,
  hasScript,
  isFlush,
  isReadOnly,
  readInSlices,
  STALE_MS,
} from '@dle/redis/internal';
import { NOT_IN_MEMORY } from '@dle/storage/internal';
import { unavailable } from '../../base/shared/errors.js';
import { thresholds } from '../../base/shared/thresholds.js';
import type { Caller } from '../../state/access/access.js';
import type { Permissions } from '../../state/access/permissions.js';
import type { RequestKeys } from '../../state/keyspace/request-keys.js';
import { type Batch, EntryDraft, type Write } from '../../state/records/batch.js';
import { LargeDraft } from '../../state/records/large-draft.js';
import type { LatestState } from '../../state/records/latest-state.js';
import { FLUSH_KEY } from '../../state/records/system-keys.js';
import {
  keepBytes,
  keepOverflow,
  overflowOf,
  type Slot,
  slotLacking,
  slotOf,
} from '../../state/sessions/slots.js';
import type { WriteParts } from '../../state/writes/coordinator.js';
import type { ChainLink } from './call-chains.js';
import { joinReplies, readReplies } from './encoding.js';
import { deleteReceipt, isSettled, writeReceipts } from './receipts.js';
import { type LeaderParts, RedisKeyspace } from './redis-keyspace.js';
import { COLD_GROUP } from './refusals.js';
import { StepsRehearsal } from './rehearse-steps.js';
import { watchedBy } from './watched-keys.js';

/** The replies that a slot stores must fit into the value of one record. */
const MAX_KEPT_BYTES = MAX_VALUE_BYTES - 4 * 1024;

const REPLY_LOST = errorReply(
  new DleError('DLE_LIMIT', 'the command has run, but its large reply was lost with the leader'),
);

const GIVEN_UP = unavailable('a client has left while its write waited for the disk; try again');

const LARGE_READ = new DleError('DLE_INTERNAL', 'the step has to be read in slices');

/**
 * The commands that a Redis client has sent together. The watches of their steps are `KeyWatch`es.
 */
export interface StepsCall {
  readonly steps: readonly Step[];
  readonly protocol: Protocol;
  readonly caller: Caller;
  /** The slot that keeps the replies. Without one, the call must not be retried. */
  readonly slot: SessionCall | undefined;
  /** Whether an earlier copy of the call may have arrived, or may still arrive. */
  readonly isRetry: boolean;
  /** The key from which the first step, a `FLUSHALL`, goes on. */
  readonly from: Uint8Array | undefined;
  /** Whether a large read has to run here and at once, because its own node cannot slice it. */
  readonly readsWhole?: boolean | undefined;
  /** The memory scale of the member that has forwarded the call. Each reply must fit its limit. */
  readonly memberScale?: MemoryScale | undefined;
  /**
   * Whether group commit has merged the steps of several clients. The call is then refused instead
   * of waiting for the disk.
   */
  readonly isGroup?: boolean | undefined;
  /** The previous call of the connection, if it has no answer yet. See `CallChains`. */
  readonly after?: EarlierCall | undefined;
  /**
   * The link of this call, which the leader sets for each attempt. Undefined if none can follow.
   */
  link?: ChainLink | undefined;
  /** The ids of receipts to delete. If this is undefined, no pop of the call gets a receipt. */
  readonly delivered?: readonly string[] | undefined;
  readonly countSubscribers: LeaderParts['countSubscribers'];
  /** Whether a client whose write is among the steps has left. Only its own node knows that. */
  readonly isGone?: (() => boolean | Promise<boolean>) | undefined;
  /** Throws if the member that has forwarded the call cannot take replies of this size now. */
  readonly checkRoom?: ((replyBytes: number) => void) | undefined;
  /** Called at the leader when the steps have run, before their entry is committed. */
  readonly evaluated?: (() => void) | undefined;
}

export interface StepsResult {
  /** The replies of the first steps. The other steps have not run. */
  readonly replies: readonly Uint8Array[];
  /** Set instead of a reply if `FLUSHALL` is unfinished: the key at which the next call resumes. */
  readonly rest?: Uint8Array | undefined;
  /**
   * Set instead of a reply if the first step is a large read, which the client's node must slice.
   */
  readonly isLargeRead?: boolean | undefined;
  /** Whether the steps have only read the applied state of this node. */
  readonly isLocal?: boolean | undefined;
  /** The remaining slices of the reply of a large read. */
  readonly slices?: ReplyRest | undefined;
}

/** Called once, with a result or with an error. */
export type SettleSteps = (error: DleError | undefined, result?: StepsResult) => void;

/** The result of running steps on a keyspace. */
export interface EvaluatedSteps extends StepsResult {
  /** The keyspace with the changes of the steps. Undefined if none of them may take effect. */
  readonly keyspace: RedisKeyspace | undefined;
  /** The number of steps up to the last one that has changed something. */
  readonly changing: number;
}

/**
 * Runs the first steps of a call: at least one, and as many as fit into one entry and one
 * event-loop turn. A refused step gets an error reply and does not affect the others. `begin`
 * returns a fresh keyspace. In the mode `fitted`, these steps have just fitted into one turn, so
 * all of them run again. In the mode `waits`, a cold record of any step ends the whole attempt.
 *
 * @throws DleError if the first step is dropped, or should be retried here or at another node
 */
export function runSteps(
  call: Pick<StepsCall, 'steps' | 'protocol' | 'slot' | 'from' | 'readsWhole' | 'memberScale'>,
  begin: () => RedisKeyspace,
  state?: LatestState,
  mode?: 'fitted' | 'waits',
): EvaluatedSteps {
  const { steps, protocol } = call;
  const keyspace = begin();
  const { keys } = keyspace;
  const replies: Uint8Array[] = [];
  let bytes = 0;
  let changing = 0;
  keyspace.clearsFrom = call.from;
  // A function literal that is assigned to a property would keep the whole call in the old heap.
  const whenLong = (): void => {
    if (!call.readsWhole && readInSlices(steps[replies.length]!, keyspace, protocol))
      throw LARGE_READ;
  };
  keys.work.whenLong = whenLong;
  let beganAt = keys.work.now();
  for (const step of steps) {
    const { version } = keys;
    const at = replies.length;
    if (at > 0 && mode !== 'fitted' && isFull(keys, bytes)) break;
    if (call.slot !== undefined && bytes > thresholds.earlierReplyBytes && !isReadOnly(step)) break;
    keys.beginStep();
    // A script may block for longer than its work suggests: the first one loads Lua, unoptimized.
    if (hasScript(step)) keys.work.renew();
    let reply: Uint8Array;
    try {
      const isAborted =
        state !== undefined && (hasChanged(step, state, keys) || isSettled(step, state));
      reply = isAborted ? abortedReply(protocol) : keyspace.run(step, protocol);
      if (reply.length > MAX_RUN_BYTES && call.memberScale !== undefined) {
        checkReplyFits(reply.length, call.memberScale);
      }
      if (keyspace.clearsFrom !== undefined) {
        // An unfinished flush continues by running the step again, so the step must do nothing
        // else.
        if (at > 0 || !isLoneFlush(step)) throw tooManyToClear();
        keys.work.whenLong = undefined;
        return { replies, rest: keyspace.clearsFrom, keyspace, changing };
      }
    } catch (thrown) {
      if (thrown === NOT_IN_MEMORY && mode === 'waits') throw thrown;
      if (thrown === LARGE_READ && at > 0) break;
      if (thrown === LARGE_READ)
        return { replies, isLargeRead: true, keyspace: undefined, changing };
      const error = DleError.from(thrown);
      const endsCall = error.retryable || drops(error);
      const isChanged = keys.version !== version || keyspace.clearsFrom !== undefined;
      if ((endsCall || isChanged) && at > 0) {
        // The changes of the failed step cannot be separated from those of the earlier steps, so
        // these run again on a fresh keyspace. They have taken little time.
        const before = runSteps({ ...call, steps: steps.slice(0, at) }, begin, state, 'fitted');
        const isFinal = !endsCall && keyspace.clearsFrom === undefined;
        if (!isFinal || before.replies.length < at) return before;
        return { ...before, replies: [...before.replies, errorReply(error)] };
      }
      if (endsCall) throw error;
      if (isChanged) return refused(error);
      reply = errorReply(error);
    } finally {
      const now = keys.work.now();
      step.runMs = now - beganAt;
      beganAt = now;
    }
    bytes += reply.length;
    replies.push(reply);
    if (keys.version !== version) changing = replies.length;
    if (step.mayBlock && hasBlocked(steps, replies)) break;
  }
  keys.work.whenLong = undefined;
  return { replies, keyspace, changing };
}

function isLoneFlush({ isTransaction, commands }: Step): boolean {
  return !isTransaction && isFlush(commands[0]![0]!);
}

function isFull(keys: RequestKeys, replyBytes: number): boolean {
  if (replyBytes >= MAX_RUN_BYTES || keys.bytes >= thresholds.entryBytes) return true;
  return keys.changed >= thresholds.entryKeys || keys.work.isTurnOver;
}

function hasChanged(step: Step, state: LatestState, keys: RequestKeys): boolean {
  for (const watched of watchedBy(step)) if (watched.hasChanged(state, keys)) return true;
  return false;
}

function refused(error: DleError): EvaluatedSteps {
  return { replies: [errorReply(error)], keyspace: undefined, changing: 0 };
}

/** Queues a call at the leader, behind the writes that are already waiting. */
export function writeAtLeader(call: StepsCall, parts: WriteParts, settle: SettleSteps): void {
  parts.push(new StepsWrite(call, parts, settle));
}

/** Runs the first steps of a call at the leader. They take effect together with their slot. */
class StepsWrite implements Write {
  isRead = false;
  replyBytes = 0;
  readonly lane: object | undefined;
  readonly #components: WriteParts;
  readonly #settle: SettleSteps;
  readonly #link: ChainLink | undefined;
  #call: StepsCall;
  #result: StepsResult | undefined;
  #rehearsal: StepsRehearsal | undefined;
  #hasWaited = false;
  #parkedAt: number | undefined;
  #isGivenUp = false;
  #hasCleared = false;
  #clearsLittle = false;
  /** The number of elements that the steps put back from receipts. */
  #returned = 0;

  constructor(call: StepsCall, components: WriteParts, settle: SettleSteps) {
    this.#link = call.link;
    this.lane = call.link?.lane;
    this.#call = call;
    this.#components = components;
    this.#settle = settle;
  }

  evaluate(batch: Batch): void {
    try {
      this.#evaluate(batch);
    } catch (thrown) {
      // A merged call is refused at a cold record. Its node then sends each client's steps alone.
      const isRefused = thrown !== NOT_IN_MEMORY || (this.#call.isGroup && !this.#call.isRetry);
      this.#hasWaited = !isRefused;
      if (!isRefused) throw thrown;
      this.#call.evaluated?.();
      throw thrown === NOT_IN_MEMORY ? COLD_GROUP : thrown;
    }
    this.#call.evaluated?.();
    this.replyBytes = rawLength(this.#result!.replies);
    const done = this.#result!.replies.length;
    if (done < this.#call.steps.length)
      this.#components.disk.lookAhead(() => this.rehearse(0, done));
  }

  rehearse(round: number, firstStep = 0): void {
    const steps = this.#call.steps.slice(firstStep);
    const { clock, dayClock, rehearse } = this.#components;
    this.#parkedAt ??= clock.now();
    this.#rehearsal ??= new StepsRehearsal(this.#components);
    const leader = { dayClock, countSubscribers: this.#call.countSubscribers };
    rehearse(round, (keys) => {
      for (const step of steps) {
        for (const watched of watchedBy(step)) keys.expect(watched.key, true);
      }
      this.#rehearsal!.run(keys, { steps, protocol: this.#call.protocol }, leader);
    });
  }

  /**
   * Other writes have overtaken this one, and its client may have sent one after a timeout.
   * After a short wait, the write runs in any case: `nc` ends its side, and waits for the reply.
   */
  async loaded(): Promise<void> {
    if (this.#components.clock.now() - this.#parkedAt! <= STALE_MS) return;
    this.#isGivenUp = (await this.#call.isGone?.()) === true;
  }

  #evaluate(batch: Batch): void {
    const { caller, slot: call, from, after } = this.#call;
    this.#link?.begin(after, batch.term);
    const slot = call && slotOf(batch.state, call);
    // Stored replies are returned before the caller is checked: the steps have run, even if the
    // token was revoked since.
    if (slot?.kept !== undefined) {
      const replies = readReplies(slot.kept.outcome);
      if (replies.length > 0 && equalBytes(replies.at(-1)!, REPLY_LOST)) {
        replies[replies.length - 1] = overflowOf(batch.state, call!) ?? REPLY_LOST;
      }
      this.#result = { replies, rest: replies.length === 0 ? from : undefined };
      return;
    }
    if (slot?.isNew === true) this.#components.sessions.checkSlotLimit(call!.session);
    caller.requireWaiting();
    if (this.#isGivenUp) throw GIVEN_UP;
    if (!caller.isChecked) this.#run(batch, slot, undefined);
    else caller.check(batch.state, (permissions) => this.#run(batch, slot, permissions));
  }

  settle(error: DleError | undefined): void {
    const { steps, slot } = this.#call;
    if (error !== undefined) this.#link?.break();
    else this.#components.metrics.returnedElements += this.#returned;
    const isDiskFull = error?.code === 'DLE_DISK_FULL' && error.effect === 'none';
    // On a full disk, a call with a slot fails, and its node sends it again without a slot.
    if (!isDiskFull || slot !== undefined || steps.length === 0) this.#settle(error, this.#result);
    else if (steps.length === 1 && (this.#clearsLittle || !this.#hasCleared)) {
      this.#settle(undefined, refused(error));
    } else {
      // The first step is retried alone: a delete can still succeed, and so can a part of a flush.
      this.#clearsLittle = steps.length === 1;
      this.#keepFirstStep();
      this.#components.push(this);
    }
  }

  #run(batch: Batch, slot: Slot | undefined, permissions: Permissions | undefined): void {
    const { requestKeysOf, sessions } = this.#components;
    const { state } = batch;
    const { dayClock } = this.#components;
    const leader = { dayClock, countSubscribers: this.#call.countSubscribers };
    const begin = (): RedisKeyspace => {
      const keys = requestKeysOf(state);
      if (batch.isDiskFull) keys.scripts.isDiskFull = true;
      keys.weighs = batch.isDiskFull;
      const components = this.#rehearsal?.components() ?? this.#components;
      const keyspace = new RedisKeyspace(keys, permissions, components, leader);
      keyspace.clearsLittle = this.#clearsLittle || batch.isDiskFull;
      return keyspace;
    };
    // A call that ends early breaks its chain, and all later calls have to be sent again. So the
    // whole call waits for the disk, but only once.
    const waits = this.lane !== undefined && !this.#hasWaited;
    let run = runSteps(this.#call, begin, state, waits ? 'waits' : undefined);
    this.#call.checkRoom?.(rawLength(run.replies));
    const { keys, events, hasCleared = false } = run.keyspace ?? {};
    this.#hasCleared = hasCleared;
    let draft = keys?.draftOfSteps(batch) ?? new EntryDraft();
    try {
      if (keys !== undefined) dayClock.reserve(batch);
      keys?.deleteExpired(batch);
      if (hasCleared) draft.delete(FLUSH_KEY);
      keys?.write(batch, draft, events);
      const { steps, delivered } = this.#call;
      if (delivered)
        this.#returned = writeReceipts(draft, state, steps, run.replies, run.keyspace?.undos);
      if (steps.length === 1 && steps[0]!.usesReserve) draft.weigh(state, Infinity);
      draft.requireOldRecords(state);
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
    const { slot: call, isRetry, delivered } = this.#call;
    // A key that was put and deleted again has no record, but `WATCH` needs an entry to see it.
    const hasChanges = !draft.isEmpty || (run.keyspace?.keys.changed ?? 0) > 0;
    // The slot is written after a change, and for a retry, so that a delayed earlier copy of the
    // call cannot run later.
    const isKept = slot !== undefined && (isRetry || hasChanges);
    if (delivered) for (const id of delivered) deleteReceipt(draft, state, id);
    if (isKept) {
      if (this.#call.after !== undefined) this.#keepEarlierCalls(draft, state);
      const kept = keptOf(run);
      const last = kept.length - 1;
      // A reply too large for the slot is stored separately: what a pop or `GETDEL` returns is
      // nowhere else.
      if (kept[last] === REPLY_LOST && draft instanceof LargeDraft && !batch.isDiskFull) {
        keepOverflow(draft, call!, run.replies[last]!);
      }
      keepBytes(sessions, draft, slot, call!, joinReplies(kept));
    }
    if (!draft.isEmpty) batch.add(draft);
    this.isRead = run.keyspace?.hasRunWrite === false;
    // Blocked clients at this node are woken now, so that their pops join the same batch.
    const announce = this.#components.observed.announcerOf(draft.open);
    if (announce !== undefined) batch.evaluateNext({ evaluate: announce, settle: () => {} });
    if (!hasBlocked(this.#call.steps, run.replies)) {
      this.#link?.end(batch.term, run.replies, isKept ? run.changing : undefined);
    }
    this.#components.keyStats.addLookups(run.keyspace);
    this.#result = { replies: run.replies, rest: run.rest, isLargeRead: run.isLargeRead };
  }

  #keepEarlierCalls(draft: EntryDraft, state: LatestState): void {
    for (const { call, replies } of this.#link!.unkeptCalls()) {
      const bytes = joinReplies(replies);
      const slot = slotLacking(state, call, bytes.length);
      if (slot) keepBytes(this.#components.sessions, draft, slot, call, bytes);
    }
  }

  #keepFirstStep(): void {
    this.#call = { ...this.#call, steps: this.#call.steps.slice(0, 1) };
  }
}

/**
 * Returns the replies to store for a retry. The later steps have changed nothing, and run again.
 */
function keptOf({ replies, changing }: EvaluatedSteps): Uint8Array[] {
  const kept = replies.slice(0, changing);
  if (rawLength(kept) > MAX_KEPT_BYTES) kept[changing - 1] = REPLY_LOST;
  return kept;
}

function tooManyToClear(): DleError {
  const message =
    'the flush passes maxStepKeys, maxStepBytes or stepTimeoutMs, and has changed nothing: send it alone, outside of a transaction or script';
  return new DleError('DLE_LIMIT', message);
}
