/** Loads that clients can put on a node, in all combinations of their kinds. */
import { randomBytes } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect as connectTls, createSecureContext, type SecureContext } from 'node:tls';
import { crc32 } from '@dle/common';
import { PROTOCOL_RANGE } from '@dle/net';
import {
  encodeControl,
  FRAME_HEADER_BYTES,
  FrameKind,
  FrameParser,
  viewed,
  writeFrameHeader,
} from '@dle/net/internal';
import { type Envelope, getRequest, newPut, putRequest } from '@dle/protocol';

export const KINDS = {
  connections: [1, 100, 4_000],
  depth: [1, 256],
  traffic: ['small', 'large requests', 'large replies'],
  reader: ['fast', 'slow', 'gone'],
  port: ['redis', 'native'],
  at: ['leader', 'follower'],
} as const;

export type Load = { readonly [Kind in keyof typeof KINDS]: (typeof KINDS)[Kind][number] };

export const LOADS = Object.entries(KINDS).reduce<object[]>(
  (loads, [kind, values]) =>
    loads.flatMap((load) => values.map((one) => ({ ...load, [kind]: one }))),
  [{}],
) as Load[];

/** The sizes of the values that must be stored before a load, each under its size as the key. */
export const SIZES = [100, 200_000, 8_000_000] as const;
const DOLLAR = 36;
/** A slow reader reads nothing for this long, and a gone one leaves after it, in milliseconds. */
const PAUSE_MS = { slow: 2_500, gone: 500 };

export interface Target {
  readonly port: number;
  /** The certificate of the authority, if the node has TLS. */
  readonly ca: string | undefined;
}

export function valueOfSize(size: number): Buffer {
  return Buffer.from(randomBytes(size).toString('base64').slice(0, size));
}

/** What a client sends to a port, and how it finds the ends of the answers. */
interface Protocol {
  readonly greeting: Uint8Array;
  readonly write: Uint8Array;
  readonly read: Uint8Array;
  /** Returns a function that says how many answers end in each received chunk. */
  counter(): (chunk: Buffer) => number;
}

/**
 * Connects the clients, and lets them send until `signal` aborts. The node may refuse some, and may
 * close their connections.
 */
export async function startLoad(load: Load, target: Target, signal: AbortSignal): Promise<void> {
  const { connections, depth, traffic } = load;
  // Many clients have smaller values, so that this process can keep up with them.
  const size = SIZES[traffic === 'small' ? 0 : connections > 100 ? 1 : 2];
  const protocol = (load.port === 'redis' ? redis : native)(size);
  const { ca } = target;
  // The curve of dle's own client. With the default of Node, a handshake takes three times as long.
  const tls = ca === undefined ? undefined : createSecureContext({ ca, ecdhCurve: 'X25519' });
  const clients: Sender[] = [];
  signal.addEventListener('abort', () => {
    for (const { socket } of clients) socket.destroy();
  });
  while (clients.length < connections) {
    const length = Math.min(100, connections);
    const more = Array.from({ length }, () => new Sender(target.port, tls, protocol.counter()));
    clients.push(...more);
    await Promise.all(more.map((one) => one.ask(protocol.greeting, 1)));
  }
  for (const [at, client] of clients.entries()) {
    const writes = traffic === 'small' ? at % 2 === 0 : traffic === 'large requests';
    void client.repeat(writes ? protocol.write : protocol.read, depth, load.reader);
  }
}

class Sender {
  readonly socket: Socket;
  #missing = 0;
  #answered = (): void => {};

  constructor(
    port: number,
    secureContext: SecureContext | undefined,
    count: (chunk: Buffer) => number,
  ) {
    const address = { host: '127.0.0.1', port };
    this.socket = secureContext ? connectTls({ ...address, secureContext }) : connect(address);
    this.socket.on('error', () => {}).on('close', () => this.#answered());
    this.socket.on('data', (chunk: Buffer) => {
      this.#missing -= count(chunk);
      if (this.#missing <= 0) this.#answered();
    });
  }

  /** Resolves when all requests are answered, or the connection has ended. */
  ask(request: Uint8Array, times: number): Promise<void> {
    const { socket } = this;
    this.#missing = times;
    if (request.length < 1_000) socket.write(Buffer.concat(Array(times).fill(request)));
    else void this.#writeInTurn(request, times);
    return new Promise((resolve) => {
      this.#answered = resolve;
    });
  }

  async repeat(request: Uint8Array, times: number, reader: Load['reader']): Promise<void> {
    const { socket } = this;
    while (!socket.destroyed) {
      const answered = this.ask(request, times);
      if (reader !== 'fast') {
        socket.pause();
        await sleep(PAUSE_MS[reader]);
        if (reader === 'gone') socket.destroy();
        socket.resume();
      }
      await answered;
    }
  }

  async #writeInTurn(request: Uint8Array, times: number): Promise<void> {
    for (let left = times; left > 0 && !this.socket.destroyed; left--) {
      await new Promise((written) => this.socket.write(request, written));
    }
  }
}

function redis(size: number): Protocol {
  const head = `*3\r\n$3\r\nSET\r\n$4\r\nload\r\n$${size}\r\n`;
  return {
    greeting: Buffer.from('PING\r\n'),
    write: Buffer.concat([Buffer.from(head), valueOfSize(size), Buffer.from('\r\n')]),
    read: Buffer.from(`GET ${size}\r\n`),
    // The values have no line ends, so each reply but a string has one, and a string has two.
    counter: () => {
      let [isLineStart, isInValue] = [true, false];
      return (chunk) => {
        let replies = 0;
        for (let at = 0; at < chunk.length;) {
          if (isLineStart) isInValue = !isInValue && chunk[at] === DOLLAR;
          at = chunk.indexOf('\n', at) + 1;
          isLineStart = at > 0;
          if (!isLineStart) break;
          if (!isInValue) replies++;
        }
        return replies;
      };
    },
  };
}

function native(size: number): Protocol {
  const hello = { protocol: PROTOCOL_RANGE, role: 'client', lane: 'client' };
  const put = newPut(Buffer.from('load'), valueOfSize(size));
  return {
    greeting: frameOf(FrameKind.hello, { control: hello, raw: [] }),
    write: frameOf(FrameKind.request, putRequest([put])),
    read: frameOf(FrameKind.request, getRequest(Buffer.from(`${size}`), 'linearizable')),
    counter: () => {
      const parser = new FrameParser(2 * SIZES[2]);
      return (chunk) => {
        let answers = 0;
        for (parser.push(chunk); parser.next();) {
          if (parser.kind !== FrameKind.ping && parser.kind !== FrameKind.pong) answers++;
        }
        return answers;
      };
    },
  };
}

function frameOf(kind: FrameKind, { control, raw }: Envelope): Uint8Array {
  const { bytes, start, end } = encodeControl(control);
  const body = Buffer.concat([bytes.subarray(start, end), ...raw]);
  const header = viewed(Buffer.alloc(FRAME_HEADER_BYTES));
  const lengths = { controlLength: end - start, rawLength: body.length - (end - start) };
  const id = kind === FrameKind.request ? 1 : 0;
  writeFrameHeader(header, 0, { kind, id, ...lengths, bodyChecksum: crc32(body) });
  return Buffer.concat([header.bytes, body]);
}
