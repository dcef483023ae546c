import { OF_REDIS } from '../checks/system-records.js';
import { ambush, strand } from '../faults/held-packets.js';
import { brief, Caller, type RedisRun } from './caller.js';
import type { Connection, Reply, Words } from './connection.js';
import { Resident } from './resident.js';

/** The numbers of the messages, each written in front of its message. */
const WRITTEN = `${OF_REDIS}published`;
const WRITE_AND_PUBLISH = `redis.call('SADD', KEYS[1], ARGV[3])
return redis.call(ARGV[1], ARGV[2], ARGV[3])`;
const MOST_CALLS = 8;
const CALM_ROUNDS = 2;
/** Nodes usually connect again within this time. */
const RECONNECT_MS = 50;

/** The messages of one publisher's connection, on a channel of their own. */
interface Round {
  readonly channel: string;
  readonly isSharded: boolean;
  readonly publisher: Connection;
  readonly subscribers: Subscriber[];
  /** The messages that have a reply, with the count in it. A script only estimates that. */
  readonly published: Map<number, number | undefined>;
}

interface Subscriber {
  readonly connection: Connection;
  readonly heard: number[];
  /** Resolves with whether the subscription is confirmed. */
  readonly confirmed: Promise<boolean>;
  isConfirmed: boolean;
}

/**
 * A publisher, with a subscriber at its own node and one at any node. Messages arrive in order, at
 * most once, and not before the write in front of them. Only the way to another node may lose one,
 * and then the reply of `PUBLISH` does not count that subscriber.
 */
export class Channels {
  readonly #run: RedisRun;
  readonly #client: Resident;
  readonly #reader: Caller;
  /** The messages whose writes are acknowledged, or were in their script or transaction. */
  readonly #written = new Set<number>();
  /** The messages whose write a read has missed after they had arrived. */
  readonly #early: number[] = [];
  #reading: Promise<void> | undefined;
  #heldUntil = 0;
  #rounds = 0;
  #messages = 0;

  constructor(run: RedisRun) {
    this.#run = run;
    this.#client = new Resident(run, 'publisher');
    this.#reader = new Caller(run, 'subscriber', 0);
  }

