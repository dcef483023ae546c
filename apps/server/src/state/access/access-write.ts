import { compareBytes, DleError, type Random, toBytes } from '@dle/common';
import { randomId } from '@dle/common/internal';
import {
  type AccessChange,
  type AccessPage,
  accessResult,
  type Role,
  type TokenInfo,
} from '@dle/protocol';
import { ADMIN_ROLE } from '@dle/protocol/internal';
import { type Batch, EntryDraft, type Settle, type Write } from '../records/batch.js';
import type { LatestState } from '../records/latest-state.js';
import {
  ACCESS_KEY,
  logoutsKey,
  ROLES,
  roleKey,
  roleNameIn,
  TOKENS,
  tokenHashIn,
  tokenKey,
} from '../records/system-keys.js';
import type { Caller } from './access.js';
import { withLogout } from './logouts.js';
import { authorizeChange } from './permissions.js';
import { readRole, readToken, writeRole, writeToken } from './records.js';

const MAX_TOKENS = 10_000;
const SAME_USE_MS = 60_000;
const MAX_ROLES = 1_000;
/**
 * Maximum size of the records in a page, in bytes. A page of roles and tokens must fit into the
 * control part of a message.
 */
const PAGE_BYTES: number = 128 * 1024;

export interface AccessWriteOptions {
  readonly change: AccessChange;
  readonly caller: Caller;
  /** Whether clients need a token. */
  readonly isOn: boolean;
  /** Whether this node knows an administrator token from settings. */
  readonly hasOtherAdmin: boolean;
  /** Whether the disk is full. The log then accepts only deletes. */
  readonly isFull: boolean;
  readonly random: Random;
  readonly timeOfDay: number;
}

/** A request that changes or lists roles and tokens, or ends a login to the console. */
export class AccessWrite implements Write {
  readonly #options: AccessWriteOptions;
  readonly #settle: Settle;
  #answer: AccessPage;

  constructor(options: AccessWriteOptions, settle: Settle) {
    this.#options = options;
    this.#settle = settle;
    this.#answer = { isOn: options.isOn, roles: [], tokens: [] };
  }

