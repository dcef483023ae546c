import { Client } from '@dle/client';
import { isDleError, silentLogger } from '@dle/common';
import { Dice } from '@dle/common/testing';
import { addressOf } from '@dle/virtual';
import { OF_REDIS } from '../checks/system-records.js';
import { coreOf, leaderOf } from '../cluster/at-rest.js';
import type { Machine } from '../cluster/machine.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import type { CalmPlan, Unevenness } from '../plan.js';
import type { Reply, Words } from '../redis/connection.js';
import { Resident } from '../redis/resident.js';

const HOST = 304;
/** A priority has taken effect after this time. */
const SETTLE_MS = 6_000;
/** This time is long enough for a node to be judged as degraded, and to hand over. */
const WATCH_MS = 15_000;
const QUOTA = { periodMs: 100, cpuMs: 15 };

/**
 * Runs a healthy but uneven cluster. The leadership and the master may move only when their node
 * stops, no call may fail, and no running node may close a connection.
 */
export class CalmRun {
  readonly #cluster: SimCluster;
  readonly #plan: CalmPlan;
  readonly #client: Resident;
  readonly #native: Client;
  #isOver = false;
  #keys = 0;

  constructor(cluster: SimCluster) {
    const plan = cluster.plan.redis!;
    const dice = new Dice(plan.seed, 2);
    const run = { cluster, plan, dice, hosts: [HOST], problems: [], isCalm: true };
    this.#cluster = cluster;
    this.#plan = cluster.plan.calm!;
    this.#client = new Resident(run, 'calm client');
    const endpoints = cluster.machines.map(({ address }) => address);
    this.#native = new Client({ ...this.#client.components, logger: silentLogger }, { endpoints });
  }

  async run(): Promise<void> {
    const { machines, network } = this.#cluster;
    const client = this.#client;
    const { roundTripMs, uneven, rolls } = this.#plan;
    for (const { id } of machines) network.addedDelays.set(id, () => roundTripMs / 2);
    await client.sleep(SETTLE_MS);
    let roles = await this.#roles();
    const expectRest = async (): Promise<void> => {
      const now = await this.#roles();
      if (now !== roles)
        this.#cluster.fail(`nobody has asked for a change from ${roles} to ${now}`);
    };
    const work = [
      ...machines.map((machine) => this.#count(machine)),
      ...uneven.map((kind) => this.#repeat(kind)),
    ];
    await client.sleep(WATCH_MS);
    await expectRest();
    for (const machine of rolls ? machines : []) {
      const leads = leaderOf(machines) === machine;
      await this.#restart(machine);
      work.push(this.#count(machine));
      if (leads) roles = await this.#roles();
      await expectRest();
    }
    if (rolls) await client.sleep(SETTLE_MS).then(expectRest);
    this.#isOver = true;
    await Promise.all(work);
    await this.#native.close();
    for (const { name, degradations } of machines) {
      if (degradations > 0) this.#cluster.fail(`the healthy ${name} was degraded`);
    }
  }

  /** Describes the leader, which must be the master, and must not have a low priority. */
  async #roles(): Promise<string> {
    const { machines } = this.#cluster;
    const sentinel = this.#client.dice.pick(machines);
    const master = await this.#ask(sentinel, ['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'dle']);
    const leader = leaderOf(machines);
    const roles = `leader ${leader?.id} in term ${leader && coreOf(leader)?.term}, master ${master}`;
    const isMaster = leader !== undefined && `${master}`.startsWith(`${addressOf(leader.id)},`);
    if (!isMaster || leader.priority === 0) this.#cluster.fail(`a healthy cluster has ${roles}`);
    return roles;
  }

  async #restart(machine: Machine): Promise<void> {
    await new Promise<void>((closed) => machine.close(closed));
    machine.vfs.dropCaches();
    this.#cluster.start(machine);
    while ((await this.#ask(machine, ['PING'])) !== 'PONG') await this.#client.sleep(100);
  }

  /** Counts on one connection, at its own pace, for as long as the present process runs. */
  async #count(machine: Machine): Promise<void> {
    const client = this.#client;
    const { life } = machine;
    const connection = client.connect(machine);
    const key = `${OF_REDIS}calm/${this.#keys++}`;
    const restMs = client.dice.pick([100, 500, 3_000]);
    for (let count = 1; !this.#isOver; count++) {
      const [reply] = (await client.ask(connection, [['INCR', key]])) ?? [];
      if (reply === undefined && (life.gone || machine.isClosing)) break;
      if (reply !== count) {
        this.#cluster.fail(`${machine.name} answers ${JSON.stringify(reply)} to INCR ${count}`);
      }
      await client.sleep(restMs);
    }
    connection.close();
  }

  async #repeat(kind: Unevenness): Promise<void> {
    const victim = this.#client.dice.pick(this.#cluster.machines);
    while (!this.#isOver) await this.#client.sleep(await this.#disturb(kind, victim));
  }

  /** Resolves with the time until the next disturbance of this kind. */
  async #disturb(kind: Unevenness, victim: Machine): Promise<number> {
    const { machines, network } = this.#cluster;
    const { dice } = this.#client;
    switch (kind) {
      case 'application':
        victim.compute(120, 120);
        return 1_000;
      case 'quota':
        // All nodes have the same quota, but only the leader uses it up.
        leaderOf(machines)?.compute(QUOTA.cpuMs, QUOTA.periodMs - QUOTA.cpuMs);
        return QUOTA.periodMs;
      case 'resets': {
        const pair = [victim.id, dice.pick(machines).id];
        // While a node restarts, the majority needs all other connections.
        const isWhole = machines.every((one) => !one.isClosing && coreOf(one)?.leader);
        for (const socket of isWhole ? network.sockets : []) {
          if (pair.includes(socket.host) && pair.includes(socket.remoteHost))
            socket.break('ECONNRESET');
        }
        return dice.between(2_000, 6_000);
      }
      case 'coldCaches':
        dice.pick(machines).vfs.dropCaches();
        return dice.between(100, 2_000);
      case 'backups':
        await this.#backUp();
        return dice.between(1_000, 6_000);
    }
  }

  async #backUp(): Promise<void> {
    try {
      for await (const _ of this.#native.backup());
    } catch (thrown) {
      if (!this.#plan.rolls || !isDleError(thrown, 'DLE_CURSOR_LOST')) throw thrown;
    }
  }

  async #ask(machine: Machine, words: Words): Promise<Reply | undefined> {
    const connection = this.#client.connect(machine);
    const replies = await this.#client.ask(connection, [words]);
    connection.close();
    return replies?.[0];
  }
}
