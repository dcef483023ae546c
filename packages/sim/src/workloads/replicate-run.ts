import { Dice } from '@dle/common/testing';
import { isolated } from '@dle/virtual';
import { CommandHistory } from '../checks/command-history.js';
import { Coverage } from '../checks/coverage.js';
import { RunHistory } from '../checks/run-history.js';
import { Operator } from '../clients/operator.js';
import { type Disk, ReplicatingProcess } from '../clients/replicating-process.js';
import { isServing, mayLoseData } from '../cluster/at-rest.js';
import type { Machine } from '../cluster/machine.js';
import { SimCluster } from '../cluster/sim-cluster.js';
import { Nemesis } from '../faults/nemesis.js';
import { drawPlan, type Plan } from '../plan.js';
import { drawThresholds, withThresholds } from '../thresholds.js';

const HOSTS = [400, 401, 402];
const OPERATOR_HOST = 509;
const EVENTS_WITH_FAULTS = 20_000;
/** A pause of this length outlasts the session of a copy. */
const LONG_PAUSE_MS = 35_000;
const LONGEST_MS = 240_000;

/** Three copies, two of them on disk, under the faults that the seed chooses for the cluster. */
class ReplicateRun {
  readonly history = new CommandHistory();
  readonly #plan: Plan;
  readonly #cluster: SimCluster;
  readonly #processes: ReplicatingProcess[] = [];
  readonly #disks = HOSTS.map((_, at): Disk | undefined =>
    at === 0 ? undefined : { items: [], applied: undefined },
  );
  #starts = 0;
  #isCalm = false;

  constructor(seed: number) {
    const dice = new Dice(seed, 0);
    const parts = { dice, runHistory: new RunHistory(undefined), coverage: new Coverage() };
    this.#plan = drawPlan(dice, new Dice(seed, 1));
    this.#cluster = new SimCluster({ ...parts, wrapDisk: (vfs) => vfs }, this.#plan);
  }

  async run(): Promise<void> {
    const cluster = this.#cluster;
    const { time } = cluster;
    for (const machine of cluster.machines) cluster.startLater(machine);
    await this.#until('a cluster', () => isServing(cluster, 0));
    for (const at of HOSTS.keys()) this.#start(at);
    await this.#until('a command', () => this.history.items.length > 0);
    await this.#restartFarAway();
    const operator = new Operator(cluster, this.#plan.operator, OPERATOR_HOST);
    const mayWipe = (machine: Machine) => operator.isSure && mayLoseData(cluster, machine);
    const components = { cluster, clientHosts: [...HOSTS, OPERATOR_HOST], mayWipe };
    const nemesis = new Nemesis(components, this.#plan, { without: new Set() });
    this.#disturbLater();
    const end = time.events + EVENTS_WITH_FAULTS;
    await time.proceedUntil(() => time.events >= end);

    nemesis.stop();
    this.#isCalm = true;
    cluster.calmDown();
    operator.hold();
    const { length } = this.history.items;
    await this.#until('more commands', () => this.history.items.length > length + 10);
    await this.#leaveCopyBehind();
    // A further copy comes late. Each one checks that its last sync has all commands so far.
    this.#processes.push(this.#process(HOSTS[0]!, undefined));
    for (const process of this.#processes) process.finish();
    await this.#until('the last syncs', () => this.#processes.every(({ last }) => last));
    for (const { last } of this.#processes) {
      const wrong = last!.find((item, at) => item !== this.history.items[at]);
      if (wrong !== undefined) throw new Error(`a copy has ${wrong} at another position`);
    }
    this.history.audit();
  }

  /** Restarts a copy behind a slow link, so that commands commit between its reads of the log. */
  async #restartFarAway(): Promise<void> {
    const { network, time } = this.#cluster;
    const [at, delayMs] = [1, this.#cluster.timeouts(0.05)];
    network.addedDelays.set(HOSTS[at]!, () => delayMs);
    this.#processes[at]!.kill();
    this.#start(at);
    const end = time.now + this.#cluster.timeouts(3);
    await this.#until('the end of a slow start', () => time.now > end);
    network.addedDelays.clear();
  }

  /** Keeps a copy on disk down until snapshots have replaced commands that it lacks. */
  async #leaveCopyBehind(): Promise<void> {
    const at = HOSTS.length - 1;
    this.#processes[at]!.kill();
    // A killed copy may hold the lock for snapshots. The others need not work until it ends.
    for (const { life } of this.#processes)
      life.pausedUntil = this.#cluster.time.now + LONG_PAUSE_MS;
    const { snapshots } = this.history;
    // A snapshot deletes the commands of the one before, which may have begun before the kill.
    await this.#until('snapshots', () => this.history.snapshots > snapshots + 3);
    this.#start(at);
  }

  #process(host: number, disk: Disk | undefined): ReplicatingProcess {
    const name = `${++this.#starts}`;
    return new ReplicatingProcess(this.#cluster, this.history, { name, host, disk });
  }

  #start(at: number): void {
    this.#processes[at] = this.#process(HOSTS[at]!, this.#disks[at]);
  }

  /** Kills or pauses a copy from time to time. Some pauses outlast its session. */
  #disturbLater(): void {
    const cluster = this.#cluster;
    const { dice, time } = cluster;
    cluster.schedule(dice.between(1, cluster.timeouts(8)), () => {
      if (this.#isCalm) return;
      const at = dice.between(0, HOSTS.length - 1);
      const process = this.#processes[at]!;
      if (dice.chance(0.5)) {
        process.kill();
        this.#start(at);
      } else {
        const ms = dice.chance(0.1) ? LONG_PAUSE_MS : dice.between(1, cluster.timeouts(10));
        process.life.pausedUntil = Math.max(process.life.pausedUntil, time.now + ms);
      }
      this.#disturbLater();
    });
  }

  async #until(what: string, isSo: () => boolean): Promise<void> {
    const { time } = this.#cluster;
    const { problems } = this.history;
    const end = time.now + LONGEST_MS;
    await time.settle();
    await time.proceedUntil(() => isSo() || problems.length > 0 || time.now > end);
    if (problems.length > 0) throw new Error(problems.join('; '));
    if (time.now > end) throw new Error(`waited in vain for ${what}`);
  }
}

/** The workload `replicate`. Throws at a violation, and returns what the faults have met. */
export async function runReplicate(seed: number): Promise<{ restores: number; failures: number }> {
  const run = new ReplicateRun(seed);
  await withThresholds(drawThresholds(new Dice(seed, 3)), () => isolated(() => run.run()));
  const { problems, restores, failures } = run.history;
  if (problems.length > 0) throw new Error(problems.join('; '));
  return { restores, failures };
}
