import type { CommandsRequest, QuestionRequest } from '@dle/client/protocol';
import { DleError } from '@dle/common';
import { type Answer, DeferredAnswer } from '@dle/net';
import {
  decodeWords,
  encodeWords,
  errorReply,
  isReadOnly,
  type Keyspace,
  MAX_RUN_BYTES,
  type Protocol,
  type RedisPort,
  runStep,
  type Step,
} from '@dle/redis';
import { listingOf } from '@dle/redis/internal';
import type { Caller } from '../access/access.js';
import type { Permissions } from '../access/permissions.js';
import type { Consensus } from '../consensus/raft-runner.js';
import { waitForReadIndex } from '../consensus/read-index.js';
import { KeyWatch, type SettleSteps, type StepsCall, WatchedKey } from '../coordination/steps.js';
import type { Settle } from '../state/batch.js';
import { isUnreadable } from '../state/latest-state.js';
import { type ForwardedRequests, requireCoordination } from './forwarded-requests.js';
import { readReplies, readSteps, writeReplies, writeSteps } from './forwarded-steps.js';
import { RedisListings, type RedisListingsComponents } from './redis-listings.js';
import type { Responder } from './responder.js';

export interface CommandsComponents extends RedisListingsComponents {
  readonly forwardedRequests: ForwardedRequests;
  readonly responder: Responder;
  readonly toClientError: (thrown: unknown) => DleError;
  /** @throws DleError `DLE_UNAVAILABLE`, `DLE_MEMBER_REMOVED` */
  readonly consensus: () => Consensus;
}

const NO_REPLIES: readonly never[] = [];

/** Runs the commands of Redis clients: reads at this node, and everything else at the leader. */
export class Commands {
  /** Undefined if this node has no port for Redis clients. */
  port: Pick<RedisPort, 'answer'> | undefined;
  readonly #components: CommandsComponents;
  readonly #listings: RedisListings;

  constructor(components: CommandsComponents) {
    this.#components = components;
    this.#listings = new RedisListings(components);
  }

