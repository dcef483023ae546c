import { concatBytes, DleError } from '@dle/common';
import { EMPTY_BYTES } from '@dle/common/internal';
import type { Answer } from '@dle/net';
import {
  type CommandsRequest,
  encodeTransactions,
  type LeaderRequest,
  parseCommandsResult,
  parseTransactionsResult,
} from '@dle/protocol';
import { whileBusy } from '../../base/shared/busy.js';
import { unavailable } from '../../base/shared/errors.js';
import { PendingSet } from '../../base/shared/pending-set.js';
import { thresholds } from '../../base/shared/thresholds.js';
import { waitForReadIndex } from '../../cluster/leader/read-index.js';
import type { Consensus } from '../../cluster/raft/raft-runner.js';
import type { Caller } from '../../state/access/access.js';
import type { Settle } from '../../state/records/batch.js';
import type { Leave } from '../../state/writes/large-writes.js';
import type { ApiParts } from '../api/client-api.js';
import { leaderConnection } from '../api/forwarded-requests.js';
import { readReplies, writeSteps } from '../redis-steps/encoding.js';
import type { SettleSteps, StepsCall, StepsResult } from '../redis-steps/steps-write.js';
import { type AskHolder, fetchInChunks, sendInChunks } from './chunked-transfers.js';
import { RunningSteps } from './running-steps.js';

/** Brings the calls of this node's Redis clients to the leader, which may be this node. */
export class LeaderCalls {
  readonly running: RunningSteps;
  /** The calls of this node that wait for the answer of the leader. */
  readonly forwarded: PendingSet<StepsCall> = new PendingSet();
  readonly #components: ApiParts;
  /** Resolves when this node has fetched all large replies that the leader has announced. */
  #fetched: Promise<unknown> = Promise.resolve();

  constructor(components: ApiParts) {
    this.#components = components;
    this.running = new RunningSteps(components);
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

  /**
   * Paces a large call through `LargeWrites`. Each call gets its own line there, because the leader
   * keeps the calls of a connection in order.
   */
  writePaced(consensus: Consensus, call: StepsCall, settle: SettleSteps): void {
    const { largeWrites } = this.#components;
    const bytes = bytesOf(call);
    if (!largeWrites.concerns(bytes, call)) {
      this.write(consensus, call, settle);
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
        this.write(consensus, call, end);
      } catch (thrown) {
        end(DleError.from(thrown));
      }
    };
    largeWrites.add({ bytes, start, refuse: settle }, call);
  }

  write(consensus: Consensus, call: StepsCall, settle: SettleSteps): void {
    const { raft } = consensus;
    if (raft.stopped !== undefined) settle(raft.stopped);
    else if (raft.isLeader) this.running.write(consensus, call, settle);
    else {
      const remove = this.forwarded.add(call);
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
    const raw = isLarge ? whileBusy(this.#components.busy, encode) : encode();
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

function bytesOf({ steps }: StepsCall): number {
  let bytes = 0;
  for (const { commands } of steps) {
    for (const words of commands) for (const word of words) bytes += word.length;
  }
  return bytes;
}
