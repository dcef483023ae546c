import { once } from 'node:events';
import { connect } from 'node:net';
import type { Socket } from '@dle/net';

/**
 * A Redis client that takes little CPU time, because it only counts the replies. Arrays must not
 * be nested, and values must not contain a line break.
 */
export class CountingConnection {
  readonly #socket: Socket;
  #rest = '';
  #isInValue = false;
  #missing = 0;
  #error: string | undefined;
  #resolve: ((error: string | undefined) => void) | undefined;

  static async open(port: number): Promise<CountingConnection> {
    const socket = connect({ port, host: '127.0.0.1', noDelay: true });
    await once(socket, 'connect');
    return new CountingConnection(socket);
  }

  constructor(socket: Socket) {
    this.#socket = socket;
    socket.on('data', (chunk) => this.#read(latin1Of(chunk)));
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
    this.#socket.write(Buffer.from(text, 'latin1'));
    return new Promise((resolve) => {
      this.#resolve = resolve;
    });
  }

  close(): void {
    this.#socket.destroy();
  }

  #read(text: string): void {
    const lines = (this.#rest + text).split('\r\n');
    this.#rest = lines.pop()!;
    for (const line of lines) {
      if (!this.#isInValue && line.startsWith('-')) this.#error ??= line.slice(1);
      if (!this.#isInValue && line.startsWith('*'))
        this.#missing += Math.max(0, Number(line.slice(1)));
      this.#isInValue = !this.#isInValue && line.startsWith('$') && line !== '$-1';
      if (!this.#isInValue) this.#missing--;
    }
    if (this.#missing === 0) this.#resolve?.(this.#error);
  }
}

function latin1Of({ buffer, byteOffset, length }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, length).toString('latin1');
}
