import dns from 'node:dns';
import { type AddressInfo, connect, createServer, isIP } from 'node:net';
import type { DleError } from '@dle/common';
import { threadPool } from '@dle/common/internal';
import { type Address, formatAddress } from './address.js';
import { withDirectIo } from './direct-io.js';
import { endInTurn } from './per-turn.js';
import type { DirectIo } from './shortcuts.js';

/** The events of a socket, with their arguments. */
export interface SocketEvents {
  /** The connection is open. Only for connections that this side has opened. */
  readonly connect: readonly [];
  /** The encrypted connection is open. Only for connections that this side has opened. */
  readonly secureConnect: readonly [];
  readonly data: readonly [chunk: Uint8Array];
  /** The other side sends no more data. */
  readonly end: readonly [];
  /** The connection failed. `close` follows. */
  readonly error: readonly [error: Error];
  /** The connection is closed. No events follow. */
  readonly close: readonly [];
}

/** The part of `net.Socket` of Node that dle uses. */
export interface Socket extends DirectIo {
  /** Set if both ends are in this thread. They share the object. @internal */
  readonly pair?: { served?: unknown };
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
  readonly destroyed: boolean;
  /** Whether the `close` event was emitted. */
  readonly closed: boolean;
  /**
   * `taken` is called when the operating system has accepted the bytes, or with an error if it
   * never will. The bytes must not change before.
   */
  write(bytes: Uint8Array, taken?: (error?: Error | null) => void): boolean;
  /** Collects writes until `uncork`, which passes them on together. */
  cork(): void;
  uncork(): void;
  /** Sends the written data, then ends the sending side. */
  end(): unknown;
  destroy(error?: Error): unknown;
  /** Emits no `data` until `resume`. */
  pause(): unknown;
  resume(): unknown;
  /** Lets TCP check the connection after `idleMs` of silence. */
  setKeepAlive?(enable: boolean, idleMs: number): unknown;
  on<Name extends keyof SocketEvents>(
    name: Name,
    listener: (...values: SocketEvents[Name]) => void,
  ): unknown;
  once<Name extends keyof SocketEvents>(
    name: Name,
    listener: (...values: SocketEvents[Name]) => void,
  ): unknown;
  off<Name extends keyof SocketEvents>(
    name: Name,
    listener: (...values: SocketEvents[Name]) => void,
  ): unknown;
}

/** Receives the new connections of a listening port. */
export interface Arrivals {
  /** The connection can be used. `carrier` is the socket that was passed to `opened`, if any. */
  arrived(socket: Socket, carrier?: Socket): void;
  /** A connection was accepted that may begin with TLS. `arrived` follows later, or never. */
  opened?(carrier: Socket): void;
  /**
   * Whether a connection that sends nothing arrives as one without TLS. By default it is closed.
   */
  readonly keepsSilent?: boolean;
  /** A connection could not be accepted, for example because there are no free file descriptors. */
  failed(error: Error): void;
}

export interface Listening {
  readonly port: number;
  /** Accepts no more connections. Resolves when all accepted connections are closed. */
  close(): Promise<void>;
}

/**
 * The interface to the network. All connections of dle use it, so that a simulation can replace the
 * network.
 */
export interface Sockets {
  /**
   * Whether the connections stay on this machine, and the system decides who may open them. They
   * need no TLS, and the end of the other process closes them at once. @internal
   */
  readonly isLocal?: boolean;
  /** Names the other side in messages, if its address would not. @internal */
  describe?(): string;
  /** Why no connection can be opened, so that calls need not wait for one. @internal */
  refusal?(): DleError | undefined;
  /** The event that a socket emits when it is connected. Default `connect`. */
  readonly openedBy?: 'connect' | 'secureConnect';
  /** The fallback if the other side responds, but does not support this kind of connection. */
  readonly otherwise?: Sockets | undefined;
  /**
   * Resolves when the next connection may start. For connections that are expensive to open.
   * Undefined if there is no limit.
   */
  turn?(): Promise<void>;
  /**
   * Returns the IP addresses of `host`, in the order in which to try them. Without this function,
   * `connect` receives the name.
   */
  addressesOf?(host: string): Promise<readonly string[]>;
  /**
   * Starts to connect. The socket emits `openedBy` or `error`. Data may be written immediately.
   * `name` is the host name of the other side if `host` is its IP address. `attempts` is the number
   * of failed attempts after which `canTryAgain` returned true.
   */
  connect(address: Address, name?: string, attempts?: number): Socket;
  /**
   * Whether `connect` would do something else after this many `attempts`, the last with this error.
   */
  canTryAgain?(error: unknown, attempts: number): boolean;
  /**
   * Starts to listen. Port 0 selects a free port. Rejects with the error of the operating system.
   */
  listen(address: Address, arrivals: Arrivals): Promise<Listening>;
}

/**
 * The length of the queue for connections that are not accepted yet: as long as the system allows.
 * If the queue is full, clients retry only after one second, then after two more, and so on.
 */
const BACKLOG = 65_535;

const dial = ({ host, port }: Address) => withDirectIo(connect({ host, port, noDelay: true }));

/**
 * The addresses of `localhost`. They are fixed, because the resolver would occupy a thread of the
 * pool that file operations need.
 */
const LOCALHOST: readonly string[] = ['127.0.0.1', '::1'];

/** Asks the resolver of the system. */
export async function addressesOf(host: string): Promise<readonly string[]> {
  if (isIP(host) !== 0) return [host];
  if (host === 'localhost') return LOCALHOST;
  threadPool.lookups++;
  return new Promise<string[]>((resolve, reject) => {
    dns.lookup(host, { all: true, hints: dns.ADDRCONFIG }, (error, found) => {
      if (error === null) resolve(found.map(({ address }) => address));
      else reject(error);
    });
  }).finally(() => threadPool.lookups--);
}

/** Returns the address of the other side. */
export function remoteOf(socket: Socket): string {
  const host = (socket.remoteAddress ?? 'unknown').replace(/^::ffff:(?=\d+\.)/, '');
  return formatAddress({ host, port: socket.remotePort ?? 0 });
}

/** An accepted socket that is paused stops reading once it has this many bytes. */
export const PAUSED_BYTES = 1_024;

/** The network of this machine. */
export const nodeSockets: Sockets = {
  addressesOf,
  connect: dial,
  listen: ({ host, port }, arrivals) =>
    new Promise((resolve, reject) => {
      const server = createServer({ noDelay: true, highWaterMark: PAUSED_BYTES }, (socket) =>
        arrivals.arrived(withDirectIo(endInTurn(socket))),
      );
      server.once('error', reject);
      // Workers of node:cluster would share the port, and their databases would answer in turn.
      server.listen({ host, port, backlog: BACKLOG, exclusive: true }, () => {
        server.off('error', reject);
        server.on('error', (error) => arrivals.failed(error));
        resolve({
          port: (server.address() as AddressInfo).port,
          close: () => new Promise((closed) => server.close(() => closed())),
        });
      });
    }),
};

/** As `nodeSockets`, but outgoing connections do not keep the process running. */
export const idleSockets: Sockets = {
  ...nodeSockets,
  connect: (address) => dial(address).unref(),
};
