import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { randomBelow } from '@dle/common';
import { CONNECTIONS, MEMBER, TEN_CALLS } from '../redis-workloads.js';
import { CLUSTER_RECORDS, keyText, seededRandom, VALUE_BYTES } from '../workload.js';
import type { RedisRow, Waves } from './rows.js';

const PIPELINE = 16;
/** Sets reach this size, and then stay at it. */
const MEMBERS = 100_000;
const VALUE = 'v'.repeat(VALUE_BYTES);

/** Returns the actions of the rows. The client is small, so most of the time goes to the nodes. */
export async function redisWaves(port: number): Promise<Record<RedisRow, Waves>> {
  const connections = await Promise.all(
    Array.from({ length: CONNECTIONS }, () => Connection.open(port)),
  );
  const random = seededRandom();
  const key = () => keyText(randomBelow(random, CLUSTER_RECORDS));
  const number = () => `${randomBelow(random, MEMBERS)}`;
  const row =
    (words: () => readonly string[], pipeline = 1): Waves =>
    async (waves) => {
      const commands = () => Array.from({ length: pipeline }, words);
      for (let done = 0; done < waves; done++) {
        const errors = await Promise.all(connections.map((one) => one.send(commands())));
        const error = errors.find((one) => one !== undefined);
        if (error?.startsWith('ERR unknown command')) return undefined;
        if (error !== undefined) throw new Error(error);
      }
      return waves * CONNECTIONS * pipeline;
    };
  const set = () => ['SET', `string:${key()}`, VALUE];
  const get = () => ['GET', `string:${key()}`];
  const fill = Array.from({ length: CLUSTER_RECORDS }, (_, at) => [
    'SET',
    `string:${keyText(at)}`,
    VALUE,
  ]);
  const error = await connections[0]!.send(fill);
  if (error !== undefined) throw new Error(error);
  return {
    SET: row(set),
    GET: row(get),
    INCR: row(() => ['INCR', `counter:${key()}`]),
    'SET-pipelined': row(set, PIPELINE),
    'GET-pipelined': row(get, PIPELINE),
    HSET: row(() => ['HSET', 'hash', number(), MEMBER]),
    LPUSH: row(() => ['LPUSH', 'list', MEMBER]),
    SADD: row(() => ['SADD', 'set', `member:${number()}`]),
    ZADD: row(() => ['ZADD', 'sorted', number(), `member:${number()}`]),
    XADD: row(() => ['XADD', 'stream', '*', 'field', MEMBER]),
    EVAL: row(() => ['EVAL', TEN_CALLS, '1', `counts:${key()}`]),
  };
}

/** Counts replies. It knows only those that are not arrays and have no line break in a value. */
class Connection {
  readonly #socket: Socket;
  #rest = '';
  #isInValue = false;
  #missing = 0;
  #error: string | undefined;
  #resolve: ((error: string | undefined) => void) | undefined;

  static async open(port: number): Promise<Connection> {
    const socket = connect({ port, host: '127.0.0.1', noDelay: true });
    await once(socket, 'connect');
    return new Connection(socket);
  }

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.setEncoding('latin1');
    socket.on('data', (text: string) => this.#read(text));
    socket.on('error', ({ message }) => this.#resolve?.(message));
    socket.on('close', () => this.#resolve?.('the node has closed the connection'));
  }

  /** Resolves when all commands have their replies, with the first error among them. */
  send(commands: readonly (readonly string[])[]): Promise<string | undefined> {
    if (this.#socket.destroyed) return Promise.resolve('the node has closed the connection');
    let text = '';
    for (const words of commands) {
      text += `*${words.length}\r\n`;
      for (const word of words) text += `$${word.length}\r\n${word}\r\n`;
    }
    this.#missing = commands.length;
    this.#error = undefined;
    this.#socket.write(text, 'latin1');
    return new Promise((resolve) => {
      this.#resolve = resolve;
    });
  }

  #read(text: string): void {
    const lines = (this.#rest + text).split('\r\n');
    this.#rest = lines.pop()!;
    for (const line of lines) {
      if (!this.#isInValue && line.startsWith('-')) this.#error ??= line.slice(1);
      this.#isInValue = !this.#isInValue && line.startsWith('$') && line !== '$-1';
      if (!this.#isInValue) this.#missing--;
    }
    if (this.#missing === 0) this.#resolve?.(this.#error);
  }
}
