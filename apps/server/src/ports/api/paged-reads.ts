import { DleError, isDleError } from '@dle/common';
import type { RateLimit } from '@dle/common/internal';
import type { Admission, Answer, Rpc } from '@dle/net';
import type { BackupRequest, RangeRequest, ReleaseRequest } from '@dle/protocol';
import { backupResult, emptyResult } from '@dle/protocol';
import { unavailable } from '../../base/shared/errors.js';
import { atAnyMember, isCurrentAlone, waitForReadIndex } from '../../cluster/leader/read-index.js';
import type { Consensus } from '../../cluster/raft/raft-runner.js';
import { FAILURE_CODE } from '../../cluster/repair/error-mapper.js';
import type { Caller } from '../../state/access/access.js';
import { type DumpFacts, pageAnswer, queryOf } from '../../state/reads/range-requests.js';
import { membershipOf } from '../../state/records/membership.js';
import type { Moment } from '../../state/records/system-keys.js';
import type { UndoablePage } from '../../state/replica/range-cursors.js';
import type { Replica } from '../../state/replica/replica.js';
import type { LeaderTime } from './leader-time.js';

/** A part of a backup waits for the rate limit at most this long, so that no client times out. */
const MAX_PART_WAIT_MS = 3_000;

type Holder = Pick<Rpc, 'closedReason'>;

export interface PagedReadsComponents {
  readonly admission: Pick<Admission, 'memory'>;
  readonly leaderTime: LeaderTime;
  readonly replica: () => Replica;
  /** @throws DleError `DLE_UNAVAILABLE` while the cluster is being formed */
  readonly consensus: () => Consensus;
  /** The limit that backups share with snapshots. Undefined while this node is no member. */
  readonly transferLimit: () => RateLimit | undefined;
  /** Returns the error that the client gets. */
  readonly toClientError: (thrown: unknown) => DleError;
}

/**
 * Answers requests for ranges, dumps and backups. All pages of a request come from the same node. A
 * follower answers as well, after it has asked the leader for the read index.
 */
export class PagedReads {
  readonly #components: PagedReadsComponents;

  constructor(components: PagedReadsComponents) {
    this.#components = components;
  }

  first(request: RangeRequest, rpc: Rpc, caller: Caller): Answer | Promise<Answer> {
    const page = this.open(request, rpc, caller);
    if (page instanceof Promise) return page.then((read) => this.#answer(request, read));
    return this.#answer(request, page);
  }

  /**
   * Returns the first page of a range, whose cursor is released soon after `rpc` has closed. It
   * returns a promise only if it has to wait for the disk, a read index or the leader's time.
   */
  open(
    request: RangeRequest,
    rpc: Holder,
    caller: Caller,
    database?: number,
  ): UndoablePage | Promise<UndoablePage> {
    const read = (expiredAt: Moment | undefined) => {
      const { ranges, state, counts } = this.#components.replica();
      const authorize = (): void => caller.authorize(state, request, database);
      authorize();
      const query = queryOf(request, counts, expiredAt, database);
      return ranges.first(query, request.maxBytes, rpc, authorize);
    };
    const consensus = this.#components.consensus();
    const mayHaveExpired = this.#components.leaderTime.mayHaveExpired(consensus);
    if (request.level === 'stale')
      return read(mayHaveExpired ? consensus.coordinator.ownTime().now : undefined);
    if (!mayHaveExpired && isCurrentAlone(consensus)) return read(undefined);
    return this.#becomeCurrent(consensus, request.level, caller).then(read);
  }

  /** Waits until this node may be read. Resolves with the time by which keys in it have expired. */
  async #becomeCurrent(
    consensus: Consensus,
    level: Exclude<RangeRequest['level'], 'stale'>,
    caller: Caller,
  ): Promise<Moment | undefined> {
    const { leaderTime } = this.#components;
    const { raft } = consensus;
    if (!raft.isLeader) {
      await waitForReadIndex(raft, atAnyMember(level));
      if (!leaderTime.mayStillHaveExpired(consensus)) return undefined;
    }
    if (leaderTime.mayHaveExpired(consensus)) {
      const { time, hasBacklog } = await leaderTime.settle(consensus, caller, atAnyMember(level));
      return hasBacklog ? time : undefined;
    }
    await waitForReadIndex(raft, level);
    return undefined;
  }

  /** @throws DleError `DLE_OVERLOADED`; after any other error `DLE_CURSOR_LOST` */
  async next(request: RangeRequest, cursor: string, rpc: Rpc): Promise<Answer> {
    try {
      const { ranges } = this.#components.replica();
      return this.#answer(request, await ranges.next(cursor, request.maxBytes, rpc));
    } catch (thrown) {
      const error = DleError.from(thrown);
      if (isDleError(error, 'DLE_CURSOR_LOST', 'DLE_OVERLOADED')) throw error;
      throw rangeLost(request.op, this.#components.toClientError(error), error);
    }
  }

  async backUp(request: BackupRequest, rpc: Rpc, caller: Caller): Promise<Answer> {
    const { raft } = this.#components.consensus();
    if (request.cursor === undefined) await waitForReadIndex(raft, 'follower');
    const { state, backups } = this.#components.replica();
    caller.authorize(state, request);
    const { configuration } = raft.core;
    const membership = membershipOf(configuration?.configuration);
    if (membership === undefined) {
      throw unavailable('this node does not know its cluster yet; try again');
    }
    // Tokens may be required only by the settings of this node, which a restored node lacks.
    const source = { ...membership, wantsTokens: caller.isChecked };
    const part = await backups.read(request, source, rpc);
    const memory = this.#components.admission.memory.openForWork();
    let isSent = false;
    try {
      memory.take(part.records.length);
      await this.#components.transferLimit()?.take(part.records.length, MAX_PART_WAIT_MS);
      isSent = rpc.closedReason === undefined;
      return backupResult(part);
    } finally {
      memory.close();
      // A client that does not get the first part has no cursor with which it could continue.
      if (request.cursor === undefined && !isSent) backups.release(part.cursor);
    }
  }

  keep(cursor: string, rpc: Rpc): Answer {
    this.#components.replica().ranges.keep(cursor, rpc);
    return emptyResult();
  }

  release({ cursor }: ReleaseRequest): Answer {
    const { ranges, backups } = this.#components.replica();
    ranges.release(cursor);
    backups.release(cursor);
    return emptyResult();
  }

  #answer(request: RangeRequest, { read, cursor, undo }: UndoablePage): Answer {
    const { control, raw } = pageAnswer(request, read, cursor, this.#facts);
    return { control, raw, undo };
  }

  readonly #facts: DumpFacts = {
    otherKeys: () => this.#components.replica().counts.otherKeys,
    timesOf: (deadlines) => {
      const { coordinator } = this.#components.consensus();
      const keys = coordinator.appliedKeys(coordinator.ownTime());
      const now = Math.floor(keys.timeOfDay);
      return deadlines.map((lifetime) => (lifetime ? now + keys.ttlMs({ lifetime })! : 0));
    },
  };
}

/**
 * Returns the error that tells the client to restart its range or dump. `clientError` is `error` as
 * mapped for clients.
 */
function rangeLost(op: RangeRequest['op'], clientError: DleError, error: DleError): DleError {
  const { details, message } = clientError;
  const options = { cause: error, details: { [FAILURE_CODE]: error.code, ...details } };
  const why = clientError.code === error.code ? `${error.code}: ${message}` : message;
  const what = `the ${op} cannot continue at this node, start it again: ${why}`;
  return new DleError('DLE_CURSOR_LOST', what, options);
}
