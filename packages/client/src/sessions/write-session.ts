import {
  HOLDER_MARK,
  WRITE_SESSION_TTL_MS,
  WRITE_SESSIONS_VERSION,
  writeSessionId,
} from '@dle/protocol/internal';
import type { CallLimits } from '../base/client-options.js';
import type { Calls } from '../transport/calls.js';
import { type Session, sessionEndedError } from './session.js';
import { SharedSession } from './shared-session.js';
import type { Transactions } from './transactions.js';

/**
 * The client replaces its write session after this many milliseconds. A retry then has as long
 * again until the cluster ends the session, and deletes the results that its slots store.
 */
const USED_MS: number = WRITE_SESSION_TTL_MS / 2;

export interface WriteSessionComponents {
  readonly calls: Calls;
  readonly transactions: Transactions;
  /** Opens a session with `open`, which resolves with its id, so that `close` of the client ends it. */
  readonly begin: (open: (mark: number | undefined) => Promise<Uint8Array>) => Promise<Session>;
}

/**
 * The session in which the writes of a client take effect once. It owns nothing, and has no
 * keep-alives. Its end concerns only a write that is being retried: any other opens it again.
 *
 * It is opened before the first write, and not by it. A retry of that write could not tell a
 * session that was never opened from one that has ended.
 */
export class WriteSession {
  readonly #components: WriteSessionComponents;
  readonly #shared: SharedSession;
  #isOfHolder = false;
  readonly #isSupported = (): boolean => this.isSupported !== false;

  constructor(components: WriteSessionComponents) {
    this.#components = components;
    const { clock, pool } = components.calls.components;
    const open = (limits: CallLimits) => components.begin((mark) => this.#open(mark, limits));
    this.#shared = new SharedSession({ clock, pool, open, late: 'the write did not succeed' });
  }

  /** Whether all nodes that can lead know write sessions. Undefined until one has been reached. */
  get isSupported(): boolean | undefined {
    const { local, pool } = this.#components.calls.components;
    const { version } = pool.expectedCluster;
    if ((version ?? 0) >= WRITE_SESSIONS_VERSION || local?.isHere === true) return true;
    return version === undefined ? undefined : false;
  }

  /** The newest session, unless it has ended. */
  get newest(): Session | undefined {
    return this.#shared.current;
  }

  /** The session for a call that is sent now. Undefined if one has to be opened. */
  get current(): Session | undefined {
    const session = this.#shared.current;
    const { clock, local } = this.#components.calls.components;
    if (session === undefined) return undefined;
    // The next holder of the directory would end the session of a former holder.
    const isLeft = this.#isOfHolder && local?.isHere === false;
    if (!isLeft && clock.now() - session.renewedAt < USED_MS) return session;
    session.markEnded(sessionEndedError('the client has replaced it'));
    return undefined;
  }

  /** @throws DleError `DLE_UNSUPPORTED`, and those of `SharedSession.get` */
  get(limits: CallLimits): Promise<Session> {
    return this.#shared.get(limits);
  }

  async #open(mark: number | undefined, limits: CallLimits): Promise<Uint8Array> {
    const { calls, transactions } = this.#components;
    const { random } = calls.components;
    this.#isOfHolder = mark === HOLDER_MARK;
    const id = writeSessionId(
      random.nextUint32(),
      random.nextUint32(),
      mark ?? random.nextUint32(),
    );
    const whenMet = [{ type: 'openWriteSession', id } as const];
    const sending = {
      name: 'write',
      session: undefined,
      isIdempotent: true,
      isSupported: this.#isSupported,
      // With an order mark, a late copy of the request cannot open the session again after its end.
      leave: () => {},
      ...limits,
    };
    await transactions.send({ conditions: [], whenMet, otherwise: [] }, sending, () => {});
    return id;
  }
}
