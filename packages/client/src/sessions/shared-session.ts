import { type Clock, DleError, isDleError } from '@dle/common';
import { linkSignal } from '@dle/common/internal';
import type { CallLimits } from '../base/client-options.js';
import type { Notifier } from '../base/notifier.js';
import type { LateError } from '../transport/call-errors.js';
import type { Session } from './session.js';

export const NOT_OPENED = 'no session was opened';

export interface SharedSessionComponents {
  readonly clock: Clock;
  readonly pool: {
    readonly closed: boolean;
    readonly closing: Notifier;
    readonly lateError: LateError;
  };
  readonly open: (limits: CallLimits) => Promise<Session>;
  /** What has not happened if the time runs out. Default: `NOT_OPENED`. */
  readonly late?: string;
}

/**
 * A session that several calls share. The first call opens it, and reopens it after it has ended.
 */
export class SharedSession {
  readonly #components: SharedSessionComponents;
  #session: Session | undefined;
  /** Pending while the session is being opened. */
  #opening: Promise<void> | undefined;

  constructor(components: SharedSessionComponents) {
    this.#components = components;
  }

  /** Undefined if no session is open. */
  get current(): Session | undefined {
    return this.#session?.signal.aborted === false ? this.#session : undefined;
  }

  /** @throws DleError `DLE_TIMEOUT`, `DLE_ABORTED`, `DLE_CLOSED`, and the refusal of the cluster */
  async get({ timeoutMs, signal }: CallLimits): Promise<Session> {
    const { clock, pool, open, late = NOT_OPENED } = this.#components;
    const deadline = clock.now() + timeoutMs;
    for (let remainingMs = timeoutMs; ; remainingMs = Math.max(1, deadline - clock.now())) {
      if (this.current !== undefined) return this.current;
      this.#opening ??= open({ timeoutMs: remainingMs, signal })
        .then((session) => {
          this.#session = session;
        })
        .finally(() => {
          this.#opening = undefined;
        });
      const failed = this.#opening.then(
        () => undefined,
        (thrown: unknown) => DleError.from(thrown),
      );
      const over = new AbortController();
      const waiting = pool.closing.wait(remainingMs, linkSignal(over.signal, signal).signal);
      const failure = await Promise.race([failed, waiting]);
      // Ends the wait. For a lock without a timeout, it would otherwise stay in memory for weeks.
      over.abort();
      if (this.current !== undefined) return this.current;
      // The call that started to open the session may have had less time, or was aborted.
      const isFinal = failure && !isDleError(failure, 'DLE_TIMEOUT', 'DLE_ABORTED');
      if (signal?.aborted === true || pool.closed) throw closedError(pool.closed, signal);
      if (isFinal || clock.now() >= deadline) throw failure ?? pool.lateError(late, timeoutMs);
    }
  }
}

export function closedError(isClosed: boolean, signal: AbortSignal | undefined): DleError {
  if (isClosed) return new DleError('DLE_CLOSED', 'the client is closed');
  return new DleError('DLE_ABORTED', 'the call was aborted', { cause: signal?.reason });
}
