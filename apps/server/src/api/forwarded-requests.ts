import { isUnknownRequest } from '@dle/client/internal';
import { type Clock, DleError } from '@dle/common';
import type { Answer, Reply, Rpc, Waiter } from '@dle/net';
import {
  type ClientRequest,
  FIRST_LEVEL,
  forwardRequest,
  LEADER_HINT,
  type LeaderRequest,
  MAX_WAIT_MS,
} from '@dle/protocol';
import type { Caller } from '../access/access.js';
import type { Consensus } from '../consensus/raft-runner.js';
import { LOCK_WAIT_MS } from '../coordination/locks.js';
import { unavailable, upgradeNotFinished } from '../shared/errors.js';
import { ACCESS_LEVEL, COORDINATION_LEVEL } from '../shared/level.js';
import type { Member } from '../shared/member.js';

/**
 * Time between two checks whether the leaders of pending requests still lead, in milliseconds. A
 * replaced leader has until the next check to answer.
 */
const CHECK_MS = 200;

/** Timeout of a forwarded request, in milliseconds. An election or a flush takes less. */
const TIMEOUT_MS = 5_000;
/** It is at least so many election timeouts. A long step waits and runs for less: see `LongSteps`. */
const ELECTION_TIMEOUTS = 10;

/** Requests that change nothing. The client can retry them if the answer is lost. */
const READS: ReadonlySet<ClientRequest['op']> = new Set([
  'get',
  'read',
  'keepAlive',
  'time',
  'locks',
]);

interface PendingRequest {
  readonly isLeading: () => boolean;
  readonly fail: (error: DleError) => void;
  /** The last check has found another leader. */
  isReplaced: boolean;
}

/**
 * Forwards requests to the leader. A leader that hangs never answers, so pending requests fail when
 * another node leads.
 */
export class ForwardedRequests {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #pending = new Set<PendingRequest>();
  readonly #remoteErrors = new WeakSet<DleError>();
  #isCheckScheduled = false;

  constructor(components: { readonly clock: Clock; readonly electionTimeoutMs: number }) {
    this.#clock = components.clock;
    this.#timeoutMs = Math.max(TIMEOUT_MS, ELECTION_TIMEOUTS * components.electionTimeoutMs);
  }

  /** Whether `error` is the result of a forwarded request, and not a failure of this node. */
  isRemote(error: DleError): boolean {
    return this.#remoteErrors.has(error);
  }

  /**
   * Sends `request` to the leader, unless another node has already forwarded it. Rejects with
   * `DLE_UNSUPPORTED` if the release of the leader does not know the request. `waitMs`: how long the
   * leader may take beside the usual time.
   *
   * @throws DleError `DLE_NOT_LEADER`, `DLE_UNAVAILABLE`
   */
  forward(
    { raft, transport }: Consensus,
    request: LeaderRequest,
    caller: Caller,
    waitMs: number = waitMsOf(request),
  ): Promise<Answer> {
    const leader = raft.core.leader;
    const peer = transport.peer(leader);
    if (leader === 0 || peer === undefined) {
      throw unavailable('there is no leader at the moment; try again');
    }
    const { address } = peer.member;
    if (request.forwarded) throw notLeader(address);
    const rpc = peer.rpc('forward');
    if (rpc === undefined) {
      throw unavailable(`the leader, node ${leader}, cannot be reached at ${address}; try again`);
    }
    const knowsTokens = (rpc.welcome.level ?? FIRST_LEVEL) >= ACCESS_LEVEL;
    // Sent even if this node needs no token: while nodes restart with an administrator token, the
    // leader may need it already.
    const envelope = forwardRequest(request, knowsTokens ? caller.hash : undefined);
    const timeoutMs = this.#timeoutMs + waitMs;
    const isLeading = (): boolean => raft.core.leader === leader;
    return this.#send(rpc, envelope, isLeading, timeoutMs).then(
      ({ control, raw }) => ({ control: { [LEADER_HINT]: address, ...control }, raw }),
      (thrown: unknown) => {
        const error = DleError.from(thrown);
        const failure = isUnknownRequest(error)
          ? leaderTooOld(peer.member)
          : forwardFailure(error, !READS.has(request.op));
        this.#remoteErrors.add(failure);
        throw failure;
      },
    );
  }

  #send(
    rpc: Rpc,
    { control, raw }: ReturnType<typeof forwardRequest>,
    isLeading: () => boolean,
    timeoutMs: number,
  ): Promise<Reply> {
    return new Promise((resolve, reject) => {
      const pending = { isLeading, fail: reject, isReplaced: false };
      const waiter: Waiter = {
        succeed: (reply) => {
          this.#pending.delete(pending);
          resolve(reply);
        },
        fail: (error) => {
          this.#pending.delete(pending);
          reject(error);
        },
      };
      this.#pending.add(pending);
      this.#scheduleCheck();
      rpc.ask(control, raw, waiter, { timeoutMs });
    });
  }

  #scheduleCheck(): void {
    if (this.#isCheckScheduled) return;
    this.#isCheckScheduled = true;
    this.#clock.setTimer(() => this.#checkLeaders(), CHECK_MS);
  }

  #checkLeaders(): void {
    this.#isCheckScheduled = false;
    for (const pending of this.#pending) {
      const isReplaced = !pending.isLeading();
      if (isReplaced && pending.isReplaced) {
        this.#pending.delete(pending);
        pending.fail(leaderReplaced());
      }
      pending.isReplaced = isReplaced;
    }
    if (this.#pending.size > 0) this.#scheduleCheck();
  }
}

/** Returns how long the leader may wait before it answers. */
export function waitMsOf(request: LeaderRequest): number {
  if (request.op === 'wait') return Math.min(request.waitMs, MAX_WAIT_MS);
  return request.op === 'lock' ? LOCK_WAIT_MS : 0;
}

/** Whether another node leads and does not know the requests of `level`. */
export function isLeaderOutdated({ raft, transport }: Consensus, level: number): boolean {
  const leaderLevel = transport.peer(raft.core.leader)?.level;
  return leaderLevel !== undefined && leaderLevel < level;
}

/** @throws DleError `DLE_UNSUPPORTED` until the cluster has `COORDINATION_LEVEL` */
export function requireCoordination(consensus: Consensus): void {
  const { raft, coordinator } = consensus;
  const isTooEarly = raft.isLeader
    ? !coordinator.isEnabled
    : isLeaderOutdated(consensus, COORDINATION_LEVEL);
  if (isTooEarly) throw upgradeNotFinished();
}

/** A lost write may have taken effect. Errors of the leader itself are returned unchanged. */
function forwardFailure(error: DleError, isWrite: boolean): DleError {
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

function leaderTooOld({ id, address }: Member): DleError {
  const message =
    `this needs newer nodes: the leader, node ${id} at ${address}, runs an earlier release. ` +
    "'dle upgrade' shows which nodes to upgrade";
  return new DleError('DLE_UNSUPPORTED', message);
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
