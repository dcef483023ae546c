import type { Clock, Random } from '@dle/common';
import { type Address, formatAddress, type Listening, parseAddress } from '@dle/net';
import { RedisPort, type SlowLog } from '@dle/redis';
import type { Sentinel } from '../../base/shared/named-master.js';
import type { Waits } from '../../base/shared/waits.js';
import { OwnReceipts, type OwnReceiptsOptions } from '../redis-calls/own-receipts.js';
import type { StallsComponents } from '../redis-calls/stalls.js';
import { keySpaceEvents } from './key-space-events.js';
import { NodeBackend, type NodeBackendComponents } from './node-backend.js';
import { listenForRedis, type RedisListenerComponents } from './redis-listener.js';

export interface RedisServiceOptions extends OwnReceiptsOptions {
  readonly electionTimeoutMs: number;
  /** Where the node listens for Redis clients. */
  readonly address: Address;
  /** `host:port` at which others reach the node. */
  readonly advertised: string;
  /** The `host:port` at which clients reach the Redis port, if it differs from the port's own. */
  readonly redisAdvertise?: string | undefined;
  readonly redisVersion: string;
  readonly redisMasterNames: readonly string[];
  readonly stepTimeoutMs: number;
}

type Components = NodeBackendComponents &
  RedisListenerComponents &
  StallsComponents & { readonly slowLog: SlowLog; readonly random: Random };

/** The port of a node for Redis clients. */
export class RedisService implements Sentinel {
  readonly address: Address;
  /** The TCP port on which the service listens. */
  readonly port: number;
  readonly #listening: Listening;
  readonly #port: RedisPort;
  readonly #clock: Clock;
  readonly #backend: NodeBackend;
  readonly #waits: Waits;
  readonly #receipts: OwnReceipts;
  #finishing: Promise<void> | undefined;
  /** Resolves when the port does not listen, and has no connections. */
  #closed: Promise<void> | undefined;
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
    const { clock, commands, admission } = components;
    const { advertised, redisAdvertise, electionTimeoutMs } = options;
    this.port = listening.port;
    this.#clock = clock;
    this.#waits = components.waits;
    this.#listening = listening;
    const own =
      redisAdvertise === undefined
        ? { host: parseAddress(advertised).host, port: listening.port }
        : parseAddress(redisAdvertise);
    const events = keySpaceEvents({ ...components, port: () => this.#port });
    const receipts = new OwnReceipts(components, options);
    this.#receipts = receipts;
    commands.members.receipts = receipts;
    components.metrics.coveredPops = receipts.covered;
    const backend = new NodeBackend({ ...components, receipts }, { ...options, own, events });
    const port = new RedisPort(backend, {
      clock,
      random: components.random,
      turns: admission.turns,
      slowLog: components.slowLog,
    });
    this.#backend = backend;
    this.#port = port;
    commands.members.port = {
      answerInTurns: (request) => (components.knowsAccess() ? port.answerInTurns(request) : []),
    };
    this.address = own;
    const review = (): void => {
      this.#cancelTimer = clock.setTimer(review, electionTimeoutMs);
      if (backend.isCutOff) port.hangUp();
      port.reviewWaits();
      void port.reviewNodes();
    };
    review();
  }

  announce(): Promise<void> {
    return this.#port.reviewNodes();
  }

  async whenFlowing(): Promise<unknown> {
    return this.#port.answerInTurns([Buffer.from('catchUp'), Buffer.from('flowing')]);
  }

  /**
   * Answers the commands that have begun, hands over the role of the master, and ends the
   * connections. Call it while the node can still write. Idempotent.
   */
  finish(): Promise<void> {
    this.#finishing ??= this.#finish();
    return this.#finishing;
  }

  /** Resolves when the clients have their last replies, and all connections are closed. */
  async close(): Promise<void> {
    await this.finish();
    this.#cancelTimer();
    this.#backend.close();
    this.#receipts.stop();
    await this.#within(this.#waits.forwardMs, this.#closed!);
    this.#port.close();
    await this.#closed;
  }

  async #finish(): Promise<void> {
    const port = this.#port;
    const { maxBusyMs, leaderMs, answerMs } = this.#waits;
    this.#closed = this.#listening.close();
    // Commands finish before the handover, because some clients disconnect when the master changes.
    await this.#within(maxBusyMs + leaderMs, port.finish());
    const confirmed = this.#receipts.finish();
    const backend = this.#backend;
    if (backend.master?.node === backend.node) {
      const named = backend.askForMaster({ leaving: backend.node });
      // If this fails, the next leader names another master.
      await this.#within(
        answerMs,
        named.catch(() => {}),
      );
    }
    await this.#within(answerMs, port.handOver());
    port.hangUp();
    await this.#within(leaderMs, Promise.all([port.whenReturned(), confirmed]));
  }

  #within(ms: number, work: Promise<unknown>): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.#clock.setTimer(resolve, ms);
      void work.then(cancel).then(resolve);
    });
  }
}
