import { type Clock, checkOptions, DleError, type Logger, type OptionNames } from '@dle/common';
import { type Complete, withDefaults } from '@dle/common/internal';
import { Admission, type AdmissionOptions } from '../admission/admission.js';
import type { Admitted } from '../admission/listener.js';
import type { Address } from '../sockets/address.js';
import { listenError } from '../sockets/listen-error.js';
import type { Listening, Sockets } from '../sockets/sockets.js';
import {
  DEFAULT_KEEPALIVE_MS,
  DEFAULT_MAX_HANDLING_BYTES,
  DEFAULT_MAX_QUEUED_BYTES,
} from '../wire/limits.js';
import type { Welcome } from '../wire/types.js';
import type { Acceptor } from './acceptor.js';
import { IncomingConnection } from './incoming-connection.js';

export interface TcpServerComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly acceptor: Acceptor;
  /** Default: the network of this machine. */
  readonly sockets?: Sockets | undefined;
  /**
   * The admission that this server shares with other ports. `sockets`, `maxConnections` and
   * `maxSharedBytes` then have no effect. Default: one for this server alone.
   */
  readonly admission?: Admission | undefined;
}

export interface TcpServerOptions extends AdmissionOptions {
  readonly host: string;
  /** 0 selects a free port. */
  readonly port: number;
  /** Timeout for the hello of a new connection, in milliseconds. Default 5,000. */
  readonly helloTimeoutMs?: number | undefined;
  /**
   * The keep-alive interval, in milliseconds. Each side sends something at least this often. A
   * connection is closed after two to three intervals of silence. Default 5,000.
   */
  readonly keepaliveMs?: number | undefined;
  /** Limit for the bytes that one connection has queued for sending. Default 32 MiB. */
  readonly maxQueuedBytes?: number | undefined;
  /**
   * Limit for the bytes of unanswered requests on one connection. Above it, no more requests are
   * read from it. Default 16 MiB.
   */
  readonly maxHandlingBytes?: number | undefined;
  /** How long `close` waits for requests in progress, in milliseconds. Default 5,000. */
  readonly closeTimeoutMs?: number | undefined;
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

/** Listens on a port, and creates an Rpc for each accepted connection. */
export class TcpServer {
  readonly #components: TcpServerComponents;
  readonly #admission: Admission;
  readonly #options: Complete<Omit<TcpServerOptions, keyof AdmissionOptions>>;
  readonly #connections = new Map<IncomingConnection, Admitted>();
  readonly #listening: Promise<Listening>[] = [];
  #welcomed = 0;
  #refused = 0;
  #closing: Promise<void> | undefined;

  /** Throws DLE_INVALID_ARGUMENT for an unknown option. */
  constructor(components: TcpServerComponents, options: TcpServerOptions) {
    checkOptions(options, OPTIONS, 'new TcpServer');
    this.#components = components;
    this.#admission = components.admission ?? new Admission(components, options);
    const defaults = {
      helloTimeoutMs: 5_000,
      keepaliveMs: DEFAULT_KEEPALIVE_MS,
      maxQueuedBytes: DEFAULT_MAX_QUEUED_BYTES,
      maxHandlingBytes: DEFAULT_MAX_HANDLING_BYTES,
      closeTimeoutMs: 5_000,
    };
    this.#options = withDefaults(defaults, options);
  }

  /**
   * Starts to listen, and returns the address. Rejects with DLE_ADDRESS_IN_USE if another process
   * uses the port, and with DLE_INVALID_ARGUMENT if `host` is not an address of this machine or the
   * user may not use the port.
   */
  async listen(): Promise<{ host: string; port: number }> {
    return this.listenOn(undefined, 'dle');
  }

  /** As `listen`, also on further `sockets`. `name` is for logs and metrics. @internal */
  async listenOn(sockets: Sockets | undefined, name: string): Promise<Address> {
    const { host, port, helloTimeoutMs: authenticateMs } = this.#options;
    const listening = this.#admission.listen(
      { host, port },
      { name, others: 'members', authenticateMs, serve: (admitted) => this.#serve(admitted) },
      sockets,
    );
    this.#listening.push(listening);
    try {
      return { host, port: (await listening).port };
    } catch (thrown) {
      throw listenError(thrown as Error, host, port);
    }
  }

  stats(): TcpServerStats {
    const connections = [...this.#connections.values()].filter(({ hasSlot }) => hasSlot).length;
    const { usedBytes } = this.#admission.memory;
    return { connections, welcomed: this.#welcomed, refused: this.#refused, usedBytes };
  }

  /**
   * Stops listening, waits up to `closeTimeoutMs` for the answers to accepted requests, and closes
   * all connections. Resolves when the last one is closed. Requests that were not accepted fail on
   * the other side with effect `none`, if the refusal reaches it.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const stopped = this.#listening.map((started) =>
      started.then(
        (listening) => listening.close(),
        () => {},
      ),
    );
    await this.#drained();
    const connections = [...this.#connections.keys()];
    for (const connection of connections) connection.close(serverClosing());
    await Promise.all([...stopped, ...connections.map((connection) => connection.gone())]);
    if (this.#components.admission === undefined) this.#admission.close();
  }

  async #drained(): Promise<void> {
    const drained: Promise<void>[] = [];
    for (const { rpc } of this.#connections.keys()) if (rpc) drained.push(rpc.drain());
    let cancel: () => void = () => {};
    const timeout = new Promise<void>((resolve) => {
      cancel = this.#components.clock.setTimer(resolve, this.#options.closeTimeoutMs);
    });
    await Promise.race([Promise.all(drained), timeout]);
    cancel();
  }

  #serve(admitted: Admitted): IncomingConnection {
    const { clock, logger, acceptor: own } = this.#components;
    const { faults, memory, turns } = this.#admission;
    const { socket } = admitted;
    const acceptor: Required<Acceptor> = {
      hello: (...args) => this.#hello(admitted, ...args),
      accepted: (rpc) => own.accepted(rpc),
      isAuthenticated: (hello) => own.isAuthenticated === undefined || own.isAuthenticated(hello),
    };
    const components = { clock, logger, faults, memory, turns, acceptor, socket };
    const connection = new IncomingConnection(components, this.#options);
    this.#connections.set(connection, admitted);
    socket.once('close', () => {
      this.#connections.delete(connection);
      if (connection.rpc === undefined) this.#refused++;
    });
    return connection;
  }

  #hello(admitted: Admitted, ...args: Parameters<Acceptor['hello']>): Welcome {
    if (this.#closing !== undefined) throw serverClosing();
    const isMember = args[0].role === 'member';
    if (!isMember) admitted.admitClient();
    const welcome = this.#components.acceptor.hello(...args);
    if (isMember) admitted.admitMember();
    this.#welcomed++;
    return welcome;
  }
}

function serverClosing(): DleError {
  return new DleError('DLE_CLOSED', 'the server is closing', { retryable: true });
}
