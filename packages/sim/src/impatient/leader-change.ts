import { Dice } from '@dle/common/testing';
import type { HoldRule } from '@dle/virtual';
import { coreOf, leaderOf, membersOf } from '../cluster/at-rest.js';
import type { Machine } from '../cluster/machine.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import { errorIn } from '../redis/connection.js';
import { Resident } from '../redis/resident.js';
import type { SeedPlan } from '../seed-plan.js';
import { MIXTURES, Pipeline } from './pipeline.js';

const HOST = 304;
const SENTINEL = [
  ['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'dle'],
  ['SUBSCRIBE', '+switch-master'],
];
/** The latency between nodes during the change. It makes the rounds of commits countable. */
const LATENCY_MS = 4;
const PACKETS = 24;
/** Calls that are retried together get their replies within so many round trips of each other. */
const MOST_ROUND_TRIPS = 16;
/** An election is quick if it takes fewer election timeouts than this. A call waits for five. */
const QUICK_TIMEOUTS = 4;

/** Changes the leader of a healthy cluster, which must fail no call of a client that waits. */
export class LeaderChange {
  readonly #cluster: SimCluster;
  readonly #plan: SeedPlan;
  readonly #client: Resident;
  readonly #leader: Machine;
  readonly #follower: Machine;
  readonly #electedAt: number[] = [];

  constructor(cluster: SimCluster, plan: SeedPlan, voters: readonly number[]) {
    const dice = new Dice(plan.redis!.seed, 2);
    const run = { cluster, plan: plan.redis!, dice, hosts: [HOST], problems: [], isCalm: true };
    this.#cluster = cluster;
    this.#plan = plan;
    this.#client = new Resident(run, 'patient');
    this.#leader = leaderOf(cluster.machines)!;
    this.#follower =
      cluster.machines[dice.pick(voters.filter((id) => id !== this.#leader.id)) - 1]!;
    cluster.onLeader(() => this.#electedAt.push(cluster.time.now));
  }

  async check(): Promise<void> {
    const { network, machines } = this.#cluster;
    const delay: HoldRule = (_, { host, remoteHost }) =>
      Math.max(host, remoteHost) <= machines.length ? LATENCY_MS : 0;
    if (!this.#isHealthy) return;
    network.holdRules.add(delay);
    await (this.#plan.redis!.impatient!.change === 'transfer' ? this.#transfer() : this.#elect());
    network.holdRules.delete(delay);
  }

  /** Earlier faults can leave a node degraded, and such a node sends its clients away. */
  get #isHealthy(): boolean {
    return membersOf(this.#cluster).every(
      ({ node }) => node?.internals.consensus?.health.degradation === undefined,
    );
  }

  /** The client of the master ends its side on `+switch-master`, as ioredis does. */
  async #transfer(): Promise<void> {
    const client = this.#client;
    const pipeline = await this.#open(this.#leader);
    if (pipeline === undefined) return;
    const { socket } = pipeline.connection;
    const sentinel = await client.open(this.#follower, SENTINEL, () => {
      if (pipeline.unanswered > 0) this.#cluster.coverage.count('patient: half-close on a switch');
      socket.end();
    });
    const isAtMaster = `${sentinel?.replies[0]}`.startsWith(`${socket.remoteAddress},`);
    if (!isAtMaster) sentinel?.close();
    const transfer = client.withClient('transfer', async (operator) => {
      await operator.transferLeadership(this.#follower.id);
      return 'OK';
    });
    // A half-close ends a blocking command, so the pipeline has none.
    const mixture = client.dice.pick(MIXTURES.filter((one) => !one.includes('interrupt')));
    for (let left = PACKETS; left > 0 && socket.writable; left--) {
      pipeline.send(mixture, 1);
      await client.sleep(client.dice.within(0, 3 * LATENCY_MS));
    }
    await pipeline.connection.awaitMore(pipeline.unanswered, client.patienceMs);
    const { kind } = await transfer;
    // Priorities can move the leadership on, after the client has ended its side.
    if (kind === 'done' && this.#electedAt.length === 1) this.#judge(pipeline, 'transfer');
    sentinel?.close();
    pipeline.connection.close();
  }

  /** The leader is cut off while a follower has many calls in flight. */
  async #elect(): Promise<void> {
    const [cluster, client, leader] = [this.#cluster, this.#client, this.#leader];
    const { time, network, machines } = cluster;
    const pipeline = await this.#open(this.#follower);
    if (pipeline === undefined) return;
    const { connection } = pipeline;
    const mixture = client.dice.pick([MIXTURES[0]!, client.dice.pick(MIXTURES)]);
    const [cutAt, since] = [client.dice.between(0, 8), time.now];
    const others = machines.filter((one) => one !== leader).map(({ id }) => id);
    for (let at = 0; at < PACKETS; at++) {
      if (at === cutAt) network.links.split([leader.id], others);
      pipeline.send(mixture, 1);
      await client.sleep(LATENCY_MS / 2);
    }
    await connection.awaitMore(Math.min(1, pipeline.unanswered), client.patienceMs);
    const resumedAt = time.now;
    await connection.awaitMore(pipeline.unanswered, client.patienceMs);
    const roundTrips = Math.round((time.now - resumedAt) / (2 * LATENCY_MS));
    const [electedAt = Number.POSITIVE_INFINITY, next] = this.#electedAt;
    const isQuick = electedAt - since < cluster.timeouts(QUICK_TIMEOUTS) && next === undefined;
    if (isQuick && coreOf(this.#follower)?.leader !== leader.id) {
      this.#judge(pipeline, 'election');
      const isTimed = mixture.length === 1 && resumedAt > electedAt && this.#sharesCommits;
      if (isTimed && roundTrips > MOST_ROUND_TRIPS)
        cluster.fail(`the calls in doubt take ${roundTrips} round trips after an election`);
    }
    connection.close();
    network.links.heal();
  }

  /** Whether the settings of the run let many calls share a round of consensus. */
  get #sharesCommits(): boolean {
    const { thresholds, tuning } = this.#plan;
    const tiny = Object.keys({ ...thresholds.server, ...thresholds.redis });
    const { maxAppendBytes = 0, maxInflightAppends = 0 } = tuning.core;
    const isWide = maxAppendBytes >= 10_000 && maxInflightAppends >= 5 && tuning.pieceBytes! > 512;
    return isWide && tiny.length === 0;
  }

  async #open(machine: Machine): Promise<Pipeline | undefined> {
    const connection = await this.#client.open(machine, [['DEL', 'patient']]);
    return connection && new Pipeline(this.#client, connection, 'patient');
  }

  #judge(pipeline: Pipeline, change: 'transfer' | 'election'): void {
    const cluster = this.#cluster;
    cluster.say(this.#client.name, pipeline.describe());
    if (!this.#isHealthy) return;
    const { writes } = cluster.invariants.ledger;
    const problem =
      pipeline.connection.replies.map(errorIn).find((error) => error !== undefined) ??
      (pipeline.unanswered > 0 ? 'no reply' : undefined) ??
      pipeline.problem({ writes, heard: new Set(), mayBeFull: false });
    if (problem !== undefined) cluster.fail(`the ${change} fails a client that waits: ${problem}`);
    cluster.coverage.count(`patient: ${change} checked`);
  }
}
