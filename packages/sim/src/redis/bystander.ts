import { Dice } from '@dle/common/testing';
import { addressOf } from '@dle/virtual';
import { OF_REDIS } from '../checks/system-records.js';
import { leaderOf } from '../cluster/at-rest.js';
import type { Machine } from '../cluster/machine.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import { leadsAfter } from '../faults/cluster-roles.js';
import type { OneFault } from '../faults/one-fault.js';
import type { RedisPlan } from '../plan.js';
import { type Connection, errorIn, type Reply, type Words } from './connection.js';
import { Resident } from './resident.js';

/** No fault cuts this host off, so the bystander still reaches an isolated node. */
const HOST = 303;
const KEY = `${OF_REDIS}bystander/cached`;
/** A node that is cut off closes its connections again and again, also before a reply. */
const PINGS = 20;

/** A connection with `CLIENT TRACKING` that has read `KEY`. */
interface Cache {
  readonly connection: Connection;
  readonly isInvalidated: () => boolean;
  /** Whether the node has stopped Raft since, to replace its data with a snapshot. */
  readonly hasGotSnapshot: () => boolean;
}

/**
 * A Redis client that checks what the manual promises around a single fault of one node: where the
 * sentinels send clients, which node leads, what `PING` answers, and that no cache stays stale.
 * Its methods wait without a limit. The simulation sets the limit, and reports `awaited`.
 */
export class Bystander {
  /** What the cluster has to do next. */
  awaited = '';
  readonly #cluster: SimCluster;
  readonly #voters: readonly Machine[];
  readonly #client: Resident;
  #cache: Cache | undefined;

  constructor(cluster: SimCluster, plan: RedisPlan, voters: readonly number[]) {
    const dice = new Dice(plan.seed, 1);
    const run = { cluster, plan, dice, hosts: [HOST], problems: [], isCalm: true };
    this.#cluster = cluster;
    this.#voters = cluster.machines.filter(({ id }) => voters.includes(id));
    this.#client = new Resident(run, 'bystander');
  }

  /** Causes an election, after which the leadership must return to the master of the sentinels. */
  async forceElection(): Promise<void> {
    await this.#awaitLeadingMaster();
    const leader = leaderOf(this.#voters);
    const raft = leader?.node?.internals.consensus?.raft;
    if (leader === undefined || raft === undefined) return;
    const { term } = raft.core;
    leader.life.clock.setTimer(() => raft.resign(), 0);
    await this.#until('elect a leader', () => leadsAfter(leaderOf(this.#voters), term));
    await this.#awaitLeadingMaster();
  }

  /** Resolves when the master of the sentinels leads. */
  async #awaitLeadingMaster(): Promise<void> {
    await this.#until('let the master of the sentinels lead', async () => {
      const leader = leaderOf(this.#voters);
      const master = leader && (await this.#masterAt(leader));
      if (leader === undefined || master === undefined) return false;
      if (master === leader) this.#cluster.coverage.count('redis: master leads');
      return master === leader;
    });
  }

  async cacheAt(machine: Machine): Promise<void> {
    await this.#until(`serve a cache at ${machine.name}`, async () => {
      const setup = [
        ['HELLO', 3],
        ['CLIENT', 'TRACKING', 'ON'],
        ['GET', KEY],
      ];
      let isInvalidated = false;
      const connection = await this.#client.open(machine, setup, () => {
        isInvalidated = true;
      });
      const raft = machine.node?.internals.consensus?.raft;
      this.#cache = connection && {
        connection,
        isInvalidated: () => isInvalidated,
        hasGotSnapshot: () => raft?.stopped !== undefined,
      };
      // A node notices once per election timeout whether it has a leader.
      await this.#client.sleep(this.#cluster.timeouts(1.5));
      return connection?.isClosed === false;
    });
  }

  /** To be called while the fault lasts, and after the other nodes have taken over. */
  async checkDuring(fault: OneFault): Promise<void> {
    const { kind, machine, isSlowness } = fault;
    const others = this.#voters.filter((one) => one !== machine);
    const isDegraded = (): boolean => degradationOf(machine) !== undefined;
    const { connection, isInvalidated, hasGotSnapshot } = this.#cache!;
    // A process that has ended or stands still cannot tell its clients anything.
    const isCutOff = kind === 'isolate' || kind === 'hangDisk';
    if (isCutOff) {
      const what = `close the Redis connections of ${machine.name}, which is cut off`;
      await this.#until(what, () => connection.isClosed);
    } else if (isSlowness && isDegraded()) {
      await this.#client.sleep(this.#cluster.timeouts(2));
      // A node has no leader while it opens a snapshot, so a slow one may count as cut off.
      if (connection.isClosed && !hasGotSnapshot()) {
        this.#cluster.fail(`the slow ${machine.name} has closed a connection`);
      }
    }
    connection.close();
    // A node invalidates all caches when it loses its leader, long before it closes connections.
    if (kind === 'isolate' && machine.degradations === 0 && !isInvalidated()) {
      this.#cluster.fail(`${machine.name} has lost its leader, and has not invalidated a cache`);
    }
    if (isCutOff) await this.#awaitFailingPing(machine);
    if (isSlowness && !isDegraded()) return;
    await this.#until(`name another master than ${machine.name}`, async () => {
      const master = await this.#masterAt(this.#client.dice.pick(others));
      return (
        (master !== undefined && master !== machine) ||
        (isSlowness && (!isDegraded() || fault.isTolerated))
      );
    });
    this.#cluster.coverage.count('redis: clients sent away from an unfit node');
  }

  /** To be called when the fault has ended. */
  async checkAfter({ machine, isSlowness }: OneFault): Promise<void> {
    await this.#until(`answer PING at ${machine.name} again`, async () => {
      return (await this.#ask(machine, ['PING'])) === 'PONG';
    });
    if (!isSlowness) return;
    await this.#until(`end the degradation of ${machine.name}`, () => {
      return degradationOf(machine) === undefined;
    });
  }

  async #awaitFailingPing(machine: Machine): Promise<void> {
    let unanswered = 0;
    await this.#until(`fail PING at ${machine.name}, which is cut off`, async () => {
      const reply = await this.#ask(machine, ['PING']);
      unanswered = reply === undefined ? unanswered + 1 : 0;
      return reply === undefined ? unanswered >= PINGS : errorIn(reply) !== undefined;
    });
  }

  async #masterAt(sentinel: Machine): Promise<Machine | undefined> {
    const reply = await this.#ask(sentinel, ['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'dle']);
    const [host] = Array.isArray(reply) ? reply : [];
    return this.#cluster.machines.find(({ id }) => addressOf(id) === host);
  }

  /** Sends one command on a new connection. Resolves with undefined if there is no reply. */
  async #ask(machine: Machine, words: Words): Promise<Reply | undefined> {
    const client = this.#client;
    const connection = client.connect(machine);
    const replies = await client.ask(connection, [words], undefined, client.patienceMs);
    connection.close();
    return replies?.[0];
  }

  async #until(what: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
    this.awaited = what;
    while (!(await isDone())) await this.#client.sleep(this.#cluster.timeouts(1));
  }
}

function degradationOf({ node }: Machine): object | undefined {
  return node?.internals.consensus?.health.degradation;
}
