import { joinReplies } from '../../protocol/replies.js';
import type { Totals } from '../admin/totals.js';
import type { PortSocket } from './port-socket.js';

/**
 * Replies up to this total size are copied into one buffer, because each socket write has a cost.
 */
const MAX_JOINED = 64 * 1024;
/** The memory overhead of one pending socket write, in bytes. */
const WRITE_OVERHEAD = 256;
/**
 * A shorter message counts toward the memory of each subscriber, which is faster than sharing it.
 */
const MIN_SHARED = 1_024;

/**
 * For each shared message, the outputs that have not sent it yet. Only the first is charged for it.
 */
const SENDERS = new WeakMap<Uint8Array, Set<Output>>();

/** Writes to the socket of a client, and knows the memory of what is not sent yet. */
export class Output {
  /** Resolves when the delayed writes are made. Undefined if writes are not delayed. */
  delay: Promise<void> | undefined;
  readonly #socket: PortSocket;
  readonly #totals: Totals;
  readonly #taken: (error?: unknown) => void;
  readonly #grown: () => void;
  #writes = 0;
  /** The unsent bytes of shared messages that are charged to other connections. */
  #sharedBytes = 0;
  /** The writes that the last call of `delayUntil` holds back. */
  #delayed: Uint8Array[] | undefined;
  #delayedBytes = 0;
  /** The bytes of all calls of `socket.write`, and the callbacks of `whenSent` with their ends. */
  #writtenBytes = 0;
  #awaiting: { readonly end: number; readonly sent: () => void }[] | undefined;

  /**
   * `taken` is called whenever the operating system has accepted bytes, and `grown` when `bytes`
   * has grown without a write.
   */
  constructor(socket: PortSocket, totals: Totals, taken: () => void, grown: () => void) {
    this.#totals = totals;
    this.#grown = grown;
    this.#socket = socket;
    this.#taken = (error) => {
      if (this.#awaiting !== undefined && !error && !socket.destroyed) this.#reportSent();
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
   * Holds back further writes until `ready` and all earlier delays have ended. If `ready` rejects,
   * the connection ends without these writes.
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

  /**
   * Calls `sent` when the operating system has accepted all writes so far, except for their last
   * `laterBytes`. It may never do so.
   */
  whenSent(sent: () => void, laterBytes = 0): void {
    if (!this.#socket.writable) return;
    this.#awaiting ??= [];
    this.#awaiting.push({ end: this.#writtenBytes + this.#delayedBytes - laterBytes, sent });
    this.#reportSent();
  }

  /**
   * To be called when the socket has closed. It does not tell how much of an unfinished write it
   * has sent, so only the last byte is certain to be missing. All before it counts as sent.
   */
  close(): void {
    for (const { end, sent } of this.#awaiting?.splice(0) ?? []) {
      if (end < this.#writtenBytes) sent();
    }
  }

  #reportSent(): void {
    const awaiting = this.#awaiting!;
    const sentBytes = this.#writtenBytes - this.#socket.writableLength;
    while (awaiting.length > 0 && awaiting[0]!.end <= sentBytes) awaiting.shift()!.sent();
  }

  write(bytes: Uint8Array): void {
    this.#writtenBytes += bytes.length;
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
    this.#writtenBytes += message.length;
    this.#socket.write(message, (error?: unknown) => {
      const [first, second] = senders;
      senders.delete(this);
      const changed = first === this ? second : this;
      if (changed !== undefined) changed.#sharedBytes -= message.length;
      if (changed !== undefined && changed !== this) changed.#grown();
      this.#taken(error);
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
