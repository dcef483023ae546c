import type { DleError } from '@dle/common';
import type { NodeConnection } from './node-connection.js';

/** The nodes that can answer a call. */
export interface Route {
  connections(): readonly NodeConnection[];
  /** Starts to connect, if it has not started yet. */
  start(): void;
  /**
   * Returns a connected node, preferably one that responds. Returns `undefined` if no node is
   * connected. `now`: monotonic time in milliseconds.
   */
  pick(now: number): NodeConnection | undefined;
  /**
   * Returns an error if waiting for a connection is useless: the addresses belong to another
   * cluster, or to programs other than dle.
   */
  refusal(): DleError | undefined;
}

/** Returns a route to one node. */
export function routeTo(connection: NodeConnection): Route {
  return {
    connections: () => [connection],
    start: () => connection.start(),
    pick: () => (connection.isOpen ? connection : undefined),
    refusal: () => connection.refusal,
  };
}

/** Returns a route to one node, for requests that a node of any cluster may answer. */
export function routeToAny(connection: NodeConnection): Route {
  return {
    ...routeTo(connection),
    pick: () => (connection.rpc === undefined ? undefined : connection),
    refusal: () => (connection.rpc === undefined ? connection.refusal : undefined),
  };
}
