import { FIRST_WAIT_MS } from '@dle/client/internal';
import { DleError, isDleError } from '@dle/common';
import { quickNow, type TurnComponents, withTime } from '@dle/common/internal';
import { type Answer, type Control, DeferredAnswer, type FairTurns, type Rpc } from '@dle/net';
import { rawLength } from '@dle/net/internal';
import {
  type ClientRequest,
  type GetRequest,
  getResult,
  type LeaderRequest,
  type ReadLevel,
  type ReadRequest,
  readKeys,
  readResult,
  type StatusRequest,
  type WatchRequest,
  watchResult,
} from '@dle/protocol';
import { isLeadersRead } from '@dle/protocol/internal';
import type { SlowLog } from '@dle/redis';
import { unavailable } from '../../base/shared/errors.js';
import { MAX_POLLS } from '../../base/shared/long-polls.js';
import { thresholds } from '../../base/shared/thresholds.js';
import {
  type AnyMemberLevel,
  atAnyMember,
  isCurrentAlone,
  waitForReadIndex,
} from '../../cluster/leader/read-index.js';
import type { Consensus } from '../../cluster/raft/raft-runner.js';
import { isNodeFailure } from '../../cluster/repair/error-mapper.js';
import type { Caller, ReadableState } from '../../state/access/access.js';
import { noteIfSlow } from '../../state/access/slow-calls.js';
import type { RequestKeys } from '../../state/keyspace/request-keys.js';
import { readEntries, readValue } from '../../state/reads/key-reads.js';
import type { Replica } from '../../state/replica/replica.js';
import type { SettlePoll } from '../../state/watches/poll.js';
import { historyReplaced } from '../../state/watches/watches.js';
import type { Coordinator } from '../../state/writes/coordinator.js';
import { ConnectionTurns } from './connection-turns.js';
import type { LeaderTime } from './leader-time.js';
import type { Responder } from './responder.js';

/** Consistency levels that need a read index. */
type IndexedLevel = Exclude<ReadLevel, 'stale'> | AnyMemberLevel;

/** Ends a read whose answer nobody would get. */
const CLIENT_GONE = unavailable('the connection was closed while the read waited');

export interface ReadsComponents extends TurnComponents {
  readonly turns: FairTurns;
  readonly responder: Responder;
  readonly slowLog: SlowLog;
  readonly leaderTime: LeaderTime;
  /** Undefined while the cluster is being formed. */
  readonly coordinator: () => Coordinator | undefined;
  readonly replica: () => Replica;
  /** The replica if its store is open, even if it is incomplete. */
  readonly openReplica: () => Replica | undefined;
  /** @throws DleError `DLE_UNAVAILABLE` while the cluster is being formed */
  readonly consensus: () => Consensus;
  readonly status: () => Control;
  /** Calls `serve` if this node leads, or forwards the request to the leader. */
  readonly atLeader: (
    request: LeaderRequest,
    caller: Caller,
    serve: (consensus: Consensus) => DeferredAnswer,
  ) => DeferredAnswer | Promise<Answer>;
}

/** Answers reads of keys, watches and status requests. */
export class Reads {
  readonly #components: ReadsComponents;
  /** The connections on which this node has answered a watch. */
  readonly #watching = new WeakSet<Rpc>();
  readonly #turns: ConnectionTurns;
  /** The number of reads of this node's clients that the leader has not answered. */
  #forwarded = 0;

  constructor(components: ReadsComponents) {
    this.#components = components;
    this.#turns = new ConnectionTurns(components);
  }

