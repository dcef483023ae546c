import { concatBytes, DleError, StoredBytes } from '@dle/common';
import { crc32Between, EMPTY_BYTES, pooledCopy, untransferable } from '@dle/common/internal';
import { BodyAssembler } from './body-assembler.js';
import { decodeControl } from './control.js';
import {
  FRAME_HEADER_BYTES,
  FRAME_MAGIC,
  FRAME_VERSION,
  FrameKind,
  headerChecksum,
  type ViewedBytes,
  viewed,
  viewOf,
} from './frame.js';
import { MAX_CONTROL_BYTES } from './limits.js';
import type { MemoryAccount } from './shared-memory.js';
import type { Control } from './types.js';

const NO_BYTES: ViewedBytes = viewed(EMPTY_BYTES);

/** A cached view of the last borrowed buffer. All sockets lend the same buffer. */
let lastBorrowed: ViewedBytes = NO_BYTES;

/**
 * A raw part is returned as a view if it fills at least a quarter of its chunk. Smaller parts are
 * copied. Otherwise a receiver that keeps 20 bytes would keep a chunk of 64 KiB in memory.
 */
const MAX_CHUNK_FACTOR = 4;

/**
 * V8 stores arrays up to this size in the object itself, so copying is faster than creating a view.
 */
const TINY_BYTES = 32;

/**
 * Finds the frames in a stream of chunks. Chunks may split frames anywhere.
 *
 * Usage: `push` a chunk, then call `next` until it returns `false`. After `true`, the fields and
 * methods of the parser describe the current frame. This avoids an object per frame.
 *
 * The parser uses a length, and allocates memory for it, only after it has verified the checksum of
 * the header and the limits. After an error it cannot find the start of the next frame, so the
 * connection must be closed.
 */
export class FrameParser {
  /** The longest body to accept. The limit rises after the hello. */
  maxBodyBytes: number;
  kind: FrameKind = FrameKind.ping;
  id = 0;
  controlLength = 0;
  rawLength = 0;
  /** Whether the body of the current frame was dropped because there was no memory for it. */
  isDropped = false;

  #bodyChecksum = 0;
  #chunk: ViewedBytes = NO_BYTES;
  #position = 0;
  /** Where the received bytes end in `#chunk`. */
  #end = 0;
  #isBorrowed = false;
  /** The first part of an incomplete header. */
  readonly #header: ViewedBytes = viewed(new Uint8Array(FRAME_HEADER_BYTES));
  #headerFilled = 0;
  #assembler: BodyAssembler | undefined;
  /** The memory that contains the body of the current frame. */
  #source: Uint8Array = EMPTY_BYTES;
  #bodyStart = 0;
  readonly #memory: MemoryAccount | undefined;

  /** `memory` accounts for incomplete bodies. */
  constructor(maxBodyBytes: number, memory?: MemoryAccount) {
    this.maxBodyBytes = maxBodyBytes;
    this.#memory = memory;
  }

  /** Whether no frame is partly received. */
  get between(): boolean {
    return this.#headerFilled === 0 && this.#assembler === undefined && this.#rest() === 0;
  }

  /** Adds a chunk, which must not change afterwards. */
  push(bytes: Uint8Array): void {
    const chunk = this.#rest() > 0 ? concatBytes([this.#unread(), bytes]) : bytes;
    this.#use(viewed(chunk), chunk.length, false);
  }

  /** Adds the first `length` of `bytes` as a chunk, which may change after `giveBack`. */
  borrow(bytes: Uint8Array, length: number): void {
    if (this.#rest() > 0) {
      this.push(viewOf(bytes, 0, length));
      return;
    }
    if (lastBorrowed.bytes !== bytes) lastBorrowed = viewed(bytes);
    this.#use(lastBorrowed, length, true);
  }

