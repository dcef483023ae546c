import { Dice } from '@dle/common/testing';
import { Coverage } from '../checks/coverage.js';
import { RunHistory } from '../checks/run-history.js';
import { Operator } from '../clients/operator.js';
import { isServing, mayLoseData } from '../cluster/at-rest.js';
import type { Machine } from '../cluster/machine.js';
import { SimCluster } from '../cluster/sim-cluster.js';
import { Nemesis } from '../faults/nemesis.js';
import { drawPlan, type Plan } from '../plan.js';

/** The hosts of the processes of a workload. */
export const HOSTS: readonly number[] = [400, 401, 402];
const OPERATOR_HOST = 509;
const EVENTS_WITH_FAULTS = 20_000;
const LONGEST_MS = 240_000;

/** A cluster with the faults that the seed chooses, for a workload with its own processes. */
export class FaultyRun {
  readonly cluster: SimCluster;
  readonly #plan: Plan;
  readonly #problems: readonly string[];

  /** `problems`: the workload adds its violations to this list. */
  constructor(seed: number, problems: readonly string[]) {
    const dice = new Dice(seed, 0);
    const parts = { dice, runHistory: new RunHistory(undefined), coverage: new Coverage() };
    this.#plan = drawPlan(dice, new Dice(seed, 1));
    this.#problems = problems;
    this.cluster = new SimCluster({ ...parts, wrapDisk: (vfs) => vfs }, this.#plan);
  }

  async form(): Promise<void> {
    const { cluster } = this;
    for (const machine of cluster.machines) cluster.startLater(machine);
    await this.until('a cluster', () => isServing(cluster, 0));
  }

  /** Runs the faults, and then ends them. Meanwhile it calls `disturb` with a place in `HOSTS`. */
  async suffer(disturb: (at: number) => void): Promise<void> {
    const { cluster } = this;
    const { dice, time } = cluster;
    const operator = new Operator(cluster, this.#plan.operator, OPERATOR_HOST);
    const mayWipe = (machine: Machine) => operator.isSure && mayLoseData(cluster, machine);
    const components = { cluster, clientHosts: [...HOSTS, OPERATOR_HOST], mayWipe };
    const nemesis = new Nemesis(components, this.#plan, { without: new Set() });
    let isCalm = false;
    const disturbLater = (): void => {
      cluster.schedule(dice.between(1, cluster.timeouts(8)), () => {
        if (isCalm) return;
        disturb(dice.between(0, HOSTS.length - 1));
        disturbLater();
      });
    };
    disturbLater();
    const end = time.events + EVENTS_WITH_FAULTS;
    await time.proceedUntil(() => time.events >= end);
    nemesis.stop();
    isCalm = true;
    cluster.calmDown();
    operator.hold();
  }

  /** Throws at the first problem. */
  async until(what: string, isSo: () => boolean): Promise<void> {
    const { time } = this.cluster;
    const problems = this.#problems;
    const end = time.now + LONGEST_MS;
    await time.settle();
    await time.proceedUntil(() => isSo() || problems.length > 0 || time.now > end);
    if (problems.length > 0) throw new Error(problems.join('; '));
    if (time.now > end) throw new Error(`waited in vain for ${what}`);
  }
}
