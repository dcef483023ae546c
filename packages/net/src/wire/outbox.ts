import { type Clock, crc32, DleError } from '@dle/common';
import { crc32Between, holdLarge, isBytes, releaseLarge, TurnTask } from '@dle/common/internal';
import type { Socket } from '../sockets/sockets.js';
import { type EncodedControl, encodeControl } from './control.js';
import {
  FRAME_HEADER_BYTES,
  FrameKind,
  type ViewedBytes,
  viewed,
  viewOf,
  writeFrameHeader,
} from './frame.js';
import type { MemoryAccount } from './shared-memory.js';
import type { Control, RawParts } from './types.js';

/**
 * The size of a pooled buffer. It holds about 150 small frames, which is typical for one turn of
 * one connection.
 */
export const POOLED_BYTES: number = 16 * 1024;
/**
 * The size of the buffer that each outbox has for itself. Most clients have one small frame at a
 * time, and hundreds of them would need more pooled buffers than the caches of a processor hold.
 */
const OWN_BYTES = 384;
/** The pool keeps at most this many free buffers, 1 MiB in total. */
const MAX_FREE = 64;

const free: ViewedBytes[] = [];

/** Returns a buffer of POOLED_BYTES for outgoing frames. Reuse is twice as fast as allocation. */
function takeBuffer(): ViewedBytes {
  return free.pop() ?? viewed(Buffer.allocUnsafeSlow(POOLED_BYTES));
}

/**
 * Returns a buffer to the pool. The operating system must have finished reading it, because it will
 * be overwritten.
 */
function releaseBuffer(buffer: ViewedBytes): void {
  if (free.length < MAX_FREE) free.push(buffer);
}

/**
 * Raw parts of at least this size are written without a copy. For smaller parts, a copy costs less
 * than another buffer in the write, which then needs the stream.
 */
const COPY_BELOW_BYTES = POOLED_BYTES - OWN_BYTES;

/**
 * The outbox writes immediately once this many bytes are queued, instead of at the end of the turn.
 * The other side can then start while this side prepares the rest. Otherwise client, leader and
 * followers would take turns waiting under many parallel puts.
 */
const EARLY_BYTES = POOLED_BYTES;

/** A response up to this size always finds space in the queue. An error with its message fits. */
const SHORT_RESPONSE_BYTES = 8 * 1024;

const NO_PARTS: readonly Uint8Array[] = [];
const NO_CONTROL: EncodedControl = { bytes: new Uint8Array(0), start: 0, end: 0 };

export interface OutboxComponents {
  readonly clock: Clock;
  readonly socket: Socket;
  readonly memory: MemoryAccount;
  /** Called whenever the operating system has accepted bytes. */
  readonly progress: () => void;
}

export interface OutboxOptions {
  /** The longest body of a frame, in bytes. */
  maxBodyBytes: number;
  /**
   * The limit for queued bytes. A frame that would exceed it is refused, unless the queue is empty.
   */
  maxQueuedBytes: number;
}

/**
 * Combines frames into few writes. One write contains all frames of one event-loop turn, or all
 * frames that were queued during the previous write. After EARLY_BYTES, it writes before the turn
 * ends.
 */
export class Outbox {
  readonly #socket: Socket;
  readonly #turnEnd: TurnTask;
  readonly #memory: MemoryAccount;
  readonly #progress: () => void;
  readonly #options: OutboxOptions;
  /** The parts of the next write, in order. The unfinished part of `#buffer` is not included. */
  #parts: Uint8Array[] = [];
  /**
   * The buffer that is being filled. It contains data up to `#used`. The first `#taken` bytes are
   * already in `#parts`.
   */
  #buffer: ViewedBytes | undefined;
  #taken = 0;
  #used = 0;
  readonly #own: ViewedBytes = viewed(Buffer.allocUnsafeSlow(OWN_BYTES));
  /** The full buffers that `#parts` refers to. */
  #full: ViewedBytes[] = [];
  #queuedBytes = 0;
  #queuedAnswerBytes = 0;
  #writingBytes = 0;
  #writingAnswerBytes = 0;
  #frames = 0;
  /** The number of the last frame that may have been sent, at least in part. */
  handedOver = 0;
  #writing = false;
  #ending = false;
  /**
   * Whether `writeNow` has been used before the end of this turn. Further frames then use `write`,
   * which gathers those that follow it.
   */
  #hasWrittenEarly = false;

  constructor(components: OutboxComponents, options: OutboxOptions) {
    this.#socket = components.socket;
    this.#turnEnd = new TurnTask(components.clock, this.#endTurn);
    this.#memory = components.memory;
    this.#progress = components.progress;
    this.#options = options;
  }

  /** The number of bytes that the operating system has accepted in total. */
  takenBytes = 0;

  /** The number of bytes that the operating system has not accepted yet. */
  get bufferedBytes(): number {
    return this.#queuedBytes + this.#writingBytes;
  }

  /** The part of `bufferedBytes` that belongs to responses. */
  get bufferedAnswerBytes(): number {
    return this.#queuedAnswerBytes + this.#writingAnswerBytes;
  }

