import { isDleError } from '@dle/common';
import { Dice } from '@dle/common/testing';
import { PinnedClient } from '@dle/server/test-support';
import { limitedBandwidth } from '@dle/virtual';
import { OF_REDIS } from '../checks/system-records.js';
import { coreOf, leaderOf } from '../cluster/at-rest.js';
import type { Machine } from '../cluster/machine.js';
import { Connection, errorIn } from '../redis/connection.js';
import { ScriptedCluster } from './scripted-cluster.js';

const HOST = 402;
const JOBS = `${OF_REDIS}jobs`;
const HANDOVERS = ['transfer', 'stop', 'removal', 'automatic'] as const;
const CONDITIONS = ['slow disk', 'saturated network', 'healthy'] as const;
const TIMEOUT_MS = 500;
const CALL_MS = 20_000;
const WRITERS = 12;
const VALUE = new Uint8Array(8_000);
/** A healthy leader has handed over within this time. */
const AT_ONCE_MS = 100;

export interface HandoverResult {
  readonly handover: (typeof HANDOVERS)[number];
  readonly condition: (typeof CONDITIONS)[number];
  /** Whether the leader had committed entries that it had not applied when it stepped down. */
  readonly wasBehind: boolean;
}

/** One planned handover under busy clients of all kinds. None of their calls may fail. */
class HandoverRun {
  readonly cluster: ScriptedCluster;
  readonly #handover: HandoverResult['handover'];
  readonly #condition: HandoverResult['condition'];
  readonly #bytesPerMs: number;
  readonly #popped: string[] = [];
  #isWriting = true;

