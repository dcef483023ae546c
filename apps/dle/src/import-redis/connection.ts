import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls, type SecureContextOptions } from 'node:tls';
import { DleError, type DleErrorCode } from '@dle/common';
import { type Resolvers, withResolvers } from '@dle/common/internal';
import type { Address } from './address.js';
import { accepted, Refused, type Reply, ReplyReader } from './replies.js';

/** The words of a command, with one character for each byte. */
export type Words = readonly string[];

/** Errors that concern one key. Any other one means that the server cannot go on. */
const ABOUT_A_KEY =
  /^(?:WRONGTYPE|NOPERM|NOGROUP|EXECABORT|ERR(?! DLE_(?!LIMIT|INVALID_ARGUMENT))|[a-z])/;

const CODES: Readonly<Record<string, DleErrorCode>> = {
  NOAUTH: 'DLE_UNAUTHENTICATED',
  WRONGPASS: 'DLE_UNAUTHENTICATED',
  NOPERM: 'DLE_FORBIDDEN',
  OOM: 'DLE_DISK_FULL',
};

export interface Server extends Address {
  readonly tls?: Pick<SecureContextOptions, 'ca' | 'cert' | 'key'> | undefined;
}

/** A connection to a server of the Redis protocol. It has one pipeline in progress at a time. */
export class Connection {
  /** Such as `the source 127.0.0.1:6379`. */
  readonly name: string;
  readonly #server: Server;
  readonly #socket: Socket;
  readonly #timeoutMs: number;
  #waiting: { count: number; replies: Reply[]; done: Resolvers<Reply[]> } | undefined;
  #failure: DleError | undefined;
  #hasAnswered = false;
  #database = 0;

  constructor(side: string, server: Server, timeoutMs: number) {
    const { host, port, isTls, tls } = server;
    this.name = `the ${side} ${host}:${port}`;
    this.#server = server;
    this.#timeoutMs = timeoutMs;
    const named = isIP(host) === 0 ? { servername: host } : {};
    const socket = isTls ? connectTls({ host, port, ...named, ...tls }) : connect({ host, port });
    this.#socket = socket.setNoDelay();
    const reader = new ReplyReader();
    socket.on('data', (chunk: Buffer) => this.#receive(reader.read(chunk)));
    socket.on('timeout', () => this.#lose('DLE_TIMEOUT', `no reply in ${timeoutMs} ms`));
    socket.on('error', (error) => this.#lose('DLE_CONNECTION_LOST', error.message));
    socket.on('close', () => this.#lose('DLE_CONNECTION_LOST', 'it has closed the connection'));
  }

  /** @throws DleError */
  async logIn(): Promise<void> {
    const { user, password } = this.#server;
    if (password === undefined) return;
    const words = [user ?? 'default', password].map((text) => Buffer.from(text).toString('latin1'));
    let [reply] = await this.send([['AUTH', ...words]]);
    // Redis has users since version 6.
    if (reply instanceof Refused) [reply] = await this.send([['AUTH', words[1]!]]);
    if (!(reply instanceof Refused)) return;
    throw new DleError('DLE_UNAUTHENTICATED', `${this.name} refuses the password`);
  }

  /** Sends `SELECT` only if it is needed, because proxies refuse it. @throws DleError */
  async select(database: number): Promise<void> {
    if (database !== this.#database) await this.require(['SELECT', `${database}`]);
    this.#database = database;
  }

  /** Returns the replies. Those that are errors concern single keys. @throws DleError */
  async send(commands: readonly Words[]): Promise<Reply[]> {
    if (this.#failure !== undefined) throw this.#failure;
    if (commands.length === 0) return [];
    let text = '';
    for (const words of commands) {
      text += `*${words.length}\r\n`;
      for (const word of words) text += `$${word.length}\r\n${word}\r\n`;
    }
    const done = withResolvers<Reply[]>();
    this.#waiting = { count: commands.length, replies: [], done };
    this.#socket.setTimeout(this.#timeoutMs).write(text, 'latin1');
    return await done.promise;
  }

  /** @throws Refused, or DleError */
  async call<T extends Reply>(words: Words): Promise<T> {
    return accepted<T>((await this.send([words]))[0]);
  }

  /** For a command without which the import cannot go on. @throws DleError */
  async require<T extends Reply>(words: Words): Promise<T> {
    const [reply] = await this.send([words]);
    if (reply instanceof Refused) throw this.#errorOf(reply, ` ${words[0]}`);
    return reply as T;
  }

  close(reason: DleError = new DleError('DLE_CLOSED', 'the import has ended')): void {
    this.#failure ??= reason;
    this.#waiting?.done.reject(this.#failure);
    this.#waiting = undefined;
    this.#socket.destroy();
  }

  #receive(replies: readonly Reply[] | undefined): void {
    if (replies === undefined) {
      this.#lose('DLE_BAD_FRAME', 'it does not speak the Redis protocol');
      return;
    }
    for (const reply of replies) {
      this.#hasAnswered = true;
      if (reply instanceof Refused && !ABOUT_A_KEY.test(reply.message)) {
        this.close(this.#errorOf(reply, ''));
      }
      const waiting = this.#waiting;
      if (waiting === undefined || waiting.replies.push(reply) < waiting.count) continue;
      this.#waiting = undefined;
      this.#socket.setTimeout(0);
      waiting.done.resolve(waiting.replies);
    }
  }

  #errorOf({ message }: Refused, what: string): DleError {
    const code = CODES[message.split(' ', 1)[0]!] ?? 'DLE_UNAVAILABLE';
    const advice = code === 'DLE_UNAUTHENTICATED' ? ' Check the user and password in its URL' : '';
    return new DleError(code, `${this.name} refuses${what}: ${message}${advice}`);
  }

  #lose(code: DleErrorCode, reason: string): void {
    const tls = this.#server.isTls ? 'has TLS, with this CA' : 'needs rediss://';
    const advice = this.#hasAnswered
      ? ''
      : `; check that this is its Redis port, and whether it ${tls}`;
    this.close(new DleError(code, `${this.name}: ${reason}${advice}`));
  }
}
