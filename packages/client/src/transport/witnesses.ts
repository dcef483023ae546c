import { isAddress } from '@dle/net/internal';
import type { Notifier } from '../base/notifier.js';
import type { ExpectedCluster } from './expected-cluster.js';
import { type ConnectionComponents, NodeConnection } from './node-connection.js';

export interface WitnessesComponents extends ConnectionComponents {
  readonly expectedCluster: ExpectedCluster;
  /** Is notified of each new connection. */
  readonly connected: Notifier;
  /** Whether the client has a connection to the address for its calls. */
  readonly isKnown: (address: string) => boolean;
}

/**
 * Connections to members that are not among the client's endpoints. While the client's node is
 * silent, these witnesses say whether that node is busy, and renew the client's sessions. They get
 * no other calls.
 */
export class Witnesses {
  readonly #components: WitnessesComponents;
  readonly #connections = new Map<string, NodeConnection>();
  #turn = 0;

  constructor(components: WitnessesComponents) {
    this.#components = components;
  }

  connect(): void {
    const { expectedCluster, connected, isKnown } = this.#components;
    const events = { connected: () => connected.notify(), failed: () => {} };
    for (const address of expectedCluster.members) {
      if (this.#connections.has(address) || isKnown(address) || !isAddress(address)) continue;
      const connection = new NodeConnection(this.#components, address, events);
      this.#connections.set(address, connection);
      connection.start();
    }
  }

  /** Returns a witness that responds. They take turns, because one may be cut off from the rest. */
  find(except?: ReadonlySet<NodeConnection>): NodeConnection | undefined {
    const now = this.#components.clock.now();
    const usable = [...this.#connections.values()].filter(
      (one) => one.isHealthy(now) && !except?.has(one),
    );
    return usable[this.#turn++ % usable.length];
  }

  /** Closes the connections that have not been used for `ms` milliseconds. */
  closeIdle(ms: number): void {
    for (const [address, connection] of this.#connections) {
      if (!connection.isIdle(this.#components.clock.now(), ms)) continue;
      this.#connections.delete(address);
      void connection.close();
    }
  }

  async close(): Promise<void> {
    await Promise.all([...this.#connections.values()].map((connection) => connection.close()));
  }
}
