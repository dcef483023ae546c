import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { DleError, isDleError, silentLogger, systemClock, systemRandom } from '@dle/common';
import { realSleep } from '@dle/common/internal';
import { PROTOCOL_RANGE, type Reply, TcpClient } from '@dle/net';
import { DIRECTORY_ADDRESS, listenError } from '@dle/net/internal';
import type { RelayedAnswer, RelayedRequest } from '@dle/server/internal';
import type { ThreadNode } from '../open/directory-nodes.js';
import { nodeOfCommand } from '../open/open-existing.js';

const HOST = '127.0.0.1';
/** These limits are those of the HTTP port of a node. */
const MAX_CONNECTIONS = 256;
const MAX_BODY_BYTES: number = 512 * 1024;
/** After six seconds, the page gives a request up. */
const REQUEST_MS = 5_000;
/** The first request waits longer, because the holder may have to read a large log. */
const START_MS = 60_000;
const RETRY_MS = 20;

/**
 * Serves the console of a directory on this machine. The process that holds the directory answers
 * each request, with the checks of a node's console. If there is none, this process holds the
 * directory until an application opens it.
 */
export class Relay implements AsyncDisposable {
  readonly #node: ThreadNode;
  readonly #server: Server = createServer(
    (request, response) => void this.#answer(request, response),
  );

  /** @throws DleError `DLE_ADDRESS_IN_USE`, and the errors of `open` */
  static async open(directory: string, port: number, signal: AbortSignal): Promise<Relay> {
    const relay = new Relay(await nodeOfCommand(directory));
    try {
      await relay.#start(port, signal);
      return relay;
    } catch (thrown) {
      await relay[Symbol.asyncDispose]();
      throw thrown;
    }
  }

  private constructor(node: ThreadNode) {
    this.#node = node;
    this.#server.maxConnections = MAX_CONNECTIONS;
  }

  get url(): string {
    return `http://${HOST}:${(this.#server.address() as AddressInfo).port}/`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.close().closeAllConnections();
    await this.#node.close(false);
  }

  async #start(port: number, signal: AbortSignal): Promise<void> {
    await once(this.#server.listen(port, HOST), 'listening').catch((thrown: Error) => {
      throw listenError(thrown, HOST, port);
    });
    await this.#node.open();
    const request = { op: 'console', method: 'GET', url: '/', headers: { host: HOST } } as const;
    await this.#relay(request, undefined, START_MS, signal).catch((cause: unknown) => {
      // A holder of an earlier release does not know the operation.
      if (!isDleError(cause, 'DLE_INVALID_ARGUMENT')) throw cause;
      const message = `upgrade dle in the process that holds ${this.#node.directory}, or stop it`;
      throw new DleError('DLE_UNSUPPORTED', message, { cause });
    });
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method, url = '/', headers } = request;
    try {
      const isPost = method === 'POST';
      if (!isPost && method !== 'GET' && method !== 'HEAD')
        return void response.writeHead(405).end();
      if (isPost && !(Number(headers['content-length']) <= MAX_BODY_BYTES)) {
        return void response.writeHead(413, { connection: 'close' }).end();
      }
      const relayed = { op: 'console', method: isPost ? 'POST' : 'GET', url, headers } as const;
      const { control, raw } = await this.#relay(
        relayed,
        isPost ? await buffer(request) : undefined,
        REQUEST_MS,
      );
      const answer = control as RelayedAnswer;
      response
        .writeHead(answer.status, { 'cache-control': 'no-store', ...answer.headers })
        .end(raw);
    } catch (thrown) {
      // The request has passed no check of its origin, so the answer names no path or process.
      const { code, effect } = DleError.from(thrown);
      const message = 'the process that holds the directory does not answer';
      const problem = { code, message, mayHaveEffect: effect === 'unknown' };
      response.writeHead(503, { 'content-type': 'application/json' }).end(JSON.stringify(problem));
    }
  }

  /**
   * Each request has a connection of its own. One that reconnects by itself would take the
   * directory whenever the application restarts.
   */
  async #relay(
    request: RelayedRequest,
    body: Uint8Array | undefined,
    timeoutMs: number,
    signal?: AbortSignal,
  ): Promise<Reply> {
    const endsAt = systemClock.now() + timeoutMs;
    const client = new TcpClient(
      { clock: systemClock, random: systemRandom, logger: silentLogger, sockets: this.#node },
      {
        addresses: [DIRECTORY_ADDRESS],
        hello: () => ({ protocol: PROTOCOL_RANGE, role: 'client', lane: 'client' }),
      },
    );
    try {
      for (;;) {
        const limits = { timeoutMs: Math.max(1, Math.ceil(endsAt - systemClock.now())), signal };
        try {
          return await (await client.connect(limits)).request(request, body, limits);
        } catch (thrown) {
          const { effect, retryable } = DleError.from(thrown);
          const mayRepeat = retryable && (request.method === 'GET' || effect === 'none');
          if (!mayRepeat || systemClock.now() >= endsAt) throw thrown;
          await realSleep(RETRY_MS);
        }
      }
    } finally {
      await client.close();
    }
  }
}
