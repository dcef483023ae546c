import { type Clock, DleError, type Logger, type Random } from '@dle/common';
import { quickNow } from '@dle/common/internal';
import {
  type Admission,
  type Answer,
  type Control,
  DeferredAnswer,
  type FairTurns,
  type Rpc,
} from '@dle/net';
import {
  type ClientRequest,
  type CommandsRequest,
  changeResult,
  emptyResult,
  type KeepAliveRequest,
  type LeaderRequest,
  type OrderMark,
  parseRequest,
  type QuestionRequest,
  readTransactions,
  transferResult,
  type WaitRequest,
} from '@dle/protocol';
import { NEWEST_CLUSTER_VERSION, readLock } from '@dle/protocol/internal';
import type { SlowLog } from '@dle/redis';
import type { RequestMetrics } from '../../base/metrics/request-metrics.js';
import type { Busy } from '../../base/shared/busy.js';
import type { DiskRead } from '../../base/shared/disk-waits.js';
import { unavailable } from '../../base/shared/errors.js';
import { choose } from '../../cluster/leader/operator-choice.js';
import type { Consensus } from '../../cluster/raft/raft-runner.js';
import type { ErrorMapper } from '../../cluster/repair/error-mapper.js';
import type { Access, Caller } from '../../state/access/access.js';
import type { RequestKeys } from '../../state/keyspace/request-keys.js';
import { sessionKey } from '../../state/records/system-keys.js';
import type { Replica } from '../../state/replica/replica.js';
import { LargeWrites } from '../../state/writes/large-writes.js';
import type { WaitingCall } from '../../state/writes/waiting-transactions.js';
import { WriteOrders } from '../../state/writes/write-orders.js';
import { renewAtBusyLeader, unlessLeaderIsBusy } from './busy-leader.js';
import { changeAccess } from './change-access.js';
import { LEASE, MemberLeases } from './forward-leases.js';
import { ForwardedRequests, needsLease, waitMsOf } from './forwarded-requests.js';
import { listHeldLocks } from './held-locks.js';
import { LeaderTime } from './leader-time.js';
import { LongWaits } from './long-waits.js';
import { PacedRequests } from './paced-requests.js';
import { PagedReads, type PagedReadsComponents } from './paged-reads.js';
import { Reads } from './reads.js';
import { Responder } from './responder.js';
import { TimedRequests } from './timed-requests.js';
import { reportUses } from './token-uses.js';

export interface ClientApiComponents {
  readonly clock: Clock;
  /** @throws DleError `DLE_UNAVAILABLE` while the replica is being replaced */
  readonly replica: () => Replica;
  /** The replica if its store is open, even if it is incomplete. */
  readonly openReplica: () => Replica | undefined;
  /**
   * Returns undefined while the cluster is being formed.
   *
   * @throws DleError `DLE_MEMBER_REMOVED`, `DLE_UNAVAILABLE`
   */
  readonly consensus: () => Consensus | undefined;
  /** Like `consensus`, but never throws. It is meant for work that no client waits for. */
  readonly runningConsensus: () => Consensus | undefined;
  readonly status: () => Control;
  readonly usage: () => Control;
  readonly transferLimit: PagedReadsComponents['transferLimit'];
  readonly errorMapper: Pick<ErrorMapper, 'toClientError'>;
  readonly access: Access;
  readonly random: Random;
  /** The logger for slow calls, and for what Lua scripts write with `redis.log`. */
  readonly logger?: Logger | undefined;
  readonly redisVersion?: string | undefined;
  readonly turns: FairTurns;
  readonly admission: Pick<Admission, 'memory'>;
  readonly busy: Busy;
  /** See `PatientClock`. */
  readonly patientClock: Clock;
  /** Whether another node is the leader and is blocked by a long step. */
  readonly isLeaderBusy: () => boolean;
  readonly electionTimeoutMs: number;
  readonly stepTimeoutMs: number;
  readonly metrics: RequestMetrics;
  readonly slowLog: SlowLog;
}

