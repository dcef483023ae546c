import type { Socket } from '@dle/net';
import { addressOf } from '@dle/virtual';
import { world } from '@dle/virtual/testing';
import { onTestFinished } from 'vitest';

/** Errors are texts that begin with `-`. Maps and sets are arrays. */
export type Value = string | number | null | Value[];

/** A client on virtual time that shows what libraries hide: pushes, and their place among replies. */
export class RawConnection {
  /** Replies and pushes, in the order of their arrival. */
  readonly heard: Value[] = [];
  readonly pushes: Value[][] = [];
  onPush = (_push: Value[]): void => {};
  isClosed = false;
  readonly #socket;
  readonly #waiting: ((reply: Value) => void)[] = [];
  #text = '';
  #at = 0;

  /** Connects to the Redis port of a node, and sends the commands. */
  static async open(id: number, ...commands: string[]): Promise<RawConnection> {
    const { sockets } = world.process().components;
    const connection = new RawConnection(sockets.connect({ host: addressOf(id), port: 6_379 }));
    onTestFinished(() => connection.close());
    for (const command of commands) {
      const reply = await connection.send(command);
      if (/^-/.test(`${reply}`)) throw new Error(`${command}: ${reply}`);
    }
    connection.heard.length = 0;
    return connection;
  }

  constructor(socket: Socket) {
    this.#socket = socket;
    this.#socket.on('data', (chunk) => this.#receive(Buffer.from(chunk as Uint8Array)));
    const closed = (): void => {
      this.isClosed = true;
      for (const reply of this.#waiting.splice(0)) reply('-closed');
    };
    this.#socket.on('error', closed);
    this.#socket.on('end', closed);
    this.#socket.on('close', closed);
  }

  /** A text is split at its spaces. `onReply` runs before any later push is seen. */
  send(command: string | readonly string[], onReply?: (reply: Value) => void): Promise<Value> {
    return this.sendText(encode(command), onReply);
  }

  /** Sends one command as it is. */
  sendText(text: string, onReply?: (reply: Value) => void): Promise<Value> {
    if (this.isClosed) return Promise.resolve('-closed');
    this.#socket.write(Buffer.from(text, 'latin1'));
    return new Promise((resolve) =>
      this.#waiting.push((reply) => {
        onReply?.(reply);
        resolve(reply);
      }),
    );
  }

  /** Sends commands in one packet. Their replies are in `heard`. */
  pipeline(commands: readonly string[]): void {
    this.#socket.write(Buffer.from(commands.map(encode).join(''), 'latin1'));
    this.#waiting.push(...commands.map(() => () => {}));
  }

  /** Closes only the side of the client. */
  end(): void {
    this.#socket.end();
  }

  close(): void {
    this.#socket.destroy();
  }

  #receive(chunk: Buffer): void {
    this.#text += chunk.toString('latin1');
    for (this.#at = 0; ; this.#at = 0) {
      const value = this.#read();
      if (value === undefined) return;
      const isPush = this.#text[0] === '>' || this.#waiting.length === 0;
      this.#text = this.#text.slice(this.#at);
      this.heard.push(value);
      if (isPush) {
        this.pushes.push([value].flat());
        this.onPush([value].flat());
      } else this.#waiting.shift()!(value);
    }
  }

  /** Returns undefined if the value is not complete. */
  #read(): Value | undefined {
    const end = this.#text.indexOf('\r\n', this.#at);
    if (end < 0) return undefined;
    const [sign, line] = [this.#text[this.#at]!, this.#text.slice(this.#at + 1, end)];
    this.#at = end + 2;
    if (sign === '_' || (line === '-1' && sign !== ':')) return null;
    if (sign === ':') return Number(line);
    if ('$='.includes(sign)) {
      this.#at += Number(line) + 2;
      return this.#at > this.#text.length ? undefined : this.#text.slice(end + 2, this.#at - 2);
    }
    if (!'*>~%'.includes(sign)) return sign === '-' ? `-${line}` : line;
    const items = Array.from({ length: Number(line) * (sign === '%' ? 2 : 1) }, () => this.#read());
    return items.includes(undefined) ? undefined : (items as Value[]);
  }
}

function encode(command: string | readonly string[]): string {
  const words = typeof command === 'string' ? command.split(' ') : command;
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
}
