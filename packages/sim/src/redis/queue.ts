import { EXACT, OF_REDIS } from '../checks/system-records.js';
import type { Take } from '../plan.js';
import { brief, Caller, type Outcome, type RedisRun } from './caller.js';
import { errorIn, type Reply, type Words } from './connection.js';

const GROUP = 'group';
const MOST_AT_ONCE = 6;
/** Without faults, a consumer gets an element within this time. It may have to reconnect first. */
const WAKE_MS = 20_000;
const MAX_REST_MS = 1_000;
const READ_BOTH = `return {
  redis.call('LRANGE', KEYS[1], 0, -1), redis.call('LRANGE', KEYS[2], 0, -1)
}`;

type StreamEntry = readonly [id: string, fields: readonly [name: string, element: string]];

/**
 * A producer and blocking consumers of a list or a stream. Each acknowledged element is delivered
 * once. Only `BLPOP` may lose one, with each reply that a consumer has not got. In half of the runs
 * its pops have receipts, so a fault can undo them. The workload `redelivery` checks which ones.
 */
export class Queue {
  readonly #run: RedisRun;
  readonly #take: Take;
  readonly #key: string;
  /** Where `BLMOVE` puts the elements. */
  readonly #target: string;
  readonly #database: number;
  readonly #producer: Caller;
  readonly #pushed = new Map<string, Outcome['kind']>();
  readonly #delivered = new Set<string>();
  /** The delivered elements whose pops a fault may undo. */
  readonly #undoable = new Set<string>();
  #lostReplies = 0;
  #consumers = 0;
  #isEnding = false;

  constructor(run: RedisRun, take: Take) {
    this.#run = run;
    this.#take = take;
    this.#database = run.dice.pick([0, 2]);
    this.#key = `${this.#database === 0 ? OF_REDIS : EXACT}${take}`;
    this.#target = `${this.#key}/taken`;
    this.#producer = new Caller(run, take.toLowerCase(), this.#database);
  }

