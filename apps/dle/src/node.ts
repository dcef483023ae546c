/**
 * `createNode` and `DleNode` of `@dle/server`, without loading it before a node starts. The server
 * is more than half of the package, and most applications only connect to one.
 */
import type { NodeStatus } from '@dle/protocol';
import type { NodeComponents, NodeOptions, DleNode as ServerNode } from '@dle/server';
import { withServer } from './on-demand.js';

let wrap: (node: ServerNode) => DleNode;

/**
 * Starts a node: opens its data directory, listens, and forms, joins or rejoins its cluster. If the
 * data is damaged and other members can repair it, the node listens and waits for the repair.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`, `DLE_LOCKED`, `DLE_ADDRESS_IN_USE`, `DLE_FORMAT`,
 *   `DLE_IO`, `DLE_CORRUPT` (damaged, and no other member has the data)
 */
export async function createNode(
  options?: NodeOptions | null,
  components?: Partial<NodeComponents> | null,
): Promise<DleNode> {
  // Copy the options, because the caller may change its object while the server is being loaded.
  const given = options?.constructor === Object ? { ...options } : options;
  return wrap(await withServer((server) => server.createNode(given, components)));
}

/** A node that runs in this process. */
export class DleNode implements Pick<ServerNode, keyof ServerNode> {
  readonly #node: ServerNode;

  /** Resolves when the node has closed. Rejects with the error that forced it to stop. */
  readonly closed: Promise<void>;

  static {
    wrap = (node) => new DleNode(node);
  }

  /** Applications call `createNode`. @internal */
  static async start(...given: Parameters<typeof ServerNode.start>): Promise<DleNode> {
    return new DleNode(await withServer((server) => server.DleNode.start(...given)));
  }

  private constructor(node: ServerNode) {
    this.#node = node;
    this.closed = node.closed;
  }

  /** `host:port` at which clients and members reach this node. */
  get address(): string {
    return this.#node.address;
  }

  /** The inner state of this node, for simulations. @internal */
  get internals(): ServerNode['internals'] {
    return this.#node.internals;
  }

  /** Returns what the node knows about itself and its cluster. */
  status(): NodeStatus {
    return this.#node.status();
  }

  /**
   * Stops the node: answers all waiting requests, flushes and closes the log. A leader first
   * transfers leadership, which takes up to seven seconds. Idempotent.
   */
  close(): Promise<void> {
    return this.#node.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /**
   * Replaces the member `lost`, whose data is permanently lost, by this new node. Retries until the
   * cluster accepts the change or the node closes.
   */
  replaceLostMember(lost: number): Promise<void> {
    return this.#node.replaceLostMember(lost);
  }

  /**
   * Changes the speed of snapshots, and reads the certificate and token files again. The node also
   * reads these files regularly by itself.
   */
  reload(options?: Pick<NodeOptions, 'snapshotBytesPerSecond'>): Promise<void> {
    return this.#node.reload(options);
  }
}
