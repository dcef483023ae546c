import type { ReadLevel } from '@dle/client';
import { DleError, isDleError } from '@dle/common';
import { sleep } from '@dle/common/internal';
import { Dice } from '@dle/common/testing';
import { type History, nameOfPayload, PinnedClient, payloadOf } from '@dle/server/testing';
import type { Life } from '@dle/virtual';
import type { Machine } from '../cluster/machine.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import { Connection } from '../redis/connection.js';
import { EXPECTED_CODES } from './call-log.js';

/** The key that only this client writes. */
const KEY = 'probe';
/**
 * Consistency levels that must see all acknowledged writes. Lease reads are the most interesting
 * ones at a deposed leader.
 */
const LEVELS: readonly ReadLevel[] = ['lease', 'lease', 'linearizable', 'follower'];
const WRITE_TIMEOUT_MS = 1_000;
/** As short as for other clients that stay with one node, for the same reason. */
const READ_TIMEOUT_MS = 250;
/** A node that is paused now answers when it wakes up. */
const REDIS_TIMEOUT_MS = 2_500;
const SCRIPT = "return redis.call('get', KEYS[1])";
const REDIS_READS = [
  ['GET', KEY],
  ['GET', KEY],
  ['EVAL_RO', SCRIPT, 1, KEY],
  ['EVAL', SCRIPT, 1, KEY],
];
const TRIES = 4;
const BYTES = 40;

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

  /** Stops reading. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#working++;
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
        ...others.map((machine) => this.#read(machine)),
        ...atRedisPorts.map((machine) => this.#readWithRedis(machine)),
      ]);
      break;
    }
    this.#working--;
  }

  #write(machine: Machine): Promise<boolean> {
    const value = `probe.${++this.#writes}`;
    const intent = { client: `probe at ${machine.id}`, key: KEY, kind: 'put', value } as const;
    const client = this.#clients.get(machine)!;
    return this.#record(intent, () => client.put(KEY, payloadOf(value, BYTES), WRITE_TIMEOUT_MS));
  }

  #read(machine: Machine): Promise<boolean> {
    const level = this.#dice.pick(LEVELS);
    const intent = { client: `probe at ${machine.id}`, key: KEY, kind: 'get' } as const;
    const client = this.#clients.get(machine)!;
    return this.#record(intent, async () => {
      const found = await client.get(KEY, READ_TIMEOUT_MS, level);
      return { value: found && nameOfPayload(found) };
    });
  }

  #readWithRedis(machine: Machine): Promise<boolean> {
    const words = this.#dice.pick(REDIS_READS);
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
