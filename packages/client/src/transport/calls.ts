import { DleError } from '@dle/common';
import { KeepAlive, randomBelow } from '@dle/common/internal';
import type { LeaderHint, ReadLevel } from '@dle/protocol';
import { isLeadersRead, READ_LEVELS } from '@dle/protocol/internal';
import type { Bytes } from '../base/bytes.js';
import {
  type CallLimits,
  type CallOptions,
  checkSignal,
  checkTimeout,
} from '../base/client-options.js';
import { PendingCalls } from '../base/pending-calls.js';
import { traceCall } from '../base/tracing.js';
import { type Call, type CallComponents, perform } from './call.js';
import { CallQueue } from './call-queue.js';
import { ConnectionPool, type PoolComponents } from './connection-pool.js';
import type { DirectReads } from './direct-reads.js';
import { ReadStarts } from './read-starts.js';
import type { Route } from './route.js';
import { WriteLine } from './write-line.js';

/** A call without its timeout. `route`: default the leader. */
export type Request<Result> = Omit<Call<Result>, keyof CallLimits | 'route'> & {
  readonly route?: Route;
};

/** Creates the components that all calls to `endpoints` share. The first call connects. */
export function openTransport(
  components: PoolComponents & Pick<CallComponents, 'warn' | 'local' | 'isReadOnly'>,
  endpoints: readonly string[],
): CallComponents {
  const { clock, random, keepAlive, warn, local, isReadOnly } = components;
  // Each client starts at a random endpoint. This spreads the clients over the nodes until they
  // know the leader.
  const pool = new ConnectionPool(components, endpoints, randomBelow(random, endpoints.length));
  const queue = new CallQueue({ clock });
  const line = new WriteLine({ clock, random });
  const [readStarts, pending] = [new ReadStarts({ clock }), new PendingCalls(clock)];
  return {
    clock,
    random,
    pool,
    queue,
    line,
    keepAlive,
    readStarts,
    pending,
    warn,
    local,
    isReadOnly,
  };
}

/** Sends the requests of a client, with the timeout and the signal of each caller. */
export class Calls {
  readonly components: CallComponents;
  /** Set by `close`, which completes the writes that have begun. */
  refusesWrites = false;
  readonly #requestTimeoutMs: number;

  constructor(components: CallComponents, requestTimeoutMs: number) {
    this.components = components;
    this.#requestTimeoutMs = requestTimeoutMs;
  }

  /** Returns calls with the same connections, which do not keep the process running. */
  inBackground(): Calls {
    const components = { ...this.components, keepAlive: new KeepAlive(true) };
    return new Calls(components, this.#requestTimeoutMs);
  }

  /** Runs a call of the application, which is traced, and for which `close` can wait. */
  run<Result>(
    operation: string,
    key: Bytes | undefined,
    work: () => Promise<Result>,
  ): Promise<Result> {
    try {
      return this.components.pending.add(traceCall(operation, key, work));
    } catch (thrown) {
      return Promise.reject(thrown);
    }
  }

  /** Like `run`, for a write. `close` waits for it. */
  runWrite<Result>(
    operation: string,
    key: Bytes | undefined,
    options: CallOptions | undefined,
    work: () => Promise<Result>,
  ): Promise<Result> {
    try {
      const write = traceCall(operation, key, this.refusesWrites ? refuseWrite : work);
      return this.components.pending.addWrite(write, options?.timeoutMs ?? this.#requestTimeoutMs);
    } catch (thrown) {
      return Promise.reject(thrown);
    }
  }

  perform<Result>(request: Request<Result>, options: CallOptions | undefined): Promise<Result> {
    const { leaderRoute: route } = this.components.pool;
    return perform(this.components, { route, ...request, ...this.limits(options) });
  }

  /** Performs a request for the leader. If its answer names another leader, the client goes there. */
  askLeader<Result extends LeaderHint>(
    request: Omit<Request<Result>, 'parse'>,
    read: (control: unknown, raw: Uint8Array) => Result,
    options: CallOptions | undefined,
  ): Promise<Result> {
    const parse: Request<Result>['parse'] = ({ control, raw }, connection) => {
      const result = read(control, raw);
      this.components.pool.followLeader(connection, result.leader);
      return result;
    };
    return this.perform({ ...request, parse }, options);
  }

  /**
   * Returns what reads the files of a directory, unless the call is for the node. That also gives
   * the errors for a closed client, an aborted signal and an unknown level.
   */
  files(level: ReadLevel, signal: AbortSignal | undefined): DirectReads | undefined {
    const { local, pool } = this.components;
    if (local === undefined || local.isHere || pool.closed || signal?.aborted) return undefined;
    return READ_LEVELS.includes(level) ? local.files : undefined;
  }

  /** Returns the route for a read of this consistency level. */
  route(level: ReadLevel): Route {
    const { pool } = this.components;
    return isLeadersRead(level) ? pool.leaderRoute : pool.endpointRoute;
  }

  /** @throws DleError `DLE_INVALID_ARGUMENT` */
  limits(options: CallOptions | undefined): CallLimits {
    return { timeoutMs: this.timeout(options), signal: checkSignal(options?.signal) };
  }

  /** @throws DleError `DLE_INVALID_ARGUMENT` */
  timeout(options: CallOptions | undefined): number {
    const timeoutMs = options?.timeoutMs;
    return timeoutMs === undefined ? this.#requestTimeoutMs : checkTimeout(timeoutMs);
  }
}

export function refuseWrite(): never {
  throw new DleError('DLE_CLOSED', 'the client is closed');
}