/** The parts of `ClientApi` that the commands of Redis clients use too. */
export interface ApiParts extends ClientApiComponents {
  readonly forwardedRequests: ForwardedRequests;
  readonly largeWrites: LargeWrites;
  readonly leaderTime: LeaderTime;
  readonly longWaits: LongWaits;
  readonly pagedReads: PagedReads;
  readonly responder: Responder;
  readonly toClientError: (thrown: unknown) => DleError;
  /** @throws DleError `DLE_UNAVAILABLE`, `DLE_MEMBER_REMOVED` */
  readonly consensus: () => Consensus;
}

/** Answers the requests that other members send for their Redis clients. */
export interface MemberCommands {
  answer(request: CommandsRequest, caller: Caller, rpc: Rpc): DeferredAnswer;
  /** Handles the Redis requests that only members send. Returns undefined for other requests. */
  hear(control: Control, raw: Uint8Array, rpc: Rpc): Answer | undefined;
  /** Does the same for messages, which get no answer. */
  hearMessage(control: Control): void;
  answerMember(request: QuestionRequest): Answer | Promise<Answer>;
}

interface RedisCommands {
  readonly members: MemberCommands;
}

/**
 * Answers the requests of clients. A client can send any request to any node. A follower forwards
 * requests for the leader, unless another node has already forwarded them.
 */
export class ClientApi<Commands extends RedisCommands = RedisCommands> {
  /** The commands of Redis clients. */
  readonly commands: Commands;
  readonly #components: ClientApiComponents;
  readonly #forwardedRequests: ForwardedRequests;
  readonly #leases: MemberLeases;
  readonly #orders: WriteOrders;
  readonly #leaderTime: LeaderTime;
  readonly #paced: PacedRequests;
  readonly #pagedReads: PagedReads;
  readonly #responder: Responder;
  readonly #reads: Reads;
  readonly #timed: TimedRequests;

  constructor(components: ClientApiComponents, commandsOf: (parts: ApiParts) => Commands) {
    this.#components = components;
    this.#forwardedRequests = new ForwardedRequests(components);
    const toClientError = (thrown: unknown): DleError => this.#toClientError(thrown);
    const { clock, turns } = components;
    this.#leases = new MemberLeases(components, () => components.runningConsensus());
    this.#orders = new WriteOrders(() => components.runningConsensus()?.raft.core.term ?? 0);
    const leaderTime = new LeaderTime({ clock, turns, forwardedRequests: this.#forwardedRequests });
    this.#leaderTime = leaderTime;
    const parts = { ...components, consensus: () => this.#consensus(), toClientError, leaderTime };
    this.#responder = new Responder(parts);
    this.#pagedReads = new PagedReads(parts);
    const largeWrites = new LargeWrites(components);
    this.#paced = new PacedRequests({ largeWrites, responder: this.#responder });
    const longWaits = new LongWaits({ ...components, largeWrites });
    this.#timed = new TimedRequests({ ...components, longWaits });
    this.commands = commandsOf({
      ...parts,
      longWaits,
      largeWrites,
      responder: this.#responder,
      forwardedRequests: this.#forwardedRequests,
      pagedReads: this.#pagedReads,
    });
    this.#reads = new Reads({
      ...parts,
      responder: this.#responder,
      coordinator: () => components.consensus()?.coordinator,
      atLeader: (request, caller, serve) => this.#atLeader(request, caller, serve),
    });
    const report = async (hash: Uint8Array): Promise<void> => {
      const request = { op: 'access', change: { action: 'noteUse' }, forwarded: false } as const;
      const caller = components.access.caller(hash);
      await this.#atLeader(request, caller, (consensus) =>
        changeAccess(consensus, components, request.change, caller),
      );
    };
    components.access.onUse = reportUses(clock, report, (hash) => {
      const state = components.runningConsensus()?.replica.state;
      return state !== undefined && components.access.knows(hash, state);
    });
  }

