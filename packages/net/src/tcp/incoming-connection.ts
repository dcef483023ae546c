import { type Clock, DleError, type Logger } from '@dle/common';
import type { FaultLog } from '@dle/common/internal';
import type { Served, Verdict } from '../admission/listener.js';
import { Connection } from '../rpc/connection.js';
import type { FairTurns } from '../rpc/fair-turns.js';
import { Rpc } from '../rpc/rpc.js';
import type { Socket } from '../sockets/sockets.js';
import { tlsOf } from '../tls/tls.js';
import { FrameKind } from '../wire/frame.js';
import type { FrameParser } from '../wire/frame-parser.js';
import { commonProtocol, readHello } from '../wire/greeting.js';
import type { SharedMemory } from '../wire/shared-memory.js';
import type { Control } from '../wire/types.js';
import type { Acceptor } from './acceptor.js';

export interface IncomingConnectionComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly faults: FaultLog;
  readonly acceptor: Required<Acceptor>;
  readonly socket: Socket;
  readonly memory: SharedMemory;
  readonly turns: FairTurns;
}

export interface IncomingConnectionOptions {
  readonly helloTimeoutMs: number;
  readonly keepaliveMs: number;
  readonly maxQueuedBytes: number;
  readonly maxHandlingBytes: number;
}

/** An accepted socket. The other side must send a hello in time. Then requests are accepted. */
export class IncomingConnection implements Served {
  /** Undefined until the hello is accepted. */
  rpc: Rpc | undefined;
  readonly #acceptor: Required<Acceptor>;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #options: IncomingConnectionOptions;
  readonly #socket: Socket;
  readonly #connection: Connection;
  /** The number of requests at the last check of the token. */
  #requestCount = 0;

  constructor(components: IncomingConnectionComponents, options: IncomingConnectionOptions) {
    const { clock, logger, faults, socket, memory, turns } = components;
    this.#acceptor = components.acceptor;
    this.#clock = clock;
    this.#logger = logger;
    this.#options = options;
    this.#socket = socket;
    this.#connection = new Connection(
      {
        clock,
        logger,
        faults,
        socket,
        memory,
        turns,
        user: {
          frame: (frames) => this.#greet(frames),
          closed: (reason) => this.#left(reason),
        },
      },
      options,
    );
  }

  /** Closes the connection, and tells the other side why, and which requests it may send again. */
  close(reason: DleError): void {
    this.#connection.close(reason, reason, this.rpc?.requestCount);
  }

  isAuthenticated(): Verdict | Promise<Verdict> {
    if (this.#connection.closedReason !== undefined) return true;
    return this.rpc !== undefined && this.#checkToken(this.rpc);
  }

  /**
   * A client without a valid token stays connected while it sends requests, and each is refused
   * with the reason. After a disconnect, it could not tell whether its last writes took effect.
   */
  async #checkToken(rpc: Rpc): Promise<Verdict> {
    const verdict = await this.#acceptor.isAuthenticated(rpc.hello);
    if (this.#connection.closedReason !== undefined) return true;
    const isActive = rpc.requestCount > this.#requestCount;
    this.#requestCount = rpc.requestCount;
    return verdict === false && isActive ? undefined : verdict;
  }

  timedOut(): void {
    const within = `within ${this.#options.helloTimeoutMs} ms`;
    this.#connection.refuse(
      this.rpc === undefined
        ? new DleError('DLE_TIMEOUT', `no hello ${within}`)
        : new DleError('DLE_UNAUTHENTICATED', `no valid token ${within}`),
    );
  }

  /** Resolves when the socket is closed and its `close` listeners were called. */
  gone(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#socket.closed) resolve();
      else this.#socket.once('close', () => resolve());
    });
  }

  #greet(frames: FrameParser): void {
    if (frames.kind !== FrameKind.hello) {
      throw new DleError('DLE_BAD_FRAME', 'unexpected frame: expected a hello');
    }
    const connection = this.#connection;
    const hello = readHello(frames.control());
    commonProtocol(hello.protocol);
    const welcome = this.#acceptor.hello(hello, connection.remote, tlsOf(this.#socket));
    if (hello.role === 'member') connection.prefer();
    connection.send(FrameKind.welcome, 0, welcome as unknown as Control);
    connection.outbox.flush();
    const { maxQueuedBytes, maxHandlingBytes } = this.#options;
    this.rpc = new Rpc(
      {
        clock: this.#clock,
        logger: this.#logger,
        connection,
        handlerOf: (rpc) => this.#acceptor.accepted(rpc),
      },
      { hello, welcome, maxQueuedBytes, maxHandlingBytes },
    );
  }

  #left(reason: DleError): void {
    this.#logger.debug({ remote: this.#connection.remote }, `no hello: ${reason.message}`);
  }
}
