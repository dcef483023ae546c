import { KeepAlive } from '@dle/common/internal';
import { isLeadersRead, type ReadLevel } from '@dle/protocol';
import type { CallLimits } from '../base/client-options.js';
import { type CallOptions, checkSignal, checkTimeout } from '../base/client-options.js';
import { type Call, type CallComponents, perform } from './call.js';
import type { Route } from './route.js';

/** A call without its time limit. `route`: default the leader. */
export type Request<Result> = Omit<Call<Result>, keyof CallLimits | 'route'> & {
  readonly route?: Route;
};

/** Sends the requests of a client, with the time limit and the signal of each caller. */
export class Calls {
  readonly components: CallComponents;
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

  perform<Result>(request: Request<Result>, options: CallOptions | undefined): Promise<Result> {
    const { leaderRoute: route } = this.components.pool;
    return perform(this.components, { route, ...request, ...this.limits(options) });
  }

  /** Returns the route for a read of this level. */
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
