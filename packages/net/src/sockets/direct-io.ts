import { writeSync } from 'node:fs';
import { Socket } from 'node:net';
import { Readable } from 'node:stream';
import { knowsNodeInternals } from '@dle/common/internal';
import type { Borrower, DirectIo } from './shortcuts.js';

/*
 * The streams of Node cost a third of a small request: 64 KiB of new memory for each read, and an
 * object and a callback for each write. The functions here bypass the stream while a socket flows,
 * and leave everything else to the stream: backpressure, errors and the end.
 *
 * They use parts of a socket that Node does not document. Where one is missing, the socket is left
 * as it is. Bun and Deno have their own sockets. An application that observes a socket, with its
 * own `write` or `data` listener, still sees all bytes. `DLE_DIRECT_IO=0` switches the shortcuts
 * off.
 */

const isOn = (): boolean => knowsNodeInternals() && process.env.DLE_DIRECT_IO !== '0';

/** The errors of a lost connection. The operating system may report them only once. */
const LOST: ReadonlySet<string | undefined> = new Set(['ECONNRESET', 'EPIPE', 'ETIMEDOUT']);

interface Handle {
  /** Negative on Windows, and when the handle is closed. */
  readonly fd?: number;
  useUserBuffer?(buffer: Uint8Array): void;
}

type Inner = Socket & DirectIo & { _handle?: Handle | null } & Record<symbol, unknown>;

/** All sockets of the thread read into this buffer. Each read is handled before the next one. */
let shared: Buffer | undefined;
const SHARED_BYTES = 64 * 1024;

/**
 * The fields in which Node keeps the option `onread` of `net.connect`. A server has no such option
 * for the sockets that it accepts.
 */
let fields: { readonly buffer: symbol | undefined; readonly callback: symbol | undefined };

/** Adds `lend` to a socket, with or without TLS. */
export function withDirectReads(socket: Socket): Socket {
  if (isOn()) (socket as Inner).lend = lend;
  return socket;
}

/** Adds `lend` and `writeNow` to a socket without TLS. */
export function withDirectIo(socket: Socket): Socket {
  if (isOn()) (socket as Inner).writeNow = writeNow;
  return withDirectReads(socket);
}

function writeNow(this: Inner, bytes: Uint8Array, length: number): number {
  if (this.writableLength > 0 || !this.writable || this.connecting) return 0;
  if (this.write !== Socket.prototype.write) return 0;
  // The descriptor is read each time, because after a close its number may belong to another file.
  const descriptor = this._handle?.fd ?? -1;
  if (descriptor < 0) return 0;
  try {
    return writeSync(descriptor, bytes, 0, length);
  } catch (error) {
    // Other errors leave the write to the stream. For example, an application's tests may mock
    // `fs`.
    if (LOST.has((error as NodeJS.ErrnoException).code)) this.destroy(error as Error);
    return 0;
  }
}

function lend(this: Inner, borrow: Borrower, maxBytes: number = SHARED_BYTES): void {
  if (this.listenerCount('data') > 1) return;
  const named = (name: string): symbol | undefined =>
    Object.getOwnPropertySymbols(this).find(({ description }) => description === name);
  fields ??= { buffer: named('kBuffer'), callback: named('kBufferCb') };
  const handle = this._handle;
  if (!fields.buffer || !fields.callback || handle?.useUserBuffer === undefined) return;
  shared ??= Buffer.allocUnsafeSlow(SHARED_BYTES);
  this[fields.buffer] = shared;
  // The result says whether Node goes on reading.
  this[fields.callback] = (length: number, bytes: Buffer): boolean => {
    if (!this.readableFlowing || this.readableLength > 0) return this.push(copyOf(bytes, length));
    borrow(bytes, length);
    return true;
  };
  // The plain stream methods are restored: with `onread`, Node's own `pause` stops reading at once,
  // and a paused socket would not notice that it has closed.
  this.pause = Readable.prototype.pause as Inner['pause'];
  this.resume = Readable.prototype.resume as Inner['resume'];
  // Node's own `read` is replaced too, because it resumes reading however many chunks are buffered.
  this.read = Readable.prototype.read;
  handle.useUserBuffer(maxBytes < SHARED_BYTES ? shared.subarray(0, maxBytes) : shared);
}

/** Copies outside the pool, because a few buffered bytes would keep the whole pool in memory. */
function copyOf(bytes: Buffer, length: number): Buffer {
  const copy = Buffer.allocUnsafeSlow(length);
  bytes.copy(copy, 0, 0, length);
  return copy;
}
