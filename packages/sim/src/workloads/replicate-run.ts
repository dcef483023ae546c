import { Dice } from '@dle/common/testing';
import { isolated } from '@dle/virtual';
import { CommandHistory } from '../checks/command-history.js';
import { type Disk, ReplicatingProcess } from '../clients/replicating-process.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import { drawThresholds, withThresholds } from '../thresholds.js';
import { FaultyRun, HOSTS } from './faulty-run.js';

/** A pause of this length outlasts the session of a copy. */
const LONG_PAUSE_MS = 35_000;

/** Three copies, two of them on disk, under the faults that the seed chooses for the cluster. */
class ReplicateRun {
  readonly history = new CommandHistory();
  readonly #faults: FaultyRun;
  readonly #cluster: SimCluster;
  readonly #processes: ReplicatingProcess[] = [];
  readonly #disks = HOSTS.map((_, at): Disk | undefined =>
    at === 0 ? undefined : { items: [], applied: undefined },
  );
  #starts = 0;

  constructor(seed: number) {
    this.#faults = new FaultyRun(seed, this.history.problems);
    this.#cluster = this.#faults.cluster;
  }

  async run(): Promise<void> {
    await this.#faults.form();
    for (const at of HOSTS.keys()) this.#start(at);
    await this.#faults.until('a command', () => this.history.items.length > 0);
    await this.#restartFarAway();
    await this.#faults.suffer((at) => this.#disturb(at));
    const { length } = this.history.items;
    await this.#faults.until('more commands', () => this.history.items.length > length + 10);
    await this.#leaveCopyBehind();
    // A further copy comes late. Each one checks that its last sync has all commands so far.
    this.#processes.push(this.#process(HOSTS[0]!, undefined));
    for (const process of this.#processes) process.finish();
    await this.#faults.until('the last syncs', () => this.#processes.every(({ last }) => last));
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
    await this.#faults.until('the end of a slow start', () => time.now > end);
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
    await this.#faults.until('snapshots', () => this.history.snapshots > snapshots + 3);
    this.#start(at);
  }

  #process(host: number, disk: Disk | undefined): ReplicatingProcess {
    const name = `${++this.#starts}`;
    return new ReplicatingProcess(this.#cluster, this.history, { name, host, disk });
  }

  #start(at: number): void {
    this.#processes[at] = this.#process(HOSTS[at]!, this.#disks[at]);
  }

  /** Kills or pauses a copy. Some pauses outlast its session. */
  #disturb(at: number): void {
    const cluster = this.#cluster;
    const { dice, time } = cluster;
    const process = this.#processes[at]!;
    if (dice.chance(0.5)) {
      process.kill();
      this.#start(at);
    } else {
      const ms = dice.chance(0.1) ? LONG_PAUSE_MS : dice.between(1, cluster.timeouts(10));
      process.life.pausedUntil = Math.max(process.life.pausedUntil, time.now + ms);
    }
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
