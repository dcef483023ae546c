import { OF_REDIS } from '../checks/system-records.js';
import { brief, Caller, type Outcome, type RedisRun } from './caller.js';
import type { Words } from './connection.js';

const DATABASE = 4;
const COUNTER = `${OF_REDIS}turns`;
/** The writers begin another list after so many pushes, so that reading one stays cheap. */
const PUSHES_PER_LIST = 40;

interface Push {
  readonly list: string;
  /** The reply is the length of the list. */
  outcome: Outcome;
  /** The element that its pipeline has pushed before it. */
  readonly after: string | undefined;
}

/**
 * Clients that push to one list with pipelines, and take turns with `WATCH`. Each element runs
 * once, in the order of its pipeline, and each reply is that of its own command.
 */
export class Journal {
  readonly #run: RedisRun;
  readonly #writers: readonly Caller[];
  /** By element. */
  readonly #pushes = new Map<string, Push>();
  readonly #turns = new Set<number>();

  constructor(run: RedisRun) {
    this.#run = run;
    const { writers: length } = run.plan;
    this.#writers = Array.from({ length }, (_, at) => new Caller(run, `writer${at}`, DATABASE));
  }

  async work(): Promise<void> {
    await Promise.all(this.#writers.map((writer) => this.#write(writer)));
  }

  async audit(): Promise<void> {
    const reader = this.#writers[0]!;
    for (const list of new Set([...this.#pushes.values()].map(({ list }) => list))) {
      const problem = this.#problemOf(list, await reader.insist(['LRANGE', list, 0, -1]));
      if (problem !== undefined) reader.complain(problem);
    }
    for (const writer of this.#writers) writer.close();
  }

  async #write(writer: Caller): Promise<void> {
    while (!this.#run.isCalm) {
      await (writer.dice.chance(0.15) ? this.#takeTurn(writer) : this.#push(writer));
      await writer.rest();
    }
  }

  /** Each push is followed by a command that returns its element. */
  async #push(writer: Caller): Promise<void> {
    const list = `${OF_REDIS}journal/${Math.floor(this.#pushes.size / PUSHES_PER_LIST)}`;
    const elements = Array.from({ length: writer.dice.pick([1, 1, 2, 5]) }, () =>
      writer.newMember(),
    );
    for (const [at, element] of elements.entries()) {
      this.#pushes.set(element, { list, outcome: { kind: 'unknown' }, after: elements[at - 1] });
    }
    const commands = elements.flatMap((element): Words[] => [
      ['RPUSH', list, element],
      ['EVAL', 'return ARGV[1]', 0, element],
    ]);
    const outcomes = await writer.pipeline(commands);
    for (const [at, element] of elements.entries()) {
      this.#pushes.get(element)!.outcome = outcomes[2 * at]!;
      const echo = outcomes[2 * at + 1]!;
      if (echo.kind === 'done' && echo.reply !== element) {
        writer.complain(`the script of ${brief(element)} returned ${brief(echo.reply)}`);
      }
    }
    this.#run.cluster.coverage.count('redis: pipeline sent');
  }

  /** Counts with an optimistic transaction. No two that succeed may have read the same number. */
  async #takeTurn(writer: Caller): Promise<void> {
    const [watched, read] = await writer.pipeline([
      ['WATCH', COUNTER],
      ['GET', COUNTER],
    ]);
    if (watched!.kind !== 'done' || read!.kind !== 'done') return;
    const turn = Number(read!.reply) + 1;
    const done = await writer.goOn([['MULTI'], ['SET', COUNTER, turn], ['EXEC']]);
    if (done.kind !== 'done' || done.reply === null) return;
    if (this.#turns.has(turn)) writer.complain(`two transactions have counted to ${turn}`);
    this.#turns.add(turn);
    this.#run.cluster.coverage.count('redis: watched transaction run');
  }

  #problemOf(list: string, reply: unknown): string | undefined {
    const elements = reply as readonly string[];
    for (const [at, element] of elements.entries()) {
      const push = this.#pushes.get(element);
      if (push?.list !== list) return `${brief(element)} was not pushed to ${list}`;
      if (elements.indexOf(element) < at) return `${brief(element)} was pushed twice`;
      if (push.outcome.kind === 'refused') return `${brief(element)} was refused, and has run`;
      const isKnown = this.#pushes.get(push.after ?? '')?.outcome.kind === 'done';
      if (isKnown && elements.indexOf(push.after!) > at) {
        return `${brief(element)} has passed ${brief(push.after!)}`;
      }
    }
    for (const [element, { list: own, outcome }] of this.#pushes) {
      if (own !== list || outcome.kind !== 'done') continue;
      if (elements[Number(outcome.reply) - 1] === element) continue;
      return `${brief(element)} is not number ${brief(outcome.reply)} of ${list}`;
    }
    return undefined;
  }
}
