import { randomBytes } from 'node:crypto';
import type { Connection, Words } from './connection.js';
import { accepted, Refused, type Reply } from './replies.js';
import type { Outcome } from './report.js';
import type { Deadline, Value } from './source.js';
import { partsOf, type Take, type Write } from './writes.js';

/** A draft expires so long after its last part, so an import that is killed leaves nothing. */
const DRAFT_TTL_MS = 600_000;
/** The name of a draft begins like its key, because a role may allow only some prefixes. */
const DRAFT_PREFIX_BYTES = 3_900;
/** Some hundred thousand years. dle takes no time beyond 2^53. */
const MAX_TTL_MS = 2 ** 52;

const DRAFT_LOST = new Refused('its unfinished copy has expired or was deleted: run again');

/**
 * Writes keys into the selected database of dle. A collection is built as a draft, under another
 * name, and renamed when it is complete.
 */
export class Target {
  readonly #server: Connection;
  readonly #replaces: boolean;
  /** Imports that run at the same time have different drafts. */
  readonly #suffix = `:importing-${randomBytes(8).toString('hex')}`;

  constructor(server: Connection, replaces: boolean) {
    this.#server = server;
    this.#replaces = replaces;
  }

  /** Returns for each key whether dle keeps its own value, so that it need not be read. */
  async keeps(keys: Words): Promise<boolean[]> {
    if (this.#replaces) return keys.map(() => false);
    const replies = await this.#server.send(keys.map((key) => ['EXISTS', key]));
    return replies.map((reply) => reply === 1);
  }

  /** Puts values of one write each, in one pipeline. */
  async put(values: readonly Value[]): Promise<Outcome[]> {
    const steps = values.map(({ key, writes: [write], deadline }): Words[] => {
      const ttlMs = ttlOf(deadline);
      if (ttlMs <= 0) return [];
      if (write![0] !== 'SET') {
        return transaction(onKey(write!, this.#draftOf(key)), ...this.#finish(key, ttlMs));
      }
      const expiry = Number.isFinite(ttlMs) ? ['PX', `${ttlMs}`] : [];
      return [[...onKey(write!, key), ...expiry, ...(this.#replaces ? [] : ['NX'])]];
    });
    return (await this.#run(steps)).map(outcomeOf);
  }

  /** Builds a key of the parts that `read` gives to its argument. */
  async build(key: string, read: (take: Take) => Promise<Deadline>): Promise<Outcome> {
    const draft = this.#draftOf(key);
    let parts = 0;
    const take: Take = async (writes) => {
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
      Number.isFinite(ttlMs) ? ['PEXPIRE', draft, `${ttlMs}`] : ['PERSIST', draft],
      [this.#replaces ? 'RENAME' : 'RENAMENX', draft, key],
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

function ttlOf(deadline: Deadline): number {
  if (!Number.isFinite(deadline)) return deadline;
  return Math.min(Math.ceil(deadline - performance.now()), MAX_TTL_MS);
}

/** Reads the reply of `SET` or of the transaction that ends a draft, if there was one. */
function outcomeOf(reply: Reply | undefined): Outcome {
  if (reply === undefined) return 'gone';
  if (reply instanceof Refused) return reply;
  return reply === null || (Array.isArray(reply) && reply.at(-1) === 1) ? 'kept' : 'copied';
}
