import type { DleError } from '@dle/common';
import type { Socket } from '../sockets/sockets.js';

/** What a port tells the `Admission` about itself. */
export type Listener = {
  /** For logs and metrics. */
  readonly name: string;
  /** How long a new connection has to authenticate, in milliseconds. */
  readonly authenticateMs: number;
  /** Serves a connection until it closes. The listener closes it when the port is closed. */
  serve(connection: Admitted): Served;
} & (
  | {
      /** The port is for clients alone. `serve` gets only those that have passed all checks. */
      readonly others?: undefined;
      /** Returns the error reply for a refused client, in the protocol of the port. */
      refusal(reason: DleError): Uint8Array;
    }
  | {
      /**
       * The other users of the port. Only their messages distinguish them from clients, so `serve`
       * gets every connection. A port for members calls `admitClient` or `admitMember` after the
       * first message. The connections of a port for probes get no slot, and may be closed at any
       * time.
       */
      readonly others: 'members' | 'probes';
    }
);

/** A new connection. */
export interface Admitted {
  readonly socket: Socket;
  /** Whether the connection has one of the slots that `maxConnections` limits. */
  readonly hasSlot: boolean;
  /**
   * @throws DleError if a client may not connect without TLS, or with this certificate;
   *   `DLE_OVERLOADED` if no slot is free
   */
  admitClient(): void;
  /**
   * Gives the connection a slot, even if none is free. The listener has checked its certificate.
   */
  admitMember(): void;
}

/** Whether a connection has authenticated. Undefined means: check again after the same time. */
export type Verdict = boolean | undefined;

/** A connection that a listener serves. */
export interface Served {
  /** Called when the time to authenticate is over. Never rejects. */
  isAuthenticated(): Verdict | Promise<Verdict>;
  /** Closes the connection because it has not authenticated, and tells the other side so. */
  timedOut(): void;
}

/** Too many connections; no TLS or a wrong certificate; not authenticated in time. */
export type RefusalReason = 'limit' | 'tls' | 'timeout';

export interface PortStats {
  readonly name: string;
  /** Open connections. */
  readonly connections: number;
  /** Connections that were refused since the start. */
  readonly refused: Readonly<Record<RefusalReason, number>>;
}
