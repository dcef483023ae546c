import { type Clock, DleError, type Random } from '@dle/common';
import type { Answer, Control, Reply, Rpc } from '@dle/net';
import { type ClientRequest, forwardRequest, type LeaderRequest } from '@dle/protocol';
import { LEADER_HINT, MAX_WAIT_MS } from '@dle/protocol/internal';
import { unavailable } from '../../base/shared/errors.js';
import { PendingSet } from '../../base/shared/pending-set.js';
import { type WaitSettings, waitsOf } from '../../base/shared/waits.js';
import type { Peer } from '../../cluster/peers/peer.js';
import type { Consensus } from '../../cluster/raft/raft-runner.js';
import type { Caller } from '../../state/access/access.js';
import { LOCK_WAIT_MS } from '../../state/sessions/locks.js';
import { type LeaseComponents, OwnLease } from './forward-leases.js';

/**
 * Time between two checks whether the leaders of pending requests still lead, in milliseconds. A
 * replaced leader has until the next check to answer.
 */
const CHECK_MS = 200;

/** The interval for checking whether the lease of a failed write has ended, in milliseconds. */
const LEASE_CHECK_MS = 20;

/** Requests that change nothing. The client can retry them if the answer is lost. */
const READS: ReadonlySet<ClientRequest['op']> = new Set([
  'get',
  'read',
  'keepAlive',
  'time',
  'locks',
]);

/** For these requests, the leader may hand over its role, and answers after the election. */
const TRANSFERS: ReadonlySet<ClientRequest['op']> = new Set([
  'transfer',
  'removeMember',
  'replaceMember',
]);

/** A connection to the node that was the leader when the connection was picked. */
export interface LeaderConnection {
  readonly peer: Peer;
  readonly rpc: Rpc;
}

interface PendingRequest {
  readonly isLeading: () => boolean;
  readonly fail: (error: DleError) => void;
  readonly lease: OwnLease | undefined;
  /** Whether the last check found that the node to which the request went no longer leads. */
  isReplaced: boolean;
}

/**
 * Forwards requests to the leader. A leader that hangs never answers, so pending requests fail when
 * another node takes over. The failure of a write is reported only after its lease has ended, when
 * the old leader can no longer begin it.
 */
export class ForwardedRequests {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #pending = new PendingSet<PendingRequest>();
  readonly #remoteErrors = new WeakSet<DleError>();
  readonly #leaseParts: LeaseComponents;
  /** The lease under which new writes are forwarded. Earlier leases are not renewed. */
  #lease: OwnLease | undefined;
  #isCheckScheduled = false;
  /** The number of forwarded writes that have no outcome yet, not counting long polls. */
  #writes = 0;
  #finished: PromiseWithResolvers<void> | undefined;

  constructor(components: { readonly clock: Clock; readonly random: Random } & WaitSettings) {
    const { forwardMs, leaseMs } = waitsOf(components);
    this.#clock = components.clock;
    this.#timeoutMs = forwardMs;
    this.#leaseParts = { clock: components.clock, random: components.random, leaseMs };
  }

  /** Whether `error` is the result of a forwarded request, and not a failure of this node. */
  isRemote(error: DleError): boolean {
    return this.#remoteErrors.has(error);
  }