  /** The era for the order marks of a new client. 0 if no leader is known to check them. */
  get era(): number {
    const consensus = this.#components.runningConsensus();
    const isLed = consensus !== undefined && consensus.raft.core.leader !== 0;
    return isLed ? this.#orders.era : 0;
  }

  /** Handles a request of a client. Any error, thrown or deferred, is ready to be sent to it. */
  handle(control: Control, raw: Uint8Array, rpc: Rpc, caller: Caller): Answer | DeferredAnswer {
    const startedAt = quickNow(this.#components.clock);
    const request = this.#timed.withRange(parseRequest(control, raw));
    try {
      // A client may not send a `question`, even with the flag `forwarded`, which any sender can
      // set.
      if (request.op === 'question') throw forMembersOnly();
      const isPaced = this.#paced.concerns(request, raw.length, rpc);
      const answer = isPaced
        ? this.#answerPaced(request, raw.length, rpc, caller)
        : this.#answer(request, rpc, caller);
      this.#timed.watch(request, caller, isPaced, startedAt, answer);
      return answer;
    } catch (thrown) {
      const error = this.#toClientError(thrown);
      this.#timed.failed(request, caller, startedAt, error);
      throw error;
    }
  }

  /** Does the same as `handle` for a request that another member has forwarded. */
  handleForwarded(control: Control, raw: Uint8Array, rpc: Rpc): Answer | DeferredAnswer {
    const heard = this.commands.members.hear(control, raw, rpc);
    if (heard !== undefined) return heard;
    const request = parseRequest(control, raw);
    const hash = 'caller' in request ? request.caller : undefined;
    const lease = needsLease(request) ? this.#leases.of(rpc) : undefined;
    try {
      return this.#answer(request, rpc, this.#components.access.caller(hash, lease));
    } catch (thrown) {
      throw this.#toClientError(thrown);
    }
  }

  /** See `ForwardedRequests.finish`. */
  finishForwarded(): Promise<void> {
    return this.#forwardedRequests.finish();
  }

  /** Handles a message of another member that is not for Raft. */
  handleMessage(control: Control, rpc: Rpc): void {
    if (control.op === LEASE) this.#leases.hear(control, rpc);
    else this.commands.members.hearMessage(control);
  }

  #toClientError(thrown: unknown): DleError {
    const error = DleError.from(thrown);
    if (this.#forwardedRequests.isRemote(error)) return error;
    return this.#components.errorMapper.toClientError(error);
  }

  #answerPaced(request: ClientRequest, bytes: number, rpc: Rpc, caller: Caller): DeferredAnswer {
    caller.requireToken();
    return this.#paced.answer(bytes, rpc, () => this.#answer(request, rpc, caller));
  }

