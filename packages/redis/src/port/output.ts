import { joinReplies } from '../protocol/replies.js';
import type { PortSocket } from './port-socket.js';

/** Up to this size, replies are copied into one array: the socket has a cost for each. */
const MAX_JOINED = 64 * 1024;
/** What a write that waits takes in memory in addition to its bytes. */
const WRITE_OVERHEAD = 256;

/** Writes to the socket of a client, and knows the memory of what is not sent yet. */
export class Output {
  readonly #socket: PortSocket;
  readonly #taken: () => void;
  #writes = 0;

  /** `taken` is called whenever the operating system has accepted bytes. */
  constructor(socket: PortSocket, taken: () => void) {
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
    return writableLength + this.#writes * WRITE_OVERHEAD;
  }

  write(bytes: Uint8Array): void {
    this.#writes++;
    this.#socket.write(bytes, this.#taken);
  }

  writeAll(replies: readonly Uint8Array[]): void {
    let size = 0;
    for (const reply of replies) size += reply.length;
    if (size <= MAX_JOINED) {
      if (size > 0) this.write(joinReplies(replies));
      return;
    }
    this.#socket.cork();
    for (const reply of replies) this.write(reply);
    this.#socket.uncork();
  }
}
