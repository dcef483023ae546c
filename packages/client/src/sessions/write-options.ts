import { DleError, type OptionNames } from '@dle/common';
import type { Condition, Lifetime, Outcome } from '@dle/protocol';
import { MAX_TTL_MS } from '@dle/protocol/internal';
import { type Bytes, keyOf } from '../base/bytes.js';
import { CALL_OPTIONS, type CallOptions } from '../base/client-options.js';
import { isSession, type Session } from './session.js';

/** A `Lock`, or the key and fencing token of a lock that another process holds. */
export interface HeldLock {
  readonly key: Bytes;
  readonly token: number;
}

/** Options of a write. */
export interface WriteOptions extends CallOptions {
  /**
   * Compare-and-swap: writes only if the key has this revision, which `entry` returns, or only if
   * the key does not exist (0). Otherwise the call fails with `DLE_CONFLICT`, and
   * `details.revision` is the current revision.
   */
  readonly ifRevision?: number;
  /** Writes only while this lock is held. Otherwise the call fails with `DLE_LOCK_LOST`. */
  readonly whileHeld?: HeldLock;
  /**
   * Matters only while a cluster has the cluster version 9, which retries a put or delete only with
   * this option. From version 10 on, every write is retried, and takes effect once.
   */
  readonly exactlyOnce?: boolean | undefined;
}

/** Options of `put`. */
export interface PutOptions extends WriteOptions {
  /** Writes only if the key exists. Otherwise the call fails with `DLE_CONFLICT`. */
  readonly ifExists?: boolean;
  /**
   * Deletes the key after this number of milliseconds, never earlier. `'keep'` keeps the time to
   * live or the session that the key has, and `'unlimited'` removes it. Default: `'keep'` in
   * `update` and under the key of the lock in `whileHeld`, otherwise `'unlimited'`.
   */
  readonly ttlMs?: number | 'keep' | 'unlimited' | undefined;
  /** Deletes the key when this session ends. */
  readonly session?: Session | undefined;
}

export const WRITE_OPTIONS: OptionNames<WriteOptions> = {
  ifRevision: true,
  whileHeld: true,
  exactlyOnce: true,
  ...CALL_OPTIONS,
};
export const PUT_OPTIONS: OptionNames<PutOptions> = {
  ifExists: true,
  ttlMs: true,
  session: true,
  ...WRITE_OPTIONS,
};

/** Whether a write uses none of the options that need a transaction. */
export function isPlain(options: PutOptions): boolean {
  const { ifRevision, ifExists, whileHeld, ttlMs, session } = options;
  return (
    ifRevision === undefined &&
    whileHeld === undefined &&
    (ifExists === undefined || ifExists === false) &&
    ttlMs === undefined &&
    session === undefined
  );
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
export function conditionsOf(key: Uint8Array, options: PutOptions | undefined): Condition[] {
  const conditions: Condition[] = [];
  const { ifRevision, ifExists = false, whileHeld } = options ?? {};
  if (checkFlag(ifExists, 'ifExists')) conditions.push({ type: 'exists', key });
  if (ifRevision !== undefined) {
    conditions.push({ type: 'revision', key, revision: checkRevision(ifRevision, 'ifRevision') });
  }
  if (whileHeld !== undefined) {
    conditions.push(heldOf(whileHeld, 'whileHeld'));
  }
  return conditions;
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
export function heldOf(lock: HeldLock, name: string): Condition {
  if (!Number.isSafeInteger(lock?.token)) {
    const message = `${name} must be a lock from client.lock(), or its { key, token }`;
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
  return { type: 'held', key: keyOf(lock.key), token: lock.token };
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
export function checkSession(session: Session | undefined): Session | undefined {
  if (session === undefined || isSession(session)) return session;
  const message =
    session?.constructor?.name === 'Session'
      ? 'the session and the client come from two copies of dle with different versions: ' +
        "install the same version of 'dle' and '@dle/client' ('npm ls dle @dle/client' lists them)"
      : 'session must be the result of client.session(); check for a missing await';
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

/**
 * Returns the lifetime that the options name, or `usual` if they name none.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`
 */
export function lifetimeOf(
  { ttlMs, session }: Pick<PutOptions, 'ttlMs' | 'session'>,
  usual: 'keep' | 'unlimited',
): Lifetime {
  if (checkSession(session) !== undefined) {
    if (ttlMs === undefined) return 'session';
    throw new DleError(
      'DLE_INVALID_ARGUMENT',
      'ttlMs and session exclude each other: set only one of them',
    );
  }
  if (ttlMs === undefined) return usual;
  return ttlMs === 'keep' || ttlMs === 'unlimited' ? ttlMs : checkTtl(ttlMs);
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
export function checkTtl(ttlMs: number): number {
  if (Number.isFinite(ttlMs) && ttlMs > 0 && ttlMs <= MAX_TTL_MS) return Math.ceil(ttlMs);
  const message = `ttlMs must be above 0 and at most ${MAX_TTL_MS} ms, not ${String(ttlMs)}`;
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
export function checkRevision(revision: number, name: string): number {
  if (Number.isSafeInteger(revision) && revision >= 0) return revision;
  const message = `${name} must be a revision, a whole number from 0, not ${String(revision)}`;
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
export function checkFlag(flag: boolean, name: string): boolean {
  if (typeof flag === 'boolean') return flag;
  const message = `${name} must be true or false, not ${String(flag)}`;
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

/** Throws the error of a write to one key if one of its conditions was not met. */
export function throwIfFailed({ failed }: Outcome, conditions: readonly Condition[]): void {
  if (failed === undefined) return;
  const { place, revision } = failed;
  const condition = conditions[place];
  if (condition?.type === 'held') {
    throw new DleError('DLE_LOCK_LOST', 'this client does not hold the lock; nothing was written');
  }
  const now = revision === 0 ? 'there is no such key' : `it has revision ${revision}`;
  const mustBeAbsent = condition?.type === 'revision' && condition.revision === 0;
  const what = mustBeAbsent ? 'the key exists already: ' : 'the key has changed: ';
  const message = `${condition?.type === 'exists' ? '' : what}${now}; nothing was written`;
  throw new DleError('DLE_CONFLICT', message, { details: { revision } });
}
