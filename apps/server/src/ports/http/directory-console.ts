/** The console of a directory. `dle console` has the HTTP port, and relays each request here. */
import type { IncomingHttpHeaders } from 'node:http';
import { DleError } from '@dle/common';
import type { Answer, Control, Sockets } from '@dle/net';
import { DIRECTORY_ADDRESS } from '@dle/net/internal';
import { Console } from './console/console.js';
import { bodyTooLarge, TEXT } from './http-port.js';
import {
  CHECK_INTERVAL_MS,
  consoleNodeOf,
  type MonitoredNode,
  type MonitoringComponents,
} from './monitoring.js';

/** The operation of a relayed request. Its raw bytes are the body, as are those of the answer. */
export const CONSOLE = 'console';

export type RelayedRequest = {
  readonly op: typeof CONSOLE;
  readonly method: 'GET' | 'POST';
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
};

export type RelayedAnswer = {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
};

export interface DirectoryConsoleComponents extends Omit<MonitoringComponents, 'sockets'> {
  /** Connects to this node from its own thread. */
  readonly sockets: Sockets;
}

/** Costs nothing until its first request. */
export class DirectoryConsole {
  readonly #components: DirectoryConsoleComponents;
  readonly #node: MonitoredNode;
  #console: Console | undefined;
  #cancelTimer: (() => void) | undefined;
  #isClosed = false;

  constructor(components: DirectoryConsoleComponents, node: MonitoredNode) {
    this.#components = components;
    this.#node = node;
  }

  /** @throws DleError `DLE_UNSUPPORTED` if the node has other members, `DLE_UNAVAILABLE` */
  async answer(control: Control, raw: Uint8Array): Promise<Answer> {
    if (this.#isClosed) throw new DleError('DLE_UNAVAILABLE', 'this node is stopping');
    if (this.#node.status().members.length > 1) {
      const message =
        'the directory belongs to a cluster: open the console of a node, at its --http';
      throw new DleError('DLE_UNSUPPORTED', message);
    }
    const { method, url, headers } = control as RelayedRequest;
    const [path = '/', query] = url.split(/\?(.*)/s);
    const sent = Uint8Array.from(raw);
    const answer = await this.#open().answer({
      method,
      path,
      query: new URLSearchParams(query),
      headers,
      isEncrypted: false,
      isLocal: true,
      body: async (maxBytes) =>
        sent.length > maxBytes ? Promise.reject(bodyTooLarge(maxBytes)) : sent,
      // The console limits its own requests, and the connection accounts for the answer.
      reserve: () => {},
    });
    const { status = 404, type = TEXT, body = 'the console is at /\n' } = answer ?? {};
    const relayed: RelayedAnswer = {
      status,
      headers: { 'content-type': type, ...answer?.headers },
    };
    return { control: relayed, raw: typeof body === 'string' ? Buffer.from(body) : body };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelTimer?.();
    this.#components.metrics.close();
    await this.#console?.close();
  }

  #open(): Console {
    if (this.#console !== undefined) return this.#console;
    const { metrics } = this.#components;
    this.#console = new Console(this.#components, {
      ...consoleNodeOf(this.#node, metrics),
      status: () => ({ ...this.#node.status(), address: DIRECTORY_ADDRESS }),
      // Only the host matters, which is the one on which `dle console` listens.
      http: '127.0.0.1:1',
      others: () => [],
      options: { tls: 'off', tlsClientCa: undefined, httpNames: [] },
    });
    metrics.begin();
    this.#tick();
    return this.#console;
  }

  #tick(): void {
    this.#cancelTimer = this.#components.clock.setTimer(() => this.#tick(), CHECK_INTERVAL_MS);
    this.#console!.tick();
    this.#node.usage.tick();
  }
}