  /**
   * Errors that this method throws still need `#toClientError`. Those of a deferred answer have
   * passed through it.
   */
  #answer(request: ClientRequest, rpc: Rpc, caller: Caller): Answer | DeferredAnswer {
    const answer = this.#dispatch(request, rpc, caller);
    return answer instanceof Promise ? this.#responder.promised(answer) : answer;
  }

  #dispatch(
    request: ClientRequest,
    rpc: Rpc,
    caller: Caller,
  ): Answer | DeferredAnswer | Promise<Answer> {
    // A `question` needs no token, because only members get here with one, and they ask for
    // themselves.
    if (request.op !== 'question') caller.requireToken();
    // This call throws if the node was removed from the cluster, because its data is outdated.
    const serving =
      request.op === 'status' || request.op === 'release'
        ? undefined
        : this.#components.consensus();
    switch (request.op) {
      case 'put':
      case 'del': {
        const consensus = serving ?? this.#consensus();
        if (!isLeader(consensus))
          return this.#forwardedRequests.forward(consensus, request, caller);
        const { coordinator } = consensus;
        const writer = this.#inOrder(request.order, caller);
        return this.#responder.defer((settle) => {
          if (request.op === 'put') coordinator.put(request, writer, settle);
          else coordinator.delete(request, writer, settle);
        });
      }
      case 'get':
      case 'read':
        return this.#reads.get(request, request.level, rpc, caller);
      case 'txn':
        return this.#atLeader(request, caller, (consensus) => {
          const transactions = readTransactions(request.raw);
          const writer = this.#inOrder(request.order, caller);
          const options = { isRetry: request.repeated, caller: writer, encoded: request.raw };
          return this.#responder.defer((settle) =>
            consensus.coordinator.transact(transactions, options, settle),
          );
        });
      case 'wait':
        return this.#atLeader(request, caller, ({ coordinator }) => {
          const call = waitingCall(request, rpc, caller);
          return this.#responder.defer((settle) => coordinator.wait(call, settle));
        });
      case 'commands':
        return this.commands.members.answer(request, caller, rpc);
      case 'question':
        serving?.transport.requireNewest(rpc);
        return this.commands.members.answerMember(request);
      case 'lock':
        return this.#atLeader(request, caller, ({ coordinator }) => {
          const call = readLock(request.raw);
          return this.#responder.defer((settle) => coordinator.lock(call, caller, settle));
        });
      case 'locks':
        return this.#atLeader(request, caller, (consensus) =>
          listHeldLocks(consensus, request, caller),
        );
      case 'keepAlive':
        return this.#routeKeepAlive(request, caller);
      case 'time':
        return this.#atLeader(request, caller, (consensus) => {
          caller.authorize(consensus.replica.state, request);
          return this.#leaderTime.answer(consensus);
        });
      case 'finishUpgrade': {
        const { raft, transport, changes } = this.#consensus();
        // A leader of the previous release would take its own cluster version for the newest.
        const { newestVersion = NEWEST_CLUSTER_VERSION } = transport.peer(raft.core.leader) ?? {};
        if (newestVersion < NEWEST_CLUSTER_VERSION) changes.refuseOutdated();
        return this.#administer(request, caller, async ({ changes }) =>
          changeResult({ index: await changes.finishUpgrade() }),
        );
      }
      case 'access':
        return this.#atLeader(request, caller, (consensus) =>
          changeAccess(consensus, this.#components, request.change, caller),
        );
      case 'noteBackup':
      case 'eventFlags':
        return this.#atLeader(request, caller, ({ coordinator }) =>
          this.#responder.defer((settle) => coordinator.store(request, caller, settle)),
        );
      case 'watch':
        return this.#reads.watch(request, rpc, caller);
      case 'addMember':
      case 'promoteMember':
      case 'removeMember':
      case 'replaceMember':
        return this.#administer(request, caller, async ({ changes, tokens }) => {
          // A new member serves clients by the configuration that adds it.
          if (request.op === 'addMember') await tokens.update();
          return changeResult({ index: await changes.run(request) });
        });
      case 'transfer':
        return this.#administer(request, caller, (consensus) =>
          this.#transfer(consensus, request.target),
        );
      case 'status':
        return this.#reads.status(request, caller);
      case 'usage':
        caller.authorize(this.#components.replica().state, request);
        return { control: this.#components.usage() };
      case 'count':
      case 'dump':
      case 'range': {
        const page =
          request.cursor === undefined
            ? this.#pagedReads.first(request, rpc, caller)
            : this.#pagedReads.next(request, request.cursor, rpc);
        if (!(page instanceof Promise)) return this.#timed.notePage(request, page);
        return page.then((answer) => this.#timed.notePage(request, answer));
      }
      case 'backup':
        return this.#pagedReads.backUp(request, rpc, caller);
      case 'release':
        return this.#pagedReads.release(request);
      case 'keepCursor':
        return this.#pagedReads.keep(request.cursor, rpc);
    }
  }

  /** Serves a request of an administrator at the leader. */
  #administer(
    request: LeaderRequest,
    caller: Caller,
    serve: (consensus: Consensus) => Promise<Answer>,
  ): DeferredAnswer | Promise<Answer> {
    return this.#atLeader(request, caller, (consensus) => {
      caller.authorize(consensus.replica.state, request);
      return serve(consensus);
    });
  }

  /** Calls `serve` if this node leads, or forwards the request to the leader. */
  #atLeader(
    request: LeaderRequest,
    caller: Caller,
    serve: (consensus: Consensus) => DeferredAnswer | Promise<Answer>,
  ): DeferredAnswer | Promise<Answer> {
    const consensus = this.#consensus();
    if (isLeader(consensus)) return serve(consensus);
    const answer = this.#forwardedRequests.forward(consensus, request, caller);
    if (waitMsOf(request) === 0) return answer;
    const later = this.#responder.promised(answer);
    later.wait();
    return later;
  }

  #inOrder(order: OrderMark | undefined, caller: Caller): Caller {
    if (order === undefined) return caller;
    return caller.withOrderGuard(this.#orders.guardOf(order));
  }

  #routeKeepAlive(request: KeepAliveRequest, caller: Caller): DeferredAnswer | Promise<Answer> {
    const consensus = this.#consensus();
    const renew = (): Promise<Answer> => renewAtBusyLeader(consensus, request, caller);
    if (this.#components.isLeaderBusy() && !request.forwarded) return renew();
    if (request.ifBusy) throw unavailable('the leader is not busy; ask it');
    if (isLeader(consensus)) return this.#keepAlive(consensus, request, caller);
    const forwarded = this.#forwardedRequests.forward(consensus, request, caller);
    return unlessLeaderIsBusy(this.#components, forwarded, renew);
  }

  #keepAlive(
    { raft, coordinator, replica }: Consensus,
    request: KeepAliveRequest,
    caller: Caller,
  ): DeferredAnswer {
    const later = new DeferredAnswer();
    const rehearse = (keys: RequestKeys): void => keys.expect(sessionKey(request.session), true);
    const attempt = (disk: DiskRead): Answer =>
      disk.attempt(() => {
        caller.authorize(replica.state, request);
        coordinator.keepAlive(request.session);
        return emptyResult();
      });
    raft.read((error) => {
      if (error !== undefined) this.#responder.fail(later, error);
      else this.#responder.respond(later, () => coordinator.read(rehearse, attempt));
    }, 'lease');
    return later;
  }

  /**
   * Moves the leadership. If the leader stops meanwhile, the outcome is unknown. The client must
   * not retry the request, because that could move the leadership twice.
   */
  async #transfer(consensus: Consensus, target: number | undefined): Promise<Answer> {
    const { raft } = consensus;
    try {
      const { id, address } = await choose(consensus, target);
      return transferResult({ node: id, leader: address });
    } catch (thrown) {
      if (raft.stopped === undefined) throw thrown;
      const message = `the leader has stopped, and may have transferred the leadership: ${raft.stopped.message}`;
      const options = { effect: 'unknown', cause: thrown } as const;
      throw new DleError('DLE_OUTCOME_UNKNOWN', message, options);
    }
  }

  #consensus(): Consensus {
    const consensus = this.#components.consensus();
    if (consensus !== undefined) return consensus;
    throw unavailable('the node is starting, and has not joined its cluster; try again');
  }
}

function forMembersOnly(): DleError {
  return new DleError('DLE_INVALID_ARGUMENT', 'this request is for members of the cluster only');
}

/** @throws the error that stopped Raft on this node, so that the client asks another node */
function isLeader({ raft }: Consensus): boolean {
  if (raft.isLeader) return true;
  if (raft.stopped !== undefined) throw raft.stopped;
  return false;
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
function waitingCall(
  { raw, repeated: isRetry, waitMs }: WaitRequest,
  rpc: Rpc,
  caller: Caller,
): WaitingCall {
  const [transaction, ...others] = readTransactions(raw);
  if (others.length > 0) {
    throw new DleError('DLE_INVALID_ARGUMENT', 'only one transaction can wait in a request');
  }
  const isGone = (): boolean => rpc.closedReason !== undefined;
  return { transaction: transaction!, isRetry, caller, waitMs, isGone };
}
