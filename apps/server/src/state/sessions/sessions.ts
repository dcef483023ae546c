import { type Clock, DleError } from '@dle/common';
import { latin1, sleep } from '@dle/common/internal';
import {
  isWriteSession,
  MAX_CALL_BYTES,
  MAX_CALL_KEYS,
  WRITE_SESSION_TTL_MS,
} from '@dle/protocol/internal';
import type { LogStore } from '@dle/storage';
import { recordBytes } from '@dle/storage/internal';
import { unavailable } from '../../base/shared/errors.js';
import type { SessionMirror } from '../../base/shared/session-mirror.js';
import { thresholds } from '../../base/shared/thresholds.js';
import type { KeyCounts } from '../records/key-counts.js';
import {
  decodeNumber,
  lifetimeKey,
  OWNED_KEYS,
  ownedKey,
  ownershipIn,
  SESSIONS,
  SLOTS,
  sessionIn,
} from '../records/system-keys.js';

/** Write sessions do not count. */
const MAX_SESSIONS = 10_000;
/** Maximum number of slots of those sessions together. Each slot has a record in the store. */
const MAX_CLUSTER_SLOTS = 100_000;
/**
 * The session clock advances by at most this many milliseconds at a time, so that a pause or a long
 * step ends no session. Under constant long steps, the session of a dead client still ends.
 */
const MAX_ADVANCE_MS = 1_000;

const UNKNOWN_END: number = Number.POSITIVE_INFINITY;
const NO_USAGE = { slots: 0, keys: 0, bytes: 0 };

interface LiveSession {
  readonly id: Uint8Array;
  /** The end of the session on the session clock. `UNKNOWN_END` until its record has been read. */
  endsAt: number;
  ttlMs: number;
  slots: number;
  /** Number of keys that the session owns, and the bytes of the records that delete them. */
  keys: number;
  bytes: number;
}

/**
 * Deadlines and usage of the sessions. The deadlines are only in the memory of the leader, and a
 * new leader gives each session its full time to live. The store says which sessions exist.
 */
export class Sessions {
  readonly #clock: Clock;
  readonly #store: LogStore;
  readonly #mirror: SessionMirror;
  readonly #counts: Pick<KeyCounts, 'sessions' | 'ownedKeys'>;
  /** Factor by which the clocks of client and leader may differ in speed. */
  readonly #margin: number;
  readonly #live = new Map<string, LiveSession>();
  /** Sessions that ended while `load` was running. */
  readonly #endedWhileLoading = new Set<string>();
  /** Sessions whose clients are known to be gone. */
  readonly #abandoned = new Set<string>();
  #slots = 0;
  /** The number of write sessions in `#live`. */
  #writeSessions = 0;
  /** The session clock at its last step, and the monotonic time of that step. */
  #now = 0;
  #advancedAt = 0;
  #isLoaded = false;
  /** The number of stored sessions that count for the limit when `load` began, and 0 after it. */
  #unread = 0;
  /** The time from which the sessions that `load` has yet to read count their times to live. */
  #unreadSince = 0;
  /** Whether the sessions owned no keys when `load` began, so that all their keys are counted. */
  #beganWithoutKeys = false;
  #hasLoadFailed = false;

  constructor(
    components: {
      readonly clock: Clock;
      readonly store: LogStore;
      readonly mirror: SessionMirror;
      readonly counts: Pick<KeyCounts, 'sessions' | 'ownedKeys'>;
    },
    maxDriftPercent: number,
  ) {
    this.#clock = components.clock;
    this.#store = components.store;
    this.#mirror = components.mirror;
    this.#counts = components.counts;
    this.#margin = 100 / (100 - maxDriftPercent);
  }

  /** Whether `load` has failed and has to be called again. */
  get hasLoadFailed(): boolean {
    return this.#hasLoadFailed;
  }

