import type { Client } from '@dle/client';
import type { MemVfs } from '@dle/storage/testing';
import type { Consensus } from '../../src/consensus/raft-runner.js';
import type { DleNode, NodeOptions } from '../../src/index.js';

export interface TestClusterOptions extends NodeOptions {
  /** A longer log is purged even if a member that is down still needs it. */
  readonly maxLogBytes?: number;
}

/** A cluster within this process, with disks in memory. A subclass gives it time and a network. */
export abstract class TestCluster {
  /** The node with id 1 is at index 0. A stopped node is undefined. */
  readonly nodes: (DleNode | undefined)[] = [];
  abstract readonly disks: readonly { readonly vfs: MemVfs }[];
  abstract readonly addresses: readonly string[];
  abstract readonly client: Client;

  /** Waits until `condition` returns a value. */
  protected abstract until<T>(
    what: string,
    condition: () => T | undefined | Promise<T | undefined>,
  ): Promise<T>;

  /** Returns the options and the tuning with which node `id` joins the others. */
  protected settingsOf(
    id: number,
    { maxLogBytes, ...common }: TestClusterOptions,
    address: string = this.addresses[id - 1]!,
  ) {
    const peers = this.addresses.filter((other) => other !== address);
    const [host, port] = address.split(':');
    return {
      options: { dataDir: '/data', ...common, id, host: host!, port: Number(port), peers },
      tuning: { core: maxLogBytes === undefined ? {} : { maxLogBytes } },
    };
  }

  /** Waits until all nodes are members. */
  protected async formed(): Promise<void> {
    await this.until('a cluster that has formed', () => {
      return this.nodes.every((node) => node?.internals.consensus !== undefined) || undefined;
    });
  }

  async stopNode(id: number): Promise<void> {
    await this.nodes[id - 1]?.close();
    this.nodes[id - 1] = undefined;
  }

  node(id: number): DleNode {
    return this.nodes[id - 1]!;
  }

  /** Waits for a leader and returns its id. */
  leader(): Promise<number> {
    return this.until('a leader', () => {
      // Asks Raft first, because a status is too expensive to build after every virtual event.
      const leaders = this.nodes.filter((node) => node?.internals.consensus?.raft.isLeader);
      return leaders.map((node) => node!.status()).find(({ role }) => role === 'leader')?.node;
    });
  }

  /** Waits for a leader and returns the ids of the other running nodes. */
  async followers(): Promise<[number, number, ...number[]]> {
    const leader = await this.leader();
    const running = this.nodes.flatMap((node, at) => (node === undefined ? [] : at + 1));
    return running.filter((id) => id !== leader) as [number, number];
  }

  /** Waits until the leader reports that node `id` is down. */
  async missed(id: number): Promise<void> {
    await this.until(`a leader that misses node ${id}`, () => {
      const members = this.nodes.flatMap((node) => node?.status().members ?? []);
      return members.some((member) => member.id === id && member.caughtUp === false) || undefined;
    });
  }

  /** Waits until all running nodes have applied the same entries. */
  async converged(): Promise<void> {
    await this.until('equal nodes', () => {
      // A cheap check first, as in `leader`.
      const replicas = this.nodes.flatMap((node) => node?.internals.consensus?.replica ?? []);
      if (new Set(replicas.map(({ store }) => store.appliedIndex)).size > 1) return undefined;
      const all = this.nodes.filter((node) => node !== undefined).map((node) => node.status());
      const isIdle = all.every(({ applied, lastIndex }) => applied === lastIndex);
      return isIdle && new Set(all.map(({ applied }) => applied)).size === 1 ? true : undefined;
    });
  }

  /** Makes flushes at node `id` fail. Returns the consensus that stops because of that. */
  async failLog(id: number): Promise<Consensus> {
    const consensus = this.node(id).internals.consensus!;
    const { vfs } = this.disks[id - 1]!;
    let failures: number | undefined;
    await this.until('a log that fails', async () => {
      if (vfs.failures.length !== failures) vfs.plan({ failFlush: 1 });
      failures = vfs.failures.length;
      // The outcome is unknown if the disk of the leader fails.
      await this.client.put('failing', 'it', { timeoutMs: 1_000 }).catch(() => undefined);
      return consensus.raft.stopped !== undefined || undefined;
    });
    return consensus;
  }

  /** Flips a bit in every copy of the value `text` on the disk of node `id`. */
  damage(id: number, text: string): void {
    const { vfs } = this.disks[id - 1]!;
    for (const path of vfs.paths.filter((one) => one.endsWith('.segment'))) {
      const at = Buffer.from(vfs.contentOf(path)).indexOf(text);
      if (at >= 0) vfs.flipBit(path, at + 1, 1);
    }
  }

  /** Returns the files that node `id` has set aside as damaged. */
  setAside(id: number): string[] {
    return this.disks[id - 1]!.vfs.paths.filter((path) => path.includes('/damaged/'));
  }

  async close(): Promise<void> {
    await this.client.close();
    await Promise.all(this.nodes.map((node) => node?.close()));
  }
}
