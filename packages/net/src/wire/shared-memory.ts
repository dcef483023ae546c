import { type Clock, DleError } from '@dle/common';
import { type FaultLog, memoryScale } from '@dle/common/internal';
import { GarbageLimit } from './garbage-limit.js';

/**
 * When memory is short, connections without progress for this long are closed, in milliseconds.
 * Even a slow network completes a write in this time.
 */
const STALL_MS = 2_000;

/**
 * Each connection may always use this many bytes, even when memory is short. It is enough for many
 * small requests, and `Admission` reserves it.
 */
export const ALWAYS_HELD_BYTES: number = memoryScale.allowanceBytes;

/**
 * Larger requests are refused when memory is short. Backpressure does not wait for them, because
 * the keep-alives of their client would wait too. A client's batch of small writes is smaller.
 */
const SMALL_REQUEST_BYTES = 32 * 1024;
/**
 * Small requests may have this part of the limit before backpressure slows their connections. They
 * take up to four times the memory that is counted for them.
 */
const SMALL_SHARE = 1 / 4;
/** The small requests that a connection may have in progress even then: about 15 of the smallest. */
const ALWAYS_RUNNING_BYTES = 8 * 1024;

/** The connection that uses a `MemoryAccount`. */
export interface MemoryHolder {
  /** Whether the other side has to send or receive data before memory is freed. */
  readonly isWaiting: boolean;
  /** Closes the connection immediately. */
  fail(reason: DleError): void;
  /** Called when memory was short, and may be available again. */
  retry?(): void;
}

const NEVER_WAITING: MemoryHolder = { isWaiting: false, fail: () => {} };

export interface SharedMemoryComponents {
  readonly clock: Clock;
  readonly faults: FaultLog;
}

/**
 * Counts the memory of all client connections of all ports: incomplete bodies, requests in progress
 * and queued answers. Above the limit, it refuses large requests and answers, and closes
 * connections without progress.
 */
export class SharedMemory {
  readonly #components: SharedMemoryComponents;
  readonly maxBytes: number;
  /** Unlike the limit, it also covers the traffic of members. */
  readonly garbage: GarbageLimit;
  readonly #accounts = new Set<MemoryAccount>();
  /** Whether a request for memory was refused since the last check. */
  isShort = false;
  #isWatching = false;
  /** Only `MemoryAccount` changes this. */
  usedBytes = 0;
  /** The part of `usedBytes` that belongs to small requests in progress, except long polls. */
  runningBytes = 0;
  /** Requests that were refused and connections that were closed for lack of memory. */
  refusals = 0;

  constructor(components: SharedMemoryComponents, options: { readonly maxBytes: number }) {
    this.#components = components;
    this.maxBytes = options.maxBytes;
    this.garbage = new GarbageLimit(options.maxBytes);
  }

  open(holder: MemoryHolder): MemoryAccount {
    const account = new MemoryAccount(this, holder);
    this.#accounts.add(account);
    return account;
  }

  /**
   * Opens an account for work that holds memory before its connection has the answer.
   *
   * @internal
   */
  openForWork(): MemoryAccount {
    return new MemoryAccount(this, NEVER_WAITING);
  }

  forget(account: MemoryAccount): void {
    this.#accounts.delete(account);
  }

  /**
   * Whether `bytes` more are available. `isFirst`: the connection uses no other memory, so it may
   * use up to twice the limit.
   */
  hasRoom(bytes: number, isFirst: boolean): boolean {
    const needed = this.usedBytes + bytes;
    if (needed <= this.maxBytes) return true;
    this.isShort = true;
    this.#watch();
    return isFirst && needed <= 2 * this.maxBytes;
  }

  /** Returns the error for a refused request, which had no effect. */
  shortage(): DleError {
    const message = `the connections of this node hold ${this.usedBytes} bytes; the limit is ${this.maxBytes}`;
    return new DleError('DLE_OVERLOADED', message, { retryable: true, effect: 'none' });
  }

