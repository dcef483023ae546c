import { type Random, systemRandom } from '@dle/common';
import type { Backend, Command } from '../backend.js';
import type { PortState } from './client.js';
import type { Connection } from './connection.js';
import { includesEvent } from './event-flags.js';
import type { PortSocket } from './port-socket.js';
import { answerQuestion } from './questions.js';
import { ScanCursors } from './scan-cursors.js';
import { type Arrival, serve } from './serve.js';
import { Subscriptions } from './subscriptions.js';

export interface RedisPortOptions {
  /** Default: random numbers of the operating system. */
  readonly random?: Random;
}

/** Serves clients of Redis, on sockets that its owner accepts. */
export class RedisPort {
  readonly #state: PortState;
  readonly #connections = new Map<PortSocket, Connection>();
  #lastId = 0;

  constructor(backend: Backend, { random = systemRandom }: RedisPortOptions = {}) {
    this.#state = {
      backend,
      clients: new Map(),
      subscriptions: new Subscriptions(),
      cursors: new ScanCursors(backend.node, random),
    };
  }

  /** The number of connections. */
  get connectionCount(): number {
    return this.#connections.size;
  }

  /**
   * Serves a connection. A server should accept sockets with `allowHalfOpen`, so that a client that
   * ends its side gets its last replies, and with `noDelay`.
   */
  accept(...arrival: Arrival): void {
    const [socket] = arrival;
    this.#connections.set(socket, serve(this.#state, ++this.#lastId, ...arrival));
    socket.on('close', () => this.#connections.delete(socket));
  }

  /** Passes on a key-space event of any node to the subscribers of this port. */
  changed(event: string, key: Uint8Array): void {
    const { backend, subscriptions } = this.#state;
    if (subscriptions.isEmpty) return;
    const flags = backend.eventFlags;
    if (!includesEvent(flags, event)) return;
    const name = Buffer.from(event);
    if (flags.includes('K')) {
      subscriptions.deliver(Buffer.concat([Buffer.from('__keyspace@0__:'), key]), name, key);
    }
    if (flags.includes('E'))
      subscriptions.deliver(Buffer.from(`__keyevent@0__:${event}`), key, key);
  }

  /** Answers a question that the port of another node has sent with `Backend.ask`. */
  answer(question: Command): Command {
    return answerQuestion(question, this.#state);
  }

  /**
   * Ends each connection when its running commands have their replies. Clients then go to another
   * node, and subscribers do not wait in vain.
   */
  hangUp(): void {
    for (const connection of this.#connections.values()) connection.hangUp();
  }

  /** Closes all connections. */
  close(): void {
    for (const socket of this.#connections.keys()) socket.destroy();
  }
}
