import {
  type Clock,
  checkOptions,
  DleError,
  isDleError,
  type Logger,
  type OptionNames,
  type Random,
} from '@dle/common';
import { FaultLog, Listeners, sleep, withDefaults } from '@dle/common/internal';
import type { Rpc, RpcHandler } from '../rpc/rpc.js';
import { type Address, formatAddress, parseAddress } from '../sockets/address.js';
import { nodeSockets, type Sockets } from '../sockets/sockets.js';
import {
  DEFAULT_KEEPALIVE_MS,
  DEFAULT_MAX_HANDLING_BYTES,
  DEFAULT_MAX_QUEUED_BYTES,
} from '../wire/limits.js';
import type { Hello } from '../wire/types.js';
import { type Backoff, backoffMs } from './backoff.js';
import { CONNECT_OPTIONS, type ConnectOptions, ConnectWaiters } from './connect-waiters.js';
import { dial } from './dial.js';

export interface TcpClientComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /**
   * Logs failed and restored connections, by address. Several clients of one address may share it.
   * Default: a new one that writes to `logger`.
   */
  readonly faults?: FaultLog | undefined;
  /** Handles requests and messages of the other side. Without it, its requests fail. */
  readonly handler?: RpcHandler;
  /** Default: the network of this machine. */
  readonly sockets?: Sockets | undefined;
}

export interface TcpClientOptions {
  /** The addresses as `host:port`, tried in turn. */
  readonly addresses: readonly string[];
  /** Called before each attempt. */
  readonly hello: () => Hello;
  /**
   * Timeout for opening the connection, and again for the welcome, for each address, in
   * milliseconds. Default 5,000.
   */
  readonly connectTimeoutMs?: number | undefined;
  /**
   * The backoff after all addresses have failed or a connection was lost. Default 50 to 2,000 ms.
   */
  readonly backoff?: Backoff | undefined;
  /** See `TcpServerOptions`. Default 5,000. */
  readonly keepaliveMs?: number | undefined;
  /** See `TcpServerOptions`. Default 32 MiB. */
  readonly maxQueuedBytes?: number | undefined;
  /** See `TcpServerOptions`. Default 16 MiB. */
  readonly maxHandlingBytes?: number | undefined;
}

const OPTIONS: OptionNames<TcpClientOptions> = {
  addresses: true,
  hello: true,
  connectTimeoutMs: true,
  backoff: true,
  keepaliveMs: true,
  maxQueuedBytes: true,
  maxHandlingBytes: true,
};

/**
 * The backoff is longer by this factor if the server refuses connections because it has too many.
 */
const OVERLOADED_FACTOR = 8;

const DEFAULTS = {
  connectTimeoutMs: 5_000,
  backoff: { minMs: 50, maxMs: 2_000 },
  keepaliveMs: DEFAULT_KEEPALIVE_MS,
  maxQueuedBytes: DEFAULT_MAX_QUEUED_BYTES,
  maxHandlingBytes: DEFAULT_MAX_HANDLING_BYTES,
};

/**
 * A connection to one of several addresses. The client reconnects whenever the connection is lost,
 * from the first call of `connect` until `close`.
 */
export class TcpClient {
  readonly #components: TcpClientComponents;
  readonly #faults: FaultLog;
  readonly #options: TcpClientOptions & typeof DEFAULTS;
  readonly #waiters: ConnectWaiters;
  readonly #connected: Listeners<Rpc>;
  readonly #failed: Listeners<DleError>;
  readonly #disconnected: Listeners<{ readonly rpc: Rpc; readonly reason: DleError }>;
  #addresses: readonly Address[];
  #nextAddress = 0;
  /** The number of failed attempts and short-lived connections in a row. */
  #failures = 0;
  #rpc: Rpc | undefined;
  #lastError: DleError | undefined;
  #running: Promise<void> | undefined;
  /** Ends the current attempt. */
  #attempt = new AbortController();
  /** Ends the backoff before the next attempt. */
  #backoff = new AbortController();
  #closed = false;

  /**
   * Throws DLE_INVALID_ARGUMENT for an invalid address, an empty list of addresses, or an unknown
   * option.
   */
  constructor(components: TcpClientComponents, options: TcpClientOptions) {
    checkOptions(options, OPTIONS, 'new TcpClient');
    this.#components = components;
    this.#faults = components.faults ?? new FaultLog(components);
    this.#options = withDefaults(DEFAULTS, options);
    this.#waiters = new ConnectWaiters(components);
    const onError = (err: unknown): void => components.logger.error({ err }, 'a listener failed');
    this.#connected = new Listeners(onError);
    this.#failed = new Listeners(onError);
    this.#disconnected = new Listeners(onError);
    this.#addresses = parseAddresses(options.addresses);
  }

  /** The current connection. Undefined if there is none. */
  get rpc(): Rpc | undefined {
    return this.#rpc?.closedReason === undefined ? this.#rpc : undefined;
  }

  /** Why the last connection was lost or could not be opened. Undefined while connected. */
  get lastError(): DleError | undefined {
    return this.#lastError;
  }

