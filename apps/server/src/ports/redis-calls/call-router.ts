import { concatBytes, DleError } from '@dle/common';
import { EMPTY_BYTES, latin1, startMicrotask, whenTime } from '@dle/common/internal';
import { type Answer, type Control, DeferredAnswer, type Rpc } from '@dle/net';
import { rawLength } from '@dle/net/internal';
import {
  type CommandsRequest,
  commandsResult,
  encodeTransactions,
  type LeaderRequest,
  parseCommandsResult,
  parseTransactionsResult,
  type QuestionRequest,
} from '@dle/protocol';
import { type Command, errorReply, type RedisPort, type Step } from '@dle/redis';
import {
  decodeWords,
  drops,
  encodeWords,
  isListing,
  isReadOnly,
  listingOf,
} from '@dle/redis/internal';
import { unavailable } from '../../base/shared/errors.js';
import { PendingSet } from '../../base/shared/pending-set.js';
import { thresholds } from '../../base/shared/thresholds.js';
import { waitForReadIndex } from '../../cluster/leader/read-index.js';
import type { Consensus } from '../../cluster/raft/raft-runner.js';
import type { Caller } from '../../state/access/access.js';
import type { Permissions } from '../../state/access/permissions.js';
import type { KeyState } from '../../state/keyspace/key-state.js';
import type { RequestKeys } from '../../state/keyspace/request-keys.js';
import type { Settle } from '../../state/records/batch.js';
import { isUnreadable } from '../../state/records/latest-state.js';
import { PinnedState } from '../../state/records/pinned-state.js';
import { databaseKey } from '../../state/records/system-keys.js';
import type { Leave } from '../../state/writes/large-writes.js';
import type { ApiParts, MemberCommands } from '../api/client-api.js';
import { leaderConnection } from '../api/forwarded-requests.js';
import { readReplies, readSteps, writeReplies, writeSteps } from '../redis-steps/encoding.js';
import { NEEDS_LEADER, RedisKeyspace } from '../redis-steps/redis-keyspace.js';
import { StepsRehearsal } from '../redis-steps/rehearse-steps.js';
import {
  type EvaluatedSteps,
  runSteps,
  type SettleSteps,
  type StepsCall,
  type StepsResult,
} from '../redis-steps/steps-write.js';
import { KeyWatch, WatchedKey } from '../redis-steps/watched-keys.js';
import {
  type AskHolder,
  ChunkedTransfers,
  fetchInChunks,
  sendInChunks,
} from './chunked-transfers.js';
import { answerGone, askIfGone, GONE } from './gone-clients.js';
import { RedisListings } from './listings.js';
import { RUNNING, RunningSteps } from './running-steps.js';
import { SharedSubscribers, SUBSCRIBERS } from './shared-subscribers.js';
import { SlicedRead, SlicedReads } from './sliced-read.js';
import { DELIVERED, Witness } from './witnesses.js';

/** The request by which a leader asks a member what it knows of receipts. */
export const HELD = 'held';

/** The answer to `HELD`, with one item for each receipt. */
export type Known = {
  /** Whether the member may still deliver or confirm it. */
  readonly held: readonly boolean[];
  /** Whether the member has heard that its reply was written. */
  readonly witnessed: readonly boolean[];
};

/**
 * A read index that was requested in advance. The read runs when the index is confirmed and the
 * earlier calls of its connection have ended.
 */
export interface ReadRound {
  /** Calls `then` when the node has applied the log up to the read index, or with the failure. */
  whenConfirmed(then: (error: DleError | undefined) => void): void;
}

/** Runs the commands of Redis clients: reads at this node, and everything else at the leader. */
export class CallRouter implements MemberCommands {
  /** Undefined if this node has no port for Redis clients. */
  port: Pick<RedisPort, 'answerInTurns'> | undefined;
  /** Undefined if this node has no port for Redis clients. */
  receipts: { holds(id: string): boolean } | undefined;
  readonly electionTimeoutMs: number;
  readonly running: RunningSteps;
  readonly longWaits: ApiParts['longWaits'];
  readonly subscribers: SharedSubscribers;
  readonly countSubscribers: StepsCall['countSubscribers'] = (channel, isSharded, spend) =>
    this.subscribers.count(channel, isSharded, spend);
  readonly #components: ApiParts;
  /** The calls of this node that wait for the answer of the leader. */
  readonly #forwarded = new PendingSet<StepsCall>();
  readonly #listings: RedisListings;
  readonly #slicedReads: SlicedReads;
  readonly #chunkedTransfers: ChunkedTransfers;
  readonly #witness = new Witness();
  /** Resolves when this node has fetched all large replies that the leader has announced. */
  #fetched: Promise<unknown> = Promise.resolve();

