import { type Clock, DleError, type Logger } from '@dle/common';
import { inThisContext } from '../base/context.js';
import { callListener } from '../base/listener-call.js';
import type { Warn } from '../base/logging.js';
import type { ConnectionState } from '../transport/connection-pool.js';
import type { Session } from './session.js';

/** The events of `Client.on`. */
export type ClientState =
  | ConnectionState
  /**
   * A session with its keys and locks has ended, or may have ended. Not reported if the application
   * closed the session.
   */
  | { readonly state: 'sessionLost'; readonly session: Session; readonly reason: DleError };

/** The listener of `client.on`. */
export type StateListener = (state: ClientState) => unknown;

/** Reports changes of the client's connection to listeners. */
export class StateEvents {
  readonly #clock: Clock;
  readonly #warn: Warn;
  readonly #listeners = new Set<StateListener>();

  constructor(components: { readonly clock: Clock; readonly warn: Warn }) {
    this.#warn = components.warn;
    this.#clock = components.clock;
  }

  get hasListeners(): boolean {
    return this.#listeners.size > 0;
  }

  /** Returns a function that removes the listener. @throws DleError `DLE_INVALID_ARGUMENT` */
  on(event: 'state', listener: StateListener): () => void {
    if (event !== 'state' || typeof listener !== 'function') {
      const message = "on: the only event is 'state', as in on('state', (state) => …)";
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    // A new function for each call, so that the same listener can be added twice.
    const own = inThisContext(listener);
    this.#listeners.add(own);
    return () => void this.#listeners.delete(own);
  }

  /**
   * Calls the listeners after this turn, because a listener may call the client in the middle of an
   * update.
   */
  tell(state: ClientState): void {
    if (!this.hasListeners) return;
    this.#clock.defer(() => {
      for (const listener of this.#listeners)
        void callListener(this.#warn, 'state listener', listener, state);
    });
  }
}

export function logState(logger: Logger, event: ClientState): void {
  if (event.state === 'connected') logger.info(event, 'the dle client has found the leader');
  else logger.warn({ state: event.state, code: event.reason.code }, event.reason.message);
}
