import { memoryScale } from '@dle/common/internal';
import { errorMessage } from '../../protocol/replies.js';
import type { PortClient } from '../client.js';
import { ALWAYS_ALLOWED_BYTES, type ConnectionMemory } from '../host.js';
import type { CommandReader } from './command-reader.js';
import type { Output } from './output.js';
import type { Pipeline } from './pipeline.js';
import type { PortSocket } from './port-socket.js';

/** The socket is paused when this many received bytes wait behind commands that are running. */
const MAX_WAITING_BYTES = 1024 * 1024;
/** The socket is paused when this many received bytes wait for a later turn of the event loop. */
const MAX_POSTPONED_BYTES = ALWAYS_ALLOWED_BYTES / 4;
/**
 * A blocked command fails when this many received bytes wait behind it. Pausing the socket instead
 * would hide that the client has closed it.
 */
const MAX_BLOCKED_BYTES = 16 * 1024 * 1024;
const TOO_MUCH_BEHIND = errorMessage(
  'ERR DLE_LIMIT the wait has ended, because too many commands are queued behind it: ' +
    'use a separate connection for blocking commands',
);
/** No further commands run while this many bytes of replies are unsent. */
export const MAX_UNSENT_BYTES: number = 1024 * 1024;
/**
 * Some clients read only after they have sent a whole pipeline, so either its commands or its
 * replies have to wait here. Unsent replies may take this share of the size of the waiting
 * commands: the replies of writes are much smaller.
 */
const UNSENT_SHARE = 1 / 4;
/** A step larger than this may use the second half of the memory limit, as a first reply may. */
const LARGE_STEP_BYTES = memoryScale.ofBuffers(128 * 1024 * 1024);

/** See `Connection`. */
export type ConnectionState = 'idle' | 'busy' | 'postponed' | 'finished';

interface FlowControlParts {
  readonly socket: PortSocket;
  readonly client: PortClient;
  readonly memory: ConnectionMemory;
  readonly reader: CommandReader;
  readonly pipeline: Pipeline;
  readonly output: Output;
}

/**
 * Counts the memory of a connection, and applies backpressure: it pauses the socket while too many
 * commands wait, and reports when too many replies are unsent. Each check reports the memory to the
 * host.
 */
export class FlowControl {
  /** Whether the memory includes unsent bytes. */
  hasUnsent = false;
  readonly #socket: PortSocket;
  readonly #client: PortClient;
  readonly #memory: ConnectionMemory;
  readonly #reader: CommandReader;
  readonly #pipeline: Pipeline;
  readonly #output: Output;
  readonly #stateOf: () => ConnectionState;
  /** A paused socket reads once more, and keeps that until it is resumed. */
  #pausedBytes = 0;

  constructor(parts: FlowControlParts, stateOf: () => ConnectionState) {
    this.#socket = parts.socket;
    this.#client = parts.client;
    this.#memory = parts.memory;
    this.#reader = parts.reader;
    this.#pipeline = parts.pipeline;
    this.#output = parts.output;
    this.#stateOf = stateOf;
  }

  /** Backpressure: whether the client reads its replies too slowly. */
  isFull(): boolean {
    const unsent = this.#output.unsentBytes();
    if (unsent <= ALWAYS_ALLOWED_BYTES) return false;
    const most = Math.max(MAX_UNSENT_BYTES, this.#reader.parser.waitingBytes * UNSENT_SHARE);
    return unsent > most || this.#client.caller === undefined || !this.hasRoom(0, false);
  }

  /** Pauses or resumes the socket, so that it is read only while there is memory for its data. */
  regulate(): void {
    const parser = this.#reader.parser;
    const hasRoom = this.hasRoom(0, false);
    const state = this.#stateOf();
    if (state === 'finished') return;
    let reads = true;
    const { waiter } = this.#client;
    if (waiter?.isBlocked) {
      // A shortage of memory alone does not end a blocking wait.
      reads = parser.waitingBytes <= (hasRoom ? MAX_BLOCKED_BYTES : ALWAYS_ALLOWED_BYTES);
      if (!reads) waiter.interrupt(TOO_MUCH_BEHIND);
    } else if (state === 'postponed') reads = parser.waitingBytes <= MAX_POSTPONED_BYTES;
    else if (state === 'busy') reads = hasRoom && parser.waitingBytes <= MAX_WAITING_BYTES;
    else if (this.isFull()) reads = hasRoom && this.#client.caller !== undefined;
    // The bytes are the beginning of a large command. Drop it: waiting for memory could take
    // forever.
    else if (!hasRoom && parser.bytes > ALWAYS_ALLOWED_BYTES && parser.drop()) this.#count();
    if (reads !== this.#socket.isPaused()) return;
    this.#pausedBytes = reads ? 0 : ALWAYS_ALLOWED_BYTES;
    if (reads) this.#socket.resume();
    else this.#socket.pause();
    this.#count();
  }

  /**
   * Whether there is memory for `bytes` more. `isFirst`: they are for the first waiting reply,
   * which may use more memory.
   */
  hasRoom(bytes: number, isFirst: boolean): boolean {
    const used = this.#count();
    if (used + bytes <= ALWAYS_ALLOWED_BYTES) return true;
    return this.#memory.hasRoom(
      bytes,
      isFirst || (used > LARGE_STEP_BYTES && this.#isReceivingStep()),
    );
  }

  /** Tells the host how much memory the connection uses. Returns that without `#pausedBytes`. */
  #count(): number {
    const memory = this.#memory;
    const pipeline = this.#pipeline;
    const unsent = this.#output.bytes;
    const from = Math.min(pipeline.from, this.#reader.keptFrom());
    const bytes =
      this.#reader.parser.bytesFrom(from) + pipeline.bytes + this.#client.bytes + unsent;
    this.hasUnsent = unsent > 0;
    const more = bytes + this.#pausedBytes - memory.bytes;
    if (more !== 0) memory.add(more);
    return bytes;
  }

  /** Whether the memory is that of one command or transaction, and not of a pipeline. */
  #isReceivingStep(): boolean {
    return (
      this.#socket.writableLength <= MAX_UNSENT_BYTES || this.#client.transaction !== undefined
    );
  }
}