  constructor(components: ApiParts) {
    this.#components = components;
    this.electionTimeoutMs = components.electionTimeoutMs;
    this.longWaits = components.longWaits;
    const { clock, random, runningConsensus: consensus } = components;
    this.subscribers = new SharedSubscribers({ clock, consensus });
    this.#chunkedTransfers = new ChunkedTransfers({
      clock,
      random,
      term: () => consensus()?.raft.core.term,
    });
    this.running = new RunningSteps(components);
    this.#listings = new RedisListings(components);
    this.#slicedReads = new SlicedReads(components);
  }

  /**
   * Runs the first steps of a call once.
   *
   * @throws DleError `DLE_UNAVAILABLE`, `DLE_MEMBER_REMOVED`
   */
  run(whole: StepsCall, settle: SettleSteps, round?: ReadRound): void {
    const consensus = this.#components.consensus();
    const settleMapped: SettleSteps = (error, result) => {
      // A large read is sliced here only in its turn. Sent ahead, it gets no reply and is resent.
      if (result?.isLargeRead && whole.after === undefined) this.#readSlices(whole, settleMapped);
      else if (error === undefined) settle(undefined, result);
      // The error is passed on in a microtask, for the reason given at `Responder.fail`.
      else startMicrotask(() => settle(this.#components.toClientError(error)));
    };
    const end = whole.steps.findIndex(isListing);
    const call = end > 0 ? { ...whole, steps: whole.steps.slice(0, end) } : whole;
    if (end === 0) this.#list(call, settleMapped);
    else if (call.slot === undefined && !call.delivered && onlyReads(call))
      this.#read(consensus, call, settleMapped, round);
    else this.#writePaced(consensus, call, settleMapped);
  }

  /** Runs steps that undo pops and deletes receipts, in the name of this node. It is idempotent. */
  settleReceipts(steps: readonly Step[], delivered: readonly string[]): Promise<StepsResult> {
    const { countSubscribers } = this;
    const call = { steps, delivered, caller: this.#components.access.member, countSubscribers };
    return new Promise((resolve, reject) =>
      this.run(
        { ...call, protocol: 2, slot: undefined, isRetry: false, from: undefined },
        (error, result) => (error ? reject(error) : resolve(result!)),
      ),
    );
  }

  /** See `HELD`. */
  knownOf(ids: readonly string[]): Known {
    return {
      held: ids.map((id) => this.receipts?.holds(id) === true),
      witnessed: ids.map((id) => this.#witness.knows(id)),
    };
  }

  /** Requests a read index in advance, for a read that has to wait for earlier calls. */
  beginRound(consensus: Consensus): ReadRound {
    const { raft } = consensus;
    let outcome: [DleError | undefined] | undefined;
    let waiting: Parameters<ReadRound['whenConfirmed']>[0] | undefined;
    const end = (error: DleError | undefined): void => {
      outcome = [error];
      waiting?.(error);
    };
    raft.read(end, 'followerLease');
    return {
      whenConfirmed: (then) => {
        if (this.#components.runningConsensus() !== consensus) then(leaderChanged());
        else if (outcome === undefined) waiting = then;
        else then(...outcome);
      },
    };
  }

  /** Runs commands that another member has forwarded to this one, as the leader. */
  answer(request: CommandsRequest, caller: Caller, rpc: Rpc): DeferredAnswer {
    const { resp3, call, repeated: isRetry = false, from, parcel } = request;
    const { node } = rpc.hello;
    // Only members fetch chunks, and slice large reads.
    const isClient = node === undefined;
    const later = new DeferredAnswer();
    const { steps, delivered } =
      parcel === undefined
        ? readSteps(request.raw)
        : this.#whileBusy(() => readSteps(this.#chunkedTransfers.take(rpc, parcel)));
    if (delivered && isClient) throw new DleError('DLE_FORBIDDEN', 'only members send receipts');
    const settle: SettleSteps = (error, result) => {
      if (result === undefined || error !== undefined) {
        this.#components.responder.fail(later, error);
        return;
      }
      const replies = writeReplies(result.replies, steps);
      const bytes = rawLength(replies);
      if (bytes <= thresholds.transferChunkBytes || isClient) {
        later.answer(commandsResult(replies, result.rest, result));
        return;
      }
      const id = this.#chunkedTransfers.offer(rpc, replies);
      later.answer(commandsResult([], undefined, { parcel: { id, bytes } }));
    };
    const consensus = this.#components.consensus();
    const transfers = this.#chunkedTransfers;
    const whole: StepsCall = {
      steps,
      protocol: resp3 ? 3 : 2,
      caller,
      slot: call,
      isRetry,
      from,
      readsWhole: request.readsWhole || isClient,
      memberScale: consensus.transport.peer(node ?? 0)?.report?.memoryScale,
      isGroup: request.isGroup,
      after: request.after,
      link: undefined,
      delivered,
      checkRoom: isClient ? undefined : transfers.checkRoom.bind(transfers, rpc),
      isGone: () => !isClient && askIfGone(consensus, node, call),
      countSubscribers: this.countSubscribers,
    };
    this.running.write(consensus, whole, settle, node);
    return later;
  }

  hear(control: Control, raw: Uint8Array, rpc: Rpc): Answer | undefined {
    if (control.op === RUNNING) return this.running.hear(control);
    if (control.op === GONE) return answerGone(this.#forwarded, control);
    if (control.op === HELD) return { control: this.knownOf(control.ids as string[]) };
    if (control.op === SUBSCRIBERS) return this.subscribers.hear(control, raw, rpc);
    return this.#chunkedTransfers.answer(control, raw, rpc);
  }

  hearMessage(control: Control): void {
    if (control.op === DELIVERED) this.#witness.hear(control);
  }

  /** Answers the port of another member. */
  answerMember({ raw }: QuestionRequest): Answer | Promise<Answer> {
    const answerOf = (words: readonly Uint8Array[]): Answer => ({
      control: {},
      raw: encodeWords(words),
    });
    const request = decodeWords(raw);
    this.subscribers.start();
    const words = this.port?.answerInTurns(request) ?? this.#answerWithoutPort(request);
    return words instanceof Promise ? words.then(answerOf) : answerOf(words);
  }

  /** A node without a port for Redis clients has slow requests too, and counts for `WAIT`. */
  #answerWithoutPort(request: Command): Command | Promise<Command> {
    if (latin1(request[0]!) !== 'catchUp') return this.#components.slowLog.answer(request);
    const { raft } = this.#components.consensus();
    const level = raft.isLeader ? 'linearizable' : 'follower';
    return waitForReadIndex(raft, level).then(() => [Buffer.from('1')]);
  }

  /** Notes the revisions of keys, so that a later step can see whether they have changed. */
  async watch(
    keys: readonly Uint8Array[],
    caller: Caller,
    database: number = 0,
  ): Promise<KeyWatch> {
    const consensus = this.#components.consensus();
    const { raft, replica } = consensus;
    await waitForReadIndex(raft, 'followerLease');
    await new Promise<void>((resolve) => whenTime(this.#components, resolve));
    const rehearse = (keyspace: RequestKeys): void => {
      for (const key of keys) keyspace.expect(databaseKey(database, key), true);
    };
    return this.#readKeys(consensus, caller, rehearse, (keyspace, permissions) => {
      const seenAt = replica.store.appliedIndex;
      keyspace.hasDatabases = true;
      const watched = keys.map((key) => {
        permissions?.in(database).requireKey('read', key);
        const stored = databaseKey(database, key);
        return new WatchedKey(stored, keyspace.stored(stored)?.index ?? 0, seenAt);
      });
      return new KeyWatch(watched);
    });
  }

  /** Opens a session for this node, and resolves with its id. */
  async openSession(ttlMs: number, random: number, caller: Caller): Promise<Uint8Array> {
    const consensus = this.#components.consensus();
    const whenMet = [{ type: 'openSession', ttlMs, random }] as const;
    const transactions = [{ call: undefined, conditions: [], whenMet, otherwise: [] }];
    const request = { op: 'txn', raw: encodeTransactions(transactions), repeated: false } as const;
    const { raw } = await this.#atLeader(
      consensus,
      { ...request, forwarded: false },
      caller,
      (settle) => consensus.coordinator.transact(transactions, { isRetry: false, caller }, settle),
    ).catch((thrown: unknown) => {
      throw this.#components.toClientError(thrown);
    });
    const bytes = raw instanceof Uint8Array ? raw : concatBytes(raw!);
    const { refusal, results } = parseTransactionsResult({}, bytes).outcomes[0]!.outcome;
    if (refusal?.code === 'DLE_UNAVAILABLE') throw unavailable(refusal.message);
    if (refusal !== undefined) throw this.#components.toClientError(refusal);
    return Uint8Array.from(results![0] as Uint8Array);
  }

  /** Sets the keyspace events that Redis clients get, for the whole cluster. */
  async setEventFlags(flags: string, caller: Caller): Promise<void> {
    const consensus = this.#components.consensus();
    const request = { op: 'eventFlags', flags, forwarded: false } as const;
    await this.#atLeader(consensus, request, caller, (settle) =>
      consensus.coordinator.store(request, caller, settle),
    );
    // A follower waits until it has applied the new flags too.
    if (!consensus.raft.isLeader) await waitForReadIndex(consensus.raft, 'follower');
  }

  /** Calls `serve` if this node leads, or forwards `request` to the leader. */
  #atLeader(
    consensus: Consensus,
    request: LeaderRequest,
    caller: Caller,
    serve: (settle: Settle) => void,
  ): Promise<Answer> {
    const { forwardedRequests } = this.#components;
    if (!consensus.raft.isLeader) return forwardedRequests.forward(consensus, request, caller);
    return new Promise((resolve, reject) => {
      serve((error, answer) => (answer === undefined ? reject(error) : resolve(answer)));
    });
  }

  #list({ steps, caller }: StepsCall, settle: SettleSteps): void {
    const { clock } = this.#components;
    const [step, beganAt] = [steps[0]!, clock.now()];
    this.#listings.run(listingOf(step), caller, step.database ?? 0).then(
      (reply) => {
        step.runMs = clock.now() - beganAt;
        settle(undefined, { replies: [reply] });
      },
      (thrown: unknown) => settleFailedRead(settle, thrown),
    );
  }

  #read(consensus: Consensus, call: StepsCall, settle: SettleSteps, round?: ReadRound): void {
    const { raft, replica } = consensus;
    // While this follower applies entries late because it waits for cold records, the leader serves
    // the read.
    if (!raft.isLeader && replica.store.cold.delaysEntries) {
      this.#write(consensus, call, settle);
      return;
    }
    const fail = (thrown: unknown): void => {
      const error = DleError.from(thrown);
      if (error === NEEDS_LEADER) {
        this.#write(consensus, call, settle);
        return;
      }
      if (raft.isLeader || !isUnreadable(error)) {
        settle(error);
        return;
      }
      // Mapping the error starts the repair of this node's data. Meanwhile, the leader answers.
      this.#components.toClientError(error);
      this.#write(consensus, { ...call, readsWhole: true }, settle);
    };
    const succeed = (run: EvaluatedSteps): void => {
      consensus.coordinator.keyStats.addLookups(run.keyspace);
      settle(undefined, { replies: run.replies, isLargeRead: run.isLargeRead, isLocal: true });
    };
    let rehearsal: StepsRehearsal | undefined;
    const rehearse = (keys: RequestKeys, firstStep = 0): void => {
      rehearsal ??= new StepsRehearsal(this.#components);
      rehearsal.run(keys, { steps: call.steps.slice(firstStep), protocol: call.protocol });
    };
    const attempt = (): void => {
      let result: EvaluatedSteps | Promise<EvaluatedSteps>;
      try {
        // Reads change nothing, so `runSteps` can reuse the same keys if it starts over.
        result = this.#readKeys(consensus, call.caller, rehearse, (keys, permissions) => {
          const begin = () =>
            new RedisKeyspace(keys, permissions, rehearsal?.components() ?? this.#components);
          const run = runSteps(call, begin);
          const done = run.replies.length;
          if (done < call.steps.length)
            consensus.coordinator.lookAhead((all) => rehearse(all, done));
          return run;
        });
      } catch (thrown) {
        fail(thrown);
        return;
      }
      if (result instanceof Promise) result.then(succeed, fail);
      else succeed(result);
    };
    const { busyHeartbeats } = consensus.transport;
    const confirmed = (error: DleError | undefined): void => {
      if (error !== undefined) settle(error);
      else if (!busyHeartbeats.holdsBack(call.steps)) whenTime(this.#components, attempt);
      else busyHeartbeats.whenReady(() => whenTime(this.#components, attempt));
    };
    if (round !== undefined) round.whenConfirmed(confirmed);
    else raft.read(confirmed, 'followerLease');
  }

  /** Runs the first step of a call as a large read in slices, on a snapshot of the state. */
  #readSlices({ steps, protocol, caller }: StepsCall, settle: SettleSteps): void {
    let state: PinnedState | undefined;
    let sliced: SlicedRead | undefined;
    const begin = async (): Promise<StepsResult> => {
      const consensus = this.#components.consensus();
      const { raft, replica } = consensus;
      await waitForReadIndex(raft, 'followerLease');
      const pin = (): PinnedState => {
        sliced?.close();
        state?.close();
        state = new PinnedState(replica.store, replica.counts);
        return state;
      };
      const open = (keys: RequestKeys, permissions: Permissions | undefined): SlicedRead => {
        const keyspace = new RedisKeyspace(keys, permissions, this.#components);
        const components = {
          ...this.#components,
          disk: consensus.coordinator.disk,
          all: this.#slicedReads,
        };
        sliced = new SlicedRead(components, state!, keyspace, { step: steps[0]!, protocol });
        return sliced;
      };
      const rehearse = (keys: RequestKeys): void =>
        new StepsRehearsal(this.#components).run(keys, { steps: steps.slice(0, 1), protocol });
      const read = () => this.#readKeys(consensus, caller, rehearse, open, pin);
      return (await this.#slicedReads.whenRoom(read)).begin();
    };
    begin().then(
      (result) => settle(undefined, result),
      (thrown: unknown) => {
        sliced?.close();
        state?.close();
        settleFailedRead(settle, thrown);
      },
    );
  }

  #whileBusy<T>(work: () => T): T {
    const { busy } = this.#components;
    busy.begin();
    busy.renew();
    try {
      return work();
    } finally {
      busy.end();
    }
  }

  #readKeys<T>(
    consensus: Consensus,
    caller: Caller,
    rehearse: (keys: RequestKeys) => void,
    read: (keys: RequestKeys, permissions: Permissions | undefined) => T,
    stateOf?: () => KeyState,
  ): T | Promise<T> {
    const checked = (keys: RequestKeys): T => {
      if (!caller.isChecked) return read(keys, undefined);
      let result: T;
      caller.check(consensus.replica.state, (permissions) => {
        result = read(keys, permissions);
      });
      return result!;
    };
    const { coordinator } = consensus;
    const { leaderTime } = this.#components;
    return coordinator.read(rehearse, (disk) =>
      leaderTime.read(
        consensus,
        caller,
        'followerLease',
        (keys) => disk.attempt(() => checked(keys)),
        stateOf,
      ),
    );
  }

  /**
   * Paces a large call through `LargeWrites`. Each call gets its own line there, because the leader
   * keeps the calls of a connection in order.
   */
  #writePaced(consensus: Consensus, call: StepsCall, settle: SettleSteps): void {
    const { largeWrites } = this.#components;
    const bytes = bytesOf(call);
    if (!largeWrites.concerns(bytes, call)) {
      this.#write(consensus, call, settle);
      return;
    }
    const { core } = consensus.raft;
    const { term, leader } = core;
    const start = (leave: Leave): void => {
      const end: SettleSteps = (error, result) => {
        leave(error === undefined);
        settle(error, result);
      };
      try {
        // Whether the call may go to another leader is for its runner to decide.
        if (
          this.#components.consensus() !== consensus ||
          core.term !== term ||
          core.leader !== leader
        )
          throw leaderChanged();
        this.#write(consensus, call, end);
      } catch (thrown) {
        end(DleError.from(thrown));
      }
    };
    largeWrites.add({ bytes, start, refuse: settle }, call);
  }

  #write(consensus: Consensus, call: StepsCall, settle: SettleSteps): void {
    const { raft } = consensus;
    if (raft.stopped !== undefined) settle(raft.stopped);
    else if (raft.isLeader) this.running.write(consensus, call, settle);
    else {
      const remove = this.#forwarded.add(call);
      this.#forward(consensus, call).then(
        (result) => {
          remove();
          settle(undefined, result);
        },
        (thrown: unknown) => {
          remove();
          settle(DleError.from(thrown));
        },
      );
    }
  }

  async #forward(consensus: Consensus, stepsCall: StepsCall): Promise<StepsResult> {
    const { steps, protocol, caller, slot, isRetry, from, readsWhole, isGroup, after } = stepsCall;
    const { forwardedRequests } = this.#components;
    // The leader is looked up before encoding. Encoding a large call stops the clock for timeouts,
    // so retries without a leader would otherwise hardly time out.
    const connection = leaderConnection(consensus);
    const isLarge = bytesOf(stepsCall) > thresholds.largeCallBytes;
    const encode = (): Uint8Array => writeSteps(steps, stepsCall.delivered);
    const raw = isLarge ? this.#whileBusy(encode) : encode();
    const isChunked = raw.length > thresholds.transferChunkBytes;
    const ask: AskHolder = (control, part) =>
      forwardedRequests.ask(consensus, connection, control, part);
    const sent = isChunked ? await sendInChunks(ask, raw) : undefined;
    if (isChunked && leaderConnection(consensus).rpc !== connection.rpc) throw leaderChanged();
    const request: CommandsRequest = {
      op: 'commands',
      raw: isChunked ? EMPTY_BYTES : raw,
      resp3: protocol === 3,
      call: slot,
      repeated: isRetry,
      from,
      parcel: sent,
      readsWhole,
      isGroup,
      after,
      forwarded: false,
    };
    const answer = await forwardedRequests.forward(consensus, request, caller);
    const { rest, isLargeRead, parcel } = parseCommandsResult(answer.control);
    const replies =
      parcel === undefined
        ? (answer.raw as Uint8Array)
        : await this.#fetch(ask, parcel).catch(replyLost);
    return { replies: readReplies(replies, steps), rest, isLargeRead };
  }

  /** Fetches one reply at a time, because a reply is counted only when its connection has it. */
  #fetch(ask: AskHolder, parcel: Parameters<typeof fetchInChunks>[1]): Promise<Uint8Array> {
    const reply = this.#fetched.then(() => fetchInChunks(ask, parcel));
    this.#fetched = reply.then(ignore, ignore);
    return reply;
  }
}

function ignore(): void {}

function leaderChanged(): DleError {
  return unavailable('the leader has changed before it had a large call; try again');
}

/** Reports an unknown outcome, so that the call is retried and gets the replies from its slot. */
function replyLost(cause: unknown): never {
  const message = 'the command has run, but the leader was lost while it sent the reply';
  throw new DleError('DLE_OUTCOME_UNKNOWN', message, { effect: 'unknown', cause });
}

/** Settles a failed read. The step's own error becomes its reply, and others fail the call. */
function settleFailedRead(settle: SettleSteps, thrown: unknown): void {
  const error = DleError.from(thrown);
  if (error.retryable || drops(error)) settle(error);
  else settle(undefined, { replies: [errorReply(error)] });
}

function bytesOf({ steps }: StepsCall): number {
  let bytes = 0;
  for (const { commands } of steps) {
    for (const words of commands) for (const word of words) bytes += word.length;
  }
  return bytes;
}

/** Whether any node can run the steps. Only the leader knows whether a watched key has changed. */
export function onlyReads({ steps }: Pick<StepsCall, 'steps'>): boolean {
  return steps.every((step) => step.watches.length === 0 && isReadOnly(step));
}
