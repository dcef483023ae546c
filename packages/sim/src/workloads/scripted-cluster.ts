import { Client } from '@dle/client';
import { silentLogger } from '@dle/common';
import { sleep } from '@dle/common/internal';
import { Dice } from '@dle/common/testing';
import type { NodeOptions } from '@dle/server';
import { isolated, type Life } from '@dle/virtual';
import { Coverage } from '../checks/coverage.js';
import { RunHistory } from '../checks/run-history.js';
import { isServing, leaderOf } from '../cluster/at-rest.js';
import type { Machine } from '../cluster/machine.js';
import { SimCluster } from '../cluster/sim-cluster.js';
import type { Plan } from '../plan.js';
import { Connection, type Reply, type Words } from '../redis/connection.js';
import { planOf } from '../seed-plan.js';

const HOST = 400;
const LONGEST_MS = 600_000;

/** A cluster whose only faults are those that one asynchronous script causes. */
export class ScriptedCluster extends SimCluster {
  /** The process of the script. */
  readonly life: Life = this.makeLife();

  constructor(
    seed: number,
    changes: Partial<Plan>,
    settings: Pick<NodeOptions, 'redisRedeliver' | 'redisAtMostOnce'> = {},
  ) {
    const plan = planOf(seed, true);
    const options = {
      ...plan.options,
      ...settings,
      electionTimeoutMs: 1_000,
      heartbeatIntervalMs: 200,
    };
    const tuning = { ...plan.tuning, core: { ...plan.tuning.core, diskTimeoutMs: 10_000 } };
    const parts = { runHistory: new RunHistory(undefined), coverage: new Coverage() };
    super(
      { ...parts, dice: new Dice(seed, 9), wrapDisk: (vfs) => vfs },
      { ...plan, options, tuning, skew: 0, ...changes },
    );
  }

  /**
   * Forms the cluster, and lets the time pass until `script` has ended. `prepare` runs before the
   * machines start.
   */
  run<Result>(script: () => Promise<Result>, prepare?: () => Promise<void>): Promise<Result> {
    const { time } = this;
    return isolated(async () => {
      const start = (): Promise<Machine> => {
        this.calmDown();
        return this.serving();
      };
      let isOver = false;
      const result = (prepare?.().then(start) ?? start()).then(script);
      void Promise.allSettled([result]).then(() => (isOver = true));
      await time.settle();
      await time.proceedUntil(() => isOver || time.now > LONGEST_MS);
      if (!isOver) throw new Error(`the run does not end within ${LONGEST_MS} ms`);
      return result;
    });
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.life.clock, ms);
  }

  /** Waits until all members have caught up, and returns their leader. */
  async serving(): Promise<Machine> {
    const { commit } = this.invariants;
    while (!isServing(this, commit)) await this.sleep(20);
    return leaderOf(this.machines)!;
  }

  /** Returns some of the machines, in a random order. */
  some(count: number, machines: readonly Machine[]): Machine[] {
    const left = [...machines];
    const take = (): Machine => left.splice(this.dice.between(0, left.length - 1), 1)[0]!;
    return Array.from({ length: count }, take);
  }

  isolate({ id }: Machine): void {
    const others = this.machines.map((other) => other.id).filter((other) => other !== id);
    this.network.links.split([id], others);
  }

  clientOf(machines: readonly Machine[]): Client {
    const sockets = this.network.socketsOf(this.life, HOST);
    return new Client(
      { clock: this.life.clock, random: this.dice.random, logger: silentLogger, sockets },
      { endpoints: machines.map(({ address }) => address) },
    );
  }

  /** Sends a Redis command on a new connection. Undefined if no reply comes within two seconds. */
  async ask(machine: Machine, words: Words): Promise<Reply | undefined> {
    const connection = new Connection(this, this.life, HOST, machine);
    const reply = await connection.send([words], 2_000);
    connection.close();
    return reply;
  }
}