  /**
   * Queues a frame and returns its number, counted from 1. Throws DLE_OVERLOADED,
   * DLE_FRAME_TOO_LARGE or DLE_INVALID_ARGUMENT; nothing is queued then.
   */
  put(kind: FrameKind, id: number, control?: Control, raw?: RawParts): number {
    const rawParts = raw === undefined ? NO_PARTS : isBytes(raw) ? [raw] : raw;
    const encoded = control === undefined ? NO_CONTROL : encodeControl(control);
    const controlLength = encoded.end - encoded.start;
    let rawLength = 0;
    for (const part of rawParts) rawLength += part.length;
    const frameBytes = FRAME_HEADER_BYTES + controlLength + rawLength;
    this.#checkLimits(kind, controlLength + rawLength, frameBytes);

    let bodyChecksum = crc32Between(encoded.bytes, encoded.start, encoded.end);
    for (const part of rawParts) bodyChecksum = crc32(part, bodyChecksum);
    const header = { kind, id, controlLength, rawLength, bodyChecksum };
    this.#putHead(header, encoded);
    for (const part of rawParts) this.#putRaw(part);
    this.#queuedBytes += frameBytes;
    this.#memory.add(frameBytes);
    if (kind === FrameKind.response) this.#queuedAnswerBytes += frameBytes;
    this.#frames++;
    if (this.#queuedBytes >= EARLY_BYTES) this.#flush();
    else if (!this.#writing) this.#turnEnd.schedule();
    return this.#frames;
  }

  /** Writes the queued frames immediately, instead of at the end of the turn. */
  flush(): void {
    if (this.#turnEnd.isScheduled) this.#flush();
  }

  readonly #endTurn = (): void => {
    this.#hasWrittenEarly = false;
    if (this.#queuedBytes > 0) this.#flush();
  };

  /** Writes the queued frames, then ends the sending side of the socket. No frame may follow. */
  end(): void {
    this.#ending = true;
    this.handedOver = this.#frames;
    this.#flush();
  }

  /** Drops all frames that were not given to the operating system. */
  discard(): void {
    this.#parts = [];
    this.#full = [];
    this.#buffer = undefined;
    this.#memory.add(-this.#queuedBytes);
    this.#queuedBytes = 0;
    this.#queuedAnswerBytes = 0;
    this.#ending = true;
  }

  #checkLimits(kind: FrameKind, bodyBytes: number, frameBytes: number): void {
    const { maxBodyBytes, maxQueuedBytes } = this.#options;
    checkBodyBytes(bodyBytes, maxBodyBytes);
    if (isAlwaysAccepted(kind, frameBytes)) return;
    const { bufferedBytes } = this;
    if (!this.#memory.hasRoom(frameBytes, bufferedBytes === 0)) throw this.#memory.shortage();
    if (bufferedBytes > 0 && bufferedBytes + frameBytes > maxQueuedBytes) {
      throw new DleError(
        'DLE_OVERLOADED',
        `${bufferedBytes} bytes are waiting to be sent; the limit is ${maxQueuedBytes}`,
        { retryable: true },
      );
    }
  }

  #putHead(header: Parameters<typeof writeFrameHeader>[2], encoded: EncodedControl): void {
    const length = FRAME_HEADER_BYTES + header.controlLength;
    const target = this.#bufferFor(length);
    writeFrameHeader(target, this.#used, header);
    copyBytes(encoded, target.bytes, this.#used + FRAME_HEADER_BYTES);
    this.#used += length;
  }

  #putRaw(part: Uint8Array): void {
    if (part.length === 0) return;
    if (part.length < COPY_BELOW_BYTES) {
      this.#bufferFor(part.length).bytes.set(part, this.#used);
      this.#used += part.length;
    } else {
      this.#takeWritten();
      holdLarge(part);
      this.#parts.push(part);
    }
  }

  /** Returns a buffer with `length` free bytes at `#used`: the current one or a new one. */
  #bufferFor(length: number): ViewedBytes {
    if (this.#buffer !== undefined && this.#buffer.bytes.length - this.#used >= length) {
      return this.#buffer;
    }
    const isWhole = this.#parts.length === 0;
    if (isWhole && this.#buffer === undefined && !this.#writing && length <= OWN_BYTES) {
      this.#buffer = this.#own;
    } else if (isWhole && this.#buffer === this.#own && this.#used + length <= POOLED_BYTES) {
      this.#buffer = takeBuffer();
      this.#buffer.bytes.set(this.#own.bytes);
    } else {
      this.#closeBuffer();
      this.#buffer = length <= POOLED_BYTES ? takeBuffer() : viewed(Buffer.allocUnsafeSlow(length));
    }
    return this.#buffer;
  }

  /** Appends the new data of the current buffer to `#parts`. */
  #takeWritten(): void {
    if (this.#buffer === undefined || this.#taken === this.#used) return;
    this.#parts.push(viewOf(this.#buffer.bytes, this.#taken, this.#used));
    this.#taken = this.#used;
  }

  #closeBuffer(): void {
    if (this.#buffer === undefined) return;
    this.#takeWritten();
    if (this.#buffer.bytes.length === POOLED_BYTES) this.#full.push(this.#buffer);
    this.#buffer = undefined;
    this.#taken = 0;
    this.#used = 0;
  }

  /**
   * Writes frames that are all in one buffer without the stream. Returns whether the operating
   * system has accepted all of them.
   */
  #writeNow(): boolean {
    const buffer = this.#buffer;
    if (buffer === undefined || this.#parts.length > 0 || this.#ending) return false;
    if (this.#hasWrittenEarly) return false;
    const bytes = this.#socket.writeNow?.(buffer.bytes, this.#used) ?? 0;
    if (bytes === 0) return false;
    this.#hasWrittenEarly = this.#turnEnd.isScheduled;
    this.handedOver = this.#frames;
    this.takenBytes += bytes;
    this.#queuedBytes -= bytes;
    this.#memory.add(-bytes);
    this.#taken = bytes;
    if (bytes < this.#used) return false;
    this.#queuedAnswerBytes = 0;
    this.#buffer = undefined;
    this.#taken = 0;
    this.#used = 0;
    if (buffer.bytes.length === POOLED_BYTES) releaseBuffer(buffer);
    this.#progress();
    return true;
  }

  #flush(): void {
    if (this.#writing || this.#writeNow()) return;
    this.#closeBuffer();
    if (this.#parts.length === 0) {
      if (this.#ending && !this.#socket.destroyed) this.#socket.end();
      return;
    }
    const parts = this.#parts;
    const buffers = this.#full;
    this.#parts = [];
    this.#full = [];
    this.handedOver = this.#frames;
    this.#writingBytes = this.#queuedBytes;
    this.#writingAnswerBytes = this.#queuedAnswerBytes;
    this.#queuedBytes = 0;
    this.#queuedAnswerBytes = 0;
    this.#writing = true;
    writeParts(this.#socket, parts, {
      progress: (bytes) => {
        this.takenBytes += bytes;
        this.#writingBytes -= bytes;
        this.#memory.add(-bytes);
        this.#writingAnswerBytes = Math.min(this.#writingAnswerBytes, this.#writingBytes);
        this.#progress();
      },
      done: () => {
        this.#writing = false;
        for (const buffer of buffers) releaseBuffer(buffer);
        for (const part of parts) releaseLarge(part);
        this.#flush();
      },
    });
  }
}

/** Throws DLE_FRAME_TOO_LARGE. */
export function checkBodyBytes(bytes: number, maxBytes: number): void {
  if (bytes <= maxBytes) return;
  const message = `a body of ${bytes} bytes is over the limit of ${maxBytes} on this connection`;
  throw new DleError('DLE_FRAME_TOO_LARGE', message);
}

/**
 * Whether a frame ignores the limits of the queue. These are greetings, pings and pongs, and short
 * responses, which report that a longer response did not fit. The number of short responses is
 * bounded, because `Rpc` reads no more requests while responses are queued.
 */
function isAlwaysAccepted(kind: FrameKind, frameBytes: number): boolean {
  if (kind === FrameKind.response) return frameBytes <= SHORT_RESPONSE_BYTES;
  return kind !== FrameKind.request && kind !== FrameKind.message;
}

function copyBytes(encoded: EncodedControl, target: Uint8Array, offset: number): void {
  const { bytes, start, end } = encoded;
  // For a few bytes, which most control parts have, a loop is faster than the native copy.
  if (end - start > 128) target.set(bytes.subarray(start, end), offset);
  else for (let index = start; index < end; index++) target[offset + index - start] = bytes[index]!;
}

/**
 * The limit for one write, in bytes. A slow but working connection transfers this much within a
 * keep-alive interval, so progress is visible.
 */
const MAX_WRITE_BYTES = 1024 * 1024;

interface WriteEvents {
  /** The operating system has accepted this many more bytes. */
  progress(bytes: number): void;
  /**
   * The operating system has accepted all bytes. Never called if the socket fails: the operating
   * system may still read the parts then.
   */
  done(): void;
}

/** Writes `parts` in order, with one system call per MAX_WRITE_BYTES if possible. */
function writeParts(socket: Socket, parts: readonly Uint8Array[], events: WriteEvents): void {
  let index = 0;
  let offset = 0;

  function writeSome(): void {
    let bytes = 0;
    // Most writes have a single part, which does not need `cork`.
    const isWhole = parts.length === 1;
    if (!isWhole) socket.cork();
    while (true) {
      const part = parts[index]!;
      const end = Math.min(part.length, offset + MAX_WRITE_BYTES - bytes);
      const piece = offset === 0 && end === part.length ? part : viewOf(part, offset, end);
      bytes += piece.length;
      offset += piece.length;
      if (offset === part.length) {
        index++;
        offset = 0;
      }
      if (index === parts.length || bytes === MAX_WRITE_BYTES) {
        socket.write(piece, (error) => {
          if (error === null || error === undefined) written(bytes);
        });
        break;
      }
      socket.write(piece);
    }
    if (!isWhole) socket.uncork();
  }

  function written(bytes: number): void {
    events.progress(bytes);
    if (index === parts.length) events.done();
    else writeSome();
  }

  writeSome();
}
