import { equalBytes, isDleError, toBytes } from '@dle/common';
import { RaftLog } from '@dle/raft';
import { firstConfiguration, VERSION_FOR } from '@dle/server/internal';
import { payloadOf } from '@dle/server/testing';
import { type Floor, LogStore } from '@dle/storage';
import { EntryBatchBuilder } from '@dle/storage/internal';
import { MemVfs } from '@dle/storage/testing';
import { compressedFiles, hasDictionary } from '../checks/compressed-files.js';
import { leaderOf } from '../cluster/at-rest.js';
import type { Machine } from '../cluster/machine.js';
import { planOf } from '../seed-plan.js';
import { ScriptedCluster } from './scripted-cluster.js';

const KEYS = 200;
const DELETED = 'deleted';
/** A value that is compressed, except for its last bytes. */
const MARKED = { key: 'marked', value: toBytes(`${'-'.repeat(400)} <a marked byte>`) };

/** A key of a client that the cluster reserves from its second version on, and its new name. */
const RESERVED = {
  key: Buffer.from('ff646c6563', 'hex'),
  renamed: Buffer.from('ff646c6663', 'hex'),
};

/** Lets a cluster raise its version to one that compresses, and then damages a value. */
class CompressionRun {
  readonly cluster: ScriptedCluster;
  readonly #values = new Map<string, Uint8Array>();
  #writes = 0;
  #isFirstVersion = false;
  /** Resolves when the first raise is lost, and the network is whole again. */
  #lostRaise: Promise<void> | undefined;

  constructor(seed: number) {
    const { options, tuning } = planOf(seed, true);
    const timeouts = { electionTimeoutMs: 1_000, heartbeatIntervalMs: 200 };
    const core = { ...tuning.core, diskTimeoutMs: 10_000, logRetentionBytes: 0 };
    this.cluster = new ScriptedCluster(seed, {
      nodes: 3,
      spares: 0,
      options: { ...options, ...timeouts, segmentSize: 8_192 },
      tuning: { ...tuning, core },
    });
  }

  /** Gives the machines the disks of a cluster of an old cluster version. */
  async prepare(): Promise<void> {
    const { machines, life, dice } = this.cluster;
    const parts = { clock: life.clock, random: dice.random };
    const vfs = new MemVfs(parts);
    const options = { replicated: true, compression: false };
    const open = ({ id }: Machine) => LogStore.open(`/data/node-${id}`, options, { ...parts, vfs });
    const stores = await Promise.all(machines.map(open));
    const members = machines.map(({ id, address }, at) => {
      return { id, address, instance: stores[at]!.log.storeId };
    });
    this.#isFirstVersion = dice.chance(0.5);
    const level = this.#isFirstVersion ? 1 : VERSION_FOR.compression - 1;
    for (let at = 1; at <= KEYS; at++) this.#values.set(`k${at}`, payloadOf(`old${at}`, 300));
    const configuration = firstConfiguration('c', members, level);
    const lagging = dice.pick(machines);
    const base = { index: 2, term: 1, configuration: { index: 1, configuration } };
    for (const [at, store] of stores.entries()) {
      const log = new RaftLog(store);
      await log.bootstrap(configuration);
      if (machines[at] !== lagging) await this.#fill(store, log.floorOf(base));
      await store.close();
      const machine = machines[at]!;
      for (const path of vfs.paths.filter((one) => one.includes(`/node-${machine.id}/`))) {
        const file = machine.vfs.createSync(path);
        file.writeSync([vfs.contentOf(path)], 0);
        await file.close();
      }
    }
    this.#lostRaise = this.#loseRaise(lagging).finally(() => this.cluster.network.links.heal());
    // `run` reports a failure, but begins only when the cluster serves.
    this.#lostRaise.catch(() => {});
  }

