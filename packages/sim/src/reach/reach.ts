import { runHolders } from '../holders/holders-run.js';
import { matchingSeeds, type SeedFilter } from '../seed-filter.js';
import { runSeed, type SeedReport } from '../seed-report.js';
import type { SimulationOptions } from '../simulation.js';
import { runErase } from '../workloads/erase-run.js';
import { runQueue } from '../workloads/queue-run.js';
import { runRedelivery } from '../workloads/redelivery-run.js';
import { MESSAGE_KINDS, noteKinds } from './message-kinds.js';
import { reasonFor } from './reasons.js';
import type { SourceFiles } from './source-files.js';

/**
 * The plans that are likely to run a rare kind of message or file. They only shorten the search.
 */
const LIKELY_PLANS: readonly (readonly [RegExp, SeedFilter['redis'], ...string[]])[] = [
  [/^removeMember$/, false, 'operator.changes=remove', 'operator.lastChanges=3..4'],
  [/^spare$|\/repair\/|store-reset/, false, 'faults=loseEnd'],
  [/expected-keys/, false, 'coldTimeouts', 'coordination.clients=2..9'],
  [/^question (?:cursor|kill|unblock|monitor|clients)|listings/, true, 'redis.hasInspector'],
  [/Part$/, true, 'redis', 'thresholds.server.transferChunkBytes'],
  [/^gone$|gone-clients/, 'impatient', 'redis.impatient', 'coldTimeouts'],
];

/**
 * Seeds that have run what takes many seeds even with a likely plan: here the message `gone`. If a
 * change gives one another history, the search takes longer, and prints a seed to take its place.
 */
const LIKELY_SEEDS: readonly (readonly [number, SeedFilter['redis']])[] = [[163, 'impatient']];

/** Runs seeds, and notes which kinds of messages and which source files of the server they run. */
export class Reach {
  readonly #files: SourceFiles;
  readonly #kinds = new Set<string>();

  /** `files` must have begun before this module was loaded. */
  constructor(files: SourceFiles) {
    this.#files = files;
  }

  run(seed: number, options: SimulationOptions): Promise<SeedReport> {
    return runSeed(seed, { ...options, onConnect: (socket) => noteKinds(socket, this.#kinds) });
  }

  /**
   * Runs up to `count` seeds from `first` on, until all that is left has a reason. Returns what is
   * left. Throws if a seed fails.
   */
  async search(first: number, count: number, print: (line: string) => void): Promise<string[]> {
    await runQueue(first);
    await runHolders(first);
    // Few other runs trim a list that has three levels.
    await runErase(1);
    // This seed restarts all nodes, so the leader asks the others for their receipts.
    await runRedelivery(3, (socket) => noteKinds(socket, this.#kinds));
    for (const [seed, redis] of LIKELY_SEEDS) await this.#pass(seed, redis);
    for (let done = 0, seed = first; ; done++, seed++) {
      const kinds = MESSAGE_KINDS.filter((kind) => !this.#kinds.has(kind));
      const left = [...kinds, ...(await this.#files.unreached())];
      const sought = left.filter((name) => reasonFor(name) === undefined);
      if (sought.length === 0 || done === count) return left;
      const name = sought[done % sought.length]!;
      const [, redis = seed % 2 === 0, ...where] =
        LIKELY_PLANS.find(([names]) => names.test(name)) ?? [];
      seed = matchingSeeds(seed, { where, short: where.length > 0, redis }).next().value;
      print(`seed ${seed} is tried for ${name}, one of ${sought.length} that have not run`);
      await this.#pass(seed, redis);
    }
  }

  async #pass(seed: number, redis: SeedFilter['redis']): Promise<void> {
    const { failure } = await this.run(seed, { redis });
    if (failure !== undefined) throw new Error(failure.message);
  }
}
