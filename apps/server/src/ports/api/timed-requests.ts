import { type Clock, isDleError, toBytes } from '@dle/common';
import { latin1, quickNow } from '@dle/common/internal';
import { type Answer, DeferredAnswer } from '@dle/net';
import type { ClientRequest, RangeRequest } from '@dle/protocol';
import type { SlowLog } from '@dle/redis';
import type { RequestMetrics } from '../../base/metrics/request-metrics.js';
import type { Consensus } from '../../cluster/raft/raft-runner.js';
import type { Caller } from '../../state/access/access.js';
import { firstKeyOf, noteIfSlow } from '../../state/access/slow-calls.js';
import { LONG_WAIT_MS, type LongWaits, type WaitedCall } from './long-waits.js';
import type { CallKind } from './wait-causes.js';

/** The requests that should not have to wait. Watches, locks and administration do so on purpose. */
const PROMPT: ReadonlySet<ClientRequest['op']> = new Set([
  'put',
  'del',
  'txn',
  'get',
  'read',
  'range',
  'count',
  'dump',
]);
/** A node has fewer open cursors. The oldest of these were abandoned. */
const MAX_CURSORS = 256;

/** A client that still wants a call sends it to each node again within this time. */
const RETRIED_MS = 3_000;

/** A call that this node refuses, because it has no leader. */
interface Refused {
  readonly call: string;
  readonly since: number;
  lastAt: number;
}

export interface TimedRequestsComponents {
  readonly runningConsensus: () => Consensus | undefined;
  readonly clock: Clock;
  readonly metrics: RequestMetrics;
  readonly slowLog: SlowLog;
  readonly longWaits: LongWaits;
}

/** Passes the durations of the requests of native clients to the metrics and the slow log. */
export class TimedRequests {
  readonly #components: TimedRequestsComponents;
  /** The ranges of the cursors that were handed out. A request for a further page has none. */
  readonly #ranges = new Map<string, RangeRequest['range']>();
  /** One refused call for each connection. */
  readonly #refused = new WeakMap<Caller, Refused>();

  constructor(components: TimedRequestsComponents) {
    this.#components = components;
  }

  /** To be called when the handler of a request has returned `answer`. */
  watch(
    request: ClientRequest,
    caller: Caller,
    isPaced: boolean,
    startedAt: number,
    answer: Answer | DeferredAnswer,
  ): void {
    const { clock, metrics, slowLog, longWaits } = this.#components;
    noteIfSlow(slowLog, quickNow(clock) - startedAt, caller, request);
    if (!(answer instanceof DeferredAnswer && PROMPT.has(request.op))) {
      metrics.watch(request.op, startedAt, answer);
      return;
    }
    longWaits.begin(startedAt);
    answer.onEnded(this.#ended.bind(this, request, caller, isPaced), startedAt);
  }

  /** To be called when the handler of a request has thrown `error`. */
  failed(request: ClientRequest, caller: Caller, startedAt: number, error: unknown): void {
    const { clock, metrics } = this.#components;
    metrics.ended(request.op, error, quickNow(clock) - startedAt);
    if (PROMPT.has(request.op)) this.#noteRefusal(request, caller, error);
  }

  /** Gives the request for a further page the range of its first one, for the slow log. */
  withRange(request: ClientRequest): ClientRequest {
    if (!('range' in request && 'cursor' in request) || request.cursor === undefined)
      return request;
    const range = this.#ranges.get(request.cursor);
    this.#ranges.delete(request.cursor);
    return range === undefined ? request : { ...request, range };
  }

  /** Remembers the range of a page that is not the last one. Returns `page`. */
  notePage({ range }: RangeRequest, page: Answer): Answer {
    const cursor = page.control?.cursor;
    if (typeof cursor !== 'string') return page;
    // The copy does not keep all bytes in memory that have arrived with the key.
    this.#ranges.set(cursor, { gte: new Uint8Array(range.gte), lt: undefined });
    if (this.#ranges.size > MAX_CURSORS) this.#ranges.delete(this.#ranges.keys().next().value!);
    return page;
  }

  #ended(
    request: ClientRequest,
    caller: Caller,
    isPaced: boolean,
    error: unknown,
    startedAt: number,
  ): void {
    const { clock, metrics, longWaits } = this.#components;
    const ms = quickNow(clock) - startedAt;
    metrics.ended(request.op, error, ms);
    if (longWaits.end(ms)) longWaits.report(describe(request, caller, isPaced), ms);
    if (error !== undefined && ms <= LONG_WAIT_MS) this.#noteRefusal(request, caller, error);
  }

  /**
   * Without a leader, a call waits in its client, which sends it again and again. It is reported
   * once, when these attempts have gone on for too long.
   */
  #noteRefusal(request: ClientRequest, caller: Caller, error: unknown): void {
    const { clock, runningConsensus, longWaits } = this.#components;
    const isRefusal = isDleError(error, 'DLE_UNAVAILABLE', 'DLE_NOT_LEADER');
    if (!isRefusal || runningConsensus()?.raft.core.leader !== 0) return;
    const now = quickNow(clock);
    const waited = describe(request, caller, false);
    const call = `${request.op} ${waited.key && latin1(waited.key)}`;
    const known = this.#refused.get(caller);
    if (known === undefined || now - known.lastAt > RETRIED_MS) {
      this.#refused.set(caller, { call, since: now, lastAt: now });
    } else if (known.call === call) {
      const isNews = known.lastAt - known.since <= LONG_WAIT_MS && now - known.since > LONG_WAIT_MS;
      known.lastAt = now;
      if (isNews) longWaits.report(waited, now - known.since, 'election');
    }
  }
}

function describe(request: ClientRequest, caller: Caller, isPaced: boolean): WaitedCall {
  const kind = isPaced ? 'largeWrite' : kindOf(request);
  return { kind, caller, name: toBytes(`dle.${request.op}`), key: firstKeyOf(request) };
}

function kindOf(request: ClientRequest): CallKind {
  if (!('level' in request)) return 'write';
  const isStale = request.level === 'stale';
  if (!('cursor' in request)) return isStale ? 'staleRead' : 'read';
  return isStale || request.cursor !== undefined ? 'page' : 'scan';
}
