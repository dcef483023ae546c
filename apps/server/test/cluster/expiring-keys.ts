import type { Client } from '@dle/client';
import { isDleError, type Random, SeededRandom, systemClock } from '@dle/common';
import { randomBelow } from '@dle/common/internal';
import type { FaultyCluster } from './faulty-cluster.js';
import { type ExpiringPut, lifetimeProblem, type Observation } from './history/lifetimes.js';
import { APART, Loops, rest } from './loops.js';

const PREFIX = `${APART}mortal/`;
const WORKERS = 3;
const TIMEOUT_MS = 2_500;
const MIN_TTL_MS = 200;
const MAX_TTL_MS = 3_000;
/** Pause between two reads of a key, in milliseconds. */
const LOOK_MS = 40;
/** How late a key may expire while there is a leader, in milliseconds. */
const LATE_MS = 8_000;
/**
 * How far the time of the cluster may fall behind during faults. The leader writes the time into
 * the log every ten seconds, and restarted members continue from there.
 */
const LOST_MS = 12_000;

interface Life {
  readonly key: string;
  readonly events: (ExpiringPut | Observation)[];
  /** Whether the key has lost its time to live. */
  isFree: boolean;
}

/**
 * Clients that write keys with a time to live, change it, and read the keys until they have
 * expired.
 */
export class ExpiringKeys {
  readonly problems: string[] = [];
  readonly #client: Client;
  readonly #lives: Life[] = [];
  readonly #loops = new Loops(this.problems);

  constructor(cluster: FaultyCluster, seed: number) {
    this.#client = cluster.processes.client(cluster.endpoints);
    for (let worker = 0; worker < WORKERS; worker++) {
      const random = new SeededRandom(seed * 100 + 80 + worker);
      let number = 0;
      this.#loops.run(() => this.#live(`${PREFIX}${worker}.${number++}`, random));
    }
  }

  /**
   * Checks after all faults that expired keys are gone and that keys without a time to live are
   * not.
   */
  async finish(): Promise<void> {
    await this.#loops.end();
    const last: Life = { key: `${PREFIX}last`, events: [], isFree: false };
    await this.#put(last, MIN_TTL_MS, 0);
    await this.#untilGone(last, MIN_TTL_MS + LATE_MS + LOST_MS);
    const mortal = this.#lives.filter(({ isFree }) => !isFree);
    await Promise.all(mortal.map((life) => this.#untilGone(life, MAX_TTL_MS + LATE_MS)));
    for (const life of this.#lives) if (life.isFree) await this.#look(life);
    for (const { key, events } of [...this.#lives, last]) {
      const problem = lifetimeProblem(key, events);
      if (problem !== undefined) this.problems.push(problem);
    }
    const free = this.#lives.filter(({ isFree }) => isFree).length;
    const { deleted } = await this.#client.deleteRange({ prefix: PREFIX });
    if (deleted !== free) {
      this.problems.push(`${free} keys were to stay, and a delete of all found ${deleted}`);
    }
  }

  async close(): Promise<void> {
    await this.#loops.end();
    await this.#client.close();
  }

  /** Uses one key until it has expired or has lost its time to live. */
  async #live(key: string, random: Random): Promise<void> {
    const life: Life = { key, events: [], isFree: false };
    const ttlMs = drawTtl(random);
    this.#lives.push(life);
    let revision = await this.#put(life, ttlMs, 0);
    if (revision === undefined) return;
    const dice = randomBelow(random, 4);
    await rest(randomBelow(random, ttlMs));
    if (dice > 0) {
      const next = [drawTtl(random), 'keep', undefined] as const;
      revision = await this.#put(life, next[dice - 1], revision);
    }
    // `finish` checks the result of a put of unknown outcome.
    while (!this.#loops.isOver && !life.isFree && revision !== undefined) {
      if ((await this.#look(life)) === false) return;
      await rest(LOOK_MS);
    }
  }

  /**
   * Resolves to the new revision, or undefined if the put was refused or its outcome is unknown.
   */
  async #put(
    life: Life,
    ttlMs: number | 'keep' | undefined,
    ifRevision: number,
  ): Promise<number | undefined> {
    const began = systemClock.now();
    const note = (outcome: ExpiringPut['outcome']): void => {
      life.events.push({ kind: 'put', began, ended: systemClock.now(), ttlMs, outcome });
    };
    const lifetime = ttlMs === undefined ? {} : { ttlMs };
    try {
      const options = { ...lifetime, ifRevision, timeoutMs: TIMEOUT_MS };
      const { revision } = await this.#client.put(life.key, `${ttlMs}`, options);
      note('ok');
      life.isFree = ttlMs === undefined;
      return revision;
    } catch (thrown) {
      if (!isDleError(thrown)) throw thrown;
      if (thrown.code === 'DLE_CONFLICT') {
        const isThere = thrown.details?.revision !== 0;
        if (isThere) this.problems.push(`only one client writes ${life.key}, and: ${thrown}`);
        life.events.push({ kind: 'observation', began, ended: systemClock.now(), isThere });
      } else if (thrown.effect === 'unknown') note('unknown');
      return undefined;
    }
  }

  /** Resolves to whether the key exists, or undefined if no node answered. */
  async #look({ key, events }: Life): Promise<boolean | undefined> {
    const began = systemClock.now();
    try {
      const { value, ttlMs } = await this.#client.entry(key, { timeoutMs: TIMEOUT_MS });
      const isThere = value !== undefined;
      events.push({ kind: 'observation', began, ended: systemClock.now(), isThere, ttlMs });
      return isThere;
    } catch (thrown) {
      if (!isDleError(thrown)) throw thrown;
      return undefined;
    }
  }

  async #untilGone(life: Life, limitMs: number): Promise<void> {
    const deadline = systemClock.now() + limitMs;
    while ((await this.#look(life)) !== false) {
      if (systemClock.now() > deadline) {
        // A put of unknown outcome may have removed the time to live.
        const isFree = life.events.some(
          (event) => event.kind === 'put' && event.ttlMs === undefined,
        );
        if (isFree) life.isFree = true;
        else this.problems.push(`${life.key} is still there: ${JSON.stringify(life.events)}`);
        return;
      }
      await rest(LOOK_MS);
    }
  }
}

function drawTtl(random: Random): number {
  return MIN_TTL_MS + randomBelow(random, MAX_TTL_MS - MIN_TTL_MS);
}
