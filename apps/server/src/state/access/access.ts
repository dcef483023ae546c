import { createHash } from 'node:crypto';
import { DleError, equalBytes, isDleError, toBytes } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { AccessChange, ClientRequest } from '@dle/protocol';
import { ADMIN_ROLE } from '@dle/protocol/internal';
import { unavailable } from '../../base/shared/errors.js';
import type { Membership } from '../records/membership.js';
import { ACCESS_KEY, roleKey, tokenKey } from '../records/system-keys.js';
import { authorize, Permissions } from './permissions.js';
import { type ReadableState, readRole, readToken } from './records.js';

export type { ReadableState };

/** Maximum number of tokens whose permissions are cached. */
const MAX_CACHED = 10_000;
const EMPTY_STATE: ReadableState = { read: () => undefined };
const ADMIN = new Permissions({ admin: true });
/** Takes the place of a token's hash when a member acts for itself. No token has this SHA-256. */
const MEMBER_HASH = new Uint8Array(32);
const MEMBER_TEXT = latin1(MEMBER_HASH);
const MEMBER = new Permissions({ read: [''], write: [''] });

interface CachedPermissions {
  /** Value of `ACCESS_KEY` when the permissions were read. */
  readonly version: Uint8Array;
  readonly permissions: Permissions | undefined;
}

export interface AccessComponents {
  /** Knows what the newest configuration of the cluster says about tokens. */
  readonly roster: {
    readonly membership?: Pick<Membership, 'wantsTokens' | 'adminHashes'> | undefined;
  };
  /** Called for each refused request. */
  readonly refused: () => void;
}

/**
 * Looks up what clients may do. Each request is checked against the roles and tokens in the state
 * that it reads or builds on. A change therefore applies to every later entry of the log.
 */
export class Access {
  /**
   * The caller under which this node finishes work that a client has begun, even if the client has
   * lost the permission for it.
   */
  readonly member: Caller = new Caller(this, MEMBER_HASH);
  /** Changes of roles and tokens that this node is making as the leader. */
  readonly pendingActions: AccessChange['action'][] = [];
  /** Called for each check of a stored token, with `latin1` of its hash. */
  onUse: ((text: string, hash: Uint8Array) => void) | undefined;
  readonly #components: AccessComponents;
  /** The cached permissions, keyed by the hash of the token as Latin-1 text. */
  readonly #cache = new Map<string, CachedPermissions>();
  /** Hashes of the administrator tokens in the settings of this node, as Latin-1 text. */
  #ownTokens: ReadonlySet<string> = new Set();
  /** The same for `Membership.adminHashes`. */
  readonly #sharedTokens = new WeakMap<readonly string[], ReadonlySet<string>>();

  constructor(components: AccessComponents) {
    this.#components = components;
  }

  /** Whether clients need a token. */
  get isOn(): boolean {
    return this.#ownTokens.size > 0 || this.#components.roster.membership?.wantsTokens === true;
  }

  /** Whether this node knows an administrator token from settings. */
  get hasAdminTokens(): boolean {
    return this.#adminTokens.size > 0;
  }

