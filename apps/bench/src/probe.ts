import { join } from 'node:path';
import { BareProcess, type Connection } from './bare-process.js';
import { BROADCAST, GET, PUT } from './probe-frames.js';
import type { Distance } from './zones/distance.js';

const PROCESSES = 3;
const MAJORITY = 2;
const NOTHING = new Uint8Array(0);

/** Sends `payload` on one connection, and resolves with the answer. */
type Echo = (connection: number, payload: Uint8Array) => Promise<void>;

interface Pending {
  acknowledgements: number;
  readonly enough: number;
  readonly expected: number;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/**
 * The limit for a cluster of three nodes on this machine: as many processes and as many bytes on
 * each disk, but no consensus. A put is sent to all three processes, and is done when two have
 * flushed it.
 */
export class Probe {
  readonly #processes: readonly BareProcess[];
  readonly #pending = new Map<number, Pending>();
  readonly #distance: Distance | undefined;
  readonly #failed: Promise<never>;
  /** One for each process. */
  #connections: readonly Connection[] = [];
  #lastId = 0;
  #failure: Error | undefined;
  #rejectFailed: (error: Error) => void = () => {};

  /**
   * Starts the processes. They store their data in `directory`. `distance` does not apply to the
   * first one.
   */
  constructor(directory: string, distance?: Distance) {
    this.#distance = distance;
    this.#failed = new Promise((_, reject) => {
      this.#rejectFailed = reject;
    });
    // The rejection is handled here, because an operation may not be waiting for it.
    this.#failed.catch(() => {});
    this.#processes = Array.from(
      { length: PROCESSES },
      (_, at) =>
        new BareProcess(join(directory, `probe-${at}`), (error) => this.#fail(error), distance),
    );
  }

  async connect(): Promise<void> {
    const all = Promise.all(
      this.#processes.map((bare, at) =>
        bare.connect(this.#count, at > 0 ? this.#distance : undefined),
      ),
    );
    this.#connections = await Promise.race([all, this.#failed]);
  }

  /** Resolves when a majority has flushed `payload`. */
  put(payload: Uint8Array): Promise<void> {
    return this.#request(PUT, payload, this.#connections, MAJORITY);
  }

  /** Resolves when the first process has answered with a value. */
  get(key: Uint8Array): Promise<void> {
    return this.#request(GET, key, this.#connections.slice(0, 1), 1);
  }

  /** Calls `work` with `count` further connections to the first process, and closes them. */
  async withConnections(count: number, work: (echo: Echo) => Promise<void>): Promise<void> {
    const opened: [Connection][] = [];
    const echo: Echo = (at, payload) => this.#request(GET, payload, opened[at]!, 1);
    try {
      for (let at = 0; at < count; at++) {
        opened.push([await this.#processes[0]!.connect(this.#count)]);
        // The answer shows that the process has accepted the connection.
        await echo(at, NOTHING);
      }
      await work(echo);
    } finally {
      for (const [connection] of opened) connection.close();
    }
  }

  /** Resolves when the first process has sent a value on its `count` further connections. */
  broadcast(count: number): Promise<void> {
    return this.#request(BROADCAST, NOTHING, this.#connections.slice(0, 1), count);
  }

  async stop(): Promise<void> {
    await Promise.all(this.#processes.map((bare) => bare.stop()));
  }

  #request(
    kind: number,
    payload: Uint8Array,
    connections: readonly Connection[],
    enough: number,
  ): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#failure !== undefined) return reject(this.#failure);
      const id = ++this.#lastId;
      const expected = Math.max(enough, connections.length);
      this.#pending.set(id, { acknowledgements: 0, enough, expected, resolve, reject });
      for (const { writer } of connections) writer.request(kind, id, payload);
    });
  }

  readonly #count = (id: number): void => {
    const pending = this.#pending.get(id);
    if (pending === undefined) return;
    pending.acknowledgements++;
    if (pending.acknowledgements === pending.enough) pending.resolve();
    if (pending.acknowledgements === pending.expected) this.#pending.delete(id);
  };

  #fail(error: Error): void {
    this.#failure ??= error;
    this.#rejectFailed(error);
    for (const { reject } of this.#pending.values()) reject(error);
    this.#pending.clear();
  }
}