  get(
    request: GetRequest | ReadRequest,
    level: ReadLevel,
    rpc: Rpc,
    caller: Caller,
  ): Answer | DeferredAnswer | Promise<Answer> {
    const { consensus, atLeader, turns, clock } = this.#components;
    if (level === 'stale') {
      // There is no coordinator if the node has not joined its cluster yet.
      const coordinator = this.#components.coordinator();
      const read = (): Answer => this.#spent(this.#readStale(request, caller));
      return coordinator?.read(rehearsalOf(request), (disk) => disk.attempt(read)) ?? read();
    }
    const here = consensus();
    if (isCurrentAlone(here) && turns.hasTime(quickNow(clock))) {
      return this.#answer(here, request, caller);
    }
    const serve = (serving: Consensus): DeferredAnswer =>
      this.#read(serving, request, level, rpc, caller);
    // While this node applies entries late because it waits for cold records, a read here would be
    // late too, so the leader serves it.
    const isDelayed = !request.forwarded && here.replica.store.cold.delaysEntries;
    if (!isLeadersRead(level) && !isDelayed) return serve(here);
    // The leader cannot tell the clients of a follower apart, or see that one has left. A long
    // queue there would hold up all of them.
    if (this.#forwarded >= thresholds.forwardedReads && !request.forwarded && !isDelayed) {
      return this.#read(here, request, atAnyMember(level), rpc, caller);
    }
    const answer = atLeader(request, caller, serve);
    if (!(answer instanceof Promise)) return answer;
    this.#forwarded++;
    return answer
      .finally(() => this.#forwarded--)
      .catch((thrown: unknown) => this.#readHere(request, thrown, caller));
  }

  /** Charges the values of an answer to this turn of the event loop. */
  #spent(answer: Answer): Answer {
    this.#components.turns.spend(rawLength(answer.raw));
    return answer;
  }

  /** Any member can answer a watch. */
  watch(request: WatchRequest, rpc: Rpc, caller: Caller): DeferredAnswer {
    const { responder } = this.#components;
    const consensus = this.#components.consensus();
    const { raft, transport, watches, replica } = consensus;
    const later = new DeferredAnswer();
    const check = (): DleError | undefined => refusalOf(caller, replica.state, request);
    let refusal: DleError | undefined;
    const isGone = (): boolean => {
      if (caller.isChecked) refusal = check();
      return refusal !== undefined || rpc.closedReason !== undefined;
    };
    const settle: SettlePoll = (error, found) => {
      const failure = refusal ?? error ?? check();
      if (found === undefined || failure !== undefined) {
        responder.fail(later, failure);
        return;
      }
      this.#watching.add(rpc);
      // The answer names the leader, so that the client can send its next poll there.
      const leader = transport.peer(raft.core.leader)?.member.address;
      later.answer(watchResult({ leader, ...found }));
    };
    const poll = (): void => {
      const maxPolls = this.#watchLimit(request, rpc, consensus);
      try {
        watches.poll(request, isGone, settle, maxPolls);
      } catch (thrown) {
        if (maxPolls === MAX_POLLS || !isDleError(thrown, 'DLE_LIMIT')) throw thrown;
        throw unavailable(
          'this node has reached its limit of watches; end some, or try again later',
          thrown,
        );
      }
      later.wait();
    };
    const { after } = request;
    if (check() === undefined && after <= replica.store.appliedIndex) {
      poll();
      return later;
    }
    // This node may not have applied the entry that added the token, or the revision `after`.
    raft.read((error, index) => {
      const failure =
        error ?? check() ?? (after > index ? historyReplaced(after, index) : undefined);
      if (failure === undefined) responder.attempt(later, poll);
      else responder.fail(later, failure);
    }, 'follower');
    return later;
  }

  /**
   * Returns how many waiting polls this node allows when it admits this poll. A `waitMs` of 0 or
   * `FIRST_WAIT_MS` marks a new watch, which gets the plain limit and can go to another member.
   * Other polls get a higher limit, so that a new watch cannot displace a running one between two
   * of its polls. It is that of all members together, because the watches of a lost member move
   * to the others.
   */
  #watchLimit({ waitMs }: WatchRequest, rpc: Rpc, { transport }: Consensus): number {
    if (waitMs === 0 || waitMs === FIRST_WAIT_MS) return MAX_POLLS;
    const members = 1 + [...transport.peers].length;
    return MAX_POLLS * (this.#watching.has(rpc) ? members + 1 : members);
  }

  /** A node that cannot read its roles and tokens answers every caller that sends a token. */
  async status(request: StatusRequest, caller: Caller): Promise<Answer> {
    const { openReplica, consensus, status } = this.#components;
    const state = openReplica()?.state;
    if (state !== undefined && refusalOf(caller, state, request) !== undefined) {
      // This node may not have applied the entry that added the token yet.
      await waitForReadIndex(consensus().raft, 'follower');
      caller.authorize(state, request);
    }
    return { control: status() };
  }

  #readStale(request: GetRequest | ReadRequest, caller: Caller): Answer {
    const { consensus, replica } = this.#components;
    const { state } = replica();
    if (request.op === 'read') {
      const { coordinator } = consensus();
      const keys = coordinator.appliedKeys(coordinator.ownTime());
      return readAnswer(consensus(), keys, request, caller);
    }
    caller.authorize(state, request);
    const coordinator = this.#components.coordinator();
    const keys = coordinator?.appliedKeys(coordinator.ownTime());
    return getResult({ value: readValue(replica(), request.key, keys) });
  }