  async work(): Promise<void> {
    while (!this.#run.isCalm) await this.#round(this.#client.dice.between(1, MOST_CALLS));
  }

  async audit(): Promise<void> {
    for (let left = CALM_ROUNDS; left > 0; left--) await this.#round(3);
    // Without faults, messages must reach every node.
    while (!(await this.#round(1, false))) await this.#client.sleep(this.#run.cluster.timeouts(1));
    await this.#reading;
    this.#reader.close();
    const early = this.#early.filter((number) => this.#written.has(number));
    if (early.length > 0) this.#reader.complain(`messages came before their writes: ${early}`);
  }

  /** Resolves with whether both subscribers have got all messages. */
  async #round(calls: number, mayHold: boolean = true): Promise<boolean> {
    const client = this.#client;
    const publisher = await client.open(await client.pickNode(), [['SELECT', 0]]);
    if (publisher === undefined) return false;
    const [channel, isSharded] = [`news${++this.#rounds}:`, client.dice.chance(0.25)];
    const round: Round = { channel, isSharded, publisher, subscribers: [], published: new Map() };
    const far = await this.#subscribe(round, await client.pickNode());
    const near = (await far?.confirmed)
      ? await this.#subscribe(round, publisher.machine)
      : undefined;
    for (let left = calls; near !== undefined && left > 0 && !publisher.isClosed; left--) {
      const isHeld = await this.#publish(round, near, mayHold && left > 1);
      // The next message takes a new connection.
      if (isHeld) await client.sleep(RECONNECT_MS);
      else if (!this.#run.isCalm) await client.rest(0.5);
    }
    await client.sleep(this.#heldUntil - this.#run.cluster.time.now);
    const isComplete = near !== undefined && (await this.#account(round, near));
    for (const { connection } of round.subscribers) connection.close();
    publisher.close();
    return isComplete;
  }

  /** Resolves as soon as the node has read the command. */
  async #subscribe(round: Round, machine: Connection['machine']): Promise<Subscriber | undefined> {
    const client = this.#client;
    const { dice } = client;
    const connection = await client.open(machine, [['HELLO', dice.pick([2, 3])]], (message) =>
      this.#hear(round, subscriber, message),
    );
    if (connection === undefined) return undefined;
    const plain = dice.chance(0.3)
      ? ['PSUBSCRIBE', `${round.channel}*`]
      : ['SUBSCRIBE', round.channel];
    const words = round.isSharded ? ['SSUBSCRIBE', round.channel] : plain;
    const read = connection.whenRead(words);
    const confirm = ([reply]: readonly Reply[]): void => {
      subscriber.isConfirmed = Array.isArray(reply);
    };
    const confirmed = client.ask(connection, [words], confirm).then(() => subscriber.isConfirmed);
    const subscriber: Subscriber = { connection, heard: [], confirmed, isConfirmed: false };
    round.subscribers.push(subscriber);
    await Promise.race([read, confirmed]);
    return subscriber;
  }

  /** Resolves with whether it has tried to hold a message back. */
  async #publish(
    { channel, isSharded, publisher, published, subscribers }: Round,
    near: Subscriber,
    mayHold: boolean,
  ): Promise<boolean> {
    const client = this.#client;
    const { dice } = client;
    const { cluster } = this.#run;
    const name = isSharded ? 'SPUBLISH' : 'PUBLISH';
    const numbers = Array.from({ length: dice.magnitude(3) }, () => ++this.#messages);
    const form = dice.pick(['bare', 'bare', 'pipeline', 'transaction', 'script'] as const);
    const commands = numbers.map((number): Words[] => {
      const [write, publish] = [
        ['SADD', WRITTEN, number],
        [name, channel, number],
      ];
      if (form === 'script') return [['EVAL', WRITE_AND_PUBLISH, 1, WRITTEN, ...publish]];
      if (form === 'transaction') return [['MULTI'], write, publish, ['EXEC']];
      return form === 'pipeline' ? [write, publish] : [publish];
    });
    if (form === 'script' || form === 'transaction')
      for (const one of numbers) this.#written.add(one);
    const far = subscribers[0]!.connection.machine;
    const isHeld = form === 'bare' && mayHold && far !== publisher.machine && dice.chance(0.5);
    const hold: Parameters<typeof ambush>[3] = (socket) => {
      cluster.coverage.count('redis: message held back');
      const ms = dice.within(0, 3 * RECONNECT_MS);
      this.#heldUntil = cluster.time.now + ms + RECONNECT_MS;
      return strand(cluster, socket, ms);
    };
    const endAmbush = isHeld ? ambush(cluster, publisher.machine, 'publish', hold, far) : undefined;
    if (!near.isConfirmed)
      cluster.coverage.count('redis: message published before the confirmation');
    const replies = await client.ask(publisher, commands.flat());
    endAmbush?.();
    if (replies === undefined) return isHeld;
    const { length } = commands[0]!;
    for (const [at, number] of numbers.entries()) {
      const last = replies[(at + 1) * length - 1];
      const count = Array.isArray(last) ? last[1] : last;
      if (form === 'pipeline' && replies[at * length] === 1) this.#written.add(number);
      const isExact = form === 'bare' || form === 'pipeline';
      if (typeof count === 'number') published.set(number, isExact ? count : undefined);
    }
    return isHeld;
  }

  #hear({ publisher }: Round, subscriber: Subscriber, message: readonly Reply[]): void {
    const { coverage } = this.#run.cluster;
    const { heard, isConfirmed, connection } = subscriber;
    const number = Number(message.at(-1));
    coverage.count('redis: message received');
    if (connection.machine !== publisher.machine)
      coverage.count('redis: message from another node');
    if (!isConfirmed) this.#reader.complain(`${brief(message)} comes before the confirmation`);
    if (number <= (heard.at(-1) ?? 0))
      this.#reader.complain(`${brief(message)} comes after ${heard}`);
    heard.push(number);
    this.#reading ??= this.#readWrite(number);
  }

  async #readWrite(number: number): Promise<void> {
    const outcome = await this.#reader.call(['SISMEMBER', WRITTEN, number]);
    const reply = outcome.kind === 'done' ? outcome.reply : undefined;
    if (reply === 0) this.#early.push(number);
    if (reply === 1) this.#run.cluster.coverage.count('redis: write seen behind its message');
    this.#reading = undefined;
  }

  /** The reply to a `PING` follows all messages that the node has sent. */
  async #account({ subscribers, published }: Round, near: Subscriber): Promise<boolean> {
    const client = this.#client;
    const alive: Subscriber[] = [];
    for (const one of subscribers) {
      if ((await one.confirmed) && (await client.ask(one.connection, [['PING']]))) alive.push(one);
    }
    let isComplete = published.size > 0 && alive.length === subscribers.length;
    for (const [number, count = 0] of published) {
      const missing = alive.filter(({ heard }) => !heard.includes(number));
      if (missing.includes(near) || count > subscribers.length - missing.length) {
        const nodes = missing.map(({ connection }) => connection.machine.id);
        client.complain(
          `message ${number} has the count ${count}, and is lost at nodes [${nodes}]`,
        );
      }
      this.#run.cluster.coverage.count('redis: message lost between nodes', missing.length);
      isComplete &&= missing.length === 0;
    }
    return isComplete;
  }
}
