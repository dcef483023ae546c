import {
  type Clock,
  type Logger,
  type Random,
  randomBelow,
  silentLogger,
  systemClock,
  systemRandom,
} from '@dle/common';
import { KeepAlive } from '@dle/common/internal';
import { idleSockets, type Sockets, TlsSockets } from '@dle/net';
import { type ClientOptions, checkClientOptions } from './base/client-options.js';
import { GetGroups } from './kv/get-groups.js';
import { PutGroups } from './kv/put-groups.js';
import { Sessions } from './sessions/sessions.js';
import { StateEvents } from './sessions/state-events.js';
import { Transactions } from './sessions/transactions.js';
import type { CallComponents } from './transport/call.js';
import { CallQueue } from './transport/call-queue.js';
import { Calls } from './transport/calls.js';
import { ConnectionPool, type PoolComponents } from './transport/connection-pool.js';
import { WatchStarts } from './transport/watch-starts.js';

export interface ClientComponents {
  readonly clock?: Clock;
  readonly random?: Random;
  readonly logger?: Logger;
  /** Default: TCP or TLS sockets of the operating system. */
  readonly sockets?: Sockets;
}

/** The parts of a client that its calls share. */
export interface ClientParts {
  readonly components: CallComponents;
  readonly calls: Calls;
  readonly puts: PutGroups;
  readonly gets: GetGroups;
  readonly transactions: Transactions;
  readonly sessions: Sessions;
  readonly states: StateEvents;
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
export function createParts(given: ClientComponents, options: ClientOptions): ClientParts {
  const { clock = systemClock, random = systemRandom, logger = silentLogger } = given ?? {};
  const { endpoints, requestTimeoutMs, token, tls } = checkClientOptions(options);
  const { sockets = tls === undefined ? idleSockets : new TlsSockets(tls) } = given ?? {};
  const states = new StateEvents({ clock });
  const connect = (keepAlive: KeepAlive, shared: Partial<PoolComponents>): CallComponents => {
    // Each client starts at a random endpoint. This spreads the clients over the nodes until they
    // know the leader.
    const first = randomBelow(random, endpoints.length);
    const pool = new ConnectionPool(
      { clock, random, logger, sockets, token, keepAlive, ...shared },
      endpoints,
      first,
    );
    const [queue, watchStarts] = [new CallQueue({ clock }), new WatchStarts({ clock })];
    return { clock, random, pool, queue, keepAlive, watchStarts };
  };
  const components = connect(new KeepAlive(), { states });
  const calls = new Calls(components, requestTimeoutMs);
  const transactions = new Transactions(components);
  const openConnections = () =>
    connect(new KeepAlive(true), { expectedCluster: components.pool.expectedCluster });
  const sessions = new Sessions({ calls, transactions, openConnections, states });
  const [puts, gets] = [new PutGroups(components), new GetGroups(calls)];
  return { components, calls, puts, gets, transactions, sessions, states };
}
