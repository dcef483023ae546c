import { join } from 'node:path';
import type { Client } from '@dle/client';
import { DleError, SeededRandom } from '@dle/common';
import { randomBelow } from '@dle/common/internal';
import type { NodeStatus } from '@dle/protocol';
import { ProcessCluster } from '../../src/testing/index.js';
import { contentOf } from '../support/content.js';
import { whilePaused } from '../support/while-paused.js';
import { DAMAGE_KINDS, damageFile } from './file-damage.js';

/** Few keys, so that each is overwritten and deleted often. */
const KEYS = 400;
const WRITES_EACH = 60;
/** Small files, so that all kinds of files exist and the log is purged. */
const FLAGS = '--segment-size 128KB --log-retention-bytes 128KB'.split(' ');
/** Timeout for a request while nodes are stopped, damaged or repairing their data. */
const REQUEST_TIMEOUT_MS = 60_000;
/** Timeout for a repair, in milliseconds. A second repair within a minute has to wait. */
const REPAIR_TIMEOUT_MS = 150_000;

export interface DamageRunReport {
  readonly problems: readonly string[];
  /** All injected damage, in order. */
  readonly cases: readonly string[];
  /** Number of cases in which the node had to reset its store. */
  readonly repairs: number;
  /** Number of cases in which a process exited and was started again. */
  readonly ended: number;
}

/**
 * The values that each key may have: the last acknowledged one, and all later ones of unknown
 * outcome.
 */
class Model {
  readonly values = new Map<string, readonly (string | undefined)[]>();
  /** All values that were ever written. */
  readonly history = new Map<string, Set<string | undefined>>();

  begin(key: string, value: string | undefined): void {
    this.values.set(key, [...(this.values.get(key) ?? [undefined]), value]);
    const all = this.history.get(key) ?? new Set([undefined]);
    this.history.set(key, all.add(value));
  }

  acknowledge(key: string, value: string | undefined): void {
    this.values.set(key, [value]);
  }
}

/**
 * Damages files of one of three nodes at a time, both running and stopped ones. After each case, no
 * data may be lost, no read may return wrong data, and all nodes must become equal again.
 */
export async function damageRun(options: {
  readonly seed: number;
  readonly count: number;
  readonly dataDir?: string | undefined;
  readonly log?: (line: string) => void;
}): Promise<DamageRunReport> {
  const { seed, dataDir } = options;
  const place = dataDir === undefined ? {} : { dataDir };
  const cluster = await ProcessCluster.create({ flags: FLAGS, ...place });
  const run = new DamageRun(cluster, seed, options.log ?? (() => {}));
  try {
    cluster.startAll();
    await cluster.leader(REQUEST_TIMEOUT_MS);
    await run.all(options.count);
  } catch (thrown) {
    run.problems.push(`the run ended: ${Error.isError(thrown) ? thrown.message : thrown}`);
  } finally {
    await run.close();
    await cluster.destroy();
  }
  const { problems, cases, repairs, ended } = run;
  return { problems, cases, repairs, ended };
}

class DamageRun {
  readonly problems: string[] = [];
  readonly cases: string[] = [];
  repairs = 0;
  ended = 0;
  readonly #cluster: ProcessCluster;
  readonly #random: SeededRandom;
  readonly #client: Client;
  readonly #model = new Model();
  readonly #log: (line: string) => void;
  #written = 0;

  constructor(cluster: ProcessCluster, seed: number, log: (line: string) => void) {
    this.#cluster = cluster;
    this.#random = new SeededRandom(seed);
    this.#client = cluster.client();
    this.#log = log;
  }

  async all(count: number): Promise<void> {
    for (let round = 0; round < 10; round++) await this.#write();
    for (let at = 0; at < count && this.problems.length === 0; at++) await this.#one();
    await this.#readAll();
  }

  async close(): Promise<void> {
    await this.#client.close();
  }

