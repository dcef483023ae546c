import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import type { Clock } from '@dle/common';
import { startMicrotask } from '@dle/common/internal';
import type { Admission, Admitted, MemoryAccount, MemoryHolder, Served } from '@dle/net';
import { onPiece } from '@dle/net/internal';

/** The parser gets this many bytes at a time. They hold at most 60 requests. */
const PIECE_BYTES = 1_024;
/** A silent connection is closed after this time, in milliseconds. */
const IDLE_MS = 30_000;
const TOO_SLOW = 'HTTP/1.1 408 Request Timeout\r\nconnection: close\r\ncontent-length: 0\r\n\r\n';

export interface HttpConnectionComponents {
  readonly clock: Clock;
  readonly admission: Admission;
}

interface Exchange {
  readonly request: IncomingMessage;
  readonly answer: () => void;
}

/**
 * A stream between a socket and the HTTP server of Node, which would otherwise parse and answer all
 * pipelined requests at once. Here a request is answered only when the operating system has
 * accepted the previous answer, and within the limits on time and memory that all clients share.
 */
export class HttpConnection extends Duplex implements MemoryHolder, Served {
  readonly admitted: Admitted;
  readonly memory: MemoryAccount;
  readonly #components: HttpConnectionComponents;
  readonly #socket: Socket;
  /** What was received and not parsed yet. The socket is not read while there is some. */
  #input: Buffer | undefined;
  /** The requests that are parsed and not answered yet. */
  readonly #exchanges: Exchange[] = [];
  #isAnswering = false;
  #isPostponed = false;
  #hasRequest = false;
  #hasEnded = false;

  constructor(components: HttpConnectionComponents, admitted: Admitted) {
    super();
    const socket = admitted.socket as Socket;
    this.#components = components;
    this.#socket = socket;
    this.admitted = admitted;
    this.memory = components.admission.memory.open(this);
    // A client that has sent its last request still gets the answers.
    socket.allowHalfOpen = true;
    socket.setTimeout(IDLE_MS, () => this.destroy());
    // An open HTTP connection must not keep the process alive.
    socket.unref();
    socket.on('data', (chunk: Buffer) => {
      this.memory.hasMoved = true;
      this.memory.add(chunk.length);
      this.#input = this.#input === undefined ? chunk : Buffer.concat([this.#input, chunk]);
      this.#advance();
    });
    onPiece(admitted.socket, () => {
      this.memory.hasMoved = true;
    });
    socket.on('end', () => {
      this.#hasEnded = true;
      this.#advance();
    });
    socket.on('error', () => this.destroy());
    socket.on('close', () => this.destroy());
    this.on('resume', () => this._read());
  }

  get isWaiting(): boolean {
    return this.#socket.writableLength > 0 || this.#exchanges[0]?.request.complete === false;
  }

  fail(): void {
    this.destroy();
  }

  /**
   * A connection counts as authenticated after its first request. Health checks have no token, so
   * tokens are checked for each request instead.
   */
  isAuthenticated(): boolean {
    return this.#hasRequest;
  }

  timedOut(): void {
    this.#socket.write(TOO_SLOW);
    this.destroy();
  }

  /** Calls `answer` when it is the turn of this request. */
  enqueue(request: IncomingMessage, response: ServerResponse, answer: () => void): void {
    this.#hasRequest = true;
    this.#exchanges.push({ request, answer });
    response.once('close', () => {
      this.#exchanges.shift();
      this.#isAnswering = false;
      this.#advance();
    });
  }

  override _read(): void {
    startMicrotask(() => this.#advance());
  }

  override _writev(chunks: { chunk: Buffer }[], done: (error?: Error | null) => void): void {
    const bytes = chunks.reduce((sum, { chunk }) => sum + chunk.length, 0);
    const taken = (error?: Error | null): void => {
      this.memory.hasMoved = true;
      this.memory.add(-bytes);
      done(error);
    };
    this.memory.add(bytes);
    this.#socket.cork();
    for (const [at, { chunk }] of chunks.entries()) {
      this.#socket.write(chunk, at === chunks.length - 1 ? taken : undefined);
    }
    this.#socket.uncork();
  }

  override _final(done: () => void): void {
    this.#socket.end(() => this.destroy());
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.memory.close();
    this.#socket.destroy();
    done(error);
  }

  #advance(): void {
    const { clock, admission } = this.#components;
    while (!this.#isPostponed && this.writable) {
      const next = this.#isAnswering ? undefined : this.#exchanges[0];
      if (next === undefined && !(this.#input !== undefined && this.#wantsInput)) {
        const isStarved = this.#input === undefined && this.#wantsInput;
        if (this.#hasEnded && isStarved) this.end();
        break;
      }
      if (!admission.turns.hasTime(clock.now())) this.#postpone();
      else if (next === undefined) this.#parse(this.#input!);
      else {
        this.#isAnswering = true;
        next.answer();
      }
    }
    if (this.#input === undefined) this.#socket.resume();
    else this.#socket.pause();
  }

  /** Whether the parser needs bytes for the next request, or for the body of the present one. */
  get #wantsInput(): boolean {
    return !this.isPaused() && this.readableLength === 0 && !this.#exchanges[0]?.request.complete;
  }

  #parse(input: Buffer): void {
    const piece = input.subarray(0, PIECE_BYTES);
    this.#input = piece.length < input.length ? input.subarray(piece.length) : undefined;
    this.memory.add(-piece.length);
    this.push(piece);
  }

  #postpone(): void {
    this.#isPostponed = true;
    this.#components.admission.turns.postpone(() => {
      this.#isPostponed = false;
      this.#advance();
    });
  }
}
