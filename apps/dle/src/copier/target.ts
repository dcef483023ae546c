import { randomBytes } from 'node:crypto';
import { MAX_KEY_BYTES, MAX_VALUE_BYTES } from '@dle/common';
import type { Connection, Words } from './connection.js';
import { type Entry, NEVER, type Parts, ttlOf } from './entry.js';
import { encodedIn, partsIn, shortStringIn } from './payload.js';
import { accepted, Refused, type Reply } from './replies.js';
import type { Outcome, Report } from './report.js';
import { PART_BYTES, partsOf, type Take, type Write } from './writes.js';

/** A draft expires so long after its last part, so a copy that is killed leaves nothing. */
const DRAFT_TTL_MS = 600_000;
/** The name of a draft begins like its key, because a role may allow only some prefixes. */
const DRAFT_PREFIX_BYTES = 3_900;

const DRAFT_LOST = new Refused('its unfinished copy has expired or was deleted: run again');
const LONG_KEY = new Refused(`the key has more than ${MAX_KEY_BYTES} bytes`);
const LARGE_MEMBER = new Refused('a member has more than 8 MiB');

/** Commands for the pipeline, or a value that needs a draft, or why the key is left out. */
type Plan = Words[] | Parts | Refused;

interface TargetOptions {
  readonly isDle: boolean;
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
 * a draft, under another name, and renamed when it is complete.
 */
export class Target {
  readonly #server: Connection;
  readonly #options: TargetOptions;
  readonly #report: Report;
  /** Copies that run at the same time have different drafts. */
  readonly #suffix = `:importing-${randomBytes(8).toString('hex')}`;

  constructor(server: Connection, options: TargetOptions, report: Report) {
    this.#server = server;
    this.#options = options;
    this.#report = report;
  }