  /**
   * Returns the current connection, or waits for the next one. The first call starts to connect.
   * Rejects with DLE_TIMEOUT (`cause` is `lastError`), DLE_ABORTED or DLE_CLOSED, all with effect
   * `none`.
   */
  async connect(options?: ConnectOptions): Promise<Rpc> {
    checkOptions(options, CONNECT_OPTIONS, 'connect');
    if (this.#closed) throw closedError();
    if (this.rpc !== undefined) return this.rpc;
    this.#running ??= this.#run();
    return this.#waiters.wait(options ?? {}, () => this.#lastError);
  }

  /**
   * Calls `listener` for each new connection, before `connect` resolves. Returns a function that
   * removes the listener.
   */
  onConnected(listener: (rpc: Rpc) => void): () => void {
    return this.#connected.add(listener);
  }

  /**
   * Calls `listener` after each failed attempt to connect. Returns a function that removes the
   * listener.
   */
  onFailed(listener: (error: DleError) => void): () => void {
    return this.#failed.add(listener);
  }

  /**
   * Calls `listener` whenever an open connection is lost. Returns a function that removes the
   * listener.
   */
  onDisconnected(listener: (rpc: Rpc, reason: DleError) => void): () => void {
    return this.#disconnected.add(({ rpc, reason }) => listener(rpc, reason));
  }

  /**
   * Changes the addresses for the next attempts, and ends the backoff before the next attempt. The
   * current connection stays open. Throws DLE_INVALID_ARGUMENT as the constructor does.
   */
  setAddresses(addresses: readonly string[]): void {
    this.#addresses = parseAddresses(addresses);
    this.#nextAddress = 0;
    this.#backoff.abort();
  }

  /** Closes the connection and stops reconnecting. Queued frames have one second to be sent. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#waiters.close(closedError());
    this.#attempt.abort(closedError());
    this.#backoff.abort();
    this.#rpc?.close();
    await this.#running;
    if (this.#components.faults === undefined) this.#faults.clear();
  }

  async #run(): Promise<void> {
    const { clock, random } = this.#components;
    const { backoff } = this.#options;
    while (!this.#closed) {
      const rpc = await this.#tryAll();
      if (rpc !== undefined) {
        const since = clock.now();
        await this.#keep(rpc);
        // A connection that is closed soon after it was opened counts as a failure. Otherwise the
        // client would reconnect without backoff.
        if (clock.now() - since >= backoff.maxMs) this.#failures = 0;
      }
      const { minMs, maxMs } = backoff;
      const factor = isDleError(this.#lastError?.cause, 'DLE_OVERLOADED') ? OVERLOADED_FACTOR : 1;
      const bounds = { minMs: minMs * factor, maxMs: maxMs * factor };
      if (this.#closed) return;
      this.#backoff = new AbortController();
      await sleep(clock, backoffMs(random, bounds, this.#failures++), this.#backoff.signal);
    }
  }

  /** Tries each address once, starting after the last one tried, until a server accepts. */
  async #tryAll(): Promise<Rpc | undefined> {
    for (let attempts = 0; attempts < this.#addresses.length && !this.#closed; attempts++) {
      const address = this.#addresses[this.#nextAddress++ % this.#addresses.length]!;
      const rpc = await this.#try(address);
      if (rpc !== undefined) return rpc;
    }
    return undefined;
  }

  async #try(address: Address): Promise<Rpc | undefined> {
    const { clock, logger, handler = {}, sockets = nodeSockets } = this.#components;
    const { connectTimeoutMs, keepaliveMs, maxQueuedBytes, maxHandlingBytes } = this.#options;
    const attempt = new AbortController();
    this.#attempt = attempt;
    if (sockets.turn !== undefined) {
      await sockets.turn();
      if (this.#closed) return undefined;
    }
    let isOver = false;
    const onTimeout = (): void => {
      if (isOver) return;
      const message = `${formatAddress(address)} sent no welcome within ${connectTimeoutMs} ms`;
      attempt.abort(new DleError('DLE_TIMEOUT', message, { retryable: true }));
    };
    // After a delay of the event loop, the timer may fire before a received welcome is read.
    // Deferring reads it first.
    const watch = () => clock.setTimer(() => clock.defer(onTimeout), connectTimeoutMs);
    let cancel = watch();
    const opened = (): void => {
      cancel();
      cancel = watch();
    };
    try {
      const faults = this.#faults;
      const rpc = await dial(
        { clock, logger, faults, sockets, handlerOf: () => handler },
        {
          address,
          hello: this.#options.hello(),
          signal: attempt.signal,
          opened,
          keepaliveMs,
          maxQueuedBytes,
          maxHandlingBytes,
        },
      );
      faults.end(formatAddress(address));
      return rpc;
    } catch (thrown) {
      const error = DleError.from(thrown);
      this.#lastError = error;
      if (!this.#closed) {
        this.#faults.report(formatAddress(address), error.message, error);
        this.#failed.notify(error);
      }
      return undefined;
    } finally {
      isOver = true;
      cancel();
    }
  }

  /** Publishes the connection, and waits until it is closed. */
  async #keep(rpc: Rpc): Promise<void> {
    this.#rpc = rpc;
    this.#lastError = undefined;
    // `close` may have been called while the connection was being opened.
    if (this.#closed) rpc.close();
    this.#components.logger.debug({ remote: rpc.remote }, 'connected');
    this.#connected.notify(rpc);
    this.#waiters.resolveAll(rpc);
    const reason = await rpc.gone;
    this.#rpc = undefined;
    this.#lastError = reason;
    this.#disconnected.notify({ rpc, reason });
  }
}

function parseAddresses(addresses: readonly string[]): readonly Address[] {
  if (addresses.length > 0) return addresses.map(parseAddress);
  throw new DleError('DLE_INVALID_ARGUMENT', 'there must be at least one address to connect to');
}

function closedError(): DleError {
  return new DleError('DLE_CLOSED', 'the client is closed');
}