  /**
   * Writes the old keys. Compaction rewrites only sealed files below the floor. Before the raise,
   * no client can write, so nothing else would seal a file or raise the floor.
   */
  async #fill(store: LogStore, floor: Floor): Promise<void> {
    const entry = new EntryBatchBuilder(floor.index, floor.term);
    for (const [key, value] of this.#values) entry.put(toBytes(key), value);
    if (this.#isFirstVersion) entry.put(RESERVED.key, toBytes('mine'));
    entry.endEntry();
    await store.log.whenFlushed(store.log.append(entry.finish()));
    store.log.setCommit(floor.index);
    store.apply(floor.index);
    this.cluster.invariants.adopt(store);
    await store.log.rollOver();
    await store.setFloor(floor);
  }

  /** Returns how many files had a dictionary when they were read cold. */
  async run(): Promise<number> {
    const { cluster } = this;
    await this.#lostRaise;
    await cluster.serving();
    await this.#sendSnapshot();
    await this.#compact(cluster.machines, true);
    const dictionaries = await this.#readCold(cluster.dice.pick(cluster.machines));
    await this.#deleteOne();
    await this.#restart(cluster.dice.pick(cluster.machines));
    await this.#damage(cluster.dice.pick(cluster.machines));
    await cluster.sleep(20_000);
    await cluster.serving();
    for (const machine of cluster.machines) this.#check(machine, true);
    return dictionaries;
  }

  async #write(count: number, machines: readonly Machine[]): Promise<void> {
    const { dice } = this.cluster;
    const client = this.cluster.clientOf(machines);
    for (let left = count; left > 0; left--) {
      const key = `k${dice.between(1, KEYS)}`;
      const value = payloadOf(`w${++this.#writes}`, dice.between(100, 500));
      this.#values.set(key, value);
      await client.put(key, value, { timeoutMs: 30_000 });
    }
    await client.close();
  }

