import type { Client } from '@dle/client';
import { isDleError } from '@dle/common';
import { sleep } from '@dle/common/internal';
import type { Dice } from '@dle/common/testing';
import type { World } from '@dle/virtual';
import type { DirectoryProcess } from './directory-process.js';

const MAX_REST_MS = 150;
const MAX_TTL_MS = 600;
/** Deadlines and stamps are rounded to whole milliseconds, also at each change of the holder. */
const ROUNDING_MS = 10;
/** One transaction gives all these keys the same value. They fill the segments. */
const GROUP = Array.from({ length: 3 }, (_, at) => `group/${at}`);

/** What the programs have written and read. */
export interface ReadFacts {
  highestCount: number;
  /** The highest revision that a write or a read has returned. */
  revision: number;
  readonly increments: number;
  readonly keys: readonly string[];
  readonly expiring: { key: string; livesUntil: number; isGoneAt: number }[];
}

interface Surroundings {
  readonly world: World;
  readonly dice: Dice;
  readonly answers: ReadFacts;
  readonly holder: DirectoryProcess | undefined;
  fail(problem: string): void;
}

/** Writes what `Reading` checks besides the counter and the plain keys. `name` is unique. */
export async function writeForReaders(
  { world, dice, answers }: Surroundings,
  client: Client,
  name: string,
): Promise<void> {
  if (dice.chance(0.5)) {
    const value = name.padEnd(dice.between(100, 1_000));
    const { revision } = await client.txn({ do: GROUP.map((key) => ({ put: key, value })) });
    answers.revision = Math.max(answers.revision, revision);
    return;
  }
  const [key, ttlMs, begun] = [`expiring/${name}`, dice.between(20, MAX_TTL_MS), world.now];
  const { revision } = await client.put(key, 'value', { ttlMs });
  answers.revision = Math.max(answers.revision, revision);
  const times = { livesUntil: begun + ttlMs, isGoneAt: world.now + ttlMs };
  if (answers.expiring.push({ key, ...times }) > 8) answers.expiring.shift();
}

/** The reads of one process, each compared with all that any process has been told before. */
export class Reading {
  /** When it last had the answer to a read that needs no node. Undefined before the first. */
  answeredAt: number | undefined;
  readonly #machine: Surroundings;
  readonly #process: DirectoryProcess;
  readonly #signal: AbortSignal;

  constructor(machine: Surroundings, process: DirectoryProcess, signal: AbortSignal) {
    this.#machine = machine;
    this.#process = process;
    this.#signal = signal;
  }

  /** Reads until the signal aborts. */
  async run(): Promise<void> {
    const { dice } = this.#machine;
    const plain = async (): Promise<void> => {
      if (this.answeredAt === undefined || dice.chance(0.2)) await this.#readRevision();
      await (dice.chance(0.8) ? this.#countAndSignal() : this.#readKeys());
      this.answeredAt = this.#machine.world.now;
    };
    await Promise.all([this.#repeat(plain), this.#repeat(() => this.#readExpiring())]);
  }

  async #repeat(read: () => Promise<void>): Promise<void> {
    while (!this.#signal.aborted) {
      await read();
      await sleep(this.#process.clock, this.#machine.dice.within(0, MAX_REST_MS), this.#signal);
    }
  }

  /** A value that no write has returned yet must be there for the holder too. */
  async #countAndSignal(): Promise<void> {
    const { answers, holder } = this.#machine;
    const before = answers.highestCount;
    await this.#count(this.#process);
    if (answers.highestCount === before || holder?.node.isHere !== true) return;
    holder.clock.defer(() => {
      this.#count(holder).catch((thrown: unknown) => {
        if (!isDleError(thrown, 'DLE_CLOSED')) this.#machine.fail(`${holder.name}: ${thrown}`);
      });
    });
  }

  async #count({ client, name }: DirectoryProcess): Promise<void> {
    const { answers } = this.#machine;
    const before = answers.highestCount;
    const count = Number((await client.get('count')) ?? 0);
    if (count < before || count > answers.increments)
      this.#machine.fail(`${name} has read the count ${count}, after ${before} was known`);
    answers.highestCount = Math.max(answers.highestCount, count);
  }

  async #readRevision(): Promise<void> {
    const { answers } = this.#machine;
    const { client, name } = this.#process;
    const before = answers.revision;
    const { asOf } = await client.entry('count');
    if (asOf < before)
      this.#machine.fail(`${name} reads revision ${asOf}, after ${before} was known`);
    answers.revision = Math.max(answers.revision, asOf);
  }

  async #readKeys(): Promise<void> {
    const { answers, dice } = this.#machine;
    const { client, name, clock } = this.#process;
    const known = [...answers.keys.slice(-3), ...answers.keys.slice(0, dice.between(0, 20))];
    const entries = await client.getMany(known);
    const lost = known.find((_, at) => entries[at]!.value === undefined);
    if (lost !== undefined) this.#machine.fail(`${name} does not find ${lost}`);
    const least = answers.keys.length;
    if ((await client.count({ prefix: 'key/' })) < least)
      this.#machine.fail(`${name} counts fewer than the ${least} acknowledged keys`);
    const values: string[] = [];
    for await (const { value } of client.range({ prefix: 'group/' })) {
      values.push(`${value}`);
      await sleep(clock, dice.within(0, 5));
    }
    if (values.length % GROUP.length !== 0 || new Set(values).size > 1)
      this.#machine.fail(`${name} has seen a part of a transaction`);
  }

  async #readExpiring(): Promise<void> {
    const { answers, dice, world } = this.#machine;
    const { client, name } = this.#process;
    if (answers.expiring.length === 0) return;
    const { key, livesUntil, isGoneAt } = dice.pick(answers.expiring);
    const begun = world.now;
    const exists = dice.chance(0.5) ? await client.has(key) : (await client.get(key)) !== undefined;
    if (exists ? begun > isGoneAt + ROUNDING_MS : world.now < livesUntil - ROUNDING_MS)
      this.#machine.fail(`${name} ${exists ? 'still finds' : 'already misses'} ${key}`);
  }
}