  /** Copies what is left of a borrowed chunk. Ends the current frame. */
  giveBack(): void {
    if (!this.#isBorrowed) return;
    const unread = new Uint8Array(this.#unread());
    this.#use(viewed(unread), unread.length, false);
  }

  /**
   * Goes to the next frame. Returns `false` if it is incomplete. Throws DLE_BAD_FRAME if the bytes
   * are not a frame, DLE_FORMAT if this side does not know the version or kind, and
   * DLE_FRAME_TOO_LARGE.
   */
  next(): boolean {
    if (this.#assembler === undefined) {
      if (!this.#readHeader()) return this.#releaseChunk();
      const bodyLength = this.controlLength + this.rawLength;
      if (this.#rest() >= bodyLength) {
        this.#source = this.#chunk.bytes;
        this.#bodyStart = this.#position;
        this.#position += bodyLength;
        this.isDropped = false;
        this.#checkBody(bodyLength);
        return true;
      }
      // Log entries arrive in messages.
      this.#assembler = new BodyAssembler(
        bodyLength,
        this.#memory,
        this.kind === FrameKind.message,
      );
    }
    this.#position += this.#assembler.take(this.#unread(), 0);
    if (!this.#assembler.isWhole) return this.#releaseChunk();
    const body = this.#assembler.finish();
    this.#assembler = undefined;
    this.#source = body ?? EMPTY_BYTES;
    this.#bodyStart = 0;
    this.isDropped = body === undefined;
    if (body !== undefined) this.#checkBody(body.length);
    return true;
  }

  /** Accepts no more chunks, and frees the memory of an incomplete frame. */
  end(): void {
    this.#assembler?.drop();
    this.#assembler = undefined;
    this.#releaseChunk();
  }

  /** The size of the current frame. */
  get frameBytes(): number {
    return FRAME_HEADER_BYTES + this.controlLength + this.rawLength;
  }

  /** Returns the control part of the current frame. Throws DLE_BAD_FRAME if it is not a map. */
  control(): Control {
    return decodeControl(this.#source, this.#bodyStart, this.#bodyStart + this.controlLength);
  }

  /**
   * Returns the raw part of the current frame. The receiver may keep it, and may transfer it to
   * another thread without damage to other frames.
   */
  raw(): StoredBytes {
    if (this.rawLength === 0) return EMPTY_BYTES;
    const start = this.#bodyStart + this.controlLength;
    if (this.rawLength <= TINY_BYTES) return copyOf(this.#source, start, this.rawLength);
    const { buffer, byteOffset } = this.#source;
    const part = new StoredBytes(buffer, byteOffset + start, this.rawLength);
    const isBorrowed = this.#isBorrowed && this.#source === this.#chunk.bytes;
    if (isBorrowed || this.rawLength * MAX_CHUNK_FACTOR < buffer.byteLength)
      return pooledCopy(part);
    return this.#isAlone() ? part : untransferable(part);
  }

  /** Whether the memory of the current frame contains no other frame. */
  #isAlone(): boolean {
    if (this.#source !== this.#chunk.bytes) return true;
    return this.#bodyStart <= FRAME_HEADER_BYTES && this.#rest() === 0;
  }

  #rest(): number {
    return this.#end - this.#position;
  }

  #unread(): Uint8Array {
    return viewOf(this.#chunk.bytes, this.#position, this.#end);
  }

  #use(chunk: ViewedBytes, end: number, isBorrowed: boolean): void {
    this.#chunk = chunk;
    this.#position = 0;
    this.#end = end;
    this.#isBorrowed = isBorrowed;
  }

  /** Releases the last chunk, so that an idle connection keeps no memory. */
  #releaseChunk(): false {
    this.#use(NO_BYTES, 0, false);
    this.#source = EMPTY_BYTES;
    return false;
  }

  #readHeader(): boolean {
    const rest = this.#rest();
    if (rest === 0) return false;
    if (this.#headerFilled === 0 && rest >= FRAME_HEADER_BYTES) {
      this.#parseHeader(this.#chunk, this.#position);
      this.#position += FRAME_HEADER_BYTES;
      return true;
    }
    const taken = Math.min(FRAME_HEADER_BYTES - this.#headerFilled, rest);
    const end = this.#position + taken;
    this.#header.bytes.set(this.#chunk.bytes.subarray(this.#position, end), this.#headerFilled);
    this.#headerFilled += taken;
    this.#position = end;
    if (this.#headerFilled < FRAME_HEADER_BYTES) return false;
    this.#headerFilled = 0;
    this.#parseHeader(this.#header, 0);
    return true;
  }

  #parseHeader({ bytes, view }: ViewedBytes, offset: number): void {
    const version = view.getUint8(offset + 4);
    if (view.getUint32(offset, true) !== FRAME_MAGIC) {
      const isHeader =
        version === FRAME_VERSION && view.getUint16(offset + 6, true) === FRAME_HEADER_BYTES;
      throw (isHeader ? damaged : bad)('it does not begin with DLEW');
    }
    if (version !== FRAME_VERSION) throw unknown(`version ${version}`);
    if (view.getUint32(offset + 28, true) !== headerChecksum(bytes, offset)) {
      throw damaged('the checksum of its header is wrong');
    }
    const kind = view.getUint8(offset + 5);
    if (kind < FrameKind.hello || kind > FrameKind.pong) throw unknown(`kind ${kind}`);
    if (view.getUint16(offset + 6, true) !== FRAME_HEADER_BYTES)
      throw bad('its header has the wrong length');
    if (view.getUint32(offset + 24, true) !== 0) throw bad('a reserved field is not zero');
    this.kind = kind as FrameKind;
    this.id = view.getUint32(offset + 8, true);
    this.controlLength = view.getUint32(offset + 12, true);
    this.rawLength = view.getUint32(offset + 16, true);
    this.#bodyChecksum = view.getUint32(offset + 20, true);
    this.#checkShape();
    this.#checkLimits();
  }

  #checkShape(): void {
    const exchange = this.kind === FrameKind.request || this.kind === FrameKind.response;
    if (exchange !== (this.id !== 0)) throw bad(`its id is ${this.id}`);
    const bare = this.kind === FrameKind.ping || this.kind === FrameKind.pong;
    if (bare && this.controlLength + this.rawLength > 0) throw bad('a ping or pong has a body');
    if (this.kind <= FrameKind.refusal && this.rawLength > 0)
      throw bad('a greeting has a raw part');
  }

  #checkLimits(): void {
    if (this.controlLength > MAX_CONTROL_BYTES) {
      throw tooLarge('control part', this.controlLength, MAX_CONTROL_BYTES);
    }
    const bodyLength = this.controlLength + this.rawLength;
    if (bodyLength > this.maxBodyBytes) throw tooLarge('body', bodyLength, this.maxBodyBytes);
  }