  /** Keeps a follower down until it needs a snapshot. */
  async #sendSnapshot(): Promise<void> {
    const { cluster } = this;
    const leader = await cluster.serving();
    const away = cluster.dice.pick(cluster.machines.filter((one) => one !== leader));
    const others = cluster.machines.filter((one) => one !== away);
    await this.#putMarked();
    await new Promise<void>((closed) => away.close(closed));
    const { lastIndex } = leader.store!.log;
    while (others.some(({ store }) => store!.log.firstIndex <= lastIndex + 1)) {
      await this.#write(30, others);
      await cluster.sleep(3_000);
    }
    cluster.start(away);
    await cluster.serving();
    if (away.node!.status().snapshots.received === 0) throw new Error('no snapshot was needed');
    this.#check(away, true);
  }

  /** Deletes a key of the large run, and writes until its delete is in a small one. */
  async #deleteOne(): Promise<void> {
    const { cluster } = this;
    const client = cluster.clientOf(cluster.machines);
    await client.del(DELETED);
    await client.close();
    // These fill the segment of the delete.
    await this.#write(30, cluster.machines);
    await cluster.sleep(3_000);
    await cluster.serving();
  }

  async #putMarked(): Promise<void> {
    const client = this.cluster.clientOf(this.cluster.machines);
    this.#values.set(MARKED.key, MARKED.value);
    await client.put(MARKED.key, MARKED.value);
    await client.put(DELETED, 'old');
    await client.close();
  }

  /**
   * Cuts the first leader off with the new cluster version in its log. Another one replaces that,
   * and can commit nothing before `lagging` has a snapshot of the old version.
   */
  async #loseRaise(lagging: Machine): Promise<void> {
    const { cluster } = this;
    /** The compressed bytes of `lagging` at the moment when it has installed its snapshot. */
    let installed: number | undefined;
    const hasRaised = ({ node }: Machine): boolean => {
      const members = node?.internals.consensus?.raft.core.configuration?.configuration.members;
      return ((members as { level?: number } | undefined)?.level ?? 0) >= VERSION_FOR.compression;
    };
    const leader = await new Promise<Machine>((resolve) => {
      let first: Machine | undefined;
      cluster.watch(() => {
        const { store } = lagging;
        if (store?.floor.index) installed ??= store.stats().compression!.bytes;
        if (first !== undefined) return;
        first = cluster.machines.find(hasRaised);
        if (first === undefined) return;
        cluster.isolate(first);
        resolve(first);
      });
    });
    await this.#compact([leader], false);
    if (leader.store!.stats().compaction.bytesWritten === 0) {
      throw new Error(`${leader.name} had nothing to compact before the raise`);
    }
    const others = cluster.machines.filter((one) => one !== leader);
    while (leaderOf(others) === undefined || installed === undefined) await cluster.sleep(20);
    if (installed > 0) throw new Error(`${lagging.name} compresses a snapshot before the raise`);
    await cluster.sleep(100);
  }

  async #compact(machines: readonly Machine[], isCompressed: boolean): Promise<void> {
    for (const machine of machines) {
      await machine.store!.compact();
      this.#check(machine, isCompressed);
    }
  }

  async #readCold(machine: Machine): Promise<number> {
    const { vfs, name } = machine;
    const client = this.cluster.clientOf([machine]);
    await new Promise<void>((closed) => machine.close(closed));
    this.cluster.start(machine);
    await this.cluster.serving();
    for (const [key, value] of this.#values) {
      vfs.dropCaches();
      const found = await client.get(key, { level: 'stale' });
      if (!found || !equalBytes(found, value)) throw new Error(`${name} misreads the cold ${key}`);
    }
    await client.close();
    return compressedFiles(vfs).filter((path) => hasDictionary(vfs, path)).length;
  }

  /** A start counts the live bytes anew. They must be those that compaction has kept up to date. */
  async #restart(machine: Machine): Promise<void> {
    const { liveBytes } = machine.store!.stats();
    const files = compressedFiles(machine.vfs).join();
    await new Promise<void>((closed) => machine.close(closed));
    machine.vfs.damage(`/data/node-${machine.id}/key-index`, undefined);
    this.cluster.start(machine);
    await this.cluster.serving();
    if (machine.store!.getSync(DELETED))
      throw new Error(`a deleted key is back at ${machine.name}`);
    const counted = machine.store!.stats().liveBytes;
    // A compaction meanwhile has changed the size of the records.
    if (counted === liveBytes || compressedFiles(machine.vfs).join() !== files) return;
    throw new Error(`${machine.name} had ${liveBytes} live bytes, and ${counted} after a start`);
  }

  /** Flips a bit that leaves the compressed value well-formed. Only its checksum shows that. */
  async #damage(machine: Machine): Promise<void> {
    const { vfs } = machine;
    for (const path of vfs.paths) {
      const at = Buffer.from(vfs.contentOf(path)).lastIndexOf('byte>');
      if (at < 0) continue;
      this.cluster.markDamaged(machine, path);
      vfs.flipBit(path, at, this.cluster.dice.between(0, 7));
    }
    const read = await machine.store!.get(MARKED.key).catch((thrown: unknown) => thrown);
    if (!isDleError(read, 'DLE_CORRUPT')) throw new Error(`${machine.name} reads a damaged value`);
    const client = this.cluster.clientOf([machine]);
    await client.get(MARKED.key, { level: 'stale' }).catch(() => undefined);
    await client.close();
  }

  #check({ name, store }: Machine, isCompressed: boolean): void {
    const { bytes } = store!.stats().compression!;
    if (bytes > 0 !== isCompressed) {
      const when = isCompressed ? 'after' : 'before';
      throw new Error(`${name} has ${bytes} compressed bytes ${when} the raise`);
    }
    for (const [key, value] of this.#values) {
      const found = store!.getSync(key);
      if (!found || !equalBytes(found, value)) throw new Error(`${name} has lost ${key}`);
    }
    if (this.#isFirstVersion && !store!.has(RESERVED.renamed)) {
      throw new Error(`${name} has lost the key that the cluster reserves`);
    }
  }
}

/** The workload `compression`. Throws at a violation, and returns the number of dictionaries. */
export function runCompression(seed: number): Promise<number> {
  const run = new CompressionRun(seed);
  return run.cluster.run(
    () => run.run(),
    () => run.prepare(),
  );
}
