import { concatBytes, DleError } from '@dle/common';
import { type Answer, type Control, DeferredAnswer, type Rpc } from '@dle/net';
import {
  type CommandsRequest,
  commandsResult,
  encodeTransactions,
  type LeaderRequest,
  parseCommandsResult,
  parseTransactionsResult,
  type QuestionRequest,
} from '@dle/protocol';
import { decodeWords, encodeWords, errorReply, isReadOnly, type RedisPort } from '@dle/redis';
import { isListing, listingOf } from '@dle/redis/internal';
import type { Caller } from '../access/access.js';
import type { Permissions } from '../access/permissions.js';
import type { ApiParts, MemberCommands } from '../api/client-api.js';
import { isLeaderOutdated, requireCoordination } from '../api/forwarded-requests.js';
import type { Consensus } from '../consensus/raft-runner.js';
import { waitForReadIndex } from '../consensus/read-index.js';
import type { Keyspace } from '../coordination/keyspace.js';
import { readReplies, readSteps, writeReplies, writeSteps } from '../redis-steps/encoding.js';
import { NEEDS_LEADER, RedisKeyspace } from '../redis-steps/redis-keyspace.js';
import {
  type Run,
  runSteps,
  type SettleSteps,
  type StepsCall,
  type StepsResult,
  writeAtLeader,
} from '../redis-steps/steps-write.js';
import { KeyWatch, WatchedKey } from '../redis-steps/watched-keys.js';
import { unavailable } from '../shared/errors.js';
import { LARGE_STEPS_LEVEL, REDIS_LEVEL } from '../shared/level.js';
import { waitsOf } from '../shared/waits.js';
import type { Settle } from '../state/batch.js';
import { isUnreadable } from '../state/latest-state.js';
import { databaseKey } from '../state/system-keys.js';
import type { Leave } from '../waiting/large-writes.js';
import { RedisListings } from './listings.js';
import { RUNNING, RunningSteps, reportTo } from './running-steps.js';
import { SharedSubscribers, SUBSCRIBERS } from './shared-subscribers.js';

/** Runs the commands of Redis clients: reads at this node, and everything else at the leader. */
export class Commands implements MemberCommands {
  /** Undefined if this node has no port for Redis clients. */
  port: Pick<RedisPort, 'answerInTurns'> | undefined;
  readonly electionTimeoutMs: number;
  readonly running: RunningSteps = new RunningSteps();
  readonly subscribers: SharedSubscribers;
  readonly countSubscribers: StepsCall['countSubscribers'] = (channel, isSharded, spend) =>
    this.subscribers.count(channel, isSharded, spend);
  readonly #components: ApiParts;
  readonly #listings: RedisListings;
  readonly #oldLeaderMs: number;

  constructor(components: ApiParts) {
    this.#components = components;
    this.electionTimeoutMs = components.electionTimeoutMs;
    const { clock, runningConsensus: consensus } = components;
    this.subscribers = new SharedSubscribers({ clock, consensus });
    this.#oldLeaderMs = waitsOf(components).oldLeaderMs;
    this.#listings = new RedisListings(components);
  }

