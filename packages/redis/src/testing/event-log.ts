import { latin1 } from '@dle/common/internal';
import type { Command, Endpoint } from '../backend.js';
import { contentOf, splitArray } from '../protocol/split-array.js';
import { RawClient } from './raw-client.js';

const END = 'the-end';

/** Collects the key-space events of a server. */
export class EventLog {
  readonly #subscriber: RawClient;
  readonly #writer: RawClient;

  private constructor(subscriber: RawClient, writer: RawClient) {
    this.#subscriber = subscriber;
    this.#writer = writer;
  }

  static async open(endpoint: Endpoint): Promise<EventLog> {
    const log = new EventLog(await RawClient.connect(endpoint), await RawClient.connect(endpoint));
    await log.#writer.send([command('CONFIG', 'SET', 'notify-keyspace-events', 'EA')]);
    await log.#subscriber.send([command('PSUBSCRIBE', '__keyevent*')]);
    return log;
  }

  /** Returns the events so far, a line for each. */
  async read(): Promise<Uint8Array> {
    await this.#writer.send([command('SET', END, '')]);
    let lines = '';
    for (;;) {
      const [message] = await this.#subscriber.receive(1);
      const parts = splitArray(message!) as Uint8Array[];
      const [channel, key] = parts.slice(2).map((part) => latin1(contentOf(part)));
      if (key === END) return Buffer.from(lines, 'latin1');
      lines += `${channel} ${key}\n`;
    }
  }

  async close(): Promise<void> {
    await this.#writer.send([command('CONFIG', 'SET', 'notify-keyspace-events', '')]);
    this.#subscriber.close();
    this.#writer.close();
  }
}

function command(...words: string[]): Command {
  return words.map((word) => Buffer.from(word));
}
