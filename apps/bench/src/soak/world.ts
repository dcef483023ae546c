import { EventEmitter } from 'node:events';
import { Client, json, type Queue } from '@dle/client';
import type { ProcessCluster } from '@dle/server/testing';
import { Queue as BullQueue, Worker as BullWorker } from 'bullmq';
import { Redis, type RedisOptions } from 'ioredis';
import { NODES } from '../dle-cluster.js';

export const LIVE_KEYS = 1_000;
const COMMAND_MS = 15_000;

/** The cluster of a soak, with the clients and workers that stay for the whole run. */
export class World {
  readonly cluster: ProcessCluster;
  readonly token: string;
  readonly client: Client;
  readonly queue: Queue<string>;
  readonly bullQueue: BullQueue<string>;
  /** Emits the data of each job that a worker has run. */
  readonly jobs: EventEmitter = new EventEmitter();
  readonly #redis: readonly Redis[];
  readonly #bullConnections: readonly Redis[];
  readonly #bullWorker: BullWorker<string>;

  constructor(cluster: ProcessCluster, token: string) {
    this.cluster = cluster;
    this.token = token;
    this.client = cluster.client();
    this.queue = this.client.queue('jobs', json<string>());
    this.#redis = cluster.redisPorts.map((_, at) => this.newRedis(at));
    const patient = { maxRetriesPerRequest: null };
    const [adding, working] = [this.#connect(0, patient), this.#connect(1, patient)];
    this.#bullConnections = [adding, working];
    this.bullQueue = new BullQueue('jobs', { connection: adding });
    this.#bullWorker = new BullWorker('jobs', async ({ data }) => void this.jobs.emit(data), {
      connection: working,
      removeOnComplete: { count: 0 },
      removeOnFail: { count: 0 },
    });
    // The queue and the worker continue after an error. A job that does not arrive is counted by
    // its scene.
    this.bullQueue.on('error', () => {});
    this.#bullWorker.on('error', () => {});
  }

  /** Writes the live keys, and starts the worker of the native queue. */
  async prepare(): Promise<void> {
    const keys = Array.from({ length: LIVE_KEYS }, (_, at) => liveKey(at));
    const options = { timeoutMs: 60_000 };
    await Promise.all(keys.map((key) => this.client.put(key, valueFor(0), options)));
    await this.client.access.setRole('reader', { read: ['live/'] });
    await this.queue.work(async (job) => void this.jobs.emit(job), { onError: () => {} });
  }

  /**
   * Returns the permanent connection to a node. Here and below, `turn` selects the node
   * round-robin.
   */
  redis(turn: number): Redis {
    return this.#redis[turn % NODES]!;
  }

  newRedis(turn: number, options: RedisOptions = {}): Redis {
    const once = { autoResendUnfulfilledCommands: false, commandTimeout: COMMAND_MS };
    return this.#connect(turn, { ...once, ...options });
  }

  newClient(turn: number, token: string = this.token): Client {
    return new Client({}, { endpoints: [this.cluster.endpoints[turn % NODES]!], token });
  }

  /** Sends a request on a connection of its own. */
  async http(turn: number, path: string, init: RequestInit = {}): Promise<HttpAnswer> {
    const headers = { connection: 'close', authorization: `Bearer ${this.token}`, ...init.headers };
    const response = await this.cluster.http((turn % NODES) + 1, path, { ...init, headers });
    return { status: response.status, headers: response.headers, text: await response.text() };
  }

  async close(): Promise<void> {
    await Promise.allSettled([
      this.#bullWorker.close(true),
      this.bullQueue.close(),
      this.client.close(),
    ]);
    for (const redis of [...this.#redis, ...this.#bullConnections]) redis.disconnect();
  }

  #connect(turn: number, options: RedisOptions): Redis {
    const port = this.cluster.redisPorts[turn % NODES]!;
    const redis = new Redis({ host: '127.0.0.1', port, password: this.token, ...options } as never);
    // An error also rejects the calls that it affects.
    return redis.on('error', () => {});
  }
}

export interface HttpAnswer {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
}

export function liveKey(number: number): string {
  return `live/${number % LIVE_KEYS}`;
}

export function valueFor(number: number): string {
  return `${number}`.padEnd(200, '.');
}
