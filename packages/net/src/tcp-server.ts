import { type Clock, checkOptions, DleError, type Logger, type OptionNames } from '@dle/common';
import { FaultLog } from '@dle/common/internal';
import type { Acceptor } from './acceptor.js';
import { FairTurns } from './fair-turns.js';
import { IncomingConnection } from './incoming-connection.js';
import {
  DEFAULT_KEEPALIVE_MS,
  DEFAULT_MAX_HANDLING_BYTES,
  DEFAULT_MAX_QUEUED_BYTES,
  DEFAULT_MAX_SHARED_BYTES,
} from './limits.js';
import { listenError } from './listen-error.js';
import { defaultMaxConnections } from './max-connections.js';
import { SharedMemory } from './shared-memory.js';
import { type Listening, nodeSockets, type Socket, type Sockets } from './sockets.js';
import type { Welcome } from './types.js';

export interface TcpServerComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly acceptor: Acceptor;
  /** Default: the network of this machine. */
  readonly sockets?: Sockets | undefined;
  /** The time budget for clients, if other ports share it. Default: one for this server alone. */
  readonly turns?: FairTurns | undefined;
}

export interface TcpServerOptions {
  readonly host: string;
  /** 0 selects a free port. */
  readonly port: number;
  /**
   * Limit for connections. Further clients are refused with DLE_OVERLOADED; members are still
   * accepted. Default: three quarters of the file descriptors of the process, at most 50,000.
   */
  readonly maxConnections?: number;
  /** Timeout for the hello of a new connection, in milliseconds. Default 5,000. */
  readonly helloTimeoutMs?: number;
  /**
   * The keepalive interval, in milliseconds. Each side sends something at least this often. A
   * connection is closed after two to three intervals of silence. Default 5,000.
   */
  readonly keepaliveMs?: number;
  /** Limit for the bytes that one connection has queued for sending. Default 32 MiB. */
  readonly maxQueuedBytes?: number;
  /**
   * Limit for the bytes of unanswered requests on one connection. Above it, no more requests are
   * read from it. Default 16 MiB.
   */
  readonly maxHandlingBytes?: number;
  /**
   * Limit for the memory of all connections except members, in bytes: incomplete and unanswered
   * requests, and queued answers. Above it, large requests and answers fail with DLE_OVERLOADED,
   * and connections without progress are closed. Default 256 MiB.
   */
  readonly maxSharedBytes?: number;
  /** How long `close` waits for requests in progress, in milliseconds. Default 5,000. */
  readonly closeTimeoutMs?: number;
}

const OPTIONS: OptionNames<TcpServerOptions> = {
  host: true,
  port: true,
  maxConnections: true,
  helloTimeoutMs: true,
  keepaliveMs: true,
  maxQueuedBytes: true,
  maxHandlingBytes: true,
  maxSharedBytes: true,
  closeTimeoutMs: true,
};

export interface TcpServerStats {
  /** Open connections, including those without a hello. */
  readonly connections: number;
  /** Connections that were accepted since the start. */
  readonly welcomed: number;
  /** Connections that were refused, or closed before the hello was accepted, since the start. */
  readonly refused: number;
  /** The memory for requests and responses of all connections except members, in bytes. */
  readonly usedBytes: number;
}

/**
 * Connections above `maxConnections` whose hello is still read, as a share of `maxConnections`.
 * Members are then accepted, and clients receive the reason for the refusal. If there are more, the
 * oldest are closed.
 */
const EXTRA_SHARE = 1 / 8;
const MIN_EXTRA = 64;
const MAX_EXTRA = 1_024;

/** Timeout for the hello of these connections, in milliseconds. */
const EXTRA_HELLO_TIMEOUT_MS = 1_000;

