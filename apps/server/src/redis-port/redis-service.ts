import type { Clock } from '@dle/common';
import { type Address, formatAddress, type Listening, parseAddress } from '@dle/net';
import { RedisPort } from '@dle/redis';
import { KeyChanges } from './key-changes.js';
import { NodeBackend, type NodeBackendComponents } from './node-backend.js';
import { listenForRedis, type RedisListenerComponents } from './redis-listener.js';

/** A node that stops waits so long for the attempts of blocking commands, in milliseconds. */
const LAST_ATTEMPTS_MS = 2_000;

export interface RedisServiceOptions {
  readonly id: number;
  /** Where the node listens for Redis clients. */
  readonly address: Address;
  /** `host:port` at which others reach the node. */
  readonly advertised: string;
  /** `host:port` at which clients reach the Redis port, if that is another than its own. */
  readonly redisAdvertise?: string | undefined;
  readonly electionTimeoutMs: number;
}

type Components = NodeBackendComponents & RedisListenerComponents;

/** The port of a node for Redis clients. */
export class RedisService {
  /** The port on which it listens. */
  readonly port: number;
  readonly #listening: Listening;
  readonly #port: RedisPort;
  readonly #changes: KeyChanges;
  readonly #clock: Clock;
  #cancelTimer: () => void = () => {};

  /** @throws DleError `DLE_ADDRESS_IN_USE`, `DLE_INVALID_ARGUMENT` */
  static async open(components: Components, options: RedisServiceOptions): Promise<RedisService> {
    const listening = await listenForRedis(components, options.address, (...arrival) =>
      service.#port.accept(...arrival),
    );
    const service: RedisService = new RedisService(components, options, listening);
    const address = formatAddress({ host: options.address.host, port: service.port });
    components.logger.info({ address }, `Redis clients can connect to ${address}`);
    return service;
  }

  private constructor(components: Components, options: RedisServiceOptions, listening: Listening) {
    const { clock, commands, logger, admission } = components;
    const { id, advertised, redisAdvertise, electionTimeoutMs } = options;
    this.port = listening.port;
    this.#clock = clock;
    this.#listening = listening;
    const own =
      redisAdvertise === undefined
        ? { host: parseAddress(advertised).host, port: listening.port }
        : parseAddress(redisAdvertise);
    const caughtUp = (): void => this.#changes.begin();
    const backend = new NodeBackend(components, { id, own, caughtUp });
    const port = new RedisPort(backend, { clock, turns: admission.turns });
    this.#port = port;
    commands.port = port;
    this.#changes = new KeyChanges({ ...components, port });
    const review = (): void => {
      this.#cancelTimer = clock.setTimer(review, electionTimeoutMs);
      if (backend.isCutOff) port.hangUp();
      port.reviewWaits();
      port.reviewNodes().catch((err) => logger.error({ err }, 'cannot review the other nodes'));
    };
    review();
  }

  /** Call it while the node can still write: an element that is being popped must not be lost. */
  endWaits(): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.#clock.setTimer(resolve, LAST_ATTEMPTS_MS);
      void this.#port.endWaits().then(cancel).then(resolve);
    });
  }

  async close(): Promise<void> {
    const closed = this.#listening.close();
    this.#changes.close();
    this.#cancelTimer();
    this.#port.close();
    await closed;
  }
}
