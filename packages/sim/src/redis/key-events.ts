import { OF_REDIS } from '../checks/system-records.js';
import { Caller, type RedisRun } from './caller.js';
import type { Connection } from './connection.js';
import { Resident } from './resident.js';

/** No other client uses it. */
const DATABASE = 10;
const PREFIX = `${OF_REDIS}event/`;

interface Subscription {
  /** The first write that has begun after the confirmation. */
  readonly first: number;
  readonly heard: number[];
}

/**
 * A writer of numbered keys, and a subscriber of their key-space events. While its connection
 * lasts, the subscriber hears of each write once, and in order.
 */
export class KeyEvents {
  readonly #run: RedisRun;
  readonly #writer: Caller;
  readonly #subscriber: Resident;
  readonly #subscriptions: Subscription[] = [];
  readonly #acknowledged = new Set<number>();
  readonly #refused = new Set<number>();
  #connection: Connection | undefined;
  #writes = 0;

  constructor(run: RedisRun) {
    this.#run = run;
    this.#writer = new Caller(run, 'event-writer', DATABASE);
    this.#subscriber = new Resident(run, 'event-subscriber');
  }

  async work(): Promise<void> {
    await this.#writer.insist(['CONFIG', 'SET', 'notify-keyspace-events', 'E$']);
    while (!this.#run.isCalm) await this.#write();
  }

  async audit(): Promise<void> {
    for (let left = 3; left > 0; left--) await this.#write();
    this.#connection?.close();
    this.#writer.close();
    for (const subscription of this.#subscriptions) {
      const problem = this.#problemOf(subscription);
      if (problem !== undefined) this.#subscriber.complain(problem);
    }
  }

  async #write(): Promise<void> {
    if (this.#connection?.isClosed !== false) await this.#subscribe();
    const number = ++this.#writes;
    const { kind } = await this.#writer.call(['SET', PREFIX + number, 1]);
    if (kind === 'done') this.#acknowledged.add(number);
    if (kind === 'refused') this.#refused.add(number);
    await this.#writer.rest();
  }

  async #subscribe(): Promise<void> {
    const subscription = { first: this.#writes + 1, heard: [] as number[] };
    this.#subscriptions.push(subscription);
    const [machine, channel] = [await this.#subscriber.pickNode(), `__keyevent@${DATABASE}__:set`];
    this.#connection = await this.#subscriber.open(machine, [['SUBSCRIBE', channel]], (message) => {
      subscription.heard.push(Number(`${message[2]}`.slice(PREFIX.length)));
      this.#run.cluster.coverage.count('redis: key-space event heard');
    });
  }

  /** A write of unknown outcome may take effect at any time. */
  #problemOf({ first, heard }: Subscription): string | undefined {
    const wrong = heard.find((one, at) => this.#refused.has(one) || heard.indexOf(one) < at);
    if (wrong !== undefined) return `it has heard of write ${wrong} too often`;
    const known = heard.filter((one) => this.#acknowledged.has(one));
    const expected = [...this.#acknowledged].filter((one) => one >= first).slice(0, known.length);
    return `${known}` === `${expected}` ? undefined : `it has heard ${known}, and not ${expected}`;
  }
}
