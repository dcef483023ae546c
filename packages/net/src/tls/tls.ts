import { isIP, type Socket as NetSocket } from 'node:net';
import {
  checkServerIdentity,
  connect,
  createServer,
  type PeerCertificate as NodeCertificate,
  type SecureContext,
  type Server,
  TLSSocket,
} from 'node:tls';
import { domainToASCII } from 'node:url';
import { mismatchIn } from '../sockets/connect-error.js';
import { withDirectReads } from '../sockets/direct-io.js';
import { endInTurn, handshakeTurn } from '../sockets/per-turn.js';
import {
  type Arrivals,
  addressesOf,
  nodeSockets,
  PAUSED_BYTES,
  type Socket,
  type Sockets,
} from '../sockets/sockets.js';
import type { NodeTlsMaterial } from '../wire/types.js';
import { contextsOf, serverOptions } from './tls-material.js';

/** The part of Node's certificate object that dle uses. */
export interface PeerCertificate {
  /** The certificate in DER format. */
  readonly raw: Uint8Array;
  /** The SHA-256 fingerprint of the certificate. */
  readonly fingerprint256: string;
  /** The permitted uses, as X.509 object ids. Undefined if every use is permitted. */
  readonly ext_key_usage?: readonly string[];
  /**
   * The certificate of the issuer, or the certificate itself at the end of the chain. The other
   * side may have sent it, so it proves nothing by itself.
   */
  readonly issuerCertificate?: PeerCertificate;
}

/** What TLS knows about the other side. */
export interface PeerTls {
  /** The certificate of the other side. Undefined if it sent none. */
  readonly certificate: PeerCertificate | undefined;
  /** The OpenSSL code for why the certificate is invalid. Undefined if it is valid. */
  readonly problem: string | undefined;
}

/** The first byte of a TLS connection. Frames of dle start with another byte. */
const TLS_HANDSHAKE = 0x16;
/** Timeout for the first byte of a connection, and again for the TLS handshake, in milliseconds. */
const GREETING_MS = 5_000;
/** The limit for handshakes in progress. Above it, the oldest are closed. Each takes 100 KB. */
const MAX_HANDSHAKES = 4_096;

/**
 * The network of this machine with TLS. A listening port accepts connections with and without TLS;
 * `tlsOf` distinguishes them.
 */
export class TlsSockets implements Sockets {
  readonly openedBy = 'secureConnect';
  readonly addressesOf: typeof addressesOf = addressesOf;
  readonly otherwise: Sockets | undefined;
  readonly #servers = new Set<Server>();
  /** The connections of all ports with a handshake in progress, the oldest first. */
  readonly #handshakes = new Set<NetSocket>();
  #material: NodeTlsMaterial;
  #contexts: readonly SecureContext[];

  /**
   * `otherwise` connects to nodes that do not support TLS.
   *
   * @throws DleError `DLE_INVALID_ARGUMENT`: the certificate and the key do not match
   */
  constructor(material: NodeTlsMaterial, otherwise?: Sockets) {
    this.#material = material;
    this.#contexts = contextsOf(material);
    this.otherwise = otherwise;
  }

