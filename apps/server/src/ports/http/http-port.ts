import type { IncomingHttpHeaders, IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { DleError, type Logger } from '@dle/common';
import { type Address, formatAddress, type Listening, type MemoryAccount } from '@dle/net';
import { isLoopback } from '@dle/net/internal';
import { HttpConnection, type HttpConnectionComponents } from './http-connection.js';

/** A request or answer of this size is served even when memory is short, and so are the metrics. */
const SMALL_BYTES = 64 * 1024;

export interface HttpRequest {
  readonly method: 'GET' | 'POST';
  readonly path: string;
  readonly query: URLSearchParams;
  readonly headers: IncomingHttpHeaders;
  readonly isEncrypted: boolean;
  /** Whether the connection comes from this machine. */
  readonly isLocal: boolean;
  /** Reads the body. Rejects if it has more than `maxBytes` bytes, or if memory is short. */
  readonly body: (maxBytes: number) => Promise<Uint8Array>;
  /**
   * Reserves bytes of the memory that all clients share, until the handler has answered this
   * request.
   *
   * @throws DleError `DLE_OVERLOADED`
   */
  readonly reserve: (bytes: number) => void;
}

export interface HttpAnswer {
  readonly status: number;
  readonly type: string;
  readonly body: string | Uint8Array;
  readonly headers?: Readonly<Record<string, string>>;
}

export type HttpHandler = (request: HttpRequest) => Promise<HttpAnswer>;

/** How long a new connection has for its first request, in milliseconds. */
const FIRST_REQUEST_MS = 10_000;
export const TEXT = 'text/plain; charset=utf-8';

export const ONLY_GET: HttpAnswer = {
  status: 405,
  type: TEXT,
  body: 'only GET requests are supported\n',
};

export interface HttpPortComponents extends HttpConnectionComponents {
  readonly logger: Logger;
}

/** A small HTTP server. */
export class HttpPort {
  readonly #server: Server;
  readonly #connections = new Set<HttpConnection>();
  readonly #components: HttpPortComponents;
  readonly #handler: HttpHandler;
  #listening: Listening | undefined;

  constructor(components: HttpPortComponents, handler: HttpHandler) {
    this.#components = components;
    this.#handler = handler;
    const take = (request: IncomingMessage, response: ServerResponse): void => {
      const connection = request.socket as unknown as HttpConnection;
      connection.enqueue(request, response, () => void this.#answer(connection, request, response));
    };
    // Node would answer requests without `Host` or with `Expect` itself, outside of their turn.
    // An `import` would also load Node's WebSocket client, which takes 3 MB.
    const { createServer } = process.getBuiltinModule('node:http');
    this.#server = createServer({ requireHostHeader: false }, take).on('checkExpectation', take);
  }

  /** Returns the address with the actual port. Rejects with the error of the operating system. */
  async listen(address: Address): Promise<string> {
    this.#listening = await this.#components.admission.listen(address, {
      name: 'http',
      others: 'probes',
      authenticateMs: FIRST_REQUEST_MS,
      serve: (admitted) => {
        const connection = new HttpConnection(this.#components, admitted);
        this.#connections.add(connection);
        connection.on('close', () => this.#connections.delete(connection));
        this.#server.emit('connection', connection);
        return connection;
      },
    });
    return formatAddress({ host: address.host, port: this.#listening.port });
  }

  async close(): Promise<void> {
    const closed = this.#listening?.close();
    for (const connection of this.#connections) connection.destroy();
    await closed;
  }

  async #answer(
    connection: HttpConnection,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> {
    const { method = '' } = request;
    const isKnown = method === 'GET' || method === 'HEAD' || method === 'POST';
    const refusal = isKnown ? refusalOf(request) : ONLY_GET;
    const answer = refusal ?? affordable(await this.#ask(connection, request), connection.memory);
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

  async #ask({ admitted, memory }: HttpConnection, request: IncomingMessage): Promise<HttpAnswer> {
    const { method, url = '/', headers } = request;
    const [path = '/', query] = url.split(/\?(.*)/s);
    let heldBytes = 0;
    const reserve = (bytes: number): void => {
      const isLarge = heldBytes + bytes > SMALL_BYTES;
      if (isLarge && !memory.hasRoom(bytes, false)) throw memory.shortage();
      heldBytes += bytes;
      memory.hold(bytes);
    };
    try {
      return await this.#handler({
        method: method === 'POST' ? 'POST' : 'GET',
        path,
        query: new URLSearchParams(query),
        headers,
        isEncrypted: 'encrypted' in admitted.socket,
        isLocal: isLocal(admitted.socket as Socket),
        body: (maxBytes) => bodyOf(request, maxBytes, reserve),
        reserve,
      });
    } catch (thrown) {
      const message = Error.isError(thrown) ? thrown.message : String(thrown);
      this.#components.logger.error({ path }, `an HTTP request failed: ${message}`);
      return { status: 500, type: TEXT, body: `${message}\n` };
    } finally {
      memory.hold(-heldBytes);
    }
  }
}

function isLocal({ remoteAddress, localAddress }: Socket): boolean {
  if (remoteAddress === undefined) return false;
  return remoteAddress === localAddress || isLoopback(remoteAddress.replace(/^::ffff:/, ''));
}

function refusalOf({ httpVersion, headers }: IncomingMessage): HttpAnswer | undefined {
  if (httpVersion !== '1.1' || headers.host !== undefined) return undefined;
  return { status: 400, type: TEXT, body: 'the header Host is missing\n' };
}

/**
 * Replaces a large answer by an error if there is no memory for it. It does not use the higher
 * limit for the first waiting response of a connection, because here every answer would be the
 * first.
 */
function affordable(answer: HttpAnswer, memory: MemoryAccount): HttpAnswer {
  const { length } = answer.body;
  if (length <= SMALL_BYTES || memory.hasRoom(length, false)) return answer;
  const body = `${memory.shortage().message}; try again\n`;
  return { status: 503, type: TEXT, body, headers: { 'retry-after': '2' } };
}

export function bodyTooLarge(maxBytes: number): DleError {
  return new DleError('DLE_INVALID_ARGUMENT', `the request has more than ${maxBytes} bytes`);
}

async function bodyOf(
  request: IncomingMessage,
  maxBytes: number,
  reserve: HttpRequest['reserve'],
): Promise<Uint8Array> {
  const refusal = bodyTooLarge(maxBytes);
  if (Number(request.headers['content-length']) > maxBytes) throw refusal;
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  try {
    for await (const chunk of request.iterator({ destroyOnReturn: false })) {
      bytes += chunk.length;
      if (bytes > maxBytes) throw refusal;
      reserve(chunk.length);
      chunks.push(chunk);
    }
    return Buffer.concat(chunks);
  } finally {
    // The rest of a refused body is dropped, so that the client gets to read the answer.
    request.resume();
  }
}
