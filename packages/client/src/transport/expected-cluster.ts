import { DleError } from '@dle/common';

/**
 * The cluster that a client belongs to: that of the first node it reached. Later nodes must be in
 * the same cluster. An address that a node announces may lead the client to another machine, for
 * example through a tunnel or a mapped port. A write sent there would be acknowledged by the wrong
 * cluster.
 */
export class ExpectedCluster {
  #members: readonly string[] = [];
  #membersIndex = -1;
  #cluster: string | undefined;
  #address = '';
  /** The cluster version. Undefined until a node has told it. */
  version: number | undefined;
  /** Whether it is a directory whose node has no other members. This outlasts a takeover. */
  isLoneDirectory = false;

  /** Undefined until the client has reached a node of a cluster. */
  get id(): string | undefined {
    return this.#cluster;
  }

  /** Address of the first node. */
  get address(): string {
    return this.#address;
  }

  /** The addresses of the members, as far as the client knows them. */
  get members(): readonly string[] {
    return this.#members;
  }

  /** Notes the members of the configuration at `index`, unless a newer one is known. */
  learn(index: number, addresses: readonly string[]): void {
    if (index < this.#membersIndex) return;
    this.#membersIndex = index;
    this.#members = addresses;
  }

  /** Returns an error if the node at `address` is in another cluster. */
  check(address: string, cluster: string): DleError | undefined {
    if (this.#cluster === undefined) {
      this.#cluster = cluster;
      this.#address = address;
    }
    if (cluster === this.#cluster) return undefined;
    const message =
      `${address} belongs to cluster ${cluster}, but this client uses cluster ` +
      `${this.#cluster} of ${this.#address}`;
    return new DleError('DLE_FOREIGN_CLUSTER', message, { retryable: true });
  }
}

/** Returns the error for two endpoints of different clusters. */
export function mixedEndpoints(one: string, other: string, refusal: DleError): DleError {
  const message =
    `the endpoints ${one} and ${other} belong to different clusters (${refusal.message}): ` +
    'use the endpoints of a single cluster';
  return new DleError('DLE_FOREIGN_CLUSTER', message, { cause: refusal });
}
