import { joinReplies } from '../protocol/replies.js';
import type { PortSocket } from './port-socket.js';
import type { Totals } from './totals.js';

/** Up to this size, replies are copied into one array: the socket has a cost for each. */
const MAX_JOINED = 64 * 1024;
/** What a write that waits takes in memory in addition to its bytes. */
const WRITE_OVERHEAD = 256;
/** Shorter messages count for each subscriber, which takes less time than to share them. */
const MIN_SHARED = 1_024;

/** The outputs that still have to send a message. Its bytes count only for the first one. */
const SENDERS = new WeakMap<Uint8Array, Set<Output>>();

/** Writes to the socket of a client, and knows the memory of what is not sent yet. */
export class Output {
  /** Resolves when the delayed writes are made. Undefined if writes are not delayed. */
  delay: Promise<void> | undefined;
  readonly #socket: PortSocket;
  readonly #totals: Totals;
  readonly #taken: () => void;
  readonly #grown: () => void;
  #writes = 0;
  /** The unsent bytes that count for other connections. */
  #sharedBytes = 0;
  /** The writes behind the last call of `delayUntil`. */
  #delayed: Uint8Array[] | undefined;
  #delayedBytes = 0;

  /**
   * `taken` is called whenever the operating system has accepted bytes, and `grown` when `bytes`
   * has grown without a write.
   */
  constructor(socket: PortSocket, totals: Totals, taken: () => void, grown: () => void) {
    this.#totals = totals;
    this.#grown = grown;
    this.#socket = socket;
    this.#taken = () => {
      if (this.#writes > 0) this.#writes--;
      taken();
    };
    socket.on('drain', taken);
  }

  get bytes(): number {
    const { writableLength } = this.#socket;
    if (writableLength === 0) this.#writes = 0;
    const own = Math.max(0, writableLength - this.#sharedBytes) + this.#delayedBytes;
    return own + this.#writes * WRITE_OVERHEAD;
  }

  /** The bytes that the socket has not sent, and those that are delayed. */
  unsentBytes(): number {
    return this.#socket.writableLength + this.#delayedBytes;
  }

  /**
   * Lets the writes from now on wait for `ready`, and for earlier delays. If it rejects, the
   * connection ends in their place.
   */
  delayUntil(ready: Promise<unknown>): void {
    const socket = this.#socket;
    const writes: Uint8Array[] = [];
    const isReady = ready.then(
      () => true,
      () => false,
    );
    this.#delayed = writes;
    this.delay = Promise.all([isReady, this.delay]).then(([sends]) => {
      if (this.#delayed === writes) [this.#delayed, this.delay] = [undefined, undefined];
      if (!sends && socket.writable) socket.end(() => socket.destroy());
      for (const bytes of writes) {
        this.#delayedBytes -= bytes.length;
        if (socket.writable) this.#writeShared(bytes);
      }
    });
  }

  /** The number of writes that the operating system has not accepted yet. */
  get waitingWrites(): number {
    return this.#socket.writableLength === 0 ? 0 : this.#writes;
  }

  write(bytes: Uint8Array): void {
    this.#writes++;
    this.#socket.write(bytes, this.#taken);
  }

  /** Writes bytes that other connections may write as well. */
  writeShared(message: Uint8Array): void {
    if (this.#delayed === undefined) this.#writeShared(message);
    else {
      this.#delayed.push(message);
      this.#delayedBytes += message.length;
    }
  }

  #writeShared(message: Uint8Array): void {
    this.#totals.writes++;
    this.#totals.sentBytes += message.length;
    const senders = message.length < MIN_SHARED ? undefined : (SENDERS.get(message) ?? new Set());
    if (senders === undefined || senders.has(this)) {
      this.write(message);
      return;
    }
    if (senders.size === 0) SENDERS.set(message, senders);
    else this.#sharedBytes += message.length;
    senders.add(this);
    this.#writes++;
    this.#socket.write(message, () => {
      const [first, second] = senders;
      senders.delete(this);
      const changed = first === this ? second : this;
      if (changed !== undefined) changed.#sharedBytes -= message.length;
      if (changed !== undefined && changed !== this) changed.#grown();
      this.#taken();
    });
  }

  writeAll(replies: readonly Uint8Array[]): void {
    let size = 0;
    for (const reply of replies) size += reply.length;
    if (size === 0) return;
    if (this.#delayed !== undefined) {
      this.writeShared(joinReplies(replies));
      return;
    }
    this.#totals.writes++;
    this.#totals.sentBytes += size;
    if (size <= MAX_JOINED) {
      const bytes = joinReplies(replies);
      const taken = this.#socket.writeNow?.(bytes, size) ?? 0;
      if (taken < size) this.write(taken === 0 ? bytes : bytes.subarray(taken));
      return;
    }
    this.#socket.cork();
    for (const reply of replies) this.write(reply);
    this.#socket.uncork();
  }
}
