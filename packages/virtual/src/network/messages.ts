/** Size of a frame header (packages/net/FORMAT.md), and the offset of the length of the rest. */
const HEADER_BYTES = 32;
const KIND_AT = 5;
const CONTROL_LENGTH_AT = 12;
const RAW_LENGTH_AT = 16;
/**
 * The kind of frame that has no answer. Raft uses it, and must tolerate duplicates and reordering.
 */
const MESSAGE = 6;

export interface MessageFate {
  /** Whether the next message arrives twice. */
  isDoubled(): boolean;
  /** Whether the next message arrives after the following frame. */
  isOvertaken(): boolean;
}

/**
 * Duplicates and reorders messages on a connection. TCP keeps the order, but Raft must not rely on
 * that. Other frames do not change.
 */
export class MessageShuffle {
  readonly #fate: MessageFate;
  /** Parts of the incomplete frame. */
  #parts: Uint8Array[] = [];
  #bytes = 0;
  /** Size of that frame with its header. Unknown until the header is complete. */
  #length = 0;
  #held: Uint8Array | undefined;

  constructor(fate: MessageFate) {
    this.#fate = fate;
  }

  /** Takes the sent `bytes`, and returns the bytes that arrive in their place. */
  pass(bytes: Uint8Array): Uint8Array {
    const passed: Uint8Array[] = [];
    for (let at = 0; at < bytes.length;) {
      const wanted = this.#length === 0 ? HEADER_BYTES : this.#length;
      const part = bytes.subarray(at, at + wanted - this.#bytes);
      this.#parts.push(part);
      this.#bytes += part.length;
      at += part.length;
      if (this.#bytes < wanted) break;
      if (this.#length === 0) this.#length = lengthOf(Buffer.concat(this.#parts));
      if (this.#bytes === this.#length) passed.push(...this.#endFrame());
    }
    return passed.length === 1 ? passed[0]! : Buffer.concat(passed);
  }

  #endFrame(): Uint8Array[] {
    const frame = this.#parts.length === 1 ? this.#parts[0]! : Buffer.concat(this.#parts);
    this.#parts = [];
    this.#bytes = 0;
    this.#length = 0;
    const isMessage = frame[KIND_AT] === MESSAGE;
    if (isMessage && this.#held === undefined && this.#fate.isOvertaken()) {
      this.#held = frame;
      return [];
    }
    const frames = isMessage && this.#fate.isDoubled() ? [frame, frame] : [frame];
    if (this.#held !== undefined) frames.push(this.#held);
    this.#held = undefined;
    return frames;
  }
}

function lengthOf(header: Uint8Array): number {
  const view = new DataView(header.buffer, header.byteOffset, header.byteLength);
  const control = view.getUint32(CONTROL_LENGTH_AT, true);
  return HEADER_BYTES + control + view.getUint32(RAW_LENGTH_AT, true);
}
