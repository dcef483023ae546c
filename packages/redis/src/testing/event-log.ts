import { latin1 } from '@dle/common/internal';
import type { Endpoint } from '../backend.js';
import { contentOf, splitArray } from '../protocol/split-array.js';
import { commandOf, RawClient } from './raw-client.js';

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
    await log.#writer.send([commandOf('CONFIG', 'SET', 'notify-keyspace-events', 'EAn')]);
    await log.#subscriber.send([commandOf('PSUBSCRIBE', '__keyevent*')]);
    return log;
  }

  /** Returns the events so far, a line for each. */
  async read(): Promise<Uint8Array> {
    await this.#writer.send([commandOf('SET', END, '')]);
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
    await this.#writer.send([commandOf('CONFIG', 'SET', 'notify-keyspace-events', '')]);
    this.#subscriber.close();
    this.#writer.close();
  }
}
