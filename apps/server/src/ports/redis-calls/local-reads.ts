import { DleError } from '@dle/common';
import { whenTime } from '@dle/common/internal';
import { errorReply } from '@dle/redis';
import { drops, listingOf } from '@dle/redis/internal';
import { waitForReadIndex } from '../../cluster/leader/read-index.js';
import type { Consensus } from '../../cluster/raft/raft-runner.js';
import type { Caller } from '../../state/access/access.js';
import type { Permissions } from '../../state/access/permissions.js';
import type { KeyState } from '../../state/keyspace/key-state.js';
import type { RequestKeys } from '../../state/keyspace/request-keys.js';
import { leaderChanged } from '../../state/records/batch.js';
import { isUnreadable } from '../../state/records/latest-state.js';
import { PinnedState } from '../../state/records/pinned-state.js';
import { databaseKey } from '../../state/records/system-keys.js';
import type { ApiParts } from '../api/client-api.js';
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
import type { LeaderCalls } from './leader-calls.js';
import { RedisListings } from './listings.js';
import { SlicedRead, SlicedReads } from './sliced-read.js';

/**
 * A read index that was requested in advance. The read runs when the index is confirmed and the
 * earlier calls of its connection have ended.
 */
export interface ReadRound {
  /** Calls `then` when the node has applied the log up to the read index, or with the failure. */
  whenConfirmed(then: (error: DleError | undefined) => void): void;
}

/** Runs the reads of Redis clients on the data of this node, if that can answer them. */
export class LocalReads {
  readonly #components: ApiParts;
  readonly #leader: LeaderCalls;
  readonly #listings: RedisListings;
  readonly #slicedReads: SlicedReads;

  constructor(components: ApiParts, leader: LeaderCalls) {
    this.#components = components;
    this.#leader = leader;
    this.#listings = new RedisListings(components);
    this.#slicedReads = new SlicedReads(components);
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

  /** Runs the first step of a call, which lists keys. */
  list({ steps, caller }: StepsCall, settle: SettleSteps): void {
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

  read(consensus: Consensus, call: StepsCall, settle: SettleSteps, round?: ReadRound): void {
    const { raft, replica } = consensus;
    // While this follower applies entries late because it waits for cold records, the leader serves
    // the read.
    if (!raft.isLeader && replica.store.cold.delaysEntries) {
      this.#leader.write(consensus, call, settle);
      return;
    }
    const fail = (thrown: unknown): void => {
      const error = DleError.from(thrown);
      if (error === NEEDS_LEADER) {
        this.#leader.write(consensus, call, settle);
        return;
      }
      if (raft.isLeader || !isUnreadable(error)) {
        settle(error);
        return;
      }
      // Mapping the error starts the repair of this node's data. Meanwhile, the leader answers.
      this.#components.toClientError(error);
      this.#leader.write(consensus, { ...call, readsWhole: true }, settle);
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
  readSlices({ steps, protocol, caller }: StepsCall, settle: SettleSteps): void {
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
}

/** Settles a failed read. The step's own error becomes its reply, and others fail the call. */
function settleFailedRead(settle: SettleSteps, thrown: unknown): void {
  const error = DleError.from(thrown);
  if (error.retryable || drops(error)) settle(error);
  else settle(undefined, { replies: [errorReply(error)] });
}
