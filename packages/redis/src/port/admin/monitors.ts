import type { Clock } from '@dle/common';
import { latin1, sleep, timeOfDay } from '@dle/common/internal';
import type { Backend, Command } from '../../backend.js';
import { bytesOf, numberIn, numberWord, peerRequest } from '../peer-request-words.js';
import { shownWords } from './shown-words.js';

/** `MONITOR` shows at most this much of a command. Escaping more would block the node. */
const MAX_WORDS = 256;
const MAX_LINE_BYTES = 64 * 1024;
/** If this many bytes of lines wait for other nodes, the monitors there are disconnected. */
const MAX_UNSENT_BYTES = 4 * 1024 * 1024;
/** ioredis fails if the first line arrives together with the reply to `MONITOR`. */
const FIRST_LINE_MS = 20;

const ESCAPES: Readonly<Record<string, string>> = {
  '\\': '\\\\',
  '"': '\\"',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\x07': '\\a',
  '\b': '\\b',
};

interface Monitor {
  readonly isAdmin: boolean;
  readonly push: (lines: Uint8Array) => void;
  readonly link: { close(): void; delayOutput(ready: Promise<unknown>): void };
}

/** Shows the commands that arrive at this port to the clients of all nodes that have sent `MONITOR`. */
export class Monitors {
  readonly clients: Set<Monitor> = new Set();
  readonly #backend: Backend;
  readonly #clock: Clock;
  /** The other nodes that have monitors. */
  readonly #nodes = new Set<number>();
  /** The lines that wait to be sent to other nodes. Undefined after an overflow. */
  #unsent: string | undefined = '';
  #isSending = false;

  constructor(backend: Backend, clock: Clock) {
    this.#backend = backend;
    this.#clock = clock;
  }

  get isOn(): boolean {
    return this.clients.size > 0 || this.#nodes.size > 0;
  }

  /** Adds a monitor. It gets `reply` once the other nodes have begun to forward their commands. */
  add(client: Monitor, reply: Uint8Array): void {
    this.clients.add(client);
    const announced = this.#backend.ask(this.#announcement);
    client.link.delayOutput(announced);
    client.push(reply);
    client.link.delayOutput(announced.then(() => sleep(this.#clock, FIRST_LINE_MS)));
  }

  /**
   * Announces the monitors to newly started nodes, and closes those that have lost the admin role.
   */
  review(): void {
    if (this.clients.size > 0) this.#backend.tell(this.#announcement);
    for (const client of this.clients) if (!client.isAdmin) client.link.close();
  }

  addNode(node: number): void {
    this.#nodes.add(node);
  }

  /** Shows a command to all monitors. `source` is the address of the client, or `lua`. */
  show(database: number, source: string, words: Command): void {
    const maxBytes = Math.floor(MAX_LINE_BYTES / Math.min(words.length, MAX_WORDS));
    const quoted = shownWords(words, MAX_WORDS, maxBytes).map(quote).join(' ');
    const line = `+${(timeOfDay() / 1_000).toFixed(6)} [${database} ${source}] ${quoted}\r\n`;
    if (this.clients.size > 0) this.hear(bytesOf(line));
    if (this.#nodes.size === 0 || this.#unsent === undefined) return;
    this.#unsent = this.#unsent.length > MAX_UNSENT_BYTES ? undefined : this.#unsent + line;
    if (!this.#isSending) void this.#send();
  }

  /**
   * Sends lines to this node's monitors, and returns their number. If `lines` is undefined, lines
   * were lost, and the monitors are disconnected.
   */
  hear(lines: Uint8Array | undefined): number {
    // The bytes of another node are a view of a buffer that may be used again.
    const copy = lines && bytesOf(latin1(lines));
    for (const client of this.clients) {
      if (copy === undefined) client.link.close();
      else client.push(copy);
    }
    return this.clients.size;
  }

  get #announcement(): Command {
    return peerRequest('monitor', [numberWord(this.#backend.node)]);
  }

  async #send(): Promise<void> {
    this.#isSending = true;
    while (this.#unsent !== '') {
      const lines = this.#unsent === undefined ? [] : [bytesOf(this.#unsent)];
      this.#unsent = '';
      const sendTo = async (node: number): Promise<void> => {
        const [answer] = await this.#backend.ask(peerRequest('monitored', lines), node);
        if (numberIn(answer?.[0]) === 0) this.#nodes.delete(node);
      };
      await Promise.allSettled([...this.#nodes].map(sendTo));
    }
    this.#isSending = false;
  }
}

function quote(word: string): string {
  const escaped = (one: string): string =>
    ESCAPES[one] ?? `\\x${one.charCodeAt(0).toString(16).padStart(2, '0')}`;
  return `"${word.replace(/[^ -~]|["\\]/g, escaped)}"`;
}
