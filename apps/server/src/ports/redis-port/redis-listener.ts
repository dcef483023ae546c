import type { Socket } from 'node:net';
import { type Clock, DleError, type Logger } from '@dle/common';
import { quickNow } from '@dle/common/internal';
import type { Address, Admission, Admitted, Listening, Served } from '@dle/net';
import { listenError, onPiece } from '@dle/net/internal';
import {
  type CommandKind,
  errorReply,
  type HostedConnection,
  type Outcome,
  type PortHost,
  type RedisPort,
} from '@dle/redis';
import type { NodeMetrics } from '../../base/metrics/node-metrics.js';
import type { Caller } from '../../state/access/access.js';

/** How long a client has for `AUTH` if the cluster requires tokens, in milliseconds. */
const AUTHENTICATE_MS = 10_000;
/** Client libraries recognize this exact text. */
const TOO_MANY = Buffer.from('-ERR max number of clients reached\r\n');
const OPS = { read: 'redisRead', write: 'redisWrite', other: 'redisOther' } as const;

export interface RedisListenerComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly admission: Admission;
  readonly metrics: NodeMetrics;
}

/**
 * Listens for Redis clients, and calls `accept` with those that may connect.
 *
 * @throws DleError `DLE_ADDRESS_IN_USE`, `DLE_INVALID_ARGUMENT`
 */
export async function listenForRedis(
  components: RedisListenerComponents,
  address: Address,
  accept: RedisPort['accept'],
): Promise<Listening> {
  const serve = (admitted: Admitted): Served => {
    const socket = admitted.socket as Socket;
    socket.setNoDelay(true);
    // A client that has sent its last command still gets the replies.
    socket.allowHalfOpen = true;
    const host = new NodeHost(components, admitted);
    accept(socket, host);
    return host;
  };
  try {
    return await components.admission.listen(address, {
      name: 'redis',
      authenticateMs: AUTHENTICATE_MS,
      refusal: (reason) => (reason.code === 'DLE_OVERLOADED' ? TOO_MANY : errorReply(reason)),
      serve,
    });
  } catch (thrown) {
    const { code, message, retryable } = listenError(thrown as Error, address.host, address.port);
    const options = { cause: thrown, retryable };
    throw new DleError(code, `the port for Redis clients: ${message}`, options);
  }
}

/** Joins one connection to the time, the memory and the metrics of the node. */
class NodeHost implements PortHost, Served {
  readonly #components: RedisListenerComponents;
  readonly #socket: Admitted['socket'];
  #connection: HostedConnection | undefined;

  constructor(components: RedisListenerComponents, { socket }: Admitted) {
    this.#socket = socket;
    this.#components = components;
  }

  now(): number {
    return quickNow(this.#components.clock);
  }

  hasTime(now: number): boolean {
    return this.#components.admission.turns.hasTime(now);
  }

  postpone(work: () => void): void {
    this.#components.admission.turns.postpone(work);
  }

  open(connection: HostedConnection): ReturnType<PortHost['open']> {
    this.#connection = connection;
    const account = this.#components.admission.memory.open(connection);
    onPiece(this.#socket, () => {
      account.hasMoved = true;
    });
    return account;
  }

  count(kind: CommandKind, outcome: Outcome, commands: number, ms: number): void {
    this.#components.metrics.requests.count(OPS[kind], outcome, commands, ms);
  }

  countAuthFailure(): void {
    this.#components.metrics.authFailures++;
  }

  logClosed(remote: string, reason: DleError): void {
    const message = `closed the connection with the Redis client ${remote}: ${reason.message}`;
    this.#components.admission.faults.report('redis clients', message, reason, { remote });
  }

  logFlush(remote: string, caller: object, command: string): void {
    const token = (caller as Caller).tokenId;
    const who = `the Redis client ${remote}${token === undefined ? '' : ` with the token ${token}`}`;
    this.#components.logger.info({ remote, token, command }, `${who} has sent ${command}`);
  }

  isAuthenticated(): boolean {
    return this.#connection!.isAuthenticated;
  }

  timedOut(): void {
    const message = `no valid AUTH within ${AUTHENTICATE_MS} ms of connecting`;
    this.#connection!.fail(new DleError('DLE_UNAUTHENTICATED', message));
  }
}