  constructor(seed: number) {
    const dice = new Dice(seed, 11);
    this.#handover = HANDOVERS[seed % HANDOVERS.length]!;
    this.#condition = CONDITIONS[seed % CONDITIONS.length]!;
    const options = {
      segmentSize: 4 * 1024 * 1024,
      electionTimeoutMs: TIMEOUT_MS,
      heartbeatIntervalMs: TIMEOUT_MS / 5,
      redisRedeliver: [JOBS],
    };
    const nodes = dice.pick([3, 3, 3, 5]);
    // A saturated leader needs this long to send one value of each writer to all followers.
    const backlogMs = dice.pick([dice.within(0.5, 1.5), dice.within(1, 4)]) * TIMEOUT_MS;
    this.#bytesPerMs = (WRITERS * VALUE.length * (nodes - 1)) / backlogMs;
    // Heartbeats wait this long behind the entries. Much more would depose any leader.
    const queueMs = dice.within(0.05, 0.6) * TIMEOUT_MS;
    const windowBytes = Math.ceil((queueMs * this.#bytesPerMs) / (nodes - 1));
    const quality = { maxLatencyMs: 1, lost: 0, doubled: 0, overtaken: 0, cut: 0 };
    this.cluster = new ScriptedCluster(seed, {
      nodes,
      spares: 0,
      options,
      tuning: { core: { diskTimeoutMs: 2_000 } },
      network: { ...quality, windowBytes, resendMs: 200, giveUpMs: 15_000 },
      priorities: this.#handover === 'automatic' ? [100, 50, 50, 50, 50] : [],
    });
  }

  async run(): Promise<HandoverResult> {
    const { cluster } = this;
    const { machines, dice, time } = cluster;
    const leader = await this.#firstLeader();
    const followers = machines.filter((one) => one !== leader);
    const leaves = this.#handover === 'stop' || this.#handover === 'removal';
    const jobs = Array.from({ length: 1_000 }, (_, at) => `${at}`);
    await cluster.ask(followers[0]!, ['RPUSH', JOBS, ...jobs]);
    await using holder = cluster.clientOf(machines);
    const lock = await holder.lock('lock', { session: await holder.session({ ttlMs: 5_000 }) });
    const { term } = coreOf(leader)!;
    let wasBehind = false;
    let steppedDownAt = Number.POSITIVE_INFINITY;
    cluster.watch(() => {
      if (leaderOf([leader]) === undefined) steppedDownAt = Math.min(steppedDownAt, time.now);
      else wasBehind = leader.store!.appliedIndex < coreOf(leader)!.commit;
    });
    this.#harm(leader);
    const clients = [
      ...Array.from({ length: WRITERS }, (_, at) => this.#put(`key ${at}`)),
      ...followers.slice(0, 2).map((follower) => this.#forward(follower)),
      ...(leaves ? followers : machines).slice(0, 3).map((machine) => this.#pop(machine)),
    ];
    await cluster.sleep(dice.within(1_500, 2_500));
    const since = time.now;
    await this.#handOver(leader, dice.pick(followers));
    await cluster.sleep(2_000);
    this.#isWriting = false;
    await Promise.all(clients);
    const elections = coreOf(followers[0]!)!.term - term;
    if (elections > 1) this.#fail(`there were ${elections} elections`);
    const isPrompt = this.#condition === 'healthy' && this.#handover !== 'automatic';
    if (isPrompt && steppedDownAt - since > AT_ONCE_MS) this.#fail('the leader was late');
    if (lock.signal.aborted) this.#fail('a lock was lost');
    cluster.network.holdRules.clear();
    leader.device.calmDown();
    await cluster.sleep(6_000);
    const left = await cluster.ask(followers[0]!, ['LRANGE', JOBS, 0, -1]);
    const all = [...this.#popped, ...(left as string[])];
    if (all.length !== jobs.length || new Set(all).size !== jobs.length) {
      this.#fail(`${jobs.length} jobs have become ${all.length}`);
    }
    return { handover: this.#handover, condition: this.#condition, wasBehind };
  }

  /** For an automatic handover, it is not the node with the highest priority. */
  async #firstLeader(): Promise<Machine> {
    const { cluster } = this;
    const [preferred, other] = cluster.machines;
    await cluster.sleep(2_000);
    if (this.#handover !== 'automatic') return cluster.serving();
    while ((await cluster.serving()) !== preferred) await cluster.sleep(500);
    const { raft } = preferred.node!.internals.consensus!;
    await new Promise((done) => raft.transfer(other!.id, done));
    return cluster.serving();
  }

  #harm(leader: Machine): void {
    const { dice, machines, network, time } = this.cluster;
    if (this.#condition === 'slow disk') leader.device.addedMs = dice.pick([30, 100, 200]);
    if (this.#condition !== 'saturated network') return;
    const hosts = machines.map(({ id }) => id);
    network.holdRules.add(limitedBandwidth(time, hosts, this.#bytesPerMs));
  }

  async #handOver(leader: Machine, target: Machine): Promise<void> {
    const { cluster } = this;
    await using operator = cluster.clientOf(cluster.machines);
    const options = { timeoutMs: CALL_MS };
    if (this.#handover === 'stop') await new Promise<void>((closed) => leader.close(closed));
    else if (this.#handover === 'removal') await operator.removeMember(leader.id, options);
    else if (this.#handover === 'transfer') {
      await operator.transferLeadership(target.id, options).catch((thrown: unknown) => {
        // On a saturated network, a follower that the quorum does not need can fall behind.
        const lags = isDleError(thrown) && thrown.details?.reason === 'notCaughtUp';
        if (!lags || this.#condition !== 'saturated network') throw thrown;
      });
    } else {
      // A preferred node has to wait until it has caught up.
      const end = cluster.time.now + 10_000;
      while (leaderOf([leader]) !== undefined && cluster.time.now < end) await cluster.sleep(20);
    }
  }

  async #repeat(call: () => Promise<unknown>): Promise<void> {
    while (this.#isWriting) {
      await this.cluster.sleep(this.cluster.dice.within(0, 200));
      await call().catch((thrown: unknown) => this.#fail(`a call has failed: ${thrown}`));
    }
  }

  async #put(key: string): Promise<void> {
    await using client = this.cluster.clientOf(this.cluster.machines);
    const value = this.#condition === 'saturated network' ? VALUE : 'small';
    await this.#repeat(() => client.put(key, value, { timeoutMs: CALL_MS }));
  }

  /** This client does not retry, so it may see a refusal. */
  async #forward({ address }: Machine): Promise<void> {
    const { life, dice, network } = this.cluster;
    const sockets = network.socketsOf(life, HOST);
    const client = new PinnedClient({ clock: life.clock, random: dice.random, sockets }, address);
    await this.#repeat(() =>
      client.put('forwarded', VALUE.subarray(0, 10), CALL_MS).catch((thrown: unknown) => {
        if (!isDleError(thrown) || thrown.effect !== 'none') throw thrown;
      }),
    );
    await client.close();
  }

  async #pop(machine: Machine): Promise<void> {
    const connection = new Connection(this.cluster, this.cluster.life, HOST, machine);
    await this.#repeat(async () => {
      const reply = await connection.send([['LPOP', JOBS]], CALL_MS);
      if (typeof reply !== 'string') throw new Error(`LPOP gets ${reply && errorIn(reply)}`);
      this.#popped.push(reply);
    });
    connection.close();
  }

  #fail(problem: string): void {
    this.cluster.fail(`${this.#handover}, ${this.#condition}: ${problem}`);
  }
}

/**
 * The workload `handover`. Any twelve seeds in a row have each handover under each condition.
 * Throws at a violation.
 */
export function runHandover(seed: number): Promise<HandoverResult> {
  const run = new HandoverRun(seed);
  return run.cluster.run(() => run.run());
}
