import { latin1 } from '@dle/common/internal';
import { addressOf, type Life, type VirtualSocket } from '@dle/virtual';
import { type Machine, REDIS_PORT } from '../cluster/machine.js';
import type { SimCluster } from '../cluster/sim-cluster.js';

export type Words = readonly (string | number)[];
export type Reply = string | number | null | { readonly error: string } | readonly Reply[];

/** A client that waits finds out after so long that the other end is gone, in election timeouts. */
const KEEP_ALIVE_TIMEOUTS = 5;

const MESSAGES = new Set([
  'message',
  'pmessage',
  'smessage',
  'invalidate',
  'tracking-redir-broken',
]);

/** A connection to the Redis port of one node, for one request at a time. */
export class Connection {
  readonly machine: Machine;
  readonly socket: VirtualSocket;
  /** The replies to the commands of the last `send`, as far as they have arrived. */
  replies: Reply[] = [];
  /** Gets what is no reply: the messages for subscribers and caches. */
  onMessage: ((message: readonly Reply[]) => void) | undefined;
  readonly #cluster: SimCluster;
  readonly #life: Life;
  #received = '';
  #awaited = 0;
  #settle: (replies: readonly Reply[] | undefined) => void = () => {};

  constructor(cluster: SimCluster, life: Life, host: number, machine: Machine) {
    this.machine = machine;
    this.#cluster = cluster;
    this.#life = life;
    const sockets = cluster.network.socketsOf(life, host);
    this.socket = sockets.connect({
      host: addressOf(machine.id),
      port: REDIS_PORT,
    }) as VirtualSocket;
    this.socket.on('data', (bytes: Uint8Array) => this.#receive(latin1(bytes)));
    this.socket.on('end', () => this.close());
    this.socket.on('error', () => this.close());
  }

  get isClosed(): boolean {
    return this.socket.destroyed;
  }

  /**
   * Resolves with the reply to the last command, or with undefined if the connection ends first.
   * A timeout closes it.
   */
  send(commands: readonly Words[], timeoutMs: number): Promise<Reply | undefined> {
    return this.exchange(commands, timeoutMs, (replies) => replies?.at(-1));
  }

  /** Does the same with all replies. `take` gets them before any message that follows them. */
  exchange<Result>(
    commands: readonly Words[],
    timeoutMs: number,
    take: (replies: readonly Reply[] | undefined) => Result,
  ): Promise<Result> {
    this.write(commands);
    return this.#await(commands.length, timeoutMs, take);
  }

  /** Resolves when `count` commands of later calls of `write` have `replies`, or the connection ends. */
  stream(count: number, timeoutMs: number): Promise<void> {
    return this.#await(count, timeoutMs, () => {});
  }

  /** Resolves after `count` further replies, the end, or `ms`. The connection stays as it is. */
  async awaitMore(count: number, ms: number): Promise<void> {
    if (count === 0 || this.isClosed) return;
    this.#awaited = this.replies.length + count;
    const cancel = this.#life.clock.setTimer(() => this.#settle(undefined), ms);
    await new Promise((resolve) => {
      this.#settle = resolve;
    });
    cancel();
  }

  write(commands: readonly Words[]): void {
    if (!this.isClosed) this.socket.write(Buffer.from(commands.map(encode).join(''), 'latin1'));
  }

  #await<Result>(
    count: number,
    timeoutMs: number,
    take: (replies: readonly Reply[] | undefined) => Result,
  ): Promise<Result> {
    this.replies = [];
    if (this.isClosed) return Promise.resolve(take(undefined));
    this.#awaited = count;
    const { clock } = this.#life;
    let cancel: () => void;
    const keepAlive = (): void => {
      cancel = clock.setTimer(() => {
        if (this.socket.hasLostPeer) this.close();
        else keepAlive();
      }, this.#cluster.timeouts(KEEP_ALIVE_TIMEOUTS));
    };
    if (timeoutMs === Number.POSITIVE_INFINITY) keepAlive();
    else cancel = clock.setTimer(() => this.close(), timeoutMs);
    return new Promise((resolve) => {
      this.#settle = (replies) => {
        this.#settle = () => {};
        cancel();
        resolve(take(replies));
      };
    });
  }

  /** Resolves when the node has read `words`, which are sent next. Only a simulation can know. */
  whenRead(words: Words): Promise<void> {
    let left = encode(words).length;
    return new Promise((resolve) => {
      this.socket.peer?.on('data', ({ length }: Uint8Array) => {
        left -= length;
        if (left <= 0) resolve();
      });
    });
  }

  close(): void {
    this.socket.destroy();
    this.#settle(undefined);
  }

  #receive(text: string): void {
    this.#received += text;
    for (let parsed = parse(this.#received, 0); parsed; parsed = parse(this.#received, 0)) {
      this.#received = this.#received.slice(parsed.end);
      const { reply } = parsed;
      if (this.onMessage && Array.isArray(reply) && MESSAGES.has(reply[0])) this.onMessage(reply);
      else if (this.replies.push(reply) === this.#awaited) this.#settle(this.replies);
    }
  }
}

function encode(words: Words): string {
  const parts = words.map((word) => `$${`${word}`.length}\r\n${word}\r\n`);
  return `*${words.length}\r\n${parts.join('')}`;
}

/** Reads a reply. Maps, sets and pushes become arrays. Undefined if it is not complete. */
function parse(text: string, start: number): { reply: Reply; end: number } | undefined {
  const lineEnd = text.indexOf('\r\n', start);
  if (lineEnd < 0) return undefined;
  const [kind, line] = [text[start], text.slice(start + 1, lineEnd)];
  const number = Number(line);
  let end = lineEnd + 2;
  if (kind === '+' || kind === ',') return { reply: line, end };
  if (kind === '-') return { reply: { error: line }, end };
  if (kind === ':') return { reply: number, end };
  if (kind === '_' || number < 0) return { reply: null, end };
  if (kind === '$') {
    if (text.length < end + number + 2) return undefined;
    return { reply: text.slice(end, end + number), end: end + number + 2 };
  }
  const reply: Reply[] = [];
  while (reply.length < (kind === '%' ? 2 * number : number)) {
    const item = parse(text, end);
    if (item === undefined) return undefined;
    reply.push(item.reply);
    end = item.end;
  }
  return { reply, end };
}

/** Returns the message of an error reply. */
export function errorIn(reply: Reply): string | undefined {
  return typeof reply === 'object' && reply !== null && 'error' in reply ? reply.error : undefined;
}
