import { type Clock, DleError, type Logger } from '@dle/common';
import type { FaultLog } from '@dle/common/internal';
import { Connection } from '../rpc/connection.js';
import { Rpc, type RpcHandler } from '../rpc/rpc.js';
import { type Address, formatAddress } from '../sockets/address.js';
import { openSocket } from '../sockets/open-socket.js';
import type { Socket, Sockets } from '../sockets/sockets.js';
import { FrameKind } from '../wire/frame.js';
import { type FrameParser, isDamagedFrame } from '../wire/frame-parser.js';
import { readWelcome } from '../wire/greeting.js';
import { SharedMemory } from '../wire/shared-memory.js';
import type { Control, Hello } from '../wire/types.js';

export interface DialComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly faults: FaultLog;
  readonly sockets: Sockets;
  readonly handlerOf: (rpc: Rpc) => RpcHandler;
}

export interface DialOptions {
  readonly address: Address;
  readonly hello: Hello;
  /** Ends the attempt, which then rejects with the reason of the signal, a DleError. */
  readonly signal: AbortSignal;
  /** Called when the connection is open and the welcome is still missing. */
  readonly opened: () => void;
  readonly keepaliveMs: number;
  readonly maxQueuedBytes: number;
  readonly maxHandlingBytes: number;
}

/**
 * Connects, sends the hello and waits for the welcome. Rejects with DLE_CONNECTION_LOST, or with
 * DLE_HELLO_REFUSED, whose cause is the refusal of the other side or a TLS error.
 */
export async function dial(components: DialComponents, options: DialOptions): Promise<Rpc> {
  const open = async (): Promise<Socket> => {
    const socket = await openSocket(components, options.address, options.signal);
    options.opened();
    return socket;
  };
  const socket = await open();
  const { token, protocol, role, lane } = options.hello;
  const isPrivate = 'encrypted' in socket || components.sockets.isLocal === true;
  if (token === undefined || isPrivate) return greet(components, options, socket);
  // A node that requires TLS says so only after the hello, so the first one has no token. Nodes
  // read a token only in a hello, which therefore takes a second connection.
  const anonymous = { ...options, hello: { protocol, role, lane } };
  const trial = await greet({ ...components, handlerOf: () => ({}) }, anonymous, socket);
  trial.abandon(new DleError('DLE_CLOSED', 'the node accepts connections without TLS'));
  return greet(components, options, await open());
}

function greet(components: DialComponents, options: DialOptions, socket: Socket): Promise<Rpc> {
  return new Promise((resolve, reject) => {
    const { clock, logger, faults } = components;
    const { hello, signal, opened, ...limits } = options;
    const address = formatAddress(options.address);
    const abort = (): void => connection.fail(signal.reason);
    let hasAnswered = false;
    const connection = new Connection(
      {
        clock,
        logger,
        faults,
        socket,
        memory: new SharedMemory({ clock, faults }, { maxBytes: Number.POSITIVE_INFINITY }),
        user: {
          frame: (frames) => {
            hasAnswered = true;
            signal.removeEventListener('abort', abort);
            const welcome = welcomeFrom(frames, hello);
            resolve(new Rpc({ ...components, connection }, { ...limits, hello, welcome }));
          },
          closed: (reason, refusal) => {
            signal.removeEventListener('abort', abort);
            if (refusal !== undefined) reject(refused(address, refusal));
            else reject(hasAnswered ? reason : unanswered(address, reason));
          },
        },
      },
      limits,
    );
    signal.addEventListener('abort', abort);
    try {
      connection.send(FrameKind.hello, 0, hello as unknown as Control);
      // The hello is flushed at once, so that thousands of connecting clients do not each hold a
      // buffer until the turn ends.
      connection.outbox.flush();
    } catch (error) {
      connection.fail(DleError.from(error));
    }
  });
}

function welcomeFrom(frames: FrameParser, hello: Hello): ReturnType<typeof readWelcome> {
  if (frames.kind !== FrameKind.welcome) {
    throw new DleError('DLE_BAD_FRAME', 'unexpected frame: expected a welcome');
  }
  const welcome = readWelcome(frames.control());
  const [lowest, highest] = hello.protocol;
  if (welcome.protocol >= lowest && welcome.protocol <= highest) return welcome;
  throw new DleError('DLE_BAD_FRAME', `it chose protocol version ${welcome.protocol}`);
}

/**
 * Returns the error for a connection that closed before any valid frame arrived. Data that is not
 * even a damaged frame means that another program is listening there.
 */
function unanswered(address: string, reason: DleError): DleError {
  if (reason.code !== 'DLE_BAD_FRAME') return reason;
  if (isDamagedFrame(reason)) {
    const message = `the network has damaged the answer of ${address}`;
    return new DleError('DLE_CONNECTION_LOST', message, { cause: reason, retryable: true });
  }
  return new DleError('DLE_BAD_FRAME', `${address} is not a dle node`, { cause: reason });
}

function refused(address: string, refusal: DleError): DleError {
  return new DleError(
    'DLE_HELLO_REFUSED',
    `${address} refused the connection: ${refusal.message} (${refusal.code})`,
    { cause: refusal, retryable: true },
  );
}