  /**
   * Runs the first steps of a call once.
   *
   * @throws DleError `DLE_UNAVAILABLE`, `DLE_MEMBER_REMOVED`
   */
  run(whole: StepsCall, settle: SettleSteps): void {
    const consensus = this.#consensus();
    const settleMapped: SettleSteps = (error, result) => {
      if (error === undefined) settle(undefined, result);
      // Deferred as in `Responder.fail`.
      else queueMicrotask(() => settle(this.#components.toClientError(error)));
    };
    const end = whole.steps.findIndex(isListing);
    const call = end > 0 ? { ...whole, steps: whole.steps.slice(0, end) } : whole;
    if (end === 0) this.#list(call, settleMapped);
    else if (call.call === undefined && onlyReads(call)) this.#read(consensus, call, settleMapped);
    else this.#writePaced(consensus, call, settleMapped);
  }

  /** Runs commands that another member has forwarded to this one, as the leader. */
  answer(request: CommandsRequest, caller: Caller, node: number | undefined): DeferredAnswer {
    const { raw, resp3, call, repeated: isRetry = false, from } = request;
    const later = new DeferredAnswer();
    const [steps, protocol] = [readSteps(raw), resp3 ? 3 : 2] as const;
    const settle: SettleSteps = (error, result) => {
      if (error !== undefined) this.#components.responder.fail(later, error);
      else later.answer(commandsResult(writeReplies(result!.replies), result!.rest));
    };
    const consensus = this.#consensus();
    const running = isRetry && call && node ? reportTo(consensus, node, call, steps) : undefined;
    const { countSubscribers } = this;
    const whole = { steps, protocol, caller, call, isRetry, from, countSubscribers, running };
    writeAtLeader(whole, consensus.coordinator.writeParts, settle);
    return later;
  }

  hear(control: Control, raw: Uint8Array, rpc: Rpc): Answer | undefined {
    if (control.op === RUNNING) this.running.hear(control);
    return control.op === SUBSCRIBERS ? this.subscribers.hear(raw, rpc) : undefined;
  }

  /** Answers the port of another member. */
  answerMember({ raw }: QuestionRequest): Answer | Promise<Answer> {
    const answerOf = (words: readonly Uint8Array[]): Answer => ({
      control: {},
      raw: encodeWords(words),
    });
    const words = this.port?.answerInTurns(decodeWords(raw)) ?? [];
    return words instanceof Promise ? words.then(answerOf) : answerOf(words);
  }

  /** Notes the revisions of keys, so that a later step can see whether they have changed. */
  async watch(
    keys: readonly Uint8Array[],
    caller: Caller,
    database: number = 0,
  ): Promise<KeyWatch> {
    const consensus = this.#consensus();
    const { raft, replica } = consensus;
    await waitForReadIndex(raft, raft.isLeader ? 'linearizable' : 'follower');
    await new Promise<void>((resolve) => this.#components.responder.inTurn(resolve));
    return this.#readKeys(consensus, caller, (keyspace, permissions) => {
      const seenAt = replica.store.appliedIndex;
      keyspace.hasDatabases = true;
      const watched = keys.map((key) => {
        permissions?.requireKey('read', key);
        const stored = databaseKey(database, key);
        return new WatchedKey(stored, keyspace.stored(stored)?.index ?? 0, seenAt);
      });
      return new KeyWatch(watched);
    });
  }

  /** Opens a session for this node, and resolves with its id. */
  async openSession(ttlMs: number, random: number, caller: Caller): Promise<Uint8Array> {
    const consensus = this.#consensus();
    const whenMet = [{ type: 'openSession', ttlMs, random }] as const;
    const transactions = [{ call: undefined, conditions: [], whenMet, otherwise: [] }];
    const request = { op: 'txn', raw: encodeTransactions(transactions), repeated: false } as const;
    const { raw } = await this.#atLeader(
      consensus,
      { ...request, forwarded: false },
      caller,
      (settle) => consensus.coordinator.transact(transactions, { isRetry: false, caller }, settle),
    );
    const bytes = raw instanceof Uint8Array ? raw : concatBytes(raw!);
    const { refusal, results } = parseTransactionsResult({}, bytes).outcomes[0]!.outcome;
    if (refusal?.code === 'DLE_UNAVAILABLE') throw unavailable(refusal.message);
    if (refusal !== undefined) throw refusal;
    return Uint8Array.from(results![0] as Uint8Array);
  }