  async #one(): Promise<void> {
    const id = 1 + randomBelow(this.#random, 3);
    const kind = DAMAGE_KINDS[randomBelow(this.#random, DAMAGE_KINDS.length)]!;
    const server = this.#cluster.server(id);
    const directory = join(this.#cluster.dataDir, `node-${id}`);
    // If a memory-mapped file shrinks, the process crashes. This is treated like damage to a
    // stopped node.
    const how = (['stopped', 'killed', 'running'] as const)[randomBelow(this.#random, 3)]!;
    if (how !== 'running') await server.stop(how === 'stopped' ? 'SIGTERM' : 'SIGKILL');
    const before = this.#repairsOf(id);
    const damage = await whilePaused(server, () => damageFile(kind, directory, this.#random));
    const what = `${how} node ${id}, ${damage}`;
    this.cases.push(what);
    await this.#write();
    if (how !== 'running') server.start();
    await this.#write();
    const began = performance.now();
    await this.#awaitRepaired(id, how === 'running');
    const repaired = this.#repairsOf(id) > before;
    if (repaired) this.repairs++;
    const ms = Math.round(performance.now() - began);
    this.#log(`${this.cases.length}: ${what}${repaired ? ', repaired' : ''} (${ms} ms)`);
  }

  /** Returns the number of completed repairs of a node, over all its runs. */
  #repairsOf(id: number): number {
    return this.#cluster.server(id).log().split('the data has been repaired').length - 1;
  }

  /** Waits until all three nodes have the same data and no repair is in progress. */
  async #awaitRepaired(id: number, restarts: boolean): Promise<void> {
    await this.#settle();
    await this.#readAll();
    await this.#equal();
    // Damage that no read has found is found at the next start.
    if (restarts) {
      await this.#cluster.server(id).stop();
      this.#cluster.server(id).start();
      await this.#settle();
      await this.#equal();
    }
  }

  async #settle(): Promise<void> {
    await this.#cluster.eventually(
      'nodes that are whole',
      async () => {
        this.#startEnded();
        const all = await this.#cluster.statuses();
        const isWhole = ({ repair, role, applied, lastIndex }: NodeStatus) =>
          !repair.repairing &&
          repair.damage === undefined &&
          role !== 'restarting' &&
          applied === lastIndex;
        const equal = new Set(all.map(({ applied }) => applied)).size === 1;
        const led = all.some(({ role }) => role === 'leader');
        return all.length === 3 && equal && led && all.every(isWhole) ? true : undefined;
      },
      REPAIR_TIMEOUT_MS,
    );
  }

  #startEnded(): void {
    for (const server of this.#cluster.servers) {
      if (server.running) continue;
      this.ended++;
      const last = server.log().trimEnd().split('\n').at(-1);
      this.#log(`node ${server.options.id} has ended: ${last}`);
      server.start();
    }
  }

  async #equal(): Promise<void> {
    await this.#cluster.eventually(
      'equal nodes',
      async () => {
        this.#startEnded();
        const contents = await Promise.all(
          [1, 2, 3].map((id) => contentOf(this.#cluster, id).catch(() => undefined)),
        );
        const [first] = contents;
        const isEqual = first !== undefined && contents.every((content) => content === first);
        return isEqual ? true : undefined;
      },
      REPAIR_TIMEOUT_MS,
    );
    await this.#settle();
  }

  /**
   * Writes, overwrites and deletes keys, some of them concurrently. Keeps all possible values after
   * an unknown outcome.
   */
  async #write(): Promise<void> {
    const keys = new Set<string>();
    while (keys.size < WRITES_EACH) keys.add(`key ${randomBelow(this.#random, KEYS)}`);
    await Promise.all(Array.from(keys, (key) => this.#writeOne(key)));
  }

  async #writeOne(key: string): Promise<void> {
    const isDelete = randomBelow(this.#random, 5) === 0;
    const bytes = randomBelow(this.#random, 1_500);
    const value = isDelete ? undefined : `${key} = ${this.#written++}`.padEnd(bytes, '.');
    this.#model.begin(key, value);
    try {
      if (value === undefined) await this.#client.del(key, { timeoutMs: REQUEST_TIMEOUT_MS });
      else await this.#client.put(key, value, { timeoutMs: REQUEST_TIMEOUT_MS });
      this.#model.acknowledge(key, value);
    } catch (thrown) {
      this.#expected(thrown, `a write of ${key}`);
    }
  }

  /** Acknowledged values must be there. A stale read may return any value that was written. */
  async #readAll(): Promise<void> {
    const alone = this.#cluster.endpoints.map((endpoint) => this.#cluster.client([endpoint]));
    try {
      const check = async ([key, possible]: [string, readonly (string | undefined)[]]) => {
        const found = await this.#read(this.#client, key, 'linearizable');
        if (found !== 'nothing' && !possible.includes(found.value)) {
          this.problems.push(`${key} is ${found.value}, and not ${possible.join(' or ')}`);
        }
      };
      // Concurrent reads share their rounds of heartbeats.
      await Promise.all(Array.from(this.#model.values, check));
      await Promise.all(alone.map((client, at) => this.#readAlone(client, at + 1)));
    } finally {
      await Promise.all(alone.map((client) => client.close()));
    }
  }

  async #readAlone(client: Client, id: number): Promise<void> {
    for (const [key, all] of this.#model.history) {
      const found = await this.#read(client, key, 'stale');
      // The node is repairing its data or has exited.
      if (found === 'nothing') return;
      if (all.has(found.value)) continue;
      this.problems.push(`node ${id} says that ${key} is ${found.value}`);
    }
  }

  async #read(
    client: Client,
    key: string,
    level: 'linearizable' | 'stale',
  ): Promise<'nothing' | { readonly value: string | undefined }> {
    // A node that repairs its data returns an error. It is asked again in the next round.
    const timeoutMs = level === 'stale' ? 1_000 : REQUEST_TIMEOUT_MS;
    try {
      const value = await client.get(key, { level, timeoutMs });
      return { value: value && Buffer.from(value).toString() };
    } catch (thrown) {
      if (level === 'stale') this.#expected(thrown, `a read of ${key}`);
      else this.problems.push(`a read of ${key} failed: ${thrown}`);
      return 'nothing';
    }
  }

  #expected(thrown: unknown, what: string): void {
    const { code, message } = DleError.from(thrown);
    const isExpected = ['DLE_OUTCOME_UNKNOWN', 'DLE_TIMEOUT', 'DLE_UNAVAILABLE'].includes(code);
    if (!isExpected) this.problems.push(`${what} failed with ${code}: ${message}`);
  }
}
