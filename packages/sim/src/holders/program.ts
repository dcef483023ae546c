import type { Lock } from '@dle/client';
import { DleError, isDleError } from '@dle/common';
import { sleep } from '@dle/common/internal';
import { DirectoryProcess, type Machine } from './directory-process.js';
import { type ReadFacts, Reading, writeForReaders } from './reading.js';

export const SESSION_TTL_MS = 15_000;
/** The longest time for which a program keeps the lock of the database, in milliseconds. */
export const MAX_LOCKED_MS = 400;
const MAX_REST_MS = 150;

/** What all programs have been told. */
export class Answers implements ReadFacts {
  /** The results of the acknowledged increments. `highestCount` also covers what was read. */
  readonly counts: Set<number> = new Set();
  highestCount = 0;
  revision = 0;
  /** The number of increments that were begun. */
  increments = 0;
  /** The keys of the acknowledged puts. */
  readonly keys: string[] = [];
  /** The keys with a time to live that were acknowledged last. */
  readonly expiring: ReadFacts['expiring'] = [];
  /** When a program last got the lock of the database. */
  grantedAt = 0;
}

/** What a program needs of its machine. */
interface Surroundings extends Machine {
  readonly answers: Answers;
  readonly programs: readonly Program[];
  readonly holder: Program | undefined;
  exit(program: Program): void;
  fail(problem: string): void;
}

/** A process that has opened the directory. It writes, reads, and takes turns with the others at a lock. */
export class Program extends DirectoryProcess {
  readonly role: 'application' | 'command';
  readonly reading: Reading;
  /** Whether the writes of its node to the disk fail. */
  cannotWrite = false;
  stoppedUntil = 0;
  /** When it last had the answer to a write. */
  answeredAt: number = Number.NEGATIVE_INFINITY;
  /** The lock of the database, while the program relies on it. */
  lock: Lock | undefined;
  readonly #machine: Surroundings;
  readonly #stopping = new AbortController();
  readonly #working: Promise<unknown>;

  constructor(machine: Surroundings, name: string, role: Program['role']) {
    super(machine, name, role);
    this.#machine = machine;
    this.role = role;
    this.reading = new Reading(machine, this, this.#stopping.signal);
    // As `open` does, it reaches a node before it reads.
    const read = this.client.status().then(() => this.reading.run());
    this.#working = Promise.all([this.#write(), this.#takeTurns(), read]).catch(
      (thrown: unknown) => {
        const { code, message } = DleError.from(thrown);
        machine.fail(`a call of ${name} has failed with ${code}: ${message}`);
      },
    );
  }

  /** Whether it has not begun to end. */
  get isWorking(): boolean {
    return !this.#stopping.signal.aborted;
  }

  /** Begins no more calls, and resolves when the last has ended. */
  async finish(): Promise<void> {
    this.#stopping.abort();
    await this.#working;
  }

  /** Ends as a program does that has nothing more to do, with or without closing its client. */
  async end(closes: boolean): Promise<void> {
    await this.finish();
    if (closes) await this.client.close();
    else this.folder.idle();
    while (this.#machine.holder === this && !this.node.isHere) await sleep(this.clock, 1);
    this.#machine.exit(this);
  }

  async #write(): Promise<void> {
    const machine = this.#machine;
    const { answers } = machine;
    for (let round = 0; this.isWorking; round++) {
      await this.#unlessNodeFails(async () => {
        const before = answers.highestCount;
        answers.increments++;
        const { value } = await this.client.increment('count');
        if (value <= before || answers.counts.has(value)) {
          machine.fail(`${this.name} has counted ${value}, after ${before} was acknowledged`);
        }
        answers.counts.add(value);
        answers.highestCount = Math.max(answers.highestCount, value);
        this.answeredAt = machine.world.now;
        const key = `key/${this.name}/${round}`;
        await this.client.put(key, 'value');
        answers.keys.push(key);
        this.answeredAt = machine.world.now;
        await writeForReaders(machine, this.client, key);
      });
      await this.#rest(MAX_REST_MS);
    }
  }

  async #unlessNodeFails(write: () => Promise<void>): Promise<void> {
    const since = this.#machine.world.now;
    await write().catch((thrown: unknown) => {
      if (!isDleError(thrown, 'DLE_OUTCOME_UNKNOWN') || this.failedAt < since) throw thrown;
    });
  }

  async #takeTurns(): Promise<void> {
    const machine = this.#machine;
    const { signal } = this.#stopping;
    const session = await this.client.session({ ttlMs: SESSION_TTL_MS });
    session.signal.addEventListener('abort', () => {
      if (this.isWorking) machine.fail(`${this.name} lives, and ${session.signal.reason.message}`);
    });
    while (this.isWorking) {
      const lock = await this.client.lock('lock', { session, signal }).catch((thrown: unknown) => {
        if (!isDleError(thrown, 'DLE_ABORTED')) throw thrown;
      });
      if (lock === undefined) return;
      const other = machine.programs.find((one) => one.lock !== undefined);
      if (other !== undefined) machine.fail(`${this.name} has got the lock of ${other.name}`);
      this.lock = lock;
      machine.answers.grantedAt = machine.world.now;
      await this.#rest(MAX_LOCKED_MS);
      await this.#unlessNodeFails(async () => {
        await this.client.put('under the lock', this.name, { whileHeld: lock });
      });
      this.lock = undefined;
      // The end of a program has to free its lock.
      if (this.isWorking) await lock.release();
    }
  }

  #rest(maxMs: number): Promise<void> {
    return sleep(this.clock, this.#machine.dice.within(1, maxMs), this.#stopping.signal);
  }
}