  /**
   * Uses `material` for new connections. Throws as the constructor does, and changes nothing then.
   */
  update(material: NodeTlsMaterial): void {
    this.#contexts = contextsOf(material);
    this.#material = material;
    for (const server of this.#servers) server.setSecureContext(serverOptions(material));
  }

  turn(): Promise<void> {
    return new Promise(handshakeTurn);
  }

  /**
   * Connects with TLS. The certificate of the other side must be valid for `name`. The connection
   * does not keep the process running.
   */
  connect(
    { host, port }: { host: string; port: number },
    name: string = host,
    attempts = 0,
  ): Socket {
    const servername = tlsNameOf(name);
    const socket = connect({
      host,
      port,
      secureContext: this.#contexts[attempts] ?? this.#contexts[0],
      // The server name of TLS must not be an IP address.
      ...(isIP(servername) === 0 && { servername }),
      checkServerIdentity: (_, certificate) => checkServerIdentity(servername, certificate),
    });
    return withDirectReads(socket.setNoDelay(true).unref());
  }

  canTryAgain(error: unknown, attempts: number): boolean {
    const { code } = error as NodeJS.ErrnoException;
    return code === 'CERT_SIGNATURE_FAILURE' && attempts < this.#contexts.length;
  }

  async listen(
    address: { host: string; port: number },
    arrivals: Arrivals,
  ): ReturnType<Sockets['listen']> {
    const server = createServer(
      {
        ...serverOptions(this.#material),
        handshakeTimeout: GREETING_MS,
        highWaterMark: PAUSED_BYTES,
      },
      (socket) => {
        // This call clears the error queue of OpenSSL. If OpenSSL has tried the wrong one of two
        // authorities with the same name, that error would fail the next read, and with it the
        // connection.
        socket.getPeerCertificate();
        detector.passed(withDirectReads(endInTurn(socket)));
      },
    );
    // Node does not close a connection after a handshake timeout.
    server.on('tlsClientError', (_, socket) => void socket.destroy());
    const detector = new TlsDetector(server, arrivals, this.#handshakes);
    const listening = await nodeSockets.listen(address, {
      arrived: (socket) => detector.take(socket as NetSocket),
      failed: (error) => arrivals.failed(error),
    });
    this.#servers.add(server);
    const close = (): Promise<void> => {
      this.#servers.delete(server);
      detector.close();
      return listening.close();
    };
    return { port: listening.port, close };
  }
}

/** Returns a host as TLS and certificates write it: in ASCII, and without a dot at the end. */
function tlsNameOf(host: string): string {
  return (domainToASCII(host) || host).replace(/\.$/, '');
}

/**
 * Explains why a certificate is not valid for `host`. Returns undefined if it is valid. The text
 * continues a sentence that starts with "the certificate". It compares names only, because behind a
 * proxy the address of the caller means nothing.
 */
export function mismatchOf(host: string, certificate: PeerCertificate): string | undefined {
  const error = checkServerIdentity(tlsNameOf(host), certificate as unknown as NodeCertificate);
  return error && mismatchIn(error);
}

/**
 * Returns what TLS knows about the other side of `socket`. Returns undefined if the connection is
 * not encrypted.
 */
export function tlsOf(socket: Socket): PeerTls | undefined {
  if (!(socket instanceof TLSSocket)) return undefined;
  const certificate = socket.getPeerCertificate(true) as unknown as PeerCertificate;
  // Node returns an empty object if there is no certificate.
  const isShown = certificate?.fingerprint256 !== undefined;
  const problem = socket.authorized ? undefined : String(socket.authorizationError);
  return isShown ? { certificate, problem } : { certificate: undefined, problem: undefined };
}

/** Separates connections with TLS from those without by their first byte. */
class TlsDetector {
  readonly #server: Server;
  readonly #arrivals: Arrivals;
  /** The connections that were not passed to `arrivals` yet, by their addresses. */
  readonly #greeting = new Map<string, NetSocket>();
  readonly #handshakes: Set<NetSocket>;

  constructor(server: Server, arrivals: Arrivals, handshakes: Set<NetSocket>) {
    this.#server = server;
    this.#arrivals = arrivals;
    this.#handshakes = handshakes;
  }

  take(socket: NetSocket): void {
    const origin = originOf(socket);
    this.#greeting.set(origin, socket);
    socket.once('close', () => {
      // The address may already belong to a new connection.
      if (this.#greeting.get(origin) === socket) this.#greeting.delete(origin);
      this.#handshakes.delete(socket);
    });
    // Errors need no handling, because `close` follows each one.
    socket.on('error', ignore);
    const decide = (first?: Buffer): void => {
      socket.pause();
      socket.off('data', decide);
      socket.off('timeout', silent);
      socket.setTimeout(0);
      if (first !== undefined) socket.unshift(first);
      if (first?.[0] === TLS_HANDSHAKE) this.#await(socket);
      else {
        this.#greeting.delete(origin);
        this.#arrivals.arrived(socket, socket);
        socket.resume();
      }
    };
    const silent = (): void => (this.#arrivals.keepsSilent ? decide() : void socket.destroy());
    socket.setTimeout(GREETING_MS, silent);
    socket.on('data', decide);
    this.#arrivals.opened?.(socket);
  }

  /** Call this when the handshake of `socket` has finished. */
  passed(socket: NetSocket): void {
    const origin = originOf(socket);
    const carrier = this.#greeting.get(origin);
    // The other side has already reset the connection, which then has no address.
    if (carrier === undefined) {
      socket.destroy();
      return;
    }
    this.#greeting.delete(origin);
    this.#handshakes.delete(carrier);
    this.#arrivals.arrived(socket, carrier);
  }

  close(): void {
    for (const socket of this.#greeting.values()) socket.destroy();
  }

  #await(socket: NetSocket): void {
    handshakeTurn(() => {
      if (socket.destroyed) return;
      this.#handshakes.add(socket);
      if (this.#handshakes.size > MAX_HANDSHAKES) destroyOldest(this.#handshakes);
      this.#server.emit('connection', socket);
    });
  }
}

/** Returns a key that is the same for a connection and for the TLS socket on top of it. */
function originOf({ remoteAddress, remotePort, localAddress }: NetSocket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}

function destroyOldest(sockets: Set<NetSocket>): void {
  const [oldest] = sockets;
  // Remove the socket now, because its `close` event is emitted only in a later turn.
  sockets.delete(oldest!);
  oldest!.destroy();
}

function ignore(): void {}
