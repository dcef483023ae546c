import { randomBytes } from 'node:crypto';
import { Client } from '@dle/client';
import { DleError } from '@dle/common';
import { idleSockets } from '@dle/net';
import type { Access, Caller } from '../access/access.js';
import type { IdentifyComponents } from '../peers/identify.js';
import type { HttpRequest } from './http-port.js';

/** Maximum number of sessions. A further one ends the oldest. */
const MAX_SESSIONS = 100;
/** Time-out of calls, in milliseconds. After six seconds, a page takes the node for dead. */
const CALL_MS = 4_000;

export interface ConsoleSessionsOptions {
  /** Id of the data directory. */
  readonly instance: string;
  /** Addresses of the members. */
  readonly endpoints: () => readonly string[];
}

/** A person who looks at the console. Both parts have the permissions of their token. */
export interface Visitor {
  readonly client: Client;
  readonly caller: Caller;
}

/**
 * The people who look at the console. The browser keeps a random text and not the token, and
 * scripts cannot read it.
 */
export class ConsoleSessions {
  readonly #components: IdentifyComponents & { readonly access: Access };
  readonly #options: ConsoleSessionsOptions;
  readonly #visitors = new Map<string, Visitor>();
  /** Everybody without a session, in clusters that need no token. */
  #anonymous: Visitor | undefined;

  constructor(
    components: IdentifyComponents & { readonly access: Access },
    options: ConsoleSessionsOptions,
  ) {
    this.#components = components;
    this.#options = options;
  }

  /** @throws DleError `DLE_UNAUTHENTICATED` if the person has to log in */
  visitor({ headers }: Pick<HttpRequest, 'headers'>): Visitor {
    const cookies = headers.cookie?.split('; ') ?? [];
    const own = cookies.find((cookie) => cookie.startsWith(`${this.#name}=`));
    const known = this.#visitors.get(own?.slice(this.#name.length + 1) ?? '');
    if (known !== undefined) return known;
    if (this.#components.access.isOn) {
      throw new DleError('DLE_UNAUTHENTICATED', 'this cluster requires a token');
    }
    this.#anonymous ??= this.#admit(undefined);
    return this.#anonymous;
  }

  /** Starts a session for a token that was checked. Returns the cookie. */
  start(token: string, isEncrypted: boolean): string {
    const [oldest] = this.#visitors;
    if (this.#visitors.size >= MAX_SESSIONS && oldest !== undefined) {
      this.#visitors.delete(oldest[0]);
      void oldest[1].client.close();
    }
    const secret = randomBytes(32).toString('base64url');
    this.#visitors.set(secret, this.#admit(token));
    const secure = isEncrypted ? '; Secure' : '';
    return `${this.#name}=${secret}; Path=/; HttpOnly; SameSite=Strict${secure}`;
  }

  async close(): Promise<void> {
    const all = [...this.#visitors.values(), ...(this.#anonymous ? [this.#anonymous] : [])];
    await Promise.all(all.map(({ client }) => client.close()));
  }

  /** Browsers send the cookies of a host to all of its ports, so each node has its own name. */
  get #name(): string {
    return `dle-${this.#options.instance}`;
  }

  #admit(token: string | undefined): Visitor {
    const { access, sockets = idleSockets } = this.#components;
    const endpoints = this.#options.endpoints();
    const client = new Client(
      { ...this.#components, sockets },
      { endpoints, token, requestTimeoutMs: CALL_MS },
    );
    return { client, caller: access.callerWith(token) };
  }
}