  /** Refuses further requests. Resolves when the writes in progress have their outcomes. */
  finish(): Promise<void> {
    this.#finished ??= Promise.withResolvers();
    if (this.#writes === 0) this.#finished.resolve();
    return this.#finished.promise;
  }

  /**
   * Sends `request` to the leader, unless another node has already forwarded it.
   *
   * @throws DleError `DLE_NOT_LEADER`, `DLE_UNAVAILABLE`
   */
  forward(consensus: Consensus, request: LeaderRequest, caller: Caller): Promise<Answer> {
    const { raft } = consensus;
    const peer = leaderOf(consensus);
    const { id: leader, address } = peer.member;
    if (request.forwarded) throw notLeader(address);
    if (this.#finished !== undefined) throw notLeader(address);
    const rpc = rpcTo(peer);
    const isWrite = needsLease(request);
    // A write needs a lease, and a lease needs a clock reading from the current process of the
    // leader. That reading arrives one round trip after connecting.
    if (isWrite && !peer.isReportCurrent) throw unreachable(peer);
    const order = 'order' in request ? request.order : undefined;
    // The hash of the caller's token is sent even if this node requires no tokens: during a rolling
    // restart that adds an administrator token, the leader may already require them.
    const envelope = forwardRequest(request, caller.hash, order);
    const timeoutMs = this.#timeoutMs + waitMsOf(request);
    const { term } = raft.core;
    const isLeading = (): boolean =>
      raft.core.leader === leader || answersLate(consensus, peer, term, request);
    const lease = isWrite ? this.#leaseFor(consensus, peer, rpc) : undefined;
    if (isWrite) this.#writes++;
    return this.#send(rpc, envelope, isLeading, timeoutMs, lease).then(
      ({ control, raw }) => {
        if (isWrite) this.#endWrite();
        return { control: { [LEADER_HINT]: address, ...control }, raw };
      },
      (thrown: unknown) => {
        if (isWrite) this.#endWrite();
        const failure = forwardFailure(DleError.from(thrown), !READS.has(request.op));
        this.#remoteErrors.add(failure);
        throw failure;
      },
    );
  }

  /**
   * Sends a request without side effects on the given connection, and waits for as long as its node
   * leads. A request without `raw` only fetches data, so a former leader may answer it too while it
   * responds to probes. Rejects with `DLE_UNAVAILABLE`, or with `DLE_LIMIT` if the leader has too
   * little memory.
   */
  async ask(
    { raft }: Consensus,
    { peer, rpc }: LeaderConnection,
    control: Control,
    raw?: Uint8Array,
  ): Promise<Answer> {
    const envelope = { control, raw: raw === undefined ? [] : [raw] };
    const isServing = (): boolean =>
      raft.core.leader === peer.member.id || (raw === undefined && peer.isAnswering);
    try {
      return await this.#send(rpc, envelope, isServing, this.#timeoutMs, undefined);
    } catch (thrown) {
      const cause = DleError.from(thrown);
      if (cause.code === 'DLE_LIMIT') throw cause;
      throw unavailable(`the leader was lost (${cause.message}); try again`, cause);
    }
  }

  #endWrite(): void {
    if (--this.#writes === 0) this.#finished?.resolve();
  }

  /** @throws DleError of `Rpc.send` */
  #leaseFor(consensus: Consensus, leader: Peer, rpc: Rpc): OwnLease {
    if (this.#lease?.rpc !== rpc || this.#lease.term !== consensus.raft.core.term) {
      this.#lease = new OwnLease(this.#leaseParts, consensus, leader, rpc);
    }
    this.#lease.begin();
    return this.#lease;
  }

  #send(
    rpc: Rpc,
    { control, raw }: ReturnType<typeof forwardRequest>,
    isLeading: () => boolean,
    timeoutMs: number,
    lease: OwnLease | undefined,
  ): Promise<Reply> {
    return new Promise((resolve, reject) => {
      const fail = (error: DleError): void => {
        remove();
        if (lease === undefined || !isUnanswered(error)) reject(error);
        else this.#afterLease(lease, () => reject(error));
      };
      const succeed = (reply: Reply): void => {
        remove();
        resolve(reply);
      };
      const remove = this.#pending.add({ isLeading, fail, lease, isReplaced: false });
      this.#scheduleCheck();
      rpc.ask(control, raw, { succeed, fail }, { timeoutMs });
    });
  }

  #afterLease(lease: OwnLease, then: () => void): void {
    if (this.#lease === lease) this.#lease = undefined;
    if (lease.isOver) then();
    else this.#clock.setTimer(() => this.#afterLease(lease, then), LEASE_CHECK_MS);
  }

  #scheduleCheck(): void {
    if (this.#isCheckScheduled) return;
    this.#isCheckScheduled = true;
    this.#clock.setTimer(() => this.#checkLeaders(), CHECK_MS);
  }

  #checkLeaders(): void {
    this.#isCheckScheduled = false;
    let isAwaited = false;
    for (const pending of this.#pending) {
      const isReplaced = !pending.isLeading();
      if (isReplaced && pending.isReplaced) pending.fail(leaderReplaced());
      pending.isReplaced = isReplaced;
      isAwaited ||= !isReplaced && pending.lease === this.#lease;
    }
    if (this.#pending.size > 0) this.#scheduleCheck();
    try {
      if (isAwaited) this.#lease?.renew();
    } catch {
      // Without the renewal, the leader refuses the writes, and they are retried.
    }
  }
}

