import { type Address, formatAddress, type Listening, parseAddress } from '@dle/net';
import { RedisPort } from '@dle/redis';
import { KeyChanges } from './key-changes.js';
import { NodeBackend, type NodeBackendComponents } from './node-backend.js';
import { listenForRedis, type RedisListenerComponents } from './redis-listener.js';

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
    components: NodeBackendComponents & RedisListenerComponents,
    options: RedisServiceOptions,
  ): Promise<RedisService> {
    const listening = await listenForRedis(components, options.address, (...arrival) => {
      service.#changes.begin();
      service.#port.accept(...arrival);
    });
    const service: RedisService = new RedisService(components, options, listening);
    const address = formatAddress({ host: options.address.host, port: service.port });
    components.logger.info({ address }, `Redis clients can connect to ${address}`);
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

  async close(): Promise<void> {
    const closed = this.#listening.close();
    this.#changes.close();
    this.#backend.close();
    this.#port.close();
    await closed;
  }
}