/** Listens on a port, and creates an Rpc for each accepted connection. */
export class TcpServer {
  readonly #components: TcpServerComponents & {
    readonly sockets: Sockets;
    readonly faults: FaultLog;
  };
  /** Shared by all connections. */
  readonly #shared: { readonly memory: SharedMemory; readonly turns: FairTurns };
  readonly #options: Required<TcpServerOptions>;
  readonly #connections = new Set<IncomingConnection>();
  /** The connections above `maxConnections`, the oldest first. */
  readonly #extra = new Set<IncomingConnection>();
  readonly #maxExtra: number;
  #listening: Promise<Listening> | undefined;
  #welcomed = 0;
  #refused = 0;
  #closing: Promise<void> | undefined;

  /** Throws DLE_INVALID_ARGUMENT for an unknown option. */
  constructor(components: TcpServerComponents, options: TcpServerOptions) {
    checkOptions(options, OPTIONS, 'new TcpServer');
    const { clock, logger, acceptor, sockets = nodeSockets } = components;
    const faults = new FaultLog({ clock, logger });
    this.#components = {
      clock,
      logger,
      faults,
      sockets,
      acceptor: {
        hello: (hello, remote, tls) => this.#hello(acceptor, hello, remote, tls),
        accepted: (rpc) => acceptor.accepted(rpc),
      },
    };
    this.#options = {
      maxConnections: defaultMaxConnections(),
      helloTimeoutMs: 5_000,
      keepaliveMs: DEFAULT_KEEPALIVE_MS,
      maxQueuedBytes: DEFAULT_MAX_QUEUED_BYTES,
      maxHandlingBytes: DEFAULT_MAX_HANDLING_BYTES,
      maxSharedBytes: DEFAULT_MAX_SHARED_BYTES,
      closeTimeoutMs: 5_000,
      ...options,
    };
    const { maxSharedBytes: maxBytes, maxConnections } = this.#options;
    const extra = Math.floor(maxConnections * EXTRA_SHARE);
    this.#maxExtra = Math.min(MAX_EXTRA, Math.max(MIN_EXTRA, extra));
    this.#shared = {
      memory: new SharedMemory({ clock, faults }, { maxBytes }),
      turns: components.turns ?? new FairTurns({ clock }),
    };
  }

  /**
   * Starts to listen, and returns the address. Rejects with DLE_ADDRESS_IN_USE if another process
   * uses the port, and with DLE_INVALID_ARGUMENT if `host` is not an address of this machine or the
   * user may not use the port.
   */
  async listen(): Promise<{ host: string; port: number }> {
    const { host, port } = this.#options;
    const { sockets, faults } = this.#components;
    this.#listening = sockets.listen(
      { host, port },
      {
        arrived: (socket) => this.#admit(socket),
        // Existing connections are not affected.
        failed: (error) => {
          const message = `a connection could not be accepted: ${error.message}`;
          faults.report('accept', message, DleError.from(error));
        },
      },
    );
    try {
      return { host, port: (await this.#listening).port };
    } catch (thrown) {
      throw listenError(thrown as Error, host, port);
    }
  }

  stats(): TcpServerStats {
    const connections = this.#connections.size;
    const { usedBytes } = this.#shared.memory;
    return { connections, welcomed: this.#welcomed, refused: this.#refused, usedBytes };
  }

  /**
   * Stops listening, waits up to `closeTimeoutMs` for the answers to accepted requests, and closes
   * all connections. Resolves when the last one is closed. Requests that were not accepted fail on
   * the other side with effect `unknown`.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const stopped = this.#listening?.then(
      (listening) => listening.close(),
      () => {},
    );
    await this.#drained();
    const connections = [...this.#connections, ...this.#extra];
    for (const connection of connections) connection.close(serverClosing());
    await Promise.all([stopped, ...connections.map((connection) => connection.gone())]);
    this.#components.faults.clear();
  }

  async #drained(): Promise<void> {
    const drained: Promise<void>[] = [];
    for (const { rpc } of this.#connections) if (rpc) drained.push(rpc.drain());
    let cancel: () => void = () => {};
    const timeout = new Promise<void>((resolve) => {
      cancel = this.#components.clock.setTimer(resolve, this.#options.closeTimeoutMs);
    });
    await Promise.race([Promise.all(drained), timeout]);
    cancel();
  }

  #admit(socket: Socket): void {
    if (this.#connections.size < this.#options.maxConnections) {
      this.#receive(socket, this.#connections, this.#components.acceptor, this.#options);
    } else {
      this.#admitExtra(socket);
    }
  }

  /**
   * Reads the hello of a connection above the limit, because only the hello tells whether it is a
   * member.
   */
  #admitExtra(socket: Socket): void {
    const { acceptor } = this.#components;
    const options = { ...this.#options, helloTimeoutMs: EXTRA_HELLO_TIMEOUT_MS };
    const hello: Acceptor['hello'] = (said, remote, tls) => {
      if (said.role !== 'member') throw tooMany(this.#options.maxConnections);
      const welcome = acceptor.hello(said, remote, tls);
      this.#extra.delete(connection);
      this.#connections.add(connection);
      return welcome;
    };
    const connection = this.#receive(socket, this.#extra, { ...acceptor, hello }, options);
    if (this.#extra.size <= this.#maxExtra) return;
    const [oldest] = this.#extra;
    this.#extra.delete(oldest!);
    oldest!.drop(tooMany(this.#options.maxConnections));
  }

  #receive(
    socket: Socket,
    connections: Set<IncomingConnection>,
    acceptor: Acceptor,
    options: Required<TcpServerOptions>,
  ): IncomingConnection {
    const components = { ...this.#components, ...this.#shared, acceptor, socket };
    const connection = new IncomingConnection(components, options);
    connections.add(connection);
    socket.once('close', () => {
      this.#connections.delete(connection);
      this.#extra.delete(connection);
      if (connection.rpc === undefined) this.#refused++;
    });
    return connection;
  }

  #hello(acceptor: Acceptor, ...said: Parameters<Acceptor['hello']>): Welcome {
    if (this.#closing !== undefined) throw serverClosing();
    const welcome = acceptor.hello(...said);
    this.#welcomed++;
    return welcome;
  }
}

function serverClosing(): DleError {
  return new DleError('DLE_CLOSED', 'the server is closing', { retryable: true });
}

function tooMany(connections: number): DleError {
  const message = `this node already has ${connections} connections`;
  return new DleError('DLE_OVERLOADED', message, { retryable: true });
}