  /** @throws DleError `DLE_UNAVAILABLE`, `DLE_MEMBER_REMOVED` */
  run(call: StepsCall, settle: SettleSteps): void {
    const consensus = this.#consensus();
    const settleMapped: SettleSteps = (error, replies) => {
      if (error === undefined) settle(undefined, replies);
      // Deferred as in `Responder.fail`.
      else queueMicrotask(() => settle(this.#components.toClientError(error), replies));
    };
    const listing = listingOf(call.steps[0]!);
    if (listing !== undefined) {
      this.#listings.run(listing, call.caller).then(
        (reply) => settle(undefined, [reply]),
        (thrown: unknown) => settle(undefined, [errorReply(DleError.from(thrown))]),
      );
      return;
    }
    const end = call.steps.findIndex((step) => listingOf(step) !== undefined);
    if (end > 0) call = { ...call, steps: call.steps.slice(0, end) };
    // Only the leader knows whether a watched key has changed.
    const isRead = call.steps.every((step) => step.watches.length === 0 && isReadOnly(step));
    if (isRead) this.#read(consensus, call, settleMapped);
    else this.#write(consensus, call, settleMapped);
  }

  /** Runs commands that another member has forwarded to this one, as the leader. */
  answer({ raw, resp3 }: CommandsRequest, caller: Caller): DeferredAnswer {
    const later = new DeferredAnswer();
    const call: StepsCall = { steps: readSteps(raw), protocol: resp3 ? 3 : 2, caller };
    this.#consensus().coordinator.run(call, (error, replies) => {
      if (error === undefined) later.answer({ control: {}, raw: writeReplies(replies) });
      else this.#components.responder.fail(later, error);
    });
    return later;
  }

  /** Answers the port of another member. */
  answerMember({ raw, forwarded }: QuestionRequest): Answer {
    if (!forwarded) throw new DleError('DLE_INVALID_ARGUMENT', 'only members send questions');
    return { control: {}, raw: encodeWords(this.port?.answer(decodeWords(raw)) ?? []) };
  }

  /** Notes the revisions of keys, so that a later step can see whether they have changed. */
  async watch(keys: readonly Uint8Array[], caller: Caller): Promise<KeyWatch> {
    const { raft, coordinator, replica } = this.#consensus();
    await waitForReadIndex(raft, raft.isLeader ? 'linearizable' : 'follower');
    const { store, state } = replica;
    let watched: readonly WatchedKey[] = [];
    const read = (permissions?: Permissions): void => {
      const keyspace = coordinator.appliedKeys(permissions);
      const seenAt = store.appliedIndex;
      watched = keys.map((key) => {
        const exists = keyspace.get(key) !== undefined;
        return new WatchedKey(key, exists ? store.getEntry(key)!.index : 0, seenAt);
      });
    };
    if (caller.isChecked) caller.check(state, read);
    else read();
    return new KeyWatch(watched);
  }

  /** Sets which events Redis clients hear of, in the whole cluster. */
  async setEventFlags(flags: string, caller: Caller): Promise<void> {
    const consensus = this.#consensus();
    const request = { op: 'eventFlags', flags, forwarded: false } as const;
    if (!consensus.raft.isLeader) {
      await this.#components.forwardedRequests.forward(consensus, request, caller);
      // This node then knows the new flags as well.
      await waitForReadIndex(consensus.raft, 'follower');
      return;
    }
    await new Promise<void>((resolve, reject) => {
      const settle: Settle = (error) => (error === undefined ? resolve() : reject(error));
      consensus.coordinator.store(request, caller, settle);
    });
  }

  #read(consensus: Consensus, call: StepsCall, settle: SettleSteps): void {
    const { raft, coordinator, replica } = consensus;
    const { steps, protocol, caller } = call;
    const run = steps.length === 1 ? runStep : runAmongOthers;
    const read = (permissions?: Permissions): void => {
      const keyspace = coordinator.appliedKeys(permissions);
      const replies: Uint8Array[] = [];
      for (let size = 0; replies.length < steps.length && size < MAX_RUN_BYTES; ) {
        const reply = run(steps[replies.length]!, keyspace, protocol);
        replies.push(reply);
        size += reply.length;
      }
      if (keyspace.hasExpired) this.#write(consensus, call, settle);
      else settle(undefined, replies);
    };
    const attempt = (): void => {
      try {
        if (caller.isChecked) caller.check(replica.state, read);
        else read();
      } catch (thrown) {
        const error = DleError.from(thrown);
        if (raft.isLeader || !isUnreadable(error)) {
          settle(error, NO_REPLIES);
          return;
        }
        // This node then repairs its data. Meanwhile, the leader answers.
        this.#components.toClientError(error);
        this.#write(consensus, call, settle);
      }
    };
    raft.read(
      (error) => {
        if (error === undefined) this.#components.responder.inTurn(attempt);
        else settle(error, NO_REPLIES);
      },
      raft.isLeader ? 'linearizable' : 'follower',
    );
  }

  #write(consensus: Consensus, call: StepsCall, settle: SettleSteps): void {
    const { raft, coordinator } = consensus;
    if (raft.stopped !== undefined) settle(raft.stopped, NO_REPLIES);
    else if (raft.isLeader) coordinator.run(call, settle);
    else {
      this.#forward(consensus, call).then(
        (replies) => settle(undefined, replies),
        (thrown: unknown) => settle(DleError.from(thrown), NO_REPLIES),
      );
    }
  }

  async #forward(
    consensus: Consensus,
    { steps, protocol, caller }: StepsCall,
  ): Promise<readonly Uint8Array[]> {
    const raw = writeSteps(steps);
    const request = { op: 'commands', raw, resp3: protocol === 3, forwarded: false } as const;
    const answer = await this.#components.forwardedRequests.forward(consensus, request, caller);
    return readReplies(answer.raw as Uint8Array);
  }

  /** @throws DleError `DLE_UNSUPPORTED` until the upgrade of the cluster is finished */
  #consensus(): Consensus {
    const consensus = this.#components.consensus();
    requireCoordination(consensus);
    return consensus;
  }
}

/** A refused step does not concern the others of its pipeline. */
function runAmongOthers(step: Step, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  try {
    return runStep(step, keyspace, protocol);
  } catch (thrown) {
    const error = DleError.from(thrown);
    if (isUnreadable(error)) throw error;
    return errorReply(error);
  }
}