  /** Puts the small values in one pipeline, and then the others one by one. */
  async put(entries: readonly Entry[]): Promise<Outcome[]> {
    const plans = entries.map((entry) => this.#planOf(entry));
    const done = await this.#setTogether(plans);
    const isLeft = (plan: Plan): plan is Words[] => Array.isArray(plan) && !done.has(plan[0]!);
    const replies = await this.#run(plans.map((plan) => (isLeft(plan) ? plan : [])));
    const outcomes: Outcome[] = [];
    for (const [at, plan] of plans.entries()) {
      const entry = entries[at]!;
      if (!Array.isArray(plan)) {
        outcomes.push(plan instanceof Refused ? plan : await this.#build(entry.key, plan));
        continue;
      }
      if (done.has(plan[0]!)) {
        outcomes.push('copied');
        continue;
      }
      const outcome = plan[0]?.[0] === 'DEL' ? 'gone' : outcomeOf(replies[at]);
      // The server is older than the payload, or has no such command.
      const needsParts =
        outcome instanceof Refused &&
        plan[0]![0] === 'RESTORE' &&
        outcome.message.startsWith('ERR');
      outcomes.push(needsParts ? await this.#build(entry.key, this.#partsOf(entry)) : outcome);
    }
    return outcomes;
  }

  /** Returns how many of the keys were there. */
  async delete(keys: Words): Promise<number> {
    return keys.length === 0 ? 0 : await this.#server.require<number>(['DEL', ...keys]);
  }

  /** Sets strings that do not expire with few commands. Returns each `SET` that this has done. */
  async #setTogether(plans: readonly Plan[]): Promise<Set<Words>> {
    const sets = plans
      .map((plan) => (Array.isArray(plan) ? plan[0] : undefined))
      .filter((words): words is Words => words?.[0] === 'SET' && words[3] !== 'PX');
    const parts = partsOf(sets, (words) => words);
    const name = this.#options.replaces ? 'MSET' : 'MSETNX';
    const replies = await this.#server.send(
      parts.map((part) => [name, ...part.flatMap((words) => words.slice(1, 3))]),
    );
    return new Set(parts.filter((_, at) => replies[at] === 'OK' || replies[at] === 1).flat());
  }

  #planOf(entry: Entry): Plan {
    const { key, value } = entry;
    const { isDle, replaces, deletes } = this.#options;
    if (isDle && key.length > MAX_KEY_BYTES) return LONG_KEY;
    if (value instanceof Refused || typeof value === 'function') return value;
    const ttlMs = ttlOf(entry.deadline);
    if (value === undefined || ttlMs <= 0) return deletes ? [['DEL', key]] : [];
    const isPayload = typeof value === 'string';
    const text = isPayload ? shortStringIn(value) : value[0] === 'SET' ? value[1] : undefined;
    if (text !== undefined) {
      const expiry = ttlMs === NEVER ? [] : ['PX', `${ttlMs}`];
      return [['SET', key, text, ...expiry, ...(replaces ? [] : ['NX'])]];
    }
    if (!isPayload)
      return transaction(onKey(value, this.#draftOf(key)), ...this.#finish(key, ttlMs));
    // Other clients of dle would wait for it.
    if (isDle && value.length > PART_BYTES) return this.#partsOf(entry);
    return [
      ['RESTORE', key, ttlMs === NEVER ? '0' : `${ttlMs}`, value, ...(replaces ? ['REPLACE'] : [])],
    ];
  }

  #partsOf({ value, deadline }: Entry): Parts {
    return partsIn(encodedIn(value as string), deadline, () => {
      this.#report.expiringFields ||= 1;
    });
  }

  async #build(key: string, read: Parts): Promise<Outcome> {
    const { isDle, replaces, deletes, stop } = this.#options;
    const draft = this.#draftOf(key);
    // An attempt on a lost connection may have left a draft.
    const [exists] = await this.#server.send([
      ['EXISTS', key],
      ['DEL', draft],
    ]);
    if (exists === 1 && !replaces) return 'kept';
    let parts = 0;
    const take: Take = async (writes) => {
      stop.throwIfAborted();
      if (isDle && writes.some((write) => write.some(({ length }) => length > MAX_VALUE_BYTES))) {
        throw LARGE_MEMBER;
      }
      const steps = partsOf(writes, (write) => write).map((part) => {
        const commands = part.map((write) => onKey(write, draft));
        return transaction(['EXISTS', draft], ...commands, ['PEXPIRE', draft, `${DRAFT_TTL_MS}`]);
      });
      for (const reply of await this.#run(steps)) {
        const [exists] = accepted<Reply[]>(reply);
        if (parts++ > 0 && exists === 0) throw DRAFT_LOST;
      }
    };
    let outcome: Outcome;
    try {
      const ttlMs = ttlOf(await read(take));
      const [reply] = await this.#run([ttlMs > 0 ? transaction(...this.#finish(key, ttlMs)) : []]);
      if (ttlMs <= 0 && deletes) await this.delete([key]);
      outcome = outcomeOf(reply);
    } catch (thrown) {
      if (!(thrown instanceof Refused)) {
        // If the target itself has failed, the draft expires.
        await Promise.allSettled([this.#server.send([['DEL', draft]])]);
        throw thrown;
      }
      outcome = thrown;
    }
    if (outcome !== 'copied') await this.#server.send([['DEL', draft]]);
    return outcome;
  }

  #draftOf(key: string): string {
    return key.slice(0, DRAFT_PREFIX_BYTES) + this.#suffix;
  }

  /** The last reply is 1 if the draft was not renamed. */
  #finish(key: string, ttlMs: number): Words[] {
    const draft = this.#draftOf(key);
    return [
      ttlMs === NEVER ? ['PERSIST', draft] : ['PEXPIRE', draft, `${ttlMs}`],
      [this.#options.replaces ? 'RENAME' : 'RENAMENX', draft, key],
      ['DEL', draft],
    ];
  }

  /** Returns for each list of commands its first error, or its last reply. */
  async #run(steps: readonly (readonly Words[])[]): Promise<(Reply | undefined)[]> {
    const replies = await this.#server.send(steps.flat());
    let end = 0;
    return steps.map(({ length }) => {
      end += length;
      const own = replies.slice(end - length, end);
      return own.find((reply) => reply instanceof Refused) ?? own.at(-1);
    });
  }
}

function transaction(...commands: readonly Words[]): Words[] {
  return [['MULTI'], ...commands, ['EXEC']];
}

function onKey([name, ...words]: Write, key: string): Words {
  return [...name.split(' '), key, ...words];
}

/** Reads the reply of `SET`, `RESTORE` or of the transaction that ends a draft, if there was one. */
function outcomeOf(reply: Reply | undefined): Outcome {
  if (reply === undefined) return 'gone';
  if (reply instanceof Refused) return reply.message.startsWith('BUSYKEY') ? 'kept' : reply;
  return reply === null || (Array.isArray(reply) && reply.at(-1) === 1) ? 'kept' : 'copied';
}
