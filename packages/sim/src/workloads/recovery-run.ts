import { posix } from 'node:path';
import type { Client } from '@dle/client';
import { silentLogger } from '@dle/common';
import { endOfLog } from '@dle/raft/internal';
import { createNode } from '@dle/server';
import { createStore, withSurvivingState } from '@dle/server/internal';
import { payloadOf } from '@dle/server/testing';
import { LogStore } from '@dle/storage';
import { MemVfs } from '@dle/storage/testing';
import { addressOf } from '@dle/virtual';
import { coreOf, leaderOf } from '../cluster/at-rest.js';
import type { Machine } from '../cluster/machine.js';
import { ScriptedCluster } from './scripted-cluster.js';

interface Survivor {
  readonly machine: Machine;
  readonly store: LogStore;
}

/** An acknowledged put, and its place in the log. */
interface Written {
  readonly key: string;
  readonly index: number;
  readonly term: number;
}

export interface Recovery {
  /** The number of acknowledged writes that a survivor had. */
  readonly kept: number;
  /** Whether another survivor had a longer log than the chosen one. */
  readonly hadLongerLog: boolean;
  /** Whether the quorum was lost between the old and the new voters. */
  readonly wasJoint: boolean;
}

/** Loses the quorum of three, four or five nodes, and follows "Quorum lost" of the manual. */
class RecoveryRun {
  readonly #cluster: ScriptedCluster;
  readonly #written: Written[] = [];
  #keys = 0;

  constructor(seed: number) {
    this.#cluster = new ScriptedCluster(seed, { nodes: 3 + (seed % 3), spares: 1 });
  }

  run(): Promise<Recovery> {
    const cluster = this.#cluster;
    const { dice, machines } = cluster;
    return cluster.run(async () => {
      const former = await cluster.serving();
      // A leader that is cut off appends only the puts of a session that is open.
      const client = cluster.clientOf([former]);
      await this.#put(client, 5);
      cluster.isolate(former);
      await this.#put(client, dice.pick([0, 60, 60]));
      await client.close();
      former.crash();
      cluster.network.links.heal();
      const others = machines.filter((machine) => machine !== former && !machine.isSpare);
      while (leaderOf(machines) === undefined) await cluster.sleep(20);
      await this.#write(others, 10);
      if (dice.chance(0.5)) await this.#beginChange(others, former);
      const writing = this.#write(others, 10);
      if (dice.chance(0.7)) await cluster.sleep(dice.magnitude(10));
      const wasJoint = this.#isJoint();
      for (const machine of machines) if (machine.isRunning) machine.crash();
      await writing;
      const order = cluster.some(others.length, others);
      order.splice(dice.between(0, 2), 0, former);
      const left = [...order.slice(0, Math.floor(order.length / 2)), machines.at(-1)!];
      // The operator first starts what is left. These nodes learn each other's terms.
      for (const machine of left) cluster.start(machine);
      await cluster.sleep(4_000);
      const survivors = await Promise.all(left.map((machine) => this.#stopAndOpen(machine)));
      return { ...(await this.#recover(survivors)), wasJoint };
    });
  }

  async #write(machines: readonly Machine[], count: number): Promise<void> {
    await using client = this.#cluster.clientOf(machines);
    await this.#put(client, count);
  }

  async #put(client: Client, count: number): Promise<void> {
    const cluster = this.#cluster;
    const termOf = (machine: Machine): number => coreOf(machine)?.term ?? 0;
    const newestTerm = (): number => Math.max(...cluster.machines.map(termOf));
    const put = async (): Promise<void> => {
      const [key, before] = [`order/${this.#keys++}`, newestTerm()];
      const { index } = await client.put(key, payloadOf(key, 40), { timeoutMs: 1_000 });
      this.#written.push({ key, index, term: Math.max(before, newestTerm()) });
    };
    await Promise.allSettled(Array.from({ length: count }, put));
  }

  /** Adds, removes or replaces a voter. Resolves when the joint configuration is in a log. */
  async #beginChange(others: readonly Machine[], former: Machine): Promise<void> {
    const cluster = this.#cluster;
    const { id, address } = cluster.machines.at(-1)!;
    const client = cluster.clientOf(others);
    await client.addMember(id, address);
    const change = cluster.dice.pick([
      () => client.promoteMember(id),
      () => client.removeMember(former.id),
      () => client.replaceMember(former.id, id, address),
    ]);
    await new Promise((resolve) => {
      cluster.watch(() => this.#isJoint() && resolve(undefined));
      change().then(resolve, resolve);
    });
    void client.close();
  }

  #isJoint(): boolean {
    return this.#cluster.machines.some((one) => coreOf(one)?.configuration?.configuration.outgoing);
  }

  /** Opens a copy of the node's files, as `dle-server recover` does. */
  async #stopAndOpen(machine: Machine): Promise<Survivor> {
    if (machine.node !== undefined) await new Promise<void>((closed) => machine.close(closed));
    const disk = this.#newDisk();
    for (const path of machine.vfs.paths) {
      await disk.vfs.makeDirectory(posix.dirname(path));
      const file = disk.vfs.createSync(path);
      file.writeSync([machine.vfs.contentOf(path)], 0);
      await file.close();
    }
    const options = { replicated: true, compaction: { automatic: false } };
    return { machine, store: await LogStore.open(`/data/node-${machine.id}`, options, disk) };
  }

  async #recover(survivors: readonly Survivor[]): Promise<Omit<Recovery, 'wasJoint'>> {
    const cluster = this.#cluster;
    const had = this.#written.filter((put) => survivors.some(({ store }) => has(store, put)));
    const { machine, store } = survivors.reduce((best, other) =>
      endOfLog(other.store).freshness > endOfLog(best.store).freshness ? other : best,
    );
    const hadLongerLog = survivors.some((other) => other.store.log.lastIndex > store.log.lastIndex);
    const { id, address } = machine;
    const disk = this.#newDisk();
    await withSurvivingState(store, { cluster: 'old', addresses: [] }, (state) =>
      createStore(`/data/node-${id}`, state, { id, address, keepsTokens: true }, disk),
    );
    const sockets = cluster.network.socketsOf(cluster.life, id);
    const node = await createNode(
      { id, host: addressOf(id), port: 9_001, insecure: true, dataDir: '/data' },
      { ...disk, sockets, logger: silentLogger },
    );
    const client = cluster.clientOf([machine]);
    await client.put('recovered', 'yes');
    for (const { key } of had) {
      if ((await client.get(key)) !== undefined) continue;
      throw new Error(`the recovery from ${machine.name} has lost ${key}, which a survivor had`);
    }
    await client.close();
    await Promise.all([node.close(), ...survivors.map((survivor) => survivor.store.close())]);
    return { kept: had.length, hadLongerLog };
  }

  #newDisk() {
    const parts = { clock: this.#cluster.life.clock, random: this.#cluster.dice.random };
    return { ...parts, vfs: new MemVfs(parts) };
  }
}

function has({ floor, log }: LogStore, { index, term }: Written): boolean {
  return index <= floor.index || (index <= log.lastIndex && log.termAt(index) === term);
}

/** The workload `recovery`. Throws at a violation. */
export function runRecovery(seed: number): Promise<Recovery> {
  return new RecoveryRun(seed).run();
}