  #watch(): void {
    if (this.#isWatching) return;
    this.#isWatching = true;
    for (const account of this.#accounts) account.hasMoved = false;
    this.#components.clock.setTimer(() => this.#evictStalled(), STALL_MS);
  }

  /** Closes connections without progress, the largest first, until half of the memory is free. */
  #evictStalled(): void {
    this.isShort = false;
    this.#isWatching = false;
    const still = [...this.#accounts].filter(({ isStill }) => isStill);
    still.sort((one, other) => other.bytes - one.bytes);
    const shortage = this.shortage();
    let closed = 0;
    for (const account of still) {
      if (this.usedBytes <= this.maxBytes / 2) break;
      account.evict(STALL_MS);
      closed++;
    }
    if (this.usedBytes > this.maxBytes / 2) this.#watch();
    for (const account of this.#accounts) account.retry();
    if (closed === 0) return;
    const what = `closed ${closed} connections without progress`;
    this.#components.faults.report('memory', `${what}: ${shortage.message}`, shortage, { closed });
  }
}

/** The memory that one connection uses. */
export class MemoryAccount {
  readonly #memory: SharedMemory;
  readonly #holder: MemoryHolder;
  bytes = 0;
  /** The part of `bytes` that belongs to requests in progress. */
  #heldBytes = 0;
  /** See `SharedMemory.runningBytes`. */
  #runningBytes = 0;
  #isOpen = true;
  /** Whether the other side has sent or received data since the last check. */
  hasMoved = true;

  constructor(memory: SharedMemory, holder: MemoryHolder) {
    this.#memory = memory;
    this.#holder = holder;
  }

  get isStill(): boolean {
    return !this.hasMoved && this.#holder.isWaiting;
  }

  /** Whether memory is short, so that this connection should use less. */
  get isShort(): boolean {
    return this.#isOpen && this.#memory.isShort;
  }

  /** Whether so many small requests are running that this connection should begin no more. */
  get isCrowded(): boolean {
    const { runningBytes, maxBytes } = this.#memory;
    return this.#runningBytes > ALWAYS_RUNNING_BYTES && runningBytes > SMALL_SHARE * maxBytes;
  }

  /** Adds `bytes` to the used memory. A negative number frees memory. */
  add(bytes: number): void {
    if (bytes > 0) this.#memory.garbage.pass(bytes);
    if (!this.#isOpen) return;
    this.bytes += bytes;
    this.#memory.usedBytes += bytes;
  }

  /**
   * Adds the memory of a request in progress. It counts until the handler has answered, even if the
   * connection is closed: the handler still has the request.
   */
  hold(bytes: number): void {
    if (!this.#isOpen && this.#heldBytes === 0) return;
    this.#heldBytes += bytes;
    this.bytes += bytes;
    this.#memory.usedBytes += bytes;
  }

  /** Notes that a request of this size runs. A negative size: it has ended, or is a long poll. */
  run(bytes: number): void {
    if (Math.abs(bytes) > SMALL_REQUEST_BYTES || (!this.#isOpen && this.#runningBytes === 0))
      return;
    this.#runningBytes += bytes;
    this.#memory.runningBytes += bytes;
  }

  /** Whether `bytes` more are available. `isFirst`: the connection uses no other memory. */
  hasRoom(bytes: number, isFirst: boolean): boolean {
    this.#memory.garbage.pass(bytes);
    return !this.#isOpen || this.#memory.hasRoom(bytes, isFirst);
  }

  /**
   * Adds `bytes`, which may use the memory of a first answer.
   *
   * @internal
   * @throws DleError `DLE_OVERLOADED`
   */
  take(bytes: number): void {
    if (!this.#memory.hasRoom(bytes, true)) throw this.shortage();
    this.add(bytes);
  }

  /** Notes a new buffer that may become garbage without ever being counted. */
  pass(bytes: number): void {
    this.#memory.garbage.pass(bytes);
  }

  /** Counts a refused request, and returns its error. */
  shortage(): DleError {
    this.#memory.refusals++;
    return this.#memory.shortage();
  }

  retry(): void {
    this.#holder.retry?.();
  }

  /**
   * Frees everything except requests in progress, and counts nothing more. For closed connections,
   * and for members, which have no limit.
   */
  close(): void {
    this.add(this.#heldBytes - this.bytes);
    this.#isOpen = false;
    this.#memory.forget(this);
  }

  evict(stalledMs: number): void {
    const message = `no progress for ${stalledMs} ms, and other connections need its ${this.bytes} bytes of memory`;
    this.#memory.refusals++;
    this.#holder.fail(new DleError('DLE_OVERLOADED', message, { retryable: true }));
    this.close();
  }
}
