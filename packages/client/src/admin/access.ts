import { createHash, randomBytes } from 'node:crypto';
import { checkOptions, DleError, type OptionNames, toBytes } from '@dle/common';
import { timeOfDay } from '@dle/common/internal';
import {
  type AccessChange,
  type AccessList,
  type AccessPage,
  accessRequest,
  type Grants,
  parseAccessList,
  type Role,
  type TokenInfo,
} from '@dle/protocol';
import { ADMIN_ROLE } from '@dle/protocol/internal';
import { CALL_OPTIONS, type CallOptions } from '../base/client-options.js';
import { checkGuarded, type Fields, type Guarded } from '../base/guards.js';
import type { Calls } from '../transport/calls.js';

/** Helps secret scanners to find tokens in repositories and logs. */
const TOKEN_PREFIX = 'dle_';
const TOKEN_BYTES = 32;
/** Number of hexadecimal digits of the hash that identify a token to users. */
const ID_DIGITS = 12;

export interface TokenOptions {
  /** Required once clients need a token. Default: `admin`, for the first token. */
  readonly role?: string;
  /** A description for users. */
  readonly note?: string | undefined;
}

const TOKEN_OPTIONS: OptionNames<TokenOptions> = { role: true, note: true };
const GRANTS: OptionNames<Grants> = {
  read: true,
  write: true,
  admin: true,
  backup: true,
  metrics: true,
  databases: true,
  noFlush: true,
};

/** A new token. The cluster stores only its hash, so the token cannot be shown again. */
export interface NewToken {
  readonly token: string;
  readonly id: string;
}

/** A token as the cluster stores it. */
export interface KnownToken extends Omit<TokenInfo, 'hash'> {
  /** Identifies the token. Not secret. */
  readonly id: string;
}

/** The roles and tokens that `access.list` returns. */
export interface KnownAccess extends Omit<AccessList, 'tokens'> {
  readonly tokens: readonly KnownToken[];
}

/**
 * Roles and tokens of a cluster. Once there is a token, every client needs one, and these calls
 * need a token of the role `admin`.
 */
export class Access {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Returns all roles and tokens, without their secrets. */
  async list(options?: CallOptions): Promise<KnownAccess> {
    const roles: Role[] = [];
    const tokens: KnownToken[] = [];
    let after: string | undefined;
    for (;;) {
      const page = await this.#ask({ action: 'list', after }, options);
      roles.push(...page.roles);
      for (const { hash, ...token } of page.tokens) tokens.push({ id: idOf(hash), ...token });
      after = page.next;
      if (after === undefined) return { isOn: page.isOn, roles, tokens };
    }
  }

  /** Creates a role or replaces its permissions. */
  async setRole(role: string, grants: Grants, options?: CallOptions): Promise<void> {
    checkGuarded(grants, GRANTS, 'setRole');
    await this.#ask({ action: 'setRole', role, grants }, options);
  }

  /**
   * Deletes a role.
   *
   * @throws DleError `DLE_CONFLICT`: tokens have this role
   */
  async deleteRole(role: string, options?: CallOptions): Promise<void> {
    await this.#ask({ action: 'deleteRole', role }, options);
  }

  /**
   * Creates a token. The first token of a cluster must have the role `admin`.
   *
   * @throws DleError `DLE_INVALID_ARGUMENT`: clients need a token, and `role` is missing
   */
  createToken<Given extends Fields>(
    given?: Guarded<Given, TokenOptions>,
    options?: CallOptions,
  ): Promise<NewToken>;
  async createToken(given?: TokenOptions, options?: CallOptions): Promise<NewToken> {
    // Without this check, a variable that was never set would give the role `admin`.
    checkGuarded(given, TOKEN_OPTIONS, 'createToken');
    if (given?.role === undefined && (await this.#ask({ action: 'list' }, options)).isOn) {
      const message = "createToken needs a role: { role: NAME }, or 'admin' for everything";
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    const { role = ADMIN_ROLE, note = '' } = given ?? {};
    const token = TOKEN_PREFIX + randomBytes(TOKEN_BYTES).toString('base64url');
    const hash = hashOfToken(token);
    await this.#ask({ action: 'addToken', hash, role, note, createdAt: timeOfDay() }, options);
    return { token, id: idOf(hash) };
  }

  /**
   * Revokes a token immediately, also for open watches.
   *
   * @throws DleError `DLE_INVALID_ARGUMENT`: the token does not exist; `DLE_CONFLICT`: it is the
   *   last token of an administrator
   */
  async revokeToken(id: string, options?: CallOptions): Promise<void> {
    await this.#ask({ action: 'revokeToken', hash: id }, options);
  }

  /**
   * Deletes all tokens, so that only nodes with an admin token ask for one. The other nodes let
   * every client do everything. Returns whether clients need a token.
   */
  async turnOff(options?: CallOptions): Promise<boolean> {
    const { isOn } = await this.#ask({ action: 'off' }, options);
    return isOn;
  }

  /**
   * Ends a login of this client's token to the console.
   *
   * @internal
   */
  async logOut(login: string, options?: CallOptions): Promise<void> {
    await this.#ask({ action: 'logOut', login }, options);
  }

  async #ask(change: AccessChange, options: CallOptions | undefined): Promise<AccessPage> {
    checkOptions(options, CALL_OPTIONS, 'access');

    const request = {
      name: 'request about access',
      envelope: accessRequest(change),
      // Doing these twice has the same effect as doing them once.
      idempotent: ['list', 'addToken', 'logOut'].includes(change.action),
    };
    return this.#calls.run(`access.${change.action}`, undefined, () =>
      this.#calls.askLeader(request, parseAccessList, options),
    );
  }
}

/** Returns the SHA-256 of a token in hexadecimal digits. */
function hashOfToken(token: string): string {
  return createHash('sha256').update(toBytes(token)).digest('hex');
}

export function idOfToken(token: string): string {
  return idOf(hashOfToken(token));
}

function idOf(hash: string): string {
  return hash.slice(0, ID_DIGITS);
}