  /** Sets which events Redis clients hear of, in the whole cluster. */
  async setEventFlags(flags: string, caller: Caller): Promise<void> {
    const consensus = this.#consensus();
    const request = { op: 'eventFlags', flags, forwarded: false } as const;
    await this.#atLeader(consensus, request, caller, (settle) =>
      consensus.coordinator.store(request, caller, settle),
    );
    // This node then knows the new flags as well.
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
    this.#listings.run(listingOf(steps[0]!), caller, steps[0]!.database ?? 0).then(
      (reply) => settle(undefined, { replies: [reply] }),
      (thrown: unknown) => {
        const error = DleError.from(thrown);
        if (error.retryable || isUnreadable(error)) settle(error);
        else settle(undefined, { replies: [errorReply(error)] });
      },
    );
  }

  #read(consensus: Consensus, call: StepsCall, settle: SettleSteps): void {
    const { raft } = consensus;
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
      // This node then repairs its data. Meanwhile, the leader answers.
      this.#components.toClientError(error);
      this.#write(consensus, call, settle);
    };
    const succeed = (run: Run): void => settle(undefined, run);
    const attempt = (): void => {
      let result: Run | Promise<Run>;
      try {
        // Steps that only read change nothing, so the same keyspace serves a second beginning.
        result = this.#readKeys(consensus, call.caller, (keys, permissions) => {
          const { busy, random } = this.#components;
          busy.begin();
          try {
            return runSteps(call, () => new RedisKeyspace(keys, permissions, random));
          } finally {
            busy.end();
          }
        });
      } catch (thrown) {
        fail(thrown);
        return;
      }
      if (result instanceof Promise) result.then(succeed, fail);
      else succeed(result);
    };
    raft.read(
      (error) => {
        if (error === undefined) this.#components.responder.inTurn(attempt);
        else settle(error);
      },
      raft.isLeader ? 'linearizable' : 'follower',
    );
  }

  #readKeys<T>(
    consensus: Consensus,
    caller: Caller,
    read: (keys: Keyspace, permissions: Permissions | undefined) => T,
  ): T | Promise<T> {
    return this.#components.leaderTime.read(consensus, caller, (keys) => {
      if (!caller.isChecked) return read(keys, undefined);
      let result: T;
      caller.check(consensus.replica.state, (permissions) => {
        result = read(keys, permissions);
      });
      return result!;
    });
  }

  /** A connection has one call at a time, so there is no order to keep. */
  #writePaced(consensus: Consensus, call: StepsCall, settle: SettleSteps): void {
    const { largeWrites } = this.#components;
    const bytes = bytesOf(call);
    if (!largeWrites.concerns(bytes, call)) {
      this.#write(consensus, call, settle);
      return;
    }
    const start = (leave: Leave): void => {
      const end: SettleSteps = (error, result) => {
        leave(error === undefined);
        settle(error, result);
      };
      try {
        this.#write(this.#consensus(), call, end);
      } catch (thrown) {
        end(DleError.from(thrown));
      }
    };
    largeWrites.add({ bytes, start, refuse: settle }, call);
  }

  #write(consensus: Consensus, call: StepsCall, settle: SettleSteps): void {
    const { raft, coordinator } = consensus;
    if (raft.stopped !== undefined) settle(raft.stopped);
    else if (raft.isLeader) writeAtLeader(call, coordinator.writeParts, settle);
    else {
      this.#forward(consensus, call).then(
        (result) => settle(undefined, result),
        (thrown: unknown) => settle(DleError.from(thrown)),
      );
    }
  }

  async #forward(consensus: Consensus, stepsCall: StepsCall): Promise<StepsResult> {
    const { steps, protocol, caller, call, isRetry } = stepsCall;
    const isOutdated = stepsCall.from !== undefined && isLeaderOutdated(consensus, REDIS_LEVEL);
    const request: CommandsRequest = {
      op: 'commands',
      raw: writeSteps(steps),
      resp3: protocol === 3,
      call,
      repeated: isRetry,
      from: isOutdated ? undefined : stepsCall.from,
      forwarded: false,
    };
    const waitMs = isLeaderOutdated(consensus, LARGE_STEPS_LEVEL) ? this.#oldLeaderMs : 0;
    const { forwardedRequests } = this.#components;
    const answer = await forwardedRequests.forward(consensus, request, caller, waitMs);
    return {
      replies: readReplies(answer.raw as Uint8Array),
      ...parseCommandsResult(answer.control),
    };
  }

  /** @throws DleError `DLE_UNSUPPORTED` until the upgrade of the cluster is finished */
  #consensus(): Consensus {
    const consensus = this.#components.consensus();
    requireCoordination(consensus);
    return consensus;
  }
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
