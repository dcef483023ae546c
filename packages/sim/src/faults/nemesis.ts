import { Dice } from '@dle/common/testing';
import type { Machine } from '../cluster/machine.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import { type Fault, isScenario, LOSSES, type Plan, type ScenarioFault } from '../plan.js';
import { DISK_FAULTS } from './disk-faults.js';
import type { FaultContext } from './fault-context.js';
import { LeaderChanges } from './leader-changes.js';
import { NETWORK_FAULTS } from './network-faults.js';
import { PROCESS_FAULTS } from './process-faults.js';
import { ScenarioRunner } from './scenario-runner.js';
import { SCENARIOS, WITHOUT_OTHER_FAULTS } from './scenarios.js';

export interface NemesisComponents {
  readonly cluster: SimCluster;
  /** Hosts of clients. */
  readonly clientHosts: readonly number[];
  /** Whether a machine may lose its data for good at the moment. */
  readonly mayWipe: (machine: Machine) => boolean;
}

export interface NemesisOptions {
  /** Numbers of faults to skip. The others stay the same. */
  readonly without: ReadonlySet<number>;
}

/** Injects the faults of a plan into a cluster, one after the other, until it is stopped. */
export class Nemesis {
  readonly #components: NemesisComponents;
  readonly #plan: Plan;
  readonly #without: ReadonlySet<number>;
  readonly #seed: number;
  readonly #leaderChanges: LeaderChanges;
  readonly #scenarioRunner: ScenarioRunner;
  /** The last scenario that was started. */
  #scenario: ScenarioFault | undefined;
  #number = 0;
  #stopped = false;

  constructor(components: NemesisComponents, plan: Plan, options: NemesisOptions) {
    this.#components = components;
    this.#plan = plan;
    this.#without = options.without;
    this.#seed = components.cluster.dice.random.nextUint32();
    this.#leaderChanges = new LeaderChanges(components.cluster);
    this.#scenarioRunner = new ScenarioRunner(components.cluster);
    if (plan.partitionedStartMs > 0) this.#startPartitioned();
    this.#next();
  }

  /** Number of faults so far, including skipped ones. */
  get count(): number {
    return this.#number;
  }

  stop(): void {
    this.#stopped = true;
    this.#leaderChanges.stop();
    this.#scenarioRunner.stop();
  }

  #next(): void {
    // Each fault has its own random numbers, so skipping one does not change the others.
    const dice = new Dice(this.#seed, this.#number + 1);
    const { cluster } = this.#components;
    const afterMs = this.#number === 0 ? this.#plan.partitionedStartMs : 0;
    cluster.schedule(afterMs + dice.between(1, 2 * this.#plan.msBetweenFaults), () => {
      if (this.#stopped) return;
      this.#number++;
      const fault = dice.pick(this.#plan.faults);
      if (this.#isPossible(fault)) this.#inject(fault, dice);
      this.#next();
    });
  }

  #isPossible(fault: Fault): boolean {
    if (this.#without.has(this.#number)) return false;
    if (!this.#scenarioRunner.isBusy) return true;
    return (
      !isScenario(fault) &&
      this.#scenario !== undefined &&
      !WITHOUT_OTHER_FAULTS.has(this.#scenario)
    );
  }

  #inject(fault: Fault, dice: Dice): void {
    const { cluster, clientHosts } = this.#components;
    const all = cluster.machines.filter(({ isRunning }) => isRunning);
    const running = LOSSES.includes(fault) ? all.filter(this.#components.mayWipe) : all;
    if (running.length === 0) return;
    const machine = choose(running, dice);
    const context: FaultContext = { cluster, dice, machine, running, clientHosts };
    cluster.say(machine.name, `gets fault ${fault}, number ${this.#number}`);
    const count = (): void => cluster.coverage.count(`fault: ${fault}`);
    if (isScenario(fault)) {
      this.#scenario = fault;
      this.#scenarioRunner.begin(SCENARIOS[fault](context), count);
    } else if (fault === 'changeLeaders') {
      this.#leaderChanges.begin(dice);
      count();
    } else if (ACTIONS[fault](context)) count();
  }

  /** Starts the cluster in two halves without a link between them. */
  #startPartitioned(): void {
    const { cluster } = this.#components;
    const { links } = cluster.network;
    const ids = cluster.machines.filter(({ isSpare }) => !isSpare).map(({ id }) => id);
    const half = Math.floor(ids.length / 2);
    links.split(ids.slice(0, half), ids.slice(half));
    cluster.coverage.count('started in two partitions');
    cluster.schedule(this.#plan.partitionedStartMs, () => {
      // After the faults, the links are healed already, and a later phase may have cut one.
      if (!this.#stopped) links.heal();
    });
  }
}

const ACTIONS = { ...PROCESS_FAULTS, ...DISK_FAULTS, ...NETWORK_FAULTS };

/** Chooses a machine, with a preference for the leader, where faults have the most effect. */
function choose(running: readonly Machine[], dice: Dice): Machine {
  const leading = running.filter(({ node }) => node?.internals.consensus?.raft.isLeader);
  return dice.pick(leading.length > 0 && dice.chance(0.4) ? leading : running);
}
