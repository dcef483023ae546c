import { type Clock, DleError, type Logger } from '@dle/common';
import { untilAborted } from '@dle/common/internal';
import { type Address, formatAddress } from './address.js';
import { isMisconfigured, reasonOf } from './connect-error.js';
import type { Socket, Sockets } from './sockets.js';

export interface OpenSocketComponents {
  readonly sockets: Sockets;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * If an address of a host has not accepted the connection after this time, in milliseconds, the
 * next one is tried as well. RFC 8305 recommends this value.
 */
const NEXT_ADDRESS_MS = 250;

/** For each logger and address: why the connections do not use TLS, as logged last. */
const plainReasons = new WeakMap<Logger, Map<string, string>>();

/**
 * Connects to `address`. If its host has several IP addresses, the first one that accepts counts.
 * No attempt is cut short: Node itself would give each address but the last only 250 ms.
 *
 * @throws DleError `DLE_CONNECTION_LOST`; `DLE_HELLO_REFUSED`, whose cause is a TLS error; the
 *   reason of `signal`, which ends the attempt
 */
export async function openSocket(
  components: OpenSocketComponents,
  address: Address,
  signal: AbortSignal,
): Promise<Socket> {
  const { sockets, clock } = components;
  const { host, port } = address;
  try {
    // A name server may take much longer to respond than the caller waits.
    const hosts =
      sockets.addressesOf === undefined
        ? [host]
        : await untilAborted(signal, sockets.addressesOf(host));
    return await firstOf(clock, hosts, signal, (one, stop, accepted) =>
      openSocketTo(components, { host: one, port }, address, stop, accepted),
    );
  } catch (failure) {
    if (signal.aborted) throw signal.reason;
    const code = isMisconfigured(failure) ? 'DLE_HELLO_REFUSED' : 'DLE_CONNECTION_LOST';
    const message = `${formatAddress(address)} cannot be reached: ${reasonOf(failure)}`;
    throw new DleError(code, message, { cause: failure, retryable: true });
  }
}

/**
 * Calls `open` for one host after the other, and returns the first socket. `open` calls `accepted`
 * when the host responds, so that a slow TLS handshake causes no second one.
 */
function firstOf(
  clock: Clock,
  hosts: readonly string[],
  signal: AbortSignal,
  open: (host: string, stop: AbortSignal, accepted: () => void) => Promise<Socket>,
): Promise<Socket> {
  const others = new AbortController();
  const abort = (): void => others.abort(signal.reason);
  let cancel = (): void => {};
  const end = (): void => {
    cancel();
    signal.removeEventListener('abort', abort);
    others.abort();
  };
  if (signal.aborted) abort();
  else signal.addEventListener('abort', abort);
  return new Promise((resolve, reject) => {
    const failures: unknown[] = [];
    let started = 0;
    let isOpen = false;
    const startNext = (): void => {
      cancel();
      if (started === hosts.length || isOpen) return;
      const host = hosts[started++]!;
      if (started < hosts.length) cancel = clock.setTimer(startNext, NEXT_ADDRESS_MS);
      open(host, others.signal, () => cancel()).then(
        (socket) => {
          if (isOpen) {
            socket.destroy();
            return;
          }
          isOpen = true;
          end();
          resolve(socket);
        },
        (failure: unknown) => {
          failures.push(failure);
          if (failures.length < hosts.length && !signal.aborted) {
            startNext();
            return;
          }
          end();
          reject(mostInformative(failures));
        },
      );
    };
    startNext();
  });
}

/** Prefers the failure of an address that has responded. */
function mostInformative(failures: readonly unknown[]): unknown {
  const isRefused = (failure: unknown): boolean =>
    (failure as NodeJS.ErrnoException).code === 'ECONNREFUSED';
  return failures.find(isAnswered) ?? failures.find(isRefused) ?? failures[0];
}

/** Connects to one IP address, in the best way that the other side supports. */
async function openSocketTo(
  { sockets, logger }: OpenSocketComponents,
  to: Address,
  address: Address,
  signal: AbortSignal,
  accepted: () => void,
): Promise<Socket> {
  let failure: unknown;
  let attempts = 0;
  for (let way: Sockets | undefined = sockets; way !== undefined;) {
    try {
      const socket = await whenOpen(way.connect(to, address.host, attempts), way, signal, accepted);
      if (sockets.otherwise !== undefined) {
        const whyPlain = way === sockets ? undefined : reasonOf(failure);
        logTlsChange(logger, formatAddress(address), whyPlain);
      }
      return socket;
    } catch (error) {
      if (signal.aborted) throw error;
      if (way.canTryAgain?.(error, ++attempts)) continue;
      failure ??= error;
      way = isAnswered(error) ? way.otherwise : undefined;
      attempts = 0;
    }
  }
  throw failure;
}

/** Whether a server responded, but not in the expected protocol. */
function isAnswered(error: unknown): boolean {
  const { syscall } = error as NodeJS.ErrnoException;
  return syscall !== 'connect' && syscall !== 'getaddrinfo';
}

function whenOpen(
  socket: Socket,
  { openedBy: event = 'connect' }: Sockets,
  signal: AbortSignal,
  accepted: () => void,
): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const abort = (): void => void socket.destroy(signal.reason);
    const failed = (error: Error): void => {
      signal.removeEventListener('abort', abort);
      reject(error);
    };
    // A socket that this process itself destroys while it connects may report no error.
    const closed = (): void => failed(new Error('the socket was closed'));
    socket.once('error', failed);
    socket.once('close', closed);
    socket.once('connect', accepted);
    socket.once(event, () => {
      signal.removeEventListener('abort', abort);
      socket.off('error', failed);
      socket.off('close', closed);
      resolve(socket);
    });
    if (signal.aborted) abort();
    else signal.addEventListener('abort', abort);
  });
}

/**
 * Logs once that connections to `where` do not use TLS, and once that they use it again. `FaultLog`
 * is not suitable, because it ignores faults that happen only once.
 */
function logTlsChange(logger: Logger, where: string, whyPlain: string | undefined): void {
  const reasons = plainReasons.getOrInsertComputed(logger, () => new Map());
  if (reasons.get(where) === whyPlain) return;
  if (whyPlain === undefined) {
    reasons.delete(where);
    logger.info({}, `${where} is connected with TLS`);
  } else {
    reasons.set(where, whyPlain);
    logger.warn({}, `${where} is connected without TLS: ${whyPlain}`);
  }
}
