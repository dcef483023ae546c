import { Dice } from '@dle/common/testing';
import { inspectMember, recoverMember } from '@dle/raft/internal';
import { LogStore } from '@dle/storage';
import { drawNetworkPlan, World } from '@dle/virtual';
import { MemberCluster } from './member-cluster.js';
import { DIRECTORY, type MemberHost } from './member-host.js';

const FAULTS = 12;
const COMMAND_BYTES = 200;
const ignore = (): void => {};

export interface MemberResult {
  readonly hash: string;
  readonly acknowledged: number;
  readonly installs: number;
}

/** Takes a cluster of `RaftMember` through faults, and through the procedures of its manual. */
class MemberRun {
  readonly #cluster: MemberCluster;
  /** The manual says to ask this member whether the next disk may be replaced. */
  #replaced: MemberHost;
  #isCalling = true;

  constructor(seed: number, trace?: (line: string) => void) {
    const dice = new Dice(seed, 1);
    const world = new World(seed, drawNetworkPlan(dice));
    const options = { logRetentionBytes: dice.pick([1_000, 4_000]) };
    this.#cluster = new MemberCluster({ world, dice, trace }, dice.pick([3, 3, 4, 5]), options);
    this.#replaced = this.#cluster.hosts[0]!;
  }

  run(): Promise<MemberResult> {
    const cluster = this.#cluster;
    const { hosts, dice, world, ledger, history } = cluster;
    return cluster.run(async () => {
      for (const { habits } of hosts) {
        habits.snapshotMs = dice.pick([0, 100, 800]);
        habits.restoreMs = dice.pick([0, 0, 1_500]);
        habits.resumes = dice.chance(0.3);
      }
      void this.#call();
      if (dice.chance(0.7)) await cluster.healthy();
      await this.#causeFaults();
      await this.#replaceAllDisks();
      world.network.calmDown();
      await this.#recover(await this.#loseQuorum());
      await this.#stayCalm();
      if (dice.chance(0.25)) await this.#stall(dice.pick(hosts));
      await this.#end();
      const { installs } = cluster;
      return { hash: history.hash, acknowledged: ledger.acknowledged.length, installs };
    });
  }

