import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import { DleError, type DleErrorCode } from '@dle/common';
import type { Address } from './address.js';
import { explainCertificate, type Trust, tlsOptionsOf } from './certificate.js';
import { accepted, Refused, type Reply, ReplyReader } from './replies.js';

/** The words of a command, with one character for each byte. */
export type Words = readonly string[];

/**
 * Matches the error replies that concern only one key. Any other error means that the server cannot
 * go on.
 */
const ABOUT_A_KEY =
  /^(?:WRONGTYPE|NOPERM|NOGROUP|NOPROTO|BUSYKEY|EXECABORT|ERR(?! DLE_(?!LIMIT|INVALID_ARGUMENT|UNSUPPORTED))|[a-z])/;

/** The errors that a restart or an election of the server can cause, and that a retry may fix. */
const TRANSIENT_CODES: readonly string[] = [
  'DLE_CONNECTION_LOST',
  'DLE_TIMEOUT',
  'DLE_UNAVAILABLE',
];
/** The first and the longest backoff of `retry`, which doubles in between. */
const [FIRST_RETRY_MS, MAX_RETRY_MS] = [50, 1_000];
/**
 * The interval of keep-alives. The setting `timeout` of Redis can close an idle connection after
 * one second.
 */
const IDLE_MS = 500;
/** A command without effect. It is not `PING`, which a Redis refuses if it cannot save. */
export const NOTHING: Words = ['ECHO', ''];
/**
 * A replication link counts as lost after this time without data. It is the default `repl-timeout`
 * of Redis, whose master sends a ping every ten seconds.
 */
const SILENCE_MS = 60_000;

const CODES: Readonly<Record<string, DleErrorCode>> = {
  NOAUTH: 'DLE_UNAUTHENTICATED',
  WRONGPASS: 'DLE_UNAUTHENTICATED',
  NOPERM: 'DLE_FORBIDDEN',
  OOM: 'DLE_DISK_FULL',
};

export interface Server extends Address, Trust {}

/** A connection to a server of the Redis protocol. It has one pipeline in progress at a time. */
export class Connection {
  /** For how many milliseconds `retry` keeps trying. */
  patienceMs = 0;
  /** Called by `retry` after each reconnect. */
  onReopen: (() => Promise<void>) | undefined;
  /**
   * Receives the keys of each invalidation of `CLIENT TRACKING`, or null if all keys are invalid.
   */
  onInvalidate: ((keys: Words | null) => void) | undefined;
  /**
   * If set, it receives all incoming bytes in place of the reply parser, and finally the error that
   * ends the connection.
   */
  raw: { data(chunk: Buffer): void; end(reason: DleError): void } | undefined;
  readonly #side: string;
  #server: Server;
  #socket!: Socket;
  #reader!: ReplyReader;
  readonly #timeoutMs: number;
  #waiting: { count: number; replies: Reply[]; done: PromiseWithResolvers<Reply[]> } | undefined;
  #failure: DleError | undefined;
  #hasAnswered = false;
  #isEnded = false;
  #silence: NodeJS.Timeout | undefined;
  #database = 0;
  #idle: NodeJS.Timeout | undefined;
  /** Whether the next reply answers a keep-alive, and is dropped. */
  #skipsReply = false;
  /** Whether an error such as `NOAUTH` leaves the connection open. */
  #expectsError = false;

  constructor(side: string, server: Server, timeoutMs: number) {
    this.#side = side;
    this.#server = server;
    this.#timeoutMs = timeoutMs;
  }

  /** The name of the server in messages, such as `the source 127.0.0.1:6379`. */
  get name(): string {
    const { host, port, path = `${host}:${port}` } = this.#server;
    return `the ${this.#side} ${path}`;
  }

  get database(): number {
    return this.#database;
  }