  #checkBody(length: number): void {
    const checksum = crc32Between(this.#source, this.#bodyStart, this.#bodyStart + length);
    if (checksum !== this.#bodyChecksum) throw damaged('the checksum of its body is wrong');
  }
}

function copyOf(bytes: Uint8Array, start: number, length: number): StoredBytes {
  const copy = new StoredBytes(length);
  for (let at = 0; at < length; at++) copy[at] = bytes[start + at]!;
  return copy;
}

function bad(what: string): DleError {
  return new DleError('DLE_BAD_FRAME', `not a frame: ${what}`);
}

/** The errors for frames that were damaged on their way. Their sender speaks the protocol. */
const DAMAGED = new WeakSet<DleError>();

function damaged(what: string): DleError {
  const error = bad(what);
  DAMAGED.add(error);
  return error;
}

/** Whether the parser threw `error` for a damaged frame, and not for data of another protocol. */
export function isDamagedFrame(error: DleError): boolean {
  return DAMAGED.has(error);
}

function unknown(what: string): DleError {
  return new DleError('DLE_FORMAT', `a frame of unknown ${what}`);
}

function tooLarge(part: string, length: number, limit: number): DleError {
  return new DleError(
    'DLE_FRAME_TOO_LARGE',
    `a frame with a ${part} of ${length} bytes is over the limit of ${limit}`,
  );
}
