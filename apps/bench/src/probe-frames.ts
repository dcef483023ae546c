import type { Socket } from 'node:net';

/*
 * The protocol of the limit probe, without a handshake, checksums and versions.
 *
 *   request  ├ length 4 ┼ kind 1 ┼ id 4 ┼ payload ┤      reply  ├ length 4 ┼ id 4 ┼ payload ┤
 *
 * The length does not include itself. Numbers are little-endian.
 */
export const PUT = 1;
export const GET = 2;
/** A request that makes the process send a reply on each of its other connections. */
export const BROADCAST = 3;
const LENGTH_BYTES = 4;
const NOTHING = Buffer.alloc(0);
/**
 * From this size on, copying a payload takes longer than passing it to the system as a separate
 * buffer.
 */
const LARGE_BYTES = 4_096;

/** Splits a stream into the bodies of its frames. They are views of the received chunks. */
export class FrameReader {
  readonly #onBody: (body: Buffer) => void;
  /** The start of an incomplete frame. Its chunks are joined once, when all are there. */
  #chunks: Buffer[] = [];
  #missingBytes = 0;

  constructor(onBody: (body: Buffer) => void) {
    this.#onBody = onBody;
  }

  push(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#missingBytes -= chunk.length;
    if (this.#missingBytes > 0) return;
    const bytes = this.#chunks.length === 1 ? chunk : Buffer.concat(this.#chunks);
    this.#missingBytes = 0;
    let start = 0;
    while (bytes.length - start >= LENGTH_BYTES) {
      const end = start + LENGTH_BYTES + bytes.readUInt32LE(start);
      this.#missingBytes = end - bytes.length;
      if (this.#missingBytes > 0) break;
      this.#onBody(bytes.subarray(start + LENGTH_BYTES, end));
      start = end;
    }
    this.#chunks = start === bytes.length ? [] : [bytes.subarray(start)];
  }
}

/** Sends all frames of one turn of the event loop in one write. */
export class FrameWriter {
  readonly #socket: Socket;
  #frames: Uint8Array[] = [];

  constructor(socket: Socket) {
    this.#socket = socket;
    socket.setNoDelay(true);
  }

  send(frame: Uint8Array): void {
    if (this.#frames.push(frame) === 1) process.nextTick(() => this.#flush());
  }

  /** A large payload is not copied. */
  request(kind: number, id: number, payload: Uint8Array): void {
    const isLarge = payload.length >= LARGE_BYTES;
    const frame = Buffer.allocUnsafe(LENGTH_BYTES + 5 + (isLarge ? 0 : payload.length));
    frame.writeUInt32LE(5 + payload.length, 0);
    frame[LENGTH_BYTES] = kind;
    frame.writeUInt32LE(id, LENGTH_BYTES + 1);
    if (!isLarge) frame.set(payload, LENGTH_BYTES + 5);
    this.send(frame);
    if (isLarge) this.send(payload);
  }

  #flush(): void {
    const buffers = forOneWrite(this.#frames);
    if (buffers.length > 1) this.#socket.cork();
    for (const buffer of buffers) this.#socket.write(buffer);
    if (buffers.length > 1) this.#socket.uncork();
    this.#frames = [];
  }
}

/** Joins small buffers, and leaves large ones as they are. */
export function forOneWrite(buffers: readonly Uint8Array[]): readonly Uint8Array[] {
  const isLarge = buffers.at(-1)!.length >= LARGE_BYTES;
  return isLarge || buffers.length === 1 ? buffers : [Buffer.concat(buffers)];
}

export function parseRequest(body: Buffer): { kind: number; id: number; payload: Buffer } {
  return { kind: body[0]!, id: body.readUInt32LE(1), payload: body.subarray(5) };
}

export function replyFrame(id: number, payload: Uint8Array = NOTHING): Uint8Array {
  const frame = Buffer.allocUnsafe(LENGTH_BYTES + 4 + payload.length);
  frame.writeUInt32LE(4 + payload.length, 0);
  frame.writeUInt32LE(id, LENGTH_BYTES);
  frame.set(payload, LENGTH_BYTES + 4);
  return frame;
}

export function parseReply(body: Buffer): { id: number; payload: Buffer } {
  return { id: body.readUInt32LE(0), payload: body.subarray(4) };
}
