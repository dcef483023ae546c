import { randomBytes } from 'node:crypto';
import { MAX_KEY_BYTES, MAX_VALUE_BYTES } from '@dle/common';
import type { Connection, Words } from './connection.js';
import { type Deadline, type Entry, hasPassed, NEVER, type Parts } from './entry.js';
import { SLACK_MS } from './expiry.js';
import { clockProbe, type Fence, PREFIX_BYTES } from './fence.js';
import { encodedIn, partsIn, shortStringIn } from './payload.js';
import { Refused, type Reply } from './replies.js';
import type { Outcome, Report } from './report.js';
import { refusal } from './survey.js';
import { PART_BYTES, partsOf, type Take, type Write } from './writes.js';

/**
 * A draft expires this many milliseconds after its last part, so that a killed copier leaves
 * nothing behind.
 */
const DRAFT_TTL_MS = 600_000;
/** A transaction ends at this number of words, so that it does not block the leader for long. */
const TRANSACTION_WORDS = 2_500;

const DRAFT_LOST = new Refused('its unfinished copy has expired or was deleted: run again');
const LONG_KEY = new Refused(`the key has more than ${MAX_KEY_BYTES} bytes`);
const LARGE_MEMBER = new Refused('a member has more than 8 MiB');

/**
 * How a key is written: with commands in the pipeline, or in parts through a draft. `Refused` says
 * why it is left out.
 */
type Plan = Words[] | Parts | Refused;

/** Commands that run together. */
interface Step {
  /** One of the keys that the commands write. */
  readonly key: string;
  readonly commands: readonly Words[];
}

/** The replies of a step, or its first error. */
type Result = readonly Reply[] | Refused;

interface TargetOptions {
  readonly isDle: boolean;
  /** Whether the server has `SET … PXAT`, which came with Redis 6.2. */
  readonly hasPxat: boolean;
  readonly fence: Fence;
  readonly replaces: boolean;
  /** Whether a key that is gone in the source is deleted. */
  readonly deletes: boolean;
  readonly stop: AbortSignal;
}

export function isDraft(key: string): boolean {
  return /:importing-[\da-f]{16}$/.test(key);
}

/**
 * Writes keys into the selected database of a server. A value that needs several writes is built as
 * a draft, under another name, and renamed when it is complete. An expiry is sent as a time of day,
 * so it is the same however late the server runs the write.
 */
export class Target {
  readonly #server: Connection;
  readonly #options: TargetOptions;
  readonly #report: Report;
  /**
   * The suffix of draft names. It is random, so that copiers that run at the same time do not
   * collide.
   */
  readonly #suffix = `:importing-${randomBytes(8).toString('hex')}`;

  constructor(server: Connection, options: TargetOptions, report: Report) {
    this.#server = server;
    this.#options = options;
    this.#report = report;
  }

  async put(
    entries: readonly Entry[],
    replaces: boolean = this.#options.replaces,
  ): Promise<Outcome[]> {
    const { clock } = this.#options.fence;
    const { offsetMs } = clock;
    const outcomes = await this.#putOnce(entries, replaces);
    if (Math.abs(clock.offsetMs - offsetMs) < SLACK_MS) return outcomes;
    // The estimate of the server's clock has jumped, so the expiries were wrong. Write these keys
    // again.
    const copied = [...entries.keys()].filter((at) => outcomes[at] === 'copied');
    const again = await this.put(
      copied.map((at) => entries[at]!),
      true,
    );
    for (const [turn, at] of copied.entries()) outcomes[at] = again[turn]!;
    return outcomes;
  }

  /** Deletes keys, and returns how many of them existed. @throws DleError */
  async delete(keys: Words): Promise<number> {
    if (keys.length === 0) return 0;
    const [result] = await this.#run([{ key: keys[0]!, commands: [['DEL', ...keys]] }]);
    if (!(result instanceof Refused)) return result![0] as number;
    throw refusal(`${this.#server.name} refuses DEL: ${result.message}`);
  }