  /**
   * Reads the sessions when this node starts to lead: after `delayMs`, unless writes may depend on
   * them. Their times to live begin at once. Rejects if the store cannot be read.
   */
  async load(signal: AbortSignal, delayMs: number = 0): Promise<void> {
    this.#hasLoadFailed = false;
    this.#advancedAt = this.#clock.now();
    this.#unreadSince = this.#now;
    this.#beganWithoutKeys = this.#counts.ownedKeys === 0;
    const counted = [...this.#counts.sessions].filter((text) => !isWriteSession(idOf(text)));
    this.#unread = counted.length;
    // The first write of this leader may be a long step.
    for (const id of counted) if (!this.#endedWhileLoading.has(id)) this.#mirror.add(id);
    const canWait = this.#beganWithoutKeys && this.#unread < MAX_SESSIONS / 2;
    // The counts are reset, because an earlier call may have failed halfway.
    for (const session of this.#live.values()) Object.assign(session, NO_USAGE);
    this.#slots = 0;
    // All three iterators show the current state. Later changes are counted when they happen.
    const sessions = this.#store.entries({ ...bounds(SESSIONS), signal });
    const owned = this.#store.keys({ ...bounds(OWNED_KEYS), signal });
    const slots = this.#store.keys({ ...bounds(SLOTS), signal });
    try {
      if (canWait && delayMs > 0) await sleep(this.#clock, delayMs, signal);
      for await (const { key, value } of sessions) {
        this.opened(sessionIn(key), decodeNumber(value), this.#unreadSince);
      }
      for await (const key of owned) {
        const { session, owned: name } = ownershipIn(key);
        this.keyAdded(session, name);
      }
      for await (const key of slots) this.slotAdded(ownershipIn(key).session);
      signal.throwIfAborted();
      for (const { id, endsAt } of this.#live.values()) if (endsAt === UNKNOWN_END) this.ended(id);
      this.#isLoaded = true;
      this.#unread = 0;
      this.#endedWhileLoading.clear();
    } catch (thrown) {
      this.#hasLoadFailed = !signal.aborted;
      throw thrown;
    } finally {
      await Promise.all([sessions.close(), owned.close(), slots.close()]);
    }
  }

  /** To be called when this node stops leading. */
  clear(): void {
    this.#live.clear();
    this.#mirror.clear();
    this.#endedWhileLoading.clear();
    this.#abandoned.clear();
    this.#slots = 0;
    this.#writeSessions = 0;
    this.#isLoaded = false;
    this.#beganWithoutKeys = false;
    this.#hasLoadFailed = false;
  }

  /** Adds a session that the state contains, or gives it its full time to live again. */
  opened(id: Uint8Array, ttlMs: number, at: number = this.#time): void {
    const text = latin1(id);
    if (this.#endedWhileLoading.has(text)) return;
    const endsAt = at + ttlMs * this.#margin;
    const session = this.#live.get(text) ?? this.#add(id);
    session.ttlMs = ttlMs;
    session.endsAt = session.endsAt === UNKNOWN_END ? endsAt : Math.max(session.endsAt, endsAt);
    if (!isWriteSession(id)) this.#mirror.add(text);
  }

  /** Adds a write session, which may have ended before. */
  openedForWrites(id: Uint8Array): void {
    this.#endedWhileLoading.delete(latin1(id));
    this.opened(id, WRITE_SESSION_TTL_MS);
  }

  /** Whether the session is known to be open after the entries in the log. */
  isOpen(id: Uint8Array): boolean {
    return (this.#live.get(latin1(id))?.endsAt ?? UNKNOWN_END) !== UNKNOWN_END;
  }

  ended(id: Uint8Array): void {
    const text = latin1(id);
    this.#slots -= this.#live.get(text)?.slots ?? 0;
    if (this.#live.delete(text) && isWriteSession(id)) this.#writeSessions--;
    this.#abandoned.delete(text);
    this.#mirror.delete(text);
    if (!this.#isLoaded) this.#endedWhileLoading.add(text);
  }

  hasEnded(id: Uint8Array): boolean {
    const text = latin1(id);
    return this.#isLoaded ? !this.#live.has(text) : this.#endedWhileLoading.has(text);
  }

  keyAdded(id: Uint8Array, key: Uint8Array): void {
    this.#count(id, key, 1);
  }

  keyRemoved(id: Uint8Array, key: Uint8Array): void {
    this.#count(id, key, -1);
  }

  slotAdded(id: Uint8Array): void {
    const session = isWriteSession(id) ? undefined : this.#find(id);
    if (session === undefined) return;
    session.slots++;
    this.#slots++;
  }

  /** @throws DleError `DLE_LIMIT` if the cluster has too many sessions, `DLE_UNAVAILABLE` */
  checkSessionLimit(): void {
    // Each session is unread, or was opened here. So far below the limit, the first Redis write
    // at a new leader need not wait for `load`.
    if (this.#unread + this.#live.size - this.#writeSessions < MAX_SESSIONS) return;
    if (this.#unread > 0) this.#checkLoaded();
    throw new DleError(
      'DLE_LIMIT',
      `the cluster already has ${MAX_SESSIONS} sessions, which is the maximum`,
    );
  }

  /** @throws DleError `DLE_LIMIT` if the session `id` may use no further slot */
  checkSlotLimit(id: Uint8Array): void {
    if (this.#slots < MAX_CLUSTER_SLOTS || isWriteSession(id)) return;
    const message = `the sessions of the cluster already use ${MAX_CLUSTER_SLOTS} slots for calls, which is the maximum`;
    throw new DleError('DLE_LIMIT', message);
  }

  /**
   * Adds `key` to `owned`, the keys that one entry assigns to the session.
   *
   * @throws DleError `DLE_LIMIT` if the session would own too much, `DLE_UNAVAILABLE`
   */
  reserveKey(id: Uint8Array, key: Uint8Array, owned: { keys: number; bytes: number }): void {
    if (!this.#beganWithoutKeys) this.#checkLoaded();
    const { keys = 0, bytes = 0 } = this.#live.get(latin1(id)) ?? {};
    owned.keys++;
    owned.bytes += deleteBytes(id, key);
    if (keys + owned.keys <= MAX_CALL_KEYS && bytes + owned.bytes <= MAX_CALL_BYTES) return;
    throw new DleError(
      'DLE_LIMIT',
      `a session can own at most ${MAX_CALL_KEYS} keys with ${MAX_CALL_BYTES} bytes in total`,
    );
  }

  /** Makes the sessions overdue that a client has opened with the number `mark`, and returns them. */
  abandon(mark: number): Uint8Array[] {
    const ids = [...this.#counts.sessions].map(idOf);
    const own = ids.filter((id) => id.readUInt32BE(id.length - 4) === mark);
    for (const id of own) this.#abandoned.add(latin1(id));
    return own;
  }

  /** Whether the time to live of a session is over. The heartbeat thread then stops renewing it. */
  isOverdue(id: Uint8Array): boolean {
    const text = latin1(id);
    if (this.#abandoned.has(text)) return true;
    const session = this.#live.get(text);
    if (session === undefined || session.endsAt > this.#now) return false;
    // In this order, no renewal is missed: see `BusyHeartbeatSender`.
    this.#mirror.delete(text);
    this.#takeRenewals();
    return session.endsAt <= this.#now;
  }

  /** Advances the session clock and returns the sessions whose time to live is over. */
  advance(): Uint8Array[] {
    this.#now = this.#time;
    this.#advancedAt = this.#clock.now();
    this.#takeRenewals();
    this.#endSurplus();
    const overdue: Uint8Array[] = [];
    for (const { id, endsAt } of this.#live.values()) if (endsAt <= this.#now) overdue.push(id);
    return overdue;
  }

  /** Makes the oldest write sessions overdue, as far as they exceed their limit. */
  #endSurplus(): void {
    const surplus = this.#writeSessions - thresholds.writeSessions;
    if (surplus <= 0 || !this.#isLoaded) return;
    const sessions = [...this.#live.values()].filter(({ id }) => isWriteSession(id));
    sessions.sort((one, other) => one.endsAt - other.endsAt);
    for (const session of sessions.slice(0, surplus)) session.endsAt = this.#now;
  }

  /** Counts the keep-alives that have arrived while this node was busy. */
  #takeRenewals(): void {
    for (const text of this.#mirror.takeRenewed()) {
      const session = this.#live.get(text);
      if (session?.endsAt === UNKNOWN_END || session === undefined) this.#unreadSince = this.#time;
      else this.opened(session.id, session.ttlMs);
    }
  }

  /** The current time of the session clock. */
  get #time(): number {
    return this.#now + Math.min(this.#clock.now() - this.#advancedAt, MAX_ADVANCE_MS);
  }

  #count(id: Uint8Array, key: Uint8Array, by: 1 | -1): void {
    const session = this.#find(id);
    if (session === undefined) return;
    session.keys += by;
    session.bytes += by * deleteBytes(id, key);
  }

  /** Returns undefined if the session has ended. */
  #find(id: Uint8Array): LiveSession | undefined {
    const text = latin1(id);
    const known = this.#live.get(text);
    if (known !== undefined || this.#isLoaded || this.#endedWhileLoading.has(text)) return known;
    return this.#add(id);
  }

  #add(id: Uint8Array): LiveSession {
    const session = { id: new Uint8Array(id), endsAt: UNKNOWN_END, ttlMs: 0, ...NO_USAGE };
    this.#live.set(latin1(id), session);
    if (isWriteSession(id)) this.#writeSessions++;
    return session;
  }

  #checkLoaded(): void {
    if (this.#isLoaded) return;
    throw unavailable('the leader has not read the sessions from its store yet; try again');
  }
}

function idOf(text: string): Buffer {
  return Buffer.from(text, 'latin1');
}

/** Returns the size of the records that delete a key of a session. */
function deleteBytes(id: Uint8Array, key: Uint8Array): number {
  const keys = [key, lifetimeKey(key), ownedKey(id, key)];
  return keys.reduce((sum, { length }) => sum + recordBytes(length, 0), 0);
}

function bounds({ gte, lt }: typeof SESSIONS): { gte: Uint8Array; lt: Uint8Array } {
  return { gte, lt: lt! };
}
