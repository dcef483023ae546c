import { type Clock, DleError, type DleErrorCode } from '@dle/common';
import { quickNow } from '@dle/common/internal';
import { type Answer, DeferredAnswer } from '@dle/net';
import type { ClientRequest } from '@dle/protocol';
import type { Outcome } from '@dle/redis';
import { Histogram, type MetricsText } from './instruments.js';

/** A request at the port of the node, or a kind of Redis commands. */
type Op = ClientRequest['op'] | 'redisRead' | 'redisWrite' | 'redisOther';

/** Errors that count as failures of the cluster, and not as refused requests. */
const UNAVAILABLE: ReadonlySet<DleErrorCode> = new Set([
  'DLE_UNAVAILABLE',
  'DLE_NOT_LEADER',
  'DLE_OVERLOADED',
  'DLE_TIMEOUT',
  'DLE_CONNECTION_LOST',
  'DLE_DISK_FULL',
  'DLE_CORRUPT',
  'DLE_IO',
  'DLE_STORAGE_POISONED',
  'DLE_INTERNAL',
]);

/** Requests that wait for an event. Their durations are not measured. */
const WAITING: ReadonlySet<Op> = new Set(['watch', 'wait', 'lock']);

interface OpMetrics {
  readonly outcomes: Record<Outcome, number>;
  readonly durations: Histogram | undefined;
  readonly ended: (error: unknown, startedAt: number) => void;
}

/** Counts the requests of clients and measures their durations. */
export class RequestMetrics {
  readonly #clock: Clock;
  readonly #ops = new Map<Op, OpMetrics>();

  constructor(components: { readonly clock: Clock }) {
    this.#clock = components.clock;
  }

  /** Counts a request when it ends. */
  watch(op: Op, startedAt: number, result: Answer | DeferredAnswer): void {
    const { ended } = this.#of(op);
    if (result instanceof DeferredAnswer) result.onEnded(ended, startedAt);
    else ended(undefined, startedAt);
  }

  /** Counts a request that has ended after `ms` milliseconds, with its error if it has failed. */
  ended(op: Op, error: unknown, ms: number): void {
    this.count(op, error === undefined ? 'ok' : outcomeOf(DleError.from(error)), 1, ms);
  }

  /** Counts requests that were answered together, after `ms` milliseconds. */
  count(op: Op, outcome: Outcome, requests: number, ms: number): void {
    const { outcomes, durations } = this.#of(op);
    outcomes[outcome] += requests;
    durations?.observe(ms, requests);
  }

  /** The number of requests that have ended. */
  get total(): number {
    let total = 0;
    for (const { outcomes } of this.#ops.values()) {
      total += outcomes.ok + outcomes.refused + outcomes.unavailable + outcomes.unknown;
    }
    return total;
  }

  /** Adds the durations of all requests for data to `counts`. */
  addTo(counts: Float64Array): void {
    for (const { durations } of this.#forData()) durations?.addTo(counts);
  }

  /** The number of those requests that the cluster has failed to serve, or to serve in time. */
  get failures(): number {
    return this.#forData().reduce(
      (sum, { outcomes }) => sum + outcomes.unavailable + outcomes.unknown,
      0,
    );
  }

  #forData(): OpMetrics[] {
    // Leave out `status` and `usage`, which the console itself requests all the time.
    return [...this.#ops].flatMap(([op, metrics]) =>
      op === 'status' || op === 'usage' || WAITING.has(op) ? [] : metrics,
    );
  }

  write(text: MetricsText): void {
    text.describe('requests_total', 'counter', 'Requests of clients, by outcome.');
    for (const [op, { outcomes }] of this.#ops) {
      for (const [outcome, count] of Object.entries(outcomes)) {
        text.sample('requests_total', count, `op="${op}",outcome="${outcome}"`);
      }
    }
    text.describe('request_duration_seconds', 'histogram', 'Time until a request is answered.');
    for (const [op, { durations }] of this.#ops) {
      durations?.write(text, 'request_duration_seconds', `op="${op}"`);
    }
  }

  #of(op: Op): OpMetrics {
    let metrics = this.#ops.get(op);
    if (metrics === undefined) {
      metrics = this.#begin(op);
      this.#ops.set(op, metrics);
    }
    return metrics;
  }

  #begin(op: Op): OpMetrics {
    const durations = WAITING.has(op) ? undefined : new Histogram();
    const outcomes = { ok: 0, refused: 0, unavailable: 0, unknown: 0 };
    const ended = (error: unknown, startedAt: number): void =>
      this.ended(op, error, quickNow(this.#clock) - startedAt);
    return { outcomes, durations, ended };
  }
}

function outcomeOf({ code, effect }: DleError): Outcome {
  if (effect === 'unknown') return 'unknown';
  return UNAVAILABLE.has(code) ? 'unavailable' : 'refused';
}