  evaluate(batch: Batch): void {
    const { change, caller, isOn } = this.#options;
    const { state } = batch;
    caller.check(state, (permissions) => authorizeChange(permissions, change));
    if (change.action === 'list') {
      this.#answer = { isOn, ...pageOf(state, change.after) };
      return;
    }
    const draft = new EntryDraft(false);
    if (change.action === 'logOut') {
      // If the leader requires no tokens, it has not authenticated the caller, and must refuse.
      if (!isOn || caller.hash === undefined)
        throw conflict('this cluster does not require tokens');
      draft.put(logoutsKey(caller.hash), withLogout(state, caller.hash, change.login));
      batch.add(draft);
      return;
    }
    if (change.action === 'noteUse') {
      if (caller.hash !== undefined) noteUse(batch, caller.hash, this.#options.timeOfDay);
      return;
    }
    this.#apply(change, state, draft);
    if (draft.isEmpty) return;
    if (this.#options.isFull) draft.delete(ACCESS_KEY);
    // The new version of the access records is random, so it differs from all earlier versions,
    // including those in entries that were never committed.
    else draft.put(ACCESS_KEY, toBytes(randomId(this.#options.random)));
    batch.add(draft);
  }

  settle(error: DleError | undefined): void {
    if (error === undefined) this.#settle(undefined, accessResult(this.#answer));
    else this.#settle(error, undefined);
  }

  #apply(
    change: Exclude<AccessChange, { action: 'list' | 'logOut' | 'noteUse' }>,
    state: LatestState,
    draft: EntryDraft,
  ): void {
    switch (change.action) {
      case 'setRole':
        if (change.role === ADMIN_ROLE) throw conflict('the role admin cannot be changed');
        this.#setRole(change, state, draft);
        return;
      case 'deleteRole': {
        let users = 0;
        for (const { role } of tokensIn(state)) if (role === change.role) users++;
        if (users > 0)
          throw conflict(`${users} tokens have the role ${change.role}: revoke them first`);
        if (state.read(roleKey(change.role)) !== undefined) draft.delete(roleKey(change.role));
        return;
      }
      case 'addToken':
        this.#addToken(change, state, draft);
        return;
      case 'revokeToken':
        this.#revokeToken(change.hash, state, draft);
        return;
      case 'off':
        for (const key of state.keysIn(TOKENS, MAX_TOKENS)) deleteToken(key, state, draft);
    }
  }

  #setRole(
    { role, grants }: Extract<AccessChange, { action: 'setRole' }>,
    state: LatestState,
    draft: EntryDraft,
  ): void {
    const key = roleKey(role);
    const isNew = state.read(key) === undefined;
    if (isNew && state.keysIn(ROLES, MAX_ROLES).length >= MAX_ROLES) {
      throw tooMany(`${MAX_ROLES} roles`);
    }
    draft.put(key, writeRole(grants));
  }

  #addToken(
    change: Extract<AccessChange, { action: 'addToken' }>,
    state: LatestState,
    draft: EntryDraft,
  ): void {
    const { role, hash } = change;
    const { hasOtherAdmin, isOn } = this.#options;
    const key = tokenKey(hashFrom(hash));
    // If the token exists already, this request is a retry.
    if (state.read(key) !== undefined) return;
    if (role !== ADMIN_ROLE && state.read(roleKey(role)) === undefined) {
      throw new DleError('DLE_INVALID_ARGUMENT', `there is no role ${role}: create it first`);
    }
    if (!isOn && !hasOtherAdmin && role !== ADMIN_ROLE) {
      throw conflict(
        'once a token exists, every client needs one: create the token of an administrator first',
      );
    }
    if (state.keysIn(TOKENS, MAX_TOKENS).length >= MAX_TOKENS)
      throw tooMany(`${MAX_TOKENS} tokens`);
    draft.put(key, writeToken(change));
  }

  /** `start`: the first hexadecimal digits of the hash of the token. */
  #revokeToken(start: string, state: LatestState, draft: EntryDraft): void {
    const found = state
      .keysIn(TOKENS, MAX_TOKENS)
      .filter((key) => hexOf(tokenHashIn(key)).startsWith(start));
    const [key] = found;
    if (key === undefined || found.length > 1) {
      throw new DleError('DLE_INVALID_ARGUMENT', `there is no token ${start.slice(0, 12)}`);
    }
    const hash = hexOf(tokenHashIn(key));
    if (!this.#options.hasOtherAdmin && isLastAdmin(state, hash)) {
      throw conflict('this is the last token of an administrator: create another one first');
    }
    deleteToken(key, state, draft);
  }
}

/**
 * Stores when a token was last used. Several nodes may report the same use, so a report within
 * `SAME_USE_MS` of the stored time writes nothing.
 */
function noteUse(batch: Batch, hash: Uint8Array, now: number): void {
  const found = batch.state.read(tokenKey(hash));
  const token = found && readToken(found.value);
  if (token === undefined || Math.abs(now - (token.usedAt ?? 0)) < SAME_USE_MS) return;
  const draft = new EntryDraft(false);
  draft.put(tokenKey(hash), writeToken({ ...token, usedAt: Math.floor(now) }));
  batch.add(draft);
}

function deleteToken(key: Uint8Array, state: LatestState, draft: EntryDraft): void {
  draft.delete(key);
  const logouts = logoutsKey(tokenHashIn(key));
  if (state.read(logouts) !== undefined) draft.delete(logouts);
}

/** Whether the token with this hash is the only one of an administrator. */
function isLastAdmin(state: LatestState, hash: string): boolean {
  let isAdmin = false;
  for (const token of tokensIn(state)) {
    if (token.role !== ADMIN_ROLE) continue;
    if (token.hash !== hash) return false;
    isAdmin = true;
  }
  return isAdmin;
}

function* tokensIn(state: LatestState): Generator<TokenInfo> {
  for (const key of state.keysIn(TOKENS, MAX_TOKENS)) {
    const value = state.read(key)?.value;
    if (value !== undefined) yield { hash: hexOf(tokenHashIn(key)), ...readToken(value) };
  }
}

/** Returns a page of the roles and tokens whose keys follow `after`, in hexadecimal. */
function pageOf(state: LatestState, after: string = ''): Omit<AccessPage, 'isOn'> {
  const page = { roles: [] as Role[], tokens: [] as TokenInfo[] };
  const start = hashFrom(after);
  const keys = [...state.keysIn(ROLES, MAX_ROLES), ...state.keysIn(TOKENS, MAX_TOKENS)];
  let [bytes, last] = [0, start];
  for (const key of keys.sort(compareBytes)) {
    if (compareBytes(key, start) <= 0) continue;
    if (bytes >= PAGE_BYTES) return { ...page, next: hexOf(last) };
    const value = state.read(key)?.value;
    if (value === undefined) continue;
    if (compareBytes(key, TOKENS.gte) < 0) {
      page.roles.push({ name: roleNameIn(key), grants: readRole(value) });
    } else page.tokens.push({ hash: hexOf(tokenHashIn(key)), ...readToken(value) });
    bytes += key.length + value.length;
    last = key;
  }
  return page;
}

function hexOf(bytes: Uint8Array): string {
  return bytes.toHex();
}

function hashFrom(hash: string): Uint8Array {
  return Buffer.from(hash, 'hex');
}

function conflict(message: string): DleError {
  return new DleError('DLE_CONFLICT', message);
}

function tooMany(what: string): DleError {
  return new DleError('DLE_LIMIT', `the cluster already has ${what}, which is the maximum`);
}