/**
 * Returns the connection that `forward` uses at this moment.
 *
 * @throws DleError `DLE_UNAVAILABLE`
 */
export function leaderConnection(consensus: Consensus): LeaderConnection {
  const peer = leaderOf(consensus);
  return { peer, rpc: rpcTo(peer) };
}

/**
 * Whether the former leader of `term` may still answer. One that has handed over does not hang, and
 * on a slow network, the request or its answer may be on its way.
 */
function answersLate(
  { transport }: Consensus,
  { isAnswering, report }: Peer,
  term: number,
  { op }: LeaderRequest,
): boolean {
  const hasHandedOver = TRANSFERS.has(op) || transport.leaderWatch.transferredTerm === term;
  return isAnswering && (hasHandedOver || report?.health?.cause === 'network');
}

function leaderOf({ raft, transport }: Consensus): Peer {
  const peer = transport.peer(raft.core.leader);
  if (peer === undefined) throw unavailable('there is no leader at the moment; try again');
  return peer;
}

function rpcTo(leader: Peer): Rpc {
  const rpc = leader.rpc('forward');
  if (rpc === undefined) throw unreachable(leader);
  return rpc;
}

function unreachable({ member: { id, address } }: Peer): DleError {
  return unavailable(`the leader, node ${id}, cannot be reached at ${address}; try again`);
}

/**
 * Whether a forwarded request needs a lease. A long poll needs none: it is meant to take effect
 * later, and is cancelled through its session slot.
 */
export function needsLease(request: ClientRequest): boolean {
  return !READS.has(request.op) && waitMsOf(request) === 0;
}

/** Returns how long the leader may wait before it answers. */
export function waitMsOf(request: ClientRequest): number {
  if (request.op === 'wait') return Math.min(request.waitMs, MAX_WAIT_MS);
  return request.op === 'lock' ? LOCK_WAIT_MS : 0;
}

function isUnanswered({ code, effect }: DleError): boolean {
  return effect === 'unknown' && (code === 'DLE_CONNECTION_LOST' || code === 'DLE_TIMEOUT');
}

/**
 * Maps a lost connection or a timeout to the error for the client. The outcome of a write is then
 * unknown. Errors that the leader itself has sent are returned unchanged, except for its removal,
 * which callers would take for the removal of this node.
 */
function forwardFailure(error: DleError, isWrite: boolean): DleError {
  if (error.code === 'DLE_MEMBER_REMOVED' && error.effect === 'none') {
    return unavailable('the leader has left the cluster; try again', error);
  }
  if (error.code !== 'DLE_CONNECTION_LOST' && error.code !== 'DLE_TIMEOUT') return error;
  if (isWrite && error.effect === 'unknown') {
    return new DleError(
      'DLE_OUTCOME_UNKNOWN',
      'the connection to the leader was lost before it answered: the request may or may not take effect',
      { effect: 'unknown', cause: error },
    );
  }
  return unavailable('the connection to the leader was lost before it answered; try again', error);
}

function notLeader(address: string): DleError {
  return new DleError('DLE_NOT_LEADER', `the leader is at ${address}`, {
    retryable: true,
    details: { [LEADER_HINT]: address },
  });
}

function leaderReplaced(): DleError {
  const message = 'another node leads now, and the former leader has not answered';
  return new DleError('DLE_CONNECTION_LOST', message, { effect: 'unknown', retryable: true });
}