  /**
   * Serves a read at this node if the leader has failed to read its own data. The leader still
   * confirms the read index, so the read stays linearizable.
   */
  async #readHere(
    request: GetRequest | ReadRequest,
    thrown: unknown,
    caller: Caller,
  ): Promise<Answer> {
    if (!isNodeFailure(DleError.from(thrown))) throw thrown;
    const consensus = this.#components.consensus();
    await waitForReadIndex(consensus.raft, 'follower');
    return withTime(this.#components, () => this.#answer(consensus, request, caller));
  }

  /** Reads the keys from the applied state. The caller must have waited for a read index. */
  #answer(
    consensus: Consensus,
    request: GetRequest | ReadRequest,
    caller: Caller,
    index?: number,
  ): Answer | Promise<Answer> {
    const { coordinator, replica } = consensus;
    return coordinator.read(rehearsalOf(request), (disk) => {
      const read = (keys: RequestKeys | undefined): Answer =>
        this.#spent(disk.attempt(() => readAnswer(consensus, keys, request, caller, index)));
      if (!replica.counts.mayHaveDeadlines) return read(undefined);
      return this.#components.leaderTime.read(consensus, caller, atAnyMember(request.level), read);
    });
  }

  #read(
    consensus: Consensus,
    request: GetRequest | ReadRequest,
    level: IndexedLevel,
    rpc: Rpc,
    caller: Caller,
  ): DeferredAnswer {
    const { responder, clock, slowLog } = this.#components;
    const later = new DeferredAnswer();
    const isStart = request.op === 'read' && request.raw.length === 0;
    const start = isStart ? watchStart(consensus) : undefined;
    const respond = (): void => {
      if (rpc.closedReason !== undefined) {
        responder.fail(later, CLIENT_GONE);
        return;
      }
      const beganAt = quickNow(clock);
      responder.respond(later, () => this.#answer(consensus, request, caller, start));
      noteIfSlow(slowLog, quickNow(clock) - beganAt, caller, request);
    };
    consensus.raft.read((error) => {
      if (error !== undefined) responder.fail(later, error);
      else this.#turns.whenTime(rpc, respond);
    }, level);
    return later;
  }
}

function refusalOf(
  caller: Caller,
  state: ReadableState,
  request: ClientRequest,
): DleError | undefined {
  try {
    caller.authorize(state, request);
    return undefined;
  } catch (thrown) {
    return DleError.from(thrown);
  }
}

function rehearsalOf(request: GetRequest | ReadRequest): (keys: RequestKeys) => void {
  return (keys) => {
    const asked = request.op === 'get' ? [request.key] : readKeys(request.raw);
    for (const key of asked) keys.expect(key, true);
    // The value of a paged string is in further records, which must be prefetched too.
    for (const key of asked) keys.describe(keys.stored(key));
  };
}

/**
 * Returns the revision from which a new watch starts; the client asks for it with a `read` without
 * keys. The watch must see all writes that are acknowledged after that request has arrived. Returns
 * undefined unless this node leads and has applied every write that was acknowledged so far.
 */
function watchStart({ raft, replica }: Consensus): number | undefined {
  const { appliedIndex, log } = replica.store;
  const isKnown = raft.isLeader && log.termAt(appliedIndex) === raft.core.term;
  return isKnown ? appliedIndex : undefined;
}

/**
 * Reads the state that this node has applied. `keys` may be undefined if no key has a deadline.
 * `index`: the revision to report.
 */
function readAnswer(
  consensus: Consensus,
  keys: RequestKeys | undefined,
  request: GetRequest | ReadRequest,
  caller: Caller,
  index: number = consensus.replica.store.appliedIndex,
): Answer {
  const { replica } = consensus;
  caller.authorize(replica.state, request);
  if (request.op === 'get') return getResult({ value: readValue(replica, request.key, keys) });
  return readResult({ index, entries: readEntries(replica, readKeys(request.raw), keys) });
}