  /** Connects or reconnects, and logs in. @throws DleError */
  async open(server: Server = this.#server): Promise<void> {
    if (this.#isEnded) throw this.#failure;
    this.#server = server;
    this.#skipsReply = false;
    this.#idle ??= setInterval(() => this.#keepAlive(), IDLE_MS).unref();
    this.raw = undefined;
    clearTimeout(this.#silence);
    this.#socket
      ?.removeAllListeners()
      .on('error', () => {})
      .destroy();
    this.#failure = undefined;
    this.#database = 0;
    this.#reader = new ReplyReader();
    const { host, port, path, isTls } = this.#server;
    const place = path === undefined ? { host, port } : { path };
    const socket = isTls ? connectTls({ ...place, ...tlsOptionsOf(this.#server) }) : connect(place);
    this.#socket = socket.setNoDelay().setKeepAlive(true, 10_000);
    socket.on('data', (chunk: Buffer) =>
      this.raw ? this.raw.data(chunk) : this.#receive(this.#reader.read(chunk)),
    );
    socket.on('timeout', () => this.#lose('DLE_TIMEOUT', `no reply in ${this.#timeoutMs} ms`));
    socket.on('error', (error) => {
      const why = explainCertificate(error, this.#side, this.#server);
      if (why === undefined) this.#lose('DLE_CONNECTION_LOST', error.message);
      else this.drop(new DleError('DLE_CONNECTION_LOST', `${this.name}: ${why}`));
    });
    socket.on('close', () => this.#lose('DLE_CONNECTION_LOST', 'it has closed the connection'));
    await this.#logIn();
  }

  /**
   * Runs `work`, and repeats it on a new connection if this one is lost. `work` must select its
   * database itself.
   */
  async retry<T>(work: (isRepeated: boolean) => Promise<T>): Promise<T> {
    let giveUpAt: number | undefined;
    for (let backoffMs = FIRST_RETRY_MS; ; backoffMs = Math.min(2 * backoffMs, MAX_RETRY_MS)) {
      try {
        if (giveUpAt !== undefined) await this.open().then(this.onReopen);
        return await work(giveUpAt !== undefined);
      } catch (thrown) {
        giveUpAt ??= performance.now() + this.patienceMs;
        if (!this.isLostBy(thrown) || performance.now() >= giveUpAt) throw thrown;
      }
      await sleep(backoffMs);
    }
  }

  /** Whether the error has ended this connection, and a new one may work. */
  isLostBy(thrown: unknown): boolean {
    return (
      thrown === this.#failure && TRANSIENT_CODES.includes(this.#failure!.code) && !this.#isEnded
    );
  }

  #keepAlive(): void {
    if (this.#waiting || this.#skipsReply || this.raw || this.#failure) return;
    this.#skipsReply = true;
    this.write([NOTHING]);
  }

  async #logIn(): Promise<void> {
    const { user, password, isTls, path } = this.#server;
    if (password === undefined) return;
    if (!isTls && path === undefined) await this.#tryPlainText();
    const words = [user ?? 'default', password].map((text) => Buffer.from(text).toString('latin1'));
    let [reply] = await this.send([['AUTH', ...words]]);
    // Redis before version 6 has no users, and takes only the password.
    if (reply instanceof Refused) [reply] = await this.send([['AUTH', words[1]!]]);
    if (!(reply instanceof Refused)) return;
    throw new DleError('DLE_UNAUTHENTICATED', `${this.name} refuses the password`);
  }

  /** Asks without the password first, which must not reach a server that requires TLS. */
  async #tryPlainText(): Promise<void> {
    this.#expectsError = true;
    const [reply] = await this.send([NOTHING]).finally(() => {
      this.#expectsError = false;
    });
    if (!(reply instanceof Refused) || !reply.message.includes('DLE_HELLO_REFUSED')) return;
    throw new DleError('DLE_HELLO_REFUSED', `${this.name} requires TLS: use rediss://`);
  }

  /** Sends `SELECT` only if it is needed, because proxies refuse it. @throws DleError */
  async select(database: number): Promise<void> {
    if (database !== this.#database) await this.require(['SELECT', `${database}`]);
    this.#database = database;
  }

  /**
   * Sends commands as one pipeline, and returns their replies. An error among them concerns only
   * one key. For `keepsErrors`, see `ReplyReader`.
   *
   * @throws DleError
   */
  async send(commands: readonly Words[], keepsErrors = false): Promise<Reply[]> {
    if (this.#failure !== undefined) throw this.#failure;
    if (commands.length === 0) return [];
    const done = Promise.withResolvers<Reply[]>();
    this.#waiting = { count: commands.length, replies: [], done };
    this.#reader.keepsErrors = keepsErrors;
    this.#socket.setTimeout(this.#timeoutMs);
    this.write(commands);
    return await done.promise;
  }

  /**
   * Starts a watchdog that ends the connection if no bytes arrive for `SILENCE_MS`, or for the
   * timeout if that is longer.
   */
  expectBytes(): void {
    const timer = setTimeout(
      () => this.#lose('DLE_TIMEOUT', 'it sends nothing'),
      Math.max(this.#timeoutMs, SILENCE_MS),
    );
    this.#socket.on('data', () => timer.refresh());
    this.#silence = timer;
  }

  /** Sends commands without waiting for their replies. */
  write(commands: readonly Words[]): void {
    let text = '';
    for (const words of commands) {
      text += `*${words.length}\r\n`;
      for (const word of words) text += `$${word.length}\r\n${word}\r\n`;
    }
    this.#socket.write(text, 'latin1');
  }

  /** Sends one command, and returns its reply. @throws Refused for an error reply, or DleError */
  async call<T extends Reply>(words: Words): Promise<T> {
    return accepted<T>((await this.send([words]))[0]);
  }

  /**
   * Like `call`, for a command without which the copy cannot go on: an error reply becomes a
   * DleError.
   */
  async require<T extends Reply>(words: Words): Promise<T> {
    const [reply] = await this.send([words]);
    if (reply instanceof Refused) throw this.#errorOf(reply, ` ${words[0]}`);
    return reply as T;
  }

  close(reason: DleError = new DleError('DLE_CLOSED', 'the copy has ended')): void {
    this.#isEnded = true;
    clearInterval(this.#idle);
    this.drop(reason);
  }

  /** Ends the connection until the next `open`. */
  drop(reason: DleError): void {
    clearTimeout(this.#silence);
    if (this.#failure === undefined) this.raw?.end(reason);
    this.#failure ??= reason;
    this.#waiting?.done.reject(this.#failure);
    this.#waiting = undefined;
    this.#socket?.destroy();
  }

  #receive(replies: readonly Reply[] | undefined): void {
    if (replies === undefined) {
      this.#lose('DLE_BAD_FRAME', 'it does not speak the Redis protocol');
      return;
    }
    for (const reply of replies) {
      this.#hasAnswered = true;
      if (this.onInvalidate && Array.isArray(reply) && reply[0] === 'invalidate') {
        this.onInvalidate(reply[1]);
        continue;
      }
      if (this.#skipsReply) {
        this.#skipsReply = false;
        continue;
      }
      if (reply instanceof Refused && !this.#expectsError && !ABOUT_A_KEY.test(reply.message)) {
        this.drop(this.#errorOf(reply, ''));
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
    const advice =
      this.#hasAnswered || this.#server.path !== undefined
        ? ''
        : `; check that this is its Redis port, and whether it ${tls}`;
    this.drop(new DleError(code, `${this.name}: ${reason}${advice}`));
  }
}