  /** Produces until the faults end, so that no later push wakes a consumer that was forgotten. */
  async work(): Promise<void> {
    const producer = this.#producer;
    if (this.#take === 'XREADGROUP') {
      await producer.insist(['XGROUP', 'CREATE', this.#key, GROUP, 0, 'MKSTREAM']);
    }
    while (this.#consumers < this.#run.plan.consumers) {
      const name = `${producer.name}-consumer${++this.#consumers}`;
      void this.#consume(new Caller(this.#run, name, this.#database));
    }
    while (!this.#run.isCalm) {
      await this.#push(producer.dice.magnitude(MOST_AT_ONCE));
      await producer.rest(4);
    }
  }

  async audit(): Promise<void> {
    this.#isEnding = true;
    if (await this.#endConsumers()) await this.#account();
    this.#producer.close();
  }

  /** A stream gets one element at a time. */
  async #push(count: number): Promise<void> {
    const producer = this.#producer;
    const isStream = this.#take === 'XREADGROUP';
    const elements = Array.from({ length: isStream ? 1 : count }, () => producer.newMember());
    const words = isStream ? ['XADD', this.#key, '*', 'element'] : ['RPUSH', this.#key];
    const outcome = await producer.call([...words, ...elements]);
    for (const element of elements) this.#pushed.set(element, outcome.kind);
    if (outcome.kind === 'done' && errorIn(outcome.reply) !== undefined) {
      producer.complain(`a push got ${brief(outcome.reply)}`);
    }
  }

  async #consume(consumer: Caller): Promise<void> {
    const { cluster } = this.#run;
    const { dice } = consumer;
    while (!this.#isEnding) {
      const blockMs = dice.chance(0.7) ? 0 : dice.magnitude(cluster.timeouts(3));
      // Some clients leave while they wait.
      const leaves = !this.#run.isCalm && dice.chance(0.1);
      const timeoutMs = leaves ? dice.magnitude(cluster.timeouts(2)) : Number.POSITIVE_INFINITY;
      const outcome = await consumer.call(this.#takeWords(consumer, blockMs), timeoutMs);
      if (outcome.kind === 'unknown') this.#lostReplies++;
      if (outcome.kind === 'done') this.#receive(consumer, outcome.reply, blockMs);
      await consumer.rest(dice.pick([0, 1]));
    }
    consumer.close();
    this.#consumers--;
  }

  #takeWords({ name }: Caller, blockMs: number): Words {
    const [key, seconds] = [this.#key, blockMs / 1_000];
    if (this.#take === 'BLPOP') return ['BLPOP', key, seconds];
    if (this.#take === 'BLMOVE') return ['BLMOVE', key, this.#target, 'LEFT', 'RIGHT', seconds];
    return ['XREADGROUP', 'GROUP', GROUP, name, 'COUNT', 1, 'BLOCK', blockMs, 'STREAMS', key, '>'];
  }

  #receive(consumer: Caller, reply: Reply, blockMs: number): void {
    if (reply === null && blockMs > 0) return;
    if (reply === null || errorIn(reply) !== undefined) {
      consumer.complain(`it got ${brief(reply)}`);
      return;
    }
    // The element is the last string in the reply of each command.
    const element = ([reply] as unknown[]).flat(5).at(-1) as string;
    if (this.#delivered.has(element) && !this.#undoable.has(element))
      consumer.complain(`${brief(element)} is delivered twice`);
    if (this.#key === `${OF_REDIS}BLPOP` && !this.#isEnding) this.#undoable.add(element);
    this.#delivered.add(element);
    this.#run.cluster.coverage.count('redis: element delivered');
  }

  /** Each consumer takes one more element. Returns false if one stays blocked beside an element. */
  async #endConsumers(): Promise<boolean> {
    const { time } = this.#run.cluster;
    let since = time.now;
    for (let restMs = 1; this.#consumers > 0; restMs = Math.min(2 * restMs, MAX_REST_MS)) {
      const waiting = await this.#countWaiting();
      if (waiting === 0) {
        if (this.#consumers > 0) await this.#push(this.#consumers);
        since = time.now;
      } else if (time.now - since > WAKE_MS) {
        this.#producer.complain(`${this.#consumers} consumers block beside ${waiting} elements`);
        return false;
      }
      await this.#producer.sleep(restMs);
    }
    return true;
  }

  async #countWaiting(): Promise<number> {
    const ask = (...words: Words): Promise<Reply> => this.#producer.insist(words);
    if (this.#take !== 'XREADGROUP') return (await ask('LLEN', this.#key)) as number;
    const [group] = (await ask('XINFO', 'GROUPS', this.#key)) as Reply[][];
    return group![group!.indexOf('lag') + 1] as number;
  }

  async #account(): Promise<void> {
    const producer = this.#producer;
    const { waiting, taken } = await this.#readElements();
    const complain = (what: string, elements: readonly string[]): void => {
      if (elements.length > 0) producer.complain(`${what}: ${brief(elements)}`);
    };
    const found = [...waiting, ...taken];
    const all = new Set(found);
    const isPushed = (one: string): boolean => (this.#pushed.get(one) ?? 'refused') !== 'refused';
    complain(
      'there twice',
      found.filter((one, at) => found.indexOf(one) < at && !this.#undoable.has(one)),
    );
    complain(
      'never pushed',
      found.filter((one) => !isPushed(one)),
    );
    complain(
      'delivered, but not taken',
      [...this.#delivered].filter((one) => !taken.includes(one)),
    );
    const lost = [...this.#pushed.keys()].filter(
      (one) => this.#pushed.get(one) === 'done' && !all.has(one),
    );
    const unseen = [...taken.filter((one) => !this.#delivered.has(one)), ...lost];
    if (this.#take !== 'BLPOP') complain('lost', lost);
    if (unseen.length > this.#lostReplies) {
      complain(`not delivered, with ${this.#lostReplies} lost replies`, unseen);
    }
    this.#run.cluster.coverage.count('redis: element lost with its reply', lost.length);
  }

  /** A command of a consumer that has left may still take an element meanwhile. */
  async #readElements(): Promise<{ waiting: string[]; taken: string[] }> {
    const ask = (...words: Words): Promise<Reply> => this.#producer.insist(words);
    if (this.#take === 'XREADGROUP') {
      const entries = (await ask('XRANGE', this.#key, '-', '+')) as StreamEntry[];
      const pending = (await ask('XPENDING', this.#key, GROUP, '-', '+', 1e6)) as string[][];
      const ids = new Set(pending.map(([id]) => id));
      const elements = (isPending: boolean): string[] =>
        entries.filter(([id]) => ids.has(id) === isPending).map(([, [, element]]) => element);
      return { waiting: elements(false), taken: elements(true) };
    }
    const [waiting, moved] = (await ask(
      'EVAL_RO',
      READ_BOTH,
      2,
      this.#key,
      this.#target,
    )) as string[][];
    return { waiting: waiting!, taken: this.#take === 'BLMOVE' ? moved! : [...this.#delivered] };
  }
}