  /** Puts the small values together, and then the others one by one. */
  async #putOnce(entries: readonly Entry[], replaces: boolean): Promise<Outcome[]> {
    const plans = entries.map((entry) => this.#planOf(entry, replaces));
    const done = await this.#setTogether(plans, replaces);
    const outcomes = plans.map((): Outcome => 'copied');
    const left = [...plans.keys()].filter((at) => {
      const plan = plans[at];
      return Array.isArray(plan) && !done.has(plan[0]!);
    });
    const results = await this.#run(
      left.map((at) => ({ key: entries[at]!.key, commands: plans[at] as Words[] })),
      entries.find(({ deadline }) => expires(deadline))?.key,
    );
    for (const [turn, at] of left.entries()) {
      const [entry, result] = [entries[at]!, results[turn]!];
      const name = (plans[at] as Words[])[0]?.[0];
      if (!(result instanceof Refused)) outcomes[at] = name === 'DEL' ? 'gone' : outcomeOf(result);
      // The server is too old for the payload, or lacks `RESTORE`. Write the value in parts
      // instead.
      else if (name === 'RESTORE' && result.message.startsWith('ERR'))
        plans[at] = this.#partsOf(entry);
      else outcomes[at] = await this.#outcomeOfError(entry, result);
    }
    for (const [at, plan] of plans.entries()) {
      if (plan instanceof Refused) outcomes[at] = plan;
      else if (!Array.isArray(plan))
        outcomes[at] = await this.#build(entries[at]!.key, plan, replaces);
    }
    return outcomes;
  }

  /**
   * Writes the strings without expiry with a few `MSET` or `MSETNX`. Returns the planned `SET`
   * commands that this has replaced.
   */
  async #setTogether(plans: readonly Plan[], replaces: boolean): Promise<Set<Words>> {
    const sets = plans
      .map((plan) => (Array.isArray(plan) && plan.length === 1 ? plan[0] : undefined))
      .filter((words): words is Words => words?.[0] === 'SET' && words[3] !== 'PXAT');
    const parts = partsOf(sets, (words) => words);
    const name = replaces ? 'MSET' : 'MSETNX';
    const results = await this.#run(
      parts.map((part) => ({
        key: part[0]![1]!,
        commands: [[name, ...part.flatMap((words) => words.slice(1, 3))]],
      })),
    );
    const isDone = (result: Result): boolean => !(result instanceof Refused) && result[0] !== 0;
    return new Set(parts.filter((_, at) => isDone(results[at]!)).flat());
  }

  #planOf(entry: Entry, replaces: boolean): Plan {
    const { key, value, deadline } = entry;
    const { isDle, hasPxat, deletes, fence } = this.#options;
    if (isDle && key.length > MAX_KEY_BYTES) return LONG_KEY;
    if (value instanceof Refused || typeof value === 'function') return value;
    if (value === undefined || hasPassed(deadline)) return deletes ? [['DEL', key]] : [];
    const time = deadline === NEVER ? undefined : `${fence.clock.timeOf(deadline)}`;
    const isPayload = typeof value === 'string';
    const text = isPayload ? shortStringIn(value) : value[0] === 'SET' ? value[1] : undefined;
    if (text !== undefined && (hasPxat || !time)) {
      return [['SET', key, text, ...(time ? ['PXAT', time] : []), ...(replaces ? [] : ['NX'])]];
    }
    if (!isPayload)
      return [onKey(value, this.#draftOf(key)), ...this.#finish(key, deadline, replaces)];
    // Write a large value in parts, because other clients of dle would wait for one long `RESTORE`.
    if (isDle && value.length > PART_BYTES) return this.#partsOf(entry);
    const options = [...(time ? ['ABSTTL'] : []), ...(replaces ? ['REPLACE'] : [])];
    return [['RESTORE', key, time ?? '0', value, ...options]];
  }

  #partsOf({ value, deadline }: Entry): Parts {
    return partsIn(encodedIn(value as string), deadline, () => {
      this.#report.expiringFields ||= 1;
    });
  }

  async #build(key: string, read: Parts, replaces: boolean): Promise<Outcome> {
    const { isDle, stop } = this.#options;
    const draft = this.#draftOf(key);
    if (!replaces && (await this.#server.send([['EXISTS', key]]))[0] === 1) return 'kept';
    let [sent, answered] = [0, 0];
    const take: Take = async (writes) => {
      stop.throwIfAborted();
      if (isDle && writes.some((write) => write.some(({ length }) => length > MAX_VALUE_BYTES))) {
        throw LARGE_MEMBER;
      }
      const steps = partsOf(writes, (write) => write).map((part) => ({
        key,
        commands: [
          // The first part deletes the draft, which an attempt on a lost connection may have left.
          [sent++ === 0 ? 'DEL' : 'EXISTS', draft],
          ...part.map((write) => onKey(write, draft)),
          ['PEXPIRE', draft, `${DRAFT_TTL_MS}`],
        ],
      }));
      for (const result of await this.#run(steps)) {
        if (result instanceof Refused) throw result;
        if (answered++ > 0 && result[0] === 0) throw DRAFT_LOST;
      }
    };
    const discard = (): Promise<unknown> => this.#run([{ key, commands: [['DEL', draft]] }]);
    let outcome: Outcome;
    try {
      const deadline = await read(take);
      const commands = this.#finish(key, deadline, replaces);
      const [result] = await this.#run([{ key, commands }], expires(deadline) ? key : undefined);
      outcome =
        result instanceof Refused
          ? await this.#outcomeOfError({ key, deadline }, result)
          : outcomeOf(result!);
    } catch (thrown) {
      if (!(thrown instanceof Refused)) {
        // If the target itself has failed, the draft cannot be deleted, and expires later.
        await Promise.allSettled([discard()]);
        throw thrown;
      }
      outcome = thrown;
    }
    if (outcome instanceof Refused) await discard();
    return outcome;
  }

  /** The name of a draft begins like its key, because a role may allow only some prefixes. */
  #draftOf(key: string): string {
    return key.slice(0, PREFIX_BYTES) + this.#suffix;
  }

  /**
   * Returns the commands that give a draft its expiry and its final name. The last reply is 1 if
   * the key existed, so that the draft was not renamed.
   */
  #finish(key: string, deadline: Deadline, replaces: boolean): Words[] {
    const draft = this.#draftOf(key);
    const time = hasPassed(deadline) ? 1 : this.#options.fence.clock.timeOf(deadline);
    return [
      deadline === NEVER ? ['PERSIST', draft] : ['PEXPIREAT', draft, `${time}`],
      [replaces ? 'RENAME' : 'RENAMENX', draft, key],
      ['DEL', draft],
    ];
  }

  async #outcomeOfError(
    { key, deadline }: Pick<Entry, 'key' | 'deadline'>,
    error: Refused,
  ): Promise<Outcome> {
    if (error.message.startsWith('BUSYKEY')) return 'kept';
    // "no such key" means that the draft has expired before its rename, because the deadline of its
    // key has passed.
    if (!error.message.includes('no such key') || !hasPassed(deadline - SLACK_MS)) return error;
    if (this.#options.deletes) await this.delete([key]);
    return 'gone';
  }

  /**
   * Runs the steps in transactions. If `expiring` names a key that gets an expiry, it also probes
   * the server's clock.
   */
  async #run(steps: readonly Step[], expiring?: string): Promise<Result[]> {
    const all = steps.filter(({ commands }) => commands.length > 0);
    if (expiring !== undefined)
      all.push({ key: expiring, commands: clockProbe(this.#draftOf(expiring)) });
    const results: Result[] = [];
    let sentAt = 0;
    for (const part of partsOf(all, wordsOf, TRANSACTION_WORDS)) {
      sentAt = performance.now();
      results.push(...(await this.#runTogether(part)));
    }
    const probed = expiring !== undefined && results.at(-1);
    if (Array.isArray(probed)) this.#options.fence.readClock(probed, sentAt);
    let next = 0;
    return steps.map(({ commands }) => (commands.length > 0 ? results[next++]! : []));
  }

  async #runTogether(steps: readonly Step[]): Promise<Result[]> {
    const commands = steps.flatMap(({ commands }) => commands);
    const replies = await this.#options.fence.run(this.#server, commands, steps[0]!.key);
    if (replies instanceof Refused) {
      if (steps.length === 1) return [replies];
      // One command can make the server refuse the whole transaction. Split it in halves to find
      // that command.
      const half = steps.length >> 1;
      const first = await this.#runTogether(steps.slice(0, half));
      return [...first, ...(await this.#runTogether(steps.slice(half)))];
    }
    let end = 0;
    return steps.map(({ commands: { length } }) => {
      end += length;
      const own = replies.slice(end - length, end);
      return own.find((reply) => reply instanceof Refused) ?? own;
    });
  }
}

function wordsOf({ commands }: Step): Words {
  return commands.length === 1 ? commands[0]! : commands.flat();
}

function expires(deadline: Deadline): boolean {
  return deadline !== NEVER && !hasPassed(deadline);
}

/** Reads the replies of `SET`, `RESTORE` or of the end of a draft, if there was one. */
function outcomeOf(replies: readonly Reply[]): Outcome {
  if (replies.length === 0) return 'gone';
  return replies[0] === null || replies.at(-1) === 1 ? 'kept' : 'copied';
}

function onKey([name, ...words]: Write, key: string): Words {
  return [...name.split(' '), key, ...words];
}
