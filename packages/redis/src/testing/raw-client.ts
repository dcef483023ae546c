import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import type { Command, Endpoint } from '../backend.js';
import { replyEnd } from '../protocol/split-array.js';

/** Sends commands, and returns the replies as they arrive, byte for byte. */
export class RawClient {
  readonly #socket: Socket;
  #received: Buffer = Buffer.alloc(0);
  /** Called when bytes arrive, or when the connection ends. */
  #wake = (): void => {};

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.on('data', (chunk: Buffer) => {
      this.#received = Buffer.concat([this.#received, chunk]);
      this.#wake();
    });
    socket.on('end', () => this.#wake());
    // A server that is killed resets its connections.
    socket.on('error', () => this.#wake());
  }

  static async connect({ host, port }: Endpoint): Promise<RawClient> {
    const socket = connect({ host, port, noDelay: true });
    await once(socket, 'connect');
    return new RawClient(socket);
  }

  /** Sends the commands at once, and waits for as many replies. */
  async send(commands: readonly Command[]): Promise<Buffer[]> {
    this.#socket.write(Buffer.concat(commands.map(encodeCommand)));
    return await this.receive(commands.length);
  }

  /** Waits for `count` replies or messages. */
  async receive(count: number): Promise<Buffer[]> {
    const replies: Buffer[] = [];
    while (replies.length < count) {
      const end = this.#received.length === 0 ? -1 : replyEnd(this.#received, 0);
      if (end >= 0) {
        replies.push(this.#received.subarray(0, end));
        this.#received = this.#received.subarray(end);
      } else if (this.#socket.readableEnded || this.#socket.errored !== null) {
        throw new Error('the server has closed the connection');
      } else {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
    }
    return replies;
  }

  close(): void {
    this.#socket.destroy();
  }
}

export function commandOf(...words: readonly string[]): Command {
  return words.map((word) => Buffer.from(word, 'latin1'));
}

/** Returns a command as clients send it. */
export function encodeCommand(words: Command): Buffer {
  const parts = words.flatMap((word) => [
    Buffer.from(`$${word.length}\r\n`),
    word,
    Buffer.from('\r\n'),
  ]);
  return Buffer.concat([Buffer.from(`*${words.length}\r\n`), ...parts]);
}
