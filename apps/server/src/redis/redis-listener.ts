import type { Socket } from 'node:net';
import { type Clock, DleError, type Logger } from '@dle/common';
import {
  type Address,
  type Listening,
  listenError,
  nodeSockets,
  type Sockets,
  tlsOf,
} from '@dle/net';
import { errorReply, type RedisPort } from '@dle/redis';
import type { Credentials } from '../security/credentials.js';

/** A refused client has this long to read the reason, in milliseconds. */
const REFUSAL_MS = 1_000;

export interface RedisListenerComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly credentials: Pick<Credentials, 'checkPeer'>;
  readonly sockets?: Sockets | undefined;
}

/**
 * Listens for Redis clients, and calls `accept` with those that may connect.
 *
 * @throws DleError `DLE_ADDRESS_IN_USE`, `DLE_INVALID_ARGUMENT`
 */
export async function listenForRedis(
  { clock, logger, credentials, sockets = nodeSockets }: RedisListenerComponents,
  { host, port }: Address,
  accept: RedisPort['accept'],
): Promise<Listening> {
  const arrived = (socket: Socket): void => {
    try {
      credentials.checkPeer({ role: 'client' }, tlsOf(socket), undefined);
    } catch (thrown) {
      socket.on('error', () => {});
      socket.end(errorReply(DleError.from(thrown))).resume();
      clock.setTimer(() => socket.destroy(), REFUSAL_MS);
      return;
    }
    socket.setNoDelay(true);
    // A client that has sent its last command still gets the replies.
    socket.allowHalfOpen = true;
    accept(socket);
  };
  const failed = (error: Error): void =>
    logger.warn({}, `a Redis client could not connect: ${error.message}`);
  try {
    return await sockets.listen({ host, port }, { arrived, failed });
  } catch (thrown) {
    const { code, message, retryable } = listenError(thrown as Error, host, port);
    const options = { cause: thrown, retryable };
    throw new DleError(code, `the port for Redis clients: ${message}`, options);
  }
}
