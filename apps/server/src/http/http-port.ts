import {
  createServer,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type Server,
  type ServerResponse,
} from 'node:http';
import type { Socket } from 'node:net';
import { DleError, type Logger } from '@dle/common';
import { type Address, formatAddress, type Listening, nodeSockets, type Sockets } from '@dle/net';

export interface HttpRequest {
  readonly method: 'GET' | 'POST';
  readonly path: string;
  readonly query: URLSearchParams;
  readonly headers: IncomingHttpHeaders;
  readonly isEncrypted: boolean;
  /** Reads the body. Rejects if it has more than `most` bytes. */
  readonly body: (most: number) => Promise<Uint8Array>;
}

export interface HttpAnswer {
  readonly status: number;
  readonly type: string;
  readonly body: string | Uint8Array;
  readonly headers?: Readonly<Record<string, string>>;
}

export type HttpHandler = (request: HttpRequest) => Promise<HttpAnswer>;

/**
 * Maximum number of connections. A new connection closes the oldest one, so that abandoned
 * connections cannot block health checks.
 */
const MAX_CONNECTIONS = 256;
/** An idle connection is closed after this time, in milliseconds. */
const IDLE_MS = 30_000;
export const TEXT = 'text/plain; charset=utf-8';

export const ONLY_GET: HttpAnswer = {
  status: 405,
  type: TEXT,
  body: 'only GET requests are supported\n',
};

export interface HttpPortComponents {
  readonly logger: Logger;
}

/** A small HTTP server. */
export class HttpPort {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  readonly #handler: HttpHandler;
  readonly #logger: Logger;
  #listening: Listening | undefined;

  constructor(components: HttpPortComponents, handler: HttpHandler) {
    this.#logger = components.logger;
    this.#handler = handler;
    this.#server = createServer((request, response) => void this.#answer(request, response));
  }

  /** Returns the address with the actual port. Rejects with the error of the operating system. */
  async listen({ host, port }: Address, sockets: Sockets = nodeSockets): Promise<string> {
    this.#listening = await sockets.listen(
      { host, port },
      {
        arrived: (socket) => this.#take(socket as unknown as Socket),
        failed: (error) => this.#logger.warn({}, `an HTTP connection failed: ${error.message}`),
      },
    );
    return formatAddress({ host, port: this.#listening.port });
  }

  async close(): Promise<void> {
    const closed = this.#listening?.close();
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  #take(socket: Socket): void {
    if (this.#sockets.size >= MAX_CONNECTIONS) {
      const [oldest] = this.#sockets;
      this.#sockets.delete(oldest!);
      oldest!.destroy();
    }
    this.#sockets.add(socket);
    socket.on('close', () => this.#sockets.delete(socket));
    socket.setTimeout(IDLE_MS, () => socket.destroy());
    // An open HTTP connection must not keep the process alive.
    socket.unref();
    this.#server.emit('connection', socket);
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = '' } = request;
    const isKnown = method === 'GET' || method === 'HEAD' || method === 'POST';
    const answer = isKnown ? await this.#ask(request) : ONLY_GET;
    const { status, type, body, headers } = answer;
    response.writeHead(status, {
      'content-type': type,
      'content-length': Buffer.byteLength(body),
      'cache-control': 'no-store',
      ...(status === 401 && { 'www-authenticate': 'Bearer' }),
      ...headers,
    });
    response.end(method === 'HEAD' ? undefined : body);
  }

  async #ask(request: IncomingMessage): Promise<HttpAnswer> {
    const { method, url = '/', headers, socket } = request;
    const [path = '/', query] = url.split(/\?(.*)/s);
    try {
      return await this.#handler({
        method: method === 'POST' ? 'POST' : 'GET',
        path,
        query: new URLSearchParams(query),
        headers,
        isEncrypted: 'encrypted' in socket,
        body: (most) => bodyOf(request, most),
      });
    } catch (thrown) {
      const message = thrown instanceof Error ? thrown.message : String(thrown);
      this.#logger.error({ path }, `an HTTP request failed: ${message}`);
      return { status: 500, type: TEXT, body: `${message}\n` };
    }
  }
}

async function bodyOf(request: IncomingMessage, most: number): Promise<Uint8Array> {
  const refusal = new DleError('DLE_INVALID_ARGUMENT', `the request has more than ${most} bytes`);
  // Leaving the loop early closes the connection, and the client gets no answer.
  if (Number(request.headers['content-length']) > most) throw refusal;
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of request) {
    bytes += (chunk as Uint8Array).length;
    if (bytes > most) throw refusal;
    chunks.push(chunk as Uint8Array);
  }
  return Buffer.concat(chunks);
}
