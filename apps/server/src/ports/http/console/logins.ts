import { Client } from '@dle/client';
import { DleError } from '@dle/common';
import { prefixEnd, timeOfDay } from '@dle/common/internal';
import { idleSockets } from '@dle/net/internal';
import { unavailable } from '../../../base/shared/errors.js';
import type { IdentifyComponents } from '../../../cluster/peers/identify.js';
import type { Access, Caller, ReadableState } from '../../../state/access/access.js';
import { isLoggedOut } from '../../../state/access/logouts.js';
import { tokenHashIn, tokenKey } from '../../../state/records/system-keys.js';
import type { Replica } from '../../../state/replica/replica.js';
import { hintIn, type Login, makeTicket, readTicket } from './ticket.js';

/** How long a login is valid, in milliseconds. */
export const LOGIN_MS: number = 12 * 3_600_000;
/** Maximum number of tokens with an open client. A further one closes the least recently used. */
const MAX_CLIENTS = 100;
/** A client that is idle for this time is closed, in milliseconds. */
const IDLE_MS = 60_000;
/** Timeout of calls, in milliseconds. After six seconds, the page reports the node as down. */
const CALL_MS = 4_000;

const NO_STATE: ReadableState = { read: () => undefined };

export interface LoginsComponents extends IdentifyComponents {
  readonly access: Access;
}

/** The parts of a node that a login is checked against. */
export interface LoginsNode {
  /** Undefined while the node has no open store. */
  readonly replica: () => Pick<Replica, 'state' | 'store'> | undefined;
  /** Addresses of the members. */
  readonly endpoints: () => readonly string[];
  /** Waits for a short time until the node has applied all that is committed. */
  readonly catchUp: () => Promise<unknown>;
}

/** A user of the console. `client` and `caller` have the permissions of the user's token. */
export interface Visitor {
  readonly client: Client;
  readonly caller: Caller;
  /** Undefined in clusters that need no token. */
  readonly login: Login | undefined;
}

interface OpenClient {
  readonly client: Client;
  readonly caller: Caller;
  usedAt: number;
}

/**
 * Starts, checks and ends logins. Each request brings its ticket, so any member can answer it. The
 * node keeps only a cache of clients.
 */
export class ConsoleLogins {
  readonly #components: LoginsComponents;
  readonly #node: LoginsNode;
  /** The cached clients by token, with the most recently used one last. */
  readonly #clients = new Map<string | undefined, OpenClient>();
  #isClosed = false;

  constructor(components: LoginsComponents, node: LoginsNode) {
    this.#components = components;
    this.#node = node;
  }

  /**
   * Returns the ticket of a new login. It writes nothing, so it also works without a leader.
   *
   * @throws DleError `DLE_UNAUTHENTICATED`
   */
  async logIn(token: string): Promise<string> {
    const caller = this.#components.access.callerWith(token);
    // The node may not have applied the entry that added the token yet.
    if ((await this.#hashesLike(caller.hash!)).length === 0) await this.#node.catchUp();
    caller.check(this.state, () => {});
    return makeTicket(token, timeOfDay() + LOGIN_MS);
  }

  /** Ends the login at all members. Rejects if the cluster cannot store this. */
  async logOut({ client, login }: Visitor): Promise<void> {
    if (login === undefined) return;
    await client.access.logOut(login.id);
    await this.#node.catchUp();
  }

  /** @throws DleError `DLE_UNAUTHENTICATED` if the person has to log in, `DLE_UNAVAILABLE` */
  async visitor(ticket: string | undefined): Promise<Visitor> {
    if (!this.#components.access.isOn) return this.#admit(undefined);
    if (ticket === undefined) throw unauthenticated('this cluster requires a token');
    let login = await this.#read(ticket);
    if (login === undefined) {
      await this.#node.catchUp();
      login = await this.#read(ticket);
    }
    if (login === undefined) {
      this.requireState();
      throw unauthenticated('the login has ended: its token is no longer valid');
    }
    if (login.expiresAt <= timeOfDay()) throw unauthenticated('the login has expired');
    const { hash } = this.#components.access.callerWith(login.token);
    if (isLoggedOut(this.state, hash!, login.id)) {
      throw unauthenticated('the login has ended with a logout');
    }
    return this.#admit(login);
  }

  /** The applied state. It is empty while the node has no open store. */
  get state(): ReadableState {
    return this.#node.replica()?.state ?? NO_STATE;
  }

  /** @throws DleError `DLE_UNAVAILABLE` if the node does not know which logins have ended */
  requireState(): void {
    if (this.#node.replica() !== undefined) return;
    throw unavailable('this node cannot check the login, because its data is not open');
  }

  /** To be called regularly. */
  closeIdle(): void {
    const now = this.#components.clock.now();
    for (const [token, { usedAt }] of this.#clients) {
      if (now - usedAt >= IDLE_MS) void this.#closeClient(token);
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#clients.keys()].map((token) => this.#closeClient(token)));
  }

  async #read(ticket: string): Promise<Login | undefined> {
    const hint = hintIn(ticket);
    for (const hash of hint === undefined ? [] : await this.#hashesLike(hint)) {
      const login = readTicket(ticket, hash);
      if (login !== undefined) return login;
    }
    return undefined;
  }

  /** Returns the hashes of the valid tokens that begin with `start`. */
  async #hashesLike(start: Uint8Array): Promise<Uint8Array[]> {
    const isLike = (hash: Uint8Array | undefined): hash is Uint8Array =>
      hash !== undefined && start.every((byte, at) => byte === hash[at]);
    const used = [...this.#clients.values()].map(({ caller }) => caller.hash).filter(isLike);
    const found = [
      ...this.#components.access.adminHashes.filter(isLike),
      ...used.filter((hash) => this.state.read(tokenKey(hash)) !== undefined),
    ];
    // Scan the store only if necessary, because a range scan costs more than reading one key.
    if (found.length > 0) return found;
    const gte = tokenKey(start);
    for await (const key of this.#node.replica()?.store.keys({ gte, lt: prefixEnd(gte)! }) ?? []) {
      found.push(Uint8Array.from(tokenHashIn(key)));
    }
    return found;
  }

  #admit(login: Login | undefined): Visitor {
    if (this.#isClosed) throw unavailable('this node is stopping');
    const token = login?.token;
    const open = this.#clients.get(token) ?? this.#openClient(token);
    open.usedAt = this.#components.clock.now();
    this.#clients.delete(token);
    this.#clients.set(token, open);
    const [oldest] = this.#clients.keys();
    if (this.#clients.size > MAX_CLIENTS) void this.#closeClient(oldest);
    return { client: open.client, caller: open.caller, login };
  }

  #openClient(token: string | undefined): OpenClient {
    const { access, sockets = idleSockets } = this.#components;
    const client = new Client(
      { ...this.#components, sockets },
      { endpoints: this.#node.endpoints(), token, requestTimeoutMs: CALL_MS },
    );
    return { client, caller: access.callerWith(token), usedAt: 0 };
  }

  async #closeClient(token: string | undefined): Promise<void> {
    const open = this.#clients.get(token);
    this.#clients.delete(token);
    await open?.client.close();
  }
}

function unauthenticated(message: string): DleError {
  return new DleError('DLE_UNAUTHENTICATED', message);
}