  /** What this node adds to `Membership.adminHashes`. */
  get ownHashes(): string[] {
    return [...this.#ownTokens].map((text) => Buffer.from(text, 'latin1').toHex()).sort();
  }

  /** SHA-256 of each administrator token that this node knows from settings. */
  get adminHashes(): Uint8Array[] {
    return [...this.#adminTokens].map((text) => Buffer.from(text, 'latin1'));
  }

  /** Sets the tokens that are administrators at this node, whatever the cluster stores. */
  setAdminTokens(tokens: readonly string[]): void {
    this.#ownTokens = new Set(tokens.map((token) => latin1(hashOf(token))));
  }

  callerWith(token: string | undefined): Caller {
    return this.caller(token === undefined ? undefined : hashOf(token));
  }

  /** Returns the caller whose token has this SHA-256 hash. */
  caller(hash: Uint8Array | undefined, hasLease?: () => boolean): Caller {
    return new Caller(this, hash, hasLease);
  }

  /**
   * Calls `check` with the permissions of a token, and counts refusals.
   *
   * @throws DleError `DLE_UNAUTHENTICATED`, and whatever `check` throws
   */
  check(
    hash: Uint8Array | undefined,
    state: ReadableState,
    check: (permissions: Permissions) => void,
  ): void {
    try {
      check(this.#permissionsOf(hash, state));
    } catch (thrown) {
      if (isDleError(thrown, 'DLE_UNAUTHENTICATED', 'DLE_FORBIDDEN')) this.#components.refused();
      throw thrown;
    }
  }

  /** Whether `state` or the settings have the token. Counts no refusal. */
  knows(hash: Uint8Array | undefined, state: ReadableState): boolean {
    if (hash === undefined) return false;
    const text = latin1(hash);
    return this.#adminTokens.has(text) || this.#readCached(text, state, hash) !== undefined;
  }

  /** The administrator tokens of this node's settings, or else those of the other members'. */
  get #adminTokens(): ReadonlySet<string> {
    const shared =
      this.#ownTokens.size > 0 ? undefined : this.#components.roster.membership?.adminHashes;
    return shared ? this.#sharedTokens.getOrInsertComputed(shared, textsOf) : this.#ownTokens;
  }

  #permissionsOf(hash: Uint8Array | undefined, state: ReadableState): Permissions {
    if (hash === undefined) {
      throw new DleError('DLE_UNAUTHENTICATED', 'this cluster requires a token, but none was sent');
    }
    const text = latin1(hash);
    if (this.#adminTokens.has(text)) return ADMIN;
    if (text === MEMBER_TEXT) return MEMBER;
    const permissions = this.#readCached(text, state, hash);
    if (permissions !== undefined) {
      this.onUse?.(text, hash);
      return permissions;
    }
    const message = 'this cluster does not know the token, or it has been revoked';
    throw new DleError('DLE_UNAUTHENTICATED', message);
  }

  #readCached(text: string, state: ReadableState, hash: Uint8Array): Permissions | undefined {
    const version = state.read(ACCESS_KEY)?.value;
    // There is no version before the first token, and after a token was revoked on a full disk.
    if (version === undefined) return readPermissions(state, hash);
    const cached = this.#cache.get(text);
    if (cached !== undefined && equalBytes(cached.version, version)) return cached.permissions;
    const permissions = readPermissions(state, hash);
    // The cache is cleared when the version changes: older entries are useless, and those of
    // revoked tokens would otherwise stay forever.
    const [oldest] = this.#cache.values();
    const isOutdated = oldest !== undefined && !equalBytes(oldest.version, version);
    if (isOutdated || this.#cache.size >= MAX_CACHED) this.#cache.clear();
    this.#cache.set(text, { version: version.slice(), permissions });
    return permissions;
  }
}

/** Checks that a request keeps its place among the writes of its client. See `WriteOrders`. */
export interface OrderGuard {
  /** See `OrderMark`. */
  readonly keepsOutcomes: boolean;
  readonly writer: number;
  /** @throws DleError `DLE_UNAVAILABLE` if the request is out of order */
  begin(): void;
  /** Call it as soon as a write of the request has failed, before the next write begins. */
  failed(error: DleError): void;
}

/** The client that sent a request, identified by its token. */
export class Caller {
  /** SHA-256 of the token. */
  readonly hash: Uint8Array | undefined;
  /** The order check of the request. It is set only for a write that carries an order mark. */
  readonly orderGuard: OrderGuard | undefined;
  /** The `host:port` of the client, if it is connected to the native port of this node. */
  address = '';
  /** The last result of `roleIn`. */
  lastRole: Permissions | undefined;
  readonly #access: Access;
  readonly #hasLease: (() => boolean) | undefined;

  /** `hasLease` tells whether the lease of a forwarded request is valid: see `MemberLeases`. */
  constructor(
    access: Access,
    hash: Uint8Array | undefined,
    hasLease?: () => boolean,
    orderGuard?: OrderGuard,
  ) {
    this.orderGuard = orderGuard;
    this.#access = access;
    this.hash = hash;
    this.#hasLease = hasLease;
  }

  withOrderGuard(orderGuard: OrderGuard): Caller {
    const caller = new Caller(this.#access, this.hash, this.#hasLease, orderGuard);
    caller.address = this.address;
    return caller;
  }

  /** The id of the caller's token: the start of its hash. Undefined if clients need no token. */
  get tokenId(): string | undefined {
    return this.isChecked ? this.hash && Buffer.from(this.hash).toString('hex', 0, 6) : undefined;
  }

  /**
   * Checks the lease and the order mark when a write begins. Once the lease of a forwarded request
   * has ended, the follower may have reported a failure.
   * @throws DleError `DLE_UNAVAILABLE`
   */
  requireWaiting(): void {
    if (this.#hasLease?.() === false) {
      throw unavailable('the write has reached the leader too late; try again');
    }
    this.orderGuard?.begin();
  }

  /** Whether the requests of this caller are checked at all. */
  get isChecked(): boolean {
    return this.#access.isOn;
  }

  /** @throws DleError `DLE_UNAUTHENTICATED` if clients need a token and the caller has none */
  requireToken(): void {
    if (this.hash === undefined && this.#access.isOn) this.check(EMPTY_STATE, () => {});
  }

  /** @throws DleError `DLE_UNAUTHENTICATED`, `DLE_FORBIDDEN` */
  authorize(state: ReadableState, request: ClientRequest, database: number = 0): void {
    if (!this.isChecked) return;
    this.check(state, (permissions) => authorize(permissions.in(database), request));
  }

  /** Returns what the caller may do according to `state`, or undefined without a valid token. */
  roleIn(state: ReadableState): Permissions | undefined {
    this.lastRole = undefined;
    try {
      this.check(state, (permissions) => {
        this.lastRole = permissions;
      });
    } catch {
      // The token is revoked, or its record cannot be read.
    }
    return this.lastRole;
  }

  /**
   * Calls `check` with what the caller may do according to `state`. Does nothing if clients need no
   * token.
   *
   * @throws DleError `DLE_UNAUTHENTICATED`, and whatever `check` throws
   */
  check(state: ReadableState, check: (permissions: Permissions) => void): void {
    if (this.isChecked) this.#access.check(this.hash, state, check);
  }
}

function textsOf(hashes: readonly string[]): ReadonlySet<string> {
  return new Set(hashes.map((hex) => Buffer.from(hex, 'hex').toString('latin1')));
}

function readPermissions(state: ReadableState, hash: Uint8Array): Permissions | undefined {
  const token = state.read(tokenKey(hash));
  if (token === undefined) return undefined;
  const { role } = readToken(token.value);
  if (role === ADMIN_ROLE) return ADMIN;
  const found = state.read(roleKey(role));
  return found && new Permissions(readRole(found.value));
}

export function hashOf(token: string): Uint8Array {
  return createHash('sha256').update(toBytes(token)).digest();
}
