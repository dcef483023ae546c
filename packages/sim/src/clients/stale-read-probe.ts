import type { ReadLevel } from '@dle/client';
import { DleError, isDleError } from '@dle/common';
import { sleep } from '@dle/common/internal';
import { Dice } from '@dle/common/testing';
import { thresholds } from '@dle/server/internal';
import { PinnedClient } from '@dle/server/test-support';
import { type History, nameOfPayload, payloadOf } from '@dle/server/testing';
import type { Life } from '@dle/virtual';
import { membersOf } from '../cluster/at-rest.js';
import type { Machine } from '../cluster/machine.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import { Connection, type Words } from '../redis/connection.js';
import { EXPECTED_CODES } from './call-log.js';

/** The key that only this client writes. */
const KEY = 'probe';
/**
 * Further consistency levels that must see all acknowledged writes. Each node also gets a lease
 * read, which is the most interesting one at a deposed leader.
 */
const LEVELS: readonly ReadLevel[] = ['linearizable', 'follower'];
const WRITE_TIMEOUT_MS = 1_000;
/** As short as for other clients that stay with one node, for the same reason. */
const READ_TIMEOUT_MS = 250;
/** A node that is paused now answers when it wakes up. */
const REDIS_TIMEOUT_MS = 2_500;
const SCRIPT = "return redis.call('get', KEYS[1])";
const SCRIPT_READS = [
  ['EVAL_RO', SCRIPT, 1, KEY],
  ['EVAL', SCRIPT, 1, KEY],
  ['EVAL', SCRIPT, 1, KEY],
];
const TRIES = 4;
const BYTES = 40;
/** Only a run with such a window for large writes ends with large writes. */
const SMALL_WINDOW_BYTES = 5_000;
const LAST_WRITE_TIMEOUT_MS = 10_000;

/**
 * Writes to each new leader at once, and then reads the value from all other nodes. An old leader,
 * or a node with outdated data, gets its reads at the moment when a wrong answer is most likely.
 */
export class StaleReadProbe {
  readonly problems: string[] = [];
  readonly #cluster: SimCluster;
  readonly #history: History;
  readonly #dice: Dice;
  readonly #life: Life;
  readonly #host: number;
  readonly #clients: ReadonlyMap<Machine, PinnedClient>;
  #writes = 0;
  #working = 0;
  #stopped = false;

  constructor(cluster: SimCluster, history: History, host: number) {
    this.#cluster = cluster;
    this.#history = history;
    this.#host = host;
    this.#dice = new Dice(cluster.dice.random.nextUint32(), 0);
    this.#life = cluster.makeLife();
    const life = this.#life;
    const sockets = cluster.network.socketsOf(life, host);
    const components = { clock: life.clock, random: this.#dice.random, sockets };
    this.#clients = new Map(
      cluster.machines.map((machine) => [machine, new PinnedClient(components, machine.address)]),
    );
    cluster.onLeader((machine) => {
      if (!this.#stopped) void this.#probe(machine);
    });
  }

  get isWorking(): boolean {
    return this.#working > 0;
  }

  /** Stops reading. Each member must then accept a write that needs its whole window. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#working++;
    const { maxWindowBytes } = thresholds;
    const bytes = maxWindowBytes <= SMALL_WINDOW_BYTES ? 2 * maxWindowBytes : BYTES;
    for (const machine of membersOf(this.#cluster)) {
      const isMember = (): boolean => membersOf(this.#cluster).includes(machine);
      while (isMember() && !(await this.#write(machine, bytes, LAST_WRITE_TIMEOUT_MS))) {
        await sleep(this.#life.clock, this.#cluster.timeouts(0.5));
      }
    }
    await Promise.all(Array.from(this.#clients.values(), (client) => client.close()));
    this.#working--;
  }

  async #probe(leader: Machine): Promise<void> {
    this.#working++;
    for (let tries = TRIES; tries > 0 && !this.#stopped; tries--) {
      if (!(await this.#write(leader))) continue;
      // An operation that begins at the same time as another one ends could have begun before it.
      await sleep(this.#life.clock, 1);
      const others = this.#cluster.machines.filter((machine) => machine !== leader);
      const atRedisPorts = this.#cluster.plan.redis === undefined ? [] : others;
      await Promise.all([
        ...others.map((machine) => this.#read(machine, 'lease')),
        ...others.map((machine) => this.#read(machine, this.#dice.pick(LEVELS))),
        ...atRedisPorts.map((machine) => this.#readWithRedis(machine, ['GET', KEY])),
        ...atRedisPorts.map((machine) =>
          this.#readWithRedis(machine, this.#dice.pick(SCRIPT_READS)),
        ),
      ]);
      break;
    }
    this.#working--;
  }

  #write(machine: Machine, bytes = BYTES, timeoutMs = WRITE_TIMEOUT_MS): Promise<boolean> {
    const value = `probe.${++this.#writes}`;
    const intent = { client: `probe at ${machine.id}`, key: KEY, kind: 'put', value } as const;
    const client = this.#clients.get(machine)!;
    return this.#record(intent, () => client.put(KEY, payloadOf(value, bytes), timeoutMs));
  }

  #read(machine: Machine, level: ReadLevel): Promise<boolean> {
    const intent = { client: `probe at ${machine.id}`, key: KEY, kind: 'get' } as const;
    const client = this.#clients.get(machine)!;
    return this.#record(intent, async () => {
      const found = await client.get(KEY, READ_TIMEOUT_MS, level);
      return { value: found && nameOfPayload(found) };
    });
  }

  #readWithRedis(machine: Machine, words: Words): Promise<boolean> {
    const intent = { client: `Redis probe at ${machine.id}`, key: KEY, kind: 'get' } as const;
    return this.#record(intent, async () => {
      const connection = new Connection(this.#cluster, this.#life, this.#host, machine);
      const reply = await connection.send([words], REDIS_TIMEOUT_MS);
      connection.close();
      if (reply === null) return { value: undefined };
      if (typeof reply === 'string') return { value: nameOfPayload(Buffer.from(reply, 'latin1')) };
      throw new DleError('DLE_UNAVAILABLE', 'the read has got no value', { retryable: true });
    });
  }

  async #record(
    intent: Parameters<History['record']>[0],
    call: Parameters<History['record']>[1],
  ): Promise<boolean> {
    const outcome = await this.#history.record(intent, async () => {
      try {
        return await call();
      } catch (thrown) {
        if (!isDleError(thrown, ...EXPECTED_CODES)) this.problems.push(`a probe got: ${thrown}`);
        throw thrown;
      }
    });
    const { value, error } = this.#history.operations.at(-1)!;
    this.#cluster.say(intent.client, `${intent.kind} ${outcome}: ${error ?? value ?? 'nothing'}`);
    return outcome === 'ok';
  }
}