  /** The ledger checks the outcome of each call. */
  async #call(): Promise<void> {
    const { hosts, dice, world } = this.#cluster;
    while (this.#isCalling) {
      const host = dice.pick(hosts);
      if (host.status) (dice.chance(0.7) ? host.propose(COMMAND_BYTES) : host.read()).catch(ignore);
      await world.sleep(dice.magnitude(500));
    }
  }

  async #causeFaults(): Promise<void> {
    const cluster = this.#cluster;
    const { hosts, dice, world } = cluster;
    const mend = (): void => {
      world.network.links.heal();
      for (const host of hosts) if (host.life.gone || host.member?.stopped) void host.start();
    };
    const faults: Record<string, (host: MemberHost) => unknown> = {
      stop: (host) => host.stop(dice.pick(['kill', 'crash'])),
      close: (host) => host.status && host.member?.close().catch(ignore),
      crashInSnapshot: ({ vfs }) =>
        vfs.plan({
          crashAtOperation: dice.between(1, 6),
          counts: (operation, previous) => `${operation} ${previous}`.includes('snapshot'),
        }),
      pause: ({ life }) => life.block(dice.between(100, 4_000)),
      hangDisk: ({ device }) => device.hang(dice.between(100, 4_000)),
      isolate: (host) => cluster.isolate(host),
      cutOneWay: ({ id }) => world.network.links.cut(id, dice.pick(hosts).id),
      replaceDisk: (host) => this.#replaced.status?.spareVoters && this.#replaceDisk(host),
    };
    for (let count = 0; count < FAULTS; count++) {
      const [name, fault] = dice.pick(Object.entries(faults));
      const host = (dice.chance(0.4) && cluster.leader) || dice.pick(hosts);
      cluster.say(host, `fault: ${name}`);
      fault(host);
      await world.sleep(dice.between(1, 2_500));
      if (dice.chance(0.6)) mend();
    }
    for (const { vfs } of hosts) vfs.plan({});
    mend();
  }

  async #replaceAllDisks(): Promise<void> {
    const cluster = this.#cluster;
    for (const host of cluster.hosts) {
      await cluster.world.until('a spare voter', () => !!this.#replaced.status?.spareVoters);
      this.#replaceDisk(host);
    }
    await cluster.healthy();
  }

  #replaceDisk(host: MemberHost): void {
    host.wipe(this.#cluster.dice.pick(['kill', 'crash']));
    void host.start();
    this.#replaced = host;
  }

  /** Returns the survivors. Often one of them is a former leader with the longest log. */
  async #loseQuorum(): Promise<MemberHost[]> {
    const cluster = this.#cluster;
    const { hosts, dice, world } = cluster;
    const former = await world.until('a leader', () => cluster.leader);
    const others = hosts.filter((host) => host !== former);
    cluster.isolate(former);
    for (let count = dice.pick([0, 80]); count > 0; count--) former.propose().catch(ignore);
    const leader = await world.until('a leader', () => others.find((one) => one.member?.isLeader));
    await leader.propose().catch(ignore);
    if (dice.chance(0.5)) {
      leader.member!.removeMember(dice.pick(hosts).address).catch(ignore);
      await world.sleep(dice.magnitude(15));
    }
    for (const host of hosts) host.stop('crash');
    world.network.links.heal();
    others.splice(dice.between(0, 2), 0, former);
    return others.slice(0, Math.floor(hosts.length / 2));
  }

  async #recover(survivors: readonly MemberHost[]): Promise<void> {
    const cluster = this.#cluster;
    const { hosts, ledger, dice } = cluster;
    let best = { host: survivors[0]!, freshness: '' };
    let keptIndex = 0;
    for (const host of survivors) {
      const { freshness } = await inspectMember(host.boot(), DIRECTORY);
      if (freshness > best.freshness) best = { host, freshness };
      keptIndex = Math.max(keptIndex, await this.#lastAcknowledgedAt(host));
    }
    ledger.forgetAfter(keptIndex);
    const chosen = best.host;
    cluster.say(chosen, `is recovered, and must keep the entries up to ${keptIndex}`);
    if (dice.chance(0.5)) await this.#interruptRecovery(chosen);
    await recoverMember(chosen.boot(), DIRECTORY);
    chosen.stop('crash');
    await chosen.start();
    await chosen.read();
    const others = hosts.filter((other) => other !== chosen);
    if (dice.chance(0.5)) await this.#startLeftBehind(others, chosen);
    for (const host of others) {
      host.wipe();
      await host.start();
      await chosen.member!.addMember(host.address);
    }
    await cluster.healthy();
  }

  /** Old members come back. Those that still count the survivor as a member reach it, and stop. */
  async #startLeftBehind(hosts: readonly MemberHost[], survivor: MemberHost): Promise<void> {
    const returning: MemberHost[] = [];
    for (const host of hosts) {
      const { members } = await inspectMember(host.boot(), DIRECTORY);
      if (members.includes(survivor.address)) returning.push(host);
    }
    for (const host of returning) {
      host.isLeftBehind = true;
      void host.start();
    }
    await this.#cluster.until('the end of the old members', () =>
      returning.every(({ dismissals }) => dismissals > 0),
    );
  }

  async #interruptRecovery(host: MemberHost): Promise<void> {
    const runtime = host.boot();
    const counts = (operation: string): boolean => /^(write|flush)/.test(operation);
    host.vfs.plan({ crashAtOperation: this.#cluster.dice.between(1, 12), counts });
    recoverMember(runtime, DIRECTORY).then(() => host.stop(), ignore);
    await this.#cluster.until('the end of the recovery', () => host.life.gone);
  }

  /** Returns the last index in the log of `host` that was committed, as far as anyone knows. */
  async #lastAcknowledgedAt(host: MemberHost): Promise<number> {
    const store = await LogStore.open(`${DIRECTORY}/log`, { replicated: true }, host.boot());
    const { log } = store;
    let last = log.commit;
    for (const { index, term } of this.#cluster.ledger.acknowledged) {
      if (index > last && index <= log.lastIndex && log.termAt(index) === term) last = index;
    }
    await store.close();
    return last;
  }

  /** Without faults, all members save snapshots in turn, and nothing else happens. */
  async #stayCalm(): Promise<void> {
    const cluster = this.#cluster;
    const { hosts, warnings } = cluster;
    const leader = cluster.leader!;
    const { appliedIndex } = leader.status!;
    const warned = warnings.length;
    cluster.mostPaused = 0;
    await cluster.until('a snapshot of each member', () => {
      if (cluster.mostPaused > 1) cluster.fail('several members pause for snapshots at once');
      if (cluster.leader !== leader) cluster.fail('a calm cluster has lost its leader');
      if (!cluster.isHealthy) cluster.fail('the status of a calm cluster is not healthy');
      if (warnings.length > warned) cluster.fail(`a calm cluster warns: ${warnings.at(-1)}`);
      return hosts.every(({ status }) => status!.snapshotIndex > appliedIndex);
    });
  }

  async #stall(host: MemberHost): Promise<void> {
    const cluster = this.#cluster;
    const other = cluster.dice.pick(cluster.hosts.filter((one) => one !== host));
    host.habits.snapshotMs = Number.POSITIVE_INFINITY;
    await cluster.until('the report of a stalled snapshot', async () => {
      await Promise.all([other.propose(), cluster.world.sleep(1_000)]);
      return cluster.warnings.at(-1)?.includes('no further data');
    });
  }

  async #end(): Promise<void> {
    const cluster = this.#cluster;
    this.#isCalling = false;
    await Promise.all(cluster.hosts.map((host) => host.propose()));
    await Promise.all(cluster.hosts.map((host) => host.read()));
    for (const { member, vfs, address } of cluster.hosts) {
      await member!.close();
      if (vfs.openPaths.length > 0) cluster.fail(`${address} has left open ${vfs.openPaths}`);
    }
  }
}

/** The workload `member`. Throws at a violation. */
export function runMember(seed: number, trace?: (line: string) => void): Promise<MemberResult> {
  return new MemberRun(seed, trace).run();
}
