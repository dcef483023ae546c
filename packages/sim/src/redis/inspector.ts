import { OF_REDIS } from '../checks/system-records.js';
import { brief, Caller, type RedisRun } from './caller.js';
import { errorIn, type Words } from './connection.js';

/** No other client uses it, so that the inspector can flush it. */
const DATABASE = 9;
const KEYS = 12;

/** Commands that ask other nodes, and whose replies depend on which of them answer. */
const QUESTIONS: readonly Words[] = [
  ['WAIT', 6, 100],
  ['SLOWLOG', 'GET'],
  ['PUBSUB', 'CHANNELS'],
  ['PUBSUB', 'SHARDCHANNELS'],
  ['PUBSUB', 'NUMPAT'],
  ['PUBSUB', 'NUMSUB', 'none'],
  ['PUBSUB', 'SHARDNUMSUB', 'none'],
  ['CLIENT', 'KILL', 'USER', 'default', 'ADDR', '192.0.2.1:1'],
  ['CLIENT', 'PAUSE', 20, 'WRITE'],
  ['CLIENT', 'UNPAUSE'],
  ['SCRIPT', 'KILL'],
  ['INFO'],
];

/**
 * A client that sends the commands of an operator. It takes cursors and ids of clients from one
 * node to another, and beyond restarts, where they must not name anything else.
 */
export class Inspector {
  readonly #run: RedisRun;
  readonly #caller: Caller;
  /** The ids of its connections, which are all closed but the last one. */
  readonly #ids: number[] = [];
  #rounds = 0;
  /** A flush of unknown outcome could still delete the keys of a later round. */
  #mayBeFlushed = false;
  #timeUs = 0;

  constructor(run: RedisRun) {
    this.#run = run;
    this.#caller = new Caller(run, 'inspector', DATABASE);
  }

  async work(): Promise<void> {
    const tasks = [this.#list, this.#useOldId, this.#readTime, this.#monitor, this.#ask, this.#ask];
    while (!this.#run.isCalm) {
      await this.#caller.dice.pick([...tasks, this.#prolong, this.#prolong])();
      await this.#caller.rest();
    }
  }

  /** The faults leave time for few questions, so each one is also asked after them. */
  async audit(): Promise<void> {
    for (const words of QUESTIONS) await this.#ask(words);
    // No node has given out this cursor.
    const scan = await this.#caller.insist(['SCAN', 2 ** 32 + 1]);
    if (errorIn(scan) !== undefined) this.#caller.complain(`SCAN got ${brief(scan)}`);
    this.#caller.close();
  }

  /** Writes keys, lists them with `KEYS` and `SCAN`, and flushes them. */
  readonly #list = async (): Promise<void> => {
    const caller = this.#caller;
    const prefix = `${OF_REDIS}listed/${++this.#rounds}/`;
    const keys = Array.from({ length: KEYS }, (_, at) => `${prefix}${at}`).sort();
    if ((await caller.call(['MSET', ...keys.flatMap((key) => [key, 1])])).kind !== 'done') return;
    const expect = (name: string, found: readonly string[] | undefined, wanted: string[]): void => {
      if (found === undefined) return;
      this.#run.cluster.coverage.count('redis: keys listed');
      const sorted = [...new Set(found)].sort();
      if (`${sorted}` !== `${wanted}`) caller.complain(`${name} of ${prefix} got ${brief(sorted)}`);
    };
    expect('KEYS', await this.#keys(prefix), keys);
    expect('SCAN', await this.#scan(prefix), keys);
    for (;;) {
      const flushed = await caller.call(['FLUSHDB']);
      if (flushed.kind === 'unknown') this.#mayBeFlushed = true;
      if (flushed.kind === 'done') break;
    }
    expect('KEYS after FLUSHDB', await this.#keys(prefix), []);
  };

  async #keys(prefix: string): Promise<readonly string[] | undefined> {
    const outcome = await this.#caller.call(['KEYS', `${prefix}*`]);
    if (outcome.kind !== 'done' || this.#mayBeFlushed) return undefined;
    return [outcome.reply].flat() as string[];
  }

  async #scan(prefix: string): Promise<readonly string[] | undefined> {
    const found: string[] = [];
    let cursor = '0';
    do {
      const reply = await this.#caller.insist(['SCAN', cursor, 'MATCH', `${prefix}*`, 'COUNT', 4]);
      const [next, keys] = reply as [string, string[]];
      cursor = next;
      found.push(...keys);
    } while (cursor !== '0');
    return this.#mayBeFlushed ? undefined : found;
  }

  /** The key keeps its first deadline record, which the leader moves and then deletes. */
  readonly #prolong = async (): Promise<void> => {
    const caller = this.#caller;
    const key = `${OF_REDIS}prolonged/${caller.dice.below(3)}`;
    const value = 'v'.repeat(60);
    await caller.call(['SET', key, value, 'PX', 1_200]);
    const outcome = await caller.call(['GETEX', key, 'PX', 2_000]);
    if (outcome.kind !== 'done' || outcome.reply === value || outcome.reply === null) return;
    caller.complain(`GETEX ${key} got ${brief(outcome.reply)}`);
  };

  /** No id comes twice, so the id of a closed connection cannot hit another client. */
  readonly #useOldId = async (): Promise<void> => {
    const caller = this.#caller;
    caller.close();
    const outcome = await caller.call(['CLIENT', 'ID']);
    if (outcome.kind !== 'done') return;
    const [id, old] = [outcome.reply as number, caller.dice.pick([1, ...this.#ids])];
    if (this.#ids.includes(id)) caller.complain(`two connections have had the id ${id}`);
    this.#ids.push(id);
    const words = caller.dice.pick([['KILL', 'ID'], ['LIST', 'ID'], ['UNBLOCK']]);
    const hit = await caller.call(['CLIENT', ...words, old]);
    // The node of the old connection may not have noticed its end.
    const line = hit.kind === 'done' && words[0] === 'LIST' ? `${hit.reply}` : '';
    if (line !== '' && !line.includes(` db=${DATABASE} `)) {
      caller.complain(`the id ${old} names another client: ${line}`);
    }
  };

  /** The other nodes send their commands to this one for a while. */
  readonly #monitor = async (): Promise<void> => {
    if ((await this.#caller.call(['MONITOR'])).kind === 'done') await this.#caller.rest(2);
    this.#caller.close();
  };

  readonly #readTime = async (): Promise<void> => {
    const outcome = await this.#caller.call(['TIME']);
    if (outcome.kind !== 'done') return;
    const [seconds, microseconds] = [outcome.reply].flat().map(Number);
    const timeUs = seconds! * 1e6 + microseconds!;
    if (!(timeUs > this.#timeUs))
      this.#caller.complain(`TIME ${brief(outcome.reply)} follows ${this.#timeUs}`);
    this.#timeUs = timeUs;
  };

  readonly #ask = async (words: Words = this.#caller.dice.pick(QUESTIONS)): Promise<void> => {
    const outcome = await this.#caller.call(words);
    const error = outcome.kind === 'done' ? errorIn(outcome.reply) : undefined;
    if (error === undefined || /^NOTBUSY |not all nodes have confirmed/.test(error)) return;
    this.#caller.complain(`${brief(words)} got ${error}`);
  };
}
