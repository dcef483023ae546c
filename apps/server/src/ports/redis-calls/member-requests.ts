import { DleError } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import { type Answer, type Control, DeferredAnswer, type Rpc } from '@dle/net';
import { rawLength } from '@dle/net/internal';
import { type CommandsRequest, commandsResult, type QuestionRequest } from '@dle/protocol';
import type { Command, RedisPort } from '@dle/redis';
import { decodeWords, encodeWords } from '@dle/redis/internal';
import { whileBusy } from '../../base/shared/busy.js';
import { thresholds } from '../../base/shared/thresholds.js';
import { waitForReadIndex } from '../../cluster/leader/read-index.js';
import type { Caller } from '../../state/access/access.js';
import type { ApiParts, MemberCommands } from '../api/client-api.js';
import { readSteps, writeReplies } from '../redis-steps/encoding.js';
import type { SettleSteps, StepsCall } from '../redis-steps/steps-write.js';
import { ChunkedTransfers } from './chunked-transfers.js';
import { answerGone, askIfGone, GONE } from './gone-clients.js';
import type { LeaderCalls } from './leader-calls.js';
import { RUNNING } from './running-steps.js';
import { SharedSubscribers, SUBSCRIBERS } from './shared-subscribers.js';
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

/** Answers what other members ask for their Redis clients. */
export class MemberRequests implements MemberCommands {
  /** Undefined if this node has no port for Redis clients. */
  port: Pick<RedisPort, 'answerInTurns'> | undefined;
  /** Undefined if this node has no port for Redis clients. */
  receipts: { holds(id: string): boolean } | undefined;
  readonly subscribers: SharedSubscribers;
  readonly countSubscribers: StepsCall['countSubscribers'] = (channel, isSharded, spend) =>
    this.subscribers.count(channel, isSharded, spend);
  readonly #components: ApiParts;
  readonly #leader: LeaderCalls;
  readonly #chunkedTransfers: ChunkedTransfers;
  readonly #witness = new Witness();

  constructor(components: ApiParts, leader: LeaderCalls) {
    this.#components = components;
    this.#leader = leader;
    const { clock, random, runningConsensus: consensus } = components;
    this.subscribers = new SharedSubscribers({ clock, consensus });
    const term = () => consensus()?.raft.core.term;
    this.#chunkedTransfers = new ChunkedTransfers({ clock, random, term });
  }

  /** See `HELD`. */
  knownOf(ids: readonly string[]): Known {
    return {
      held: ids.map((id) => this.receipts?.holds(id) === true),
      witnessed: ids.map((id) => this.#witness.knows(id)),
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
        : whileBusy(this.#components.busy, () =>
            readSteps(this.#chunkedTransfers.take(rpc, parcel)),
          );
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
    this.#leader.running.write(consensus, whole, settle, node);
    return later;
  }

  hear(control: Control, raw: Uint8Array, rpc: Rpc): Answer | undefined {
    if (control.op === RUNNING) return this.#leader.running.hear(control);
    if (control.op === GONE) return answerGone(this.#leader.forwarded, control);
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
}
