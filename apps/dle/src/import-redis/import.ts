import { MAX_KEY_BYTES } from '@dle/common';
import { Connection, type Server, type Words } from './connection.js';
import { Refused } from './replies.js';
import type { Report } from './report.js';
import { type Deadline, type Found, Source } from './source.js';
import { type Move, survey } from './survey.js';
import { Target } from './target.js';
import { bytesOf, type Take, type Write } from './writes.js';

/** Small keys are read and written together, up to this size. */
const PIPELINE_BYTES = 4 * 1024 * 1024;

const LONG_KEY = new Refused(`the key has more than ${MAX_KEY_BYTES} bytes`);

export interface ImportOptions {
  readonly source: Server;
  readonly target: Server;
  /** Default: all databases, each to the one with its number. */
  readonly only?: Move | undefined;
  /** Whether keys that dle has are overwritten. */
  readonly replaces: boolean;
  /** How long a server may be silent. */
  readonly timeoutMs: number;
  /** Ends the import after the pipeline in progress. */
  readonly stop: AbortSignal;
  /** Ends it at once. */
  readonly abort: AbortSignal;
}

/** Copies the keys of a Redis into dle. `report` is true also after a failure. @throws DleError */
export async function importRedis(options: ImportOptions, report: Report): Promise<void> {
  const { timeoutMs, abort } = options;
  const servers: Connection[] = [];
  const close = (): void => {
    for (const server of servers) server.close(abort.reason);
  };
  abort.addEventListener('abort', close);
  try {
    for (const side of ['source', 'target'] as const) {
      servers.push(new Connection(side, options[side], timeoutMs));
      await servers.at(-1)!.logIn();
    }
    const [from, to] = servers as [Connection, Connection];
    const source = new Source(from, report);
    const copy = new Copy(source, new Target(to, options.replaces), report, options.stop);
    for (const move of await survey(from, to, options.only, report)) {
      await from.select(move.from);
      await to.select(move.to);
      report.database = move.from;
      for await (const keys of source.pages()) await copy.page(keys);
    }
  } finally {
    abort.removeEventListener('abort', close);
    close();
  }
}

/** Moves keys from the source to the target, and reports the outcome of each. */
class Copy {
  readonly #source: Source;
  readonly #target: Target;
  readonly #report: Report;
  readonly #stop: AbortSignal;

  constructor(source: Source, target: Target, report: Report, stop: AbortSignal) {
    this.#source = source;
    this.#target = target;
    this.#report = report;
    this.#stop = stop;
  }

  async page(listed: Words): Promise<void> {
    const keys = listed.filter((key) => {
      if (key.length > MAX_KEY_BYTES) this.#report.add(key, LONG_KEY);
      return key.length <= MAX_KEY_BYTES;
    });
    const keeps = await this.#target.keeps(keys);
    for (const [at, key] of keys.entries()) if (keeps[at]) this.#report.add(key, 'kept');
    let small: Found[] = [];
    let bytes = 0;
    for (const found of await this.#source.measure(keys.filter((_, at) => !keeps[at]))) {
      if (!found.isSmall) {
        await this.#build(found.key, (take) => this.#source.readInParts(found, take));
        continue;
      }
      small.push(found);
      bytes += found.bytes;
      if (bytes < PIPELINE_BYTES) continue;
      await this.#copySmall(small);
      small = [];
      bytes = 0;
    }
    await this.#copySmall(small);
  }

  async #copySmall(found: readonly Found[]): Promise<void> {
    this.#stop.throwIfAborted();
    const values = await this.#source.readSmall(found);
    const singles = values.filter(({ writes }) => writes.length <= 1);
    for (const [at, outcome] of (await this.#target.put(singles)).entries()) {
      const value = singles[at]!;
      this.#report.add(value.key, outcome);
      this.#count(value.writes);
    }
    for (const { key, writes, deadline } of values) {
      if (writes.length > 1) await this.#build(key, (take) => take(writes).then(() => deadline));
    }
  }

  async #build(key: string, read: (take: Take) => Promise<Deadline>): Promise<void> {
    const outcome = await this.#target.build(key, (take) =>
      read(async (writes) => {
        this.#stop.throwIfAborted();
        await take(writes);
        this.#count(writes);
      }),
    );
    this.#report.add(key, outcome);
  }

  #count(writes: readonly Write[]): void {
    for (const write of writes) this.#report.bytes += bytesOf(write) - write[0].length;
  }
}
