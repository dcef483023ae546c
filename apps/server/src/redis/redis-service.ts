import type { Socket } from 'node:net';
import { DleError, type Logger } from '@dle/common';
import {
  type Address,
  formatAddress,
  type Listening,
  listenError,
  nodeSockets,
  parseAddress,
  type Sockets,
} from '@dle/net';
import { RedisPort } from '@dle/redis';
import { KeyChanges } from './key-changes.js';
import { NodeBackend, type NodeBackendComponents } from './node-backend.js';

export interface RedisServiceOptions {
  readonly id: number;
  /** Where the node listens for Redis clients. */
  readonly address: Address;
  /** `host:port` at which others reach the node. */
  readonly advertised: string;
}

/** The port of a node for Redis clients. */
export class RedisService {
  /** The port on which it listens. */
  readonly port: number;
  readonly #listening: Listening;
  readonly #port: RedisPort;
  readonly #backend: NodeBackend;
  readonly #changes: KeyChanges;

  /** @throws DleError `DLE_ADDRESS_IN_USE`, `DLE_INVALID_ARGUMENT` */
  static async open(
    components: NodeBackendComponents & {
      readonly logger: Logger;
      readonly sockets?: Sockets | undefined;
    },
    options: RedisServiceOptions,
  ): Promise<RedisService> {
    const { logger, sockets = nodeSockets } = components;
    const { host, port } = options.address;
    let service: RedisService | undefined;
    const arrivals = {
      arrived: (socket: unknown) => service!.#accept(socket as Socket),
      failed: (error: Error) =>
        logger.warn({}, `a Redis client could not connect: ${error.message}`),
    };
    try {
      const listening = await sockets.listen({ host, port }, arrivals);
      service = new RedisService(components, options, listening);
    } catch (thrown) {
      const { code, message, retryable } = listenError(thrown as Error, host, port);
      throw new DleError(code, `the port for Redis clients: ${message}`, {
        cause: thrown,
        retryable,
      });
    }
    const address = formatAddress({ host, port: service.port });
    logger.info({ address }, `Redis clients can connect to ${address}`);
    return service;
  }

  private constructor(
    components: NodeBackendComponents,
    { id, advertised }: RedisServiceOptions,
    listening: Listening,
  ) {
    const { commands } = components;
    this.port = listening.port;
    this.#listening = listening;
    const own = { host: parseAddress(advertised).host, port: listening.port };
    this.#backend = new NodeBackend(components, id, own, () => this.#port.hangUp());
    this.#port = new RedisPort(this.#backend);
    commands.port = this.#port;
    const changed = ({ name, key }: { name: string; key: Uint8Array }): void =>
      this.#port.changed(name, key);
    this.#changes = new KeyChanges({ ...components, changed });
  }

  #accept(socket: Socket): void {
    socket.setNoDelay(true);
    // A client that has sent its last command still gets the replies.
    socket.allowHalfOpen = true;
    this.#changes.begin();
    this.#port.accept(socket);
  }

  async close(): Promise<void> {
    const closed = this.#listening.close();
    this.#changes.close();
    this.#backend.close();
    this.#port.close();
    await closed;
  }
}
