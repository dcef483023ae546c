import type { Client } from '@dle/client';
import { expect, vi } from 'vitest';
import { Certificates, ProcessCluster } from '../../src/testing/index.js';
import { type FirstRelease, installFirstRelease } from './releases.js';

/** Timeout for the start of a node on a busy machine. It usually takes a second or two. */
export const START_TIMEOUT_MS = 60_000;

/** A member that misses more than this needs a snapshot. */
const KEPT_LOG = '64KB';
const BULK_BYTES = 100_000;
const FLAGS = ['--segment-size', KEPT_LOG, '--log-retention-bytes', KEPT_LOG];

/** Three nodes, each with the first release or the current one. */
export class MixedCluster {
  readonly cluster: ProcessCluster;
  readonly old: FirstRelease;
  /** A client of the current release. */
  readonly client: Client;

  /**
   * Starts all nodes with the first release. The current release also uses TLS. Its settings are
   * environment variables, which the first release ignores.
   */
  static async start(): Promise<MixedCluster> {
    const old = await installFirstRelease();
    const cluster = await ProcessCluster.create({ flags: FLAGS });
    const certificates = new Certificates(cluster.dataDir);
    certificates.authority();
    certificates.make('node');
    vi.stubEnv('DLE_TLS', 'optional');
    vi.stubEnv('DLE_TLS_CA', certificates.path('ca.crt'));
    vi.stubEnv('DLE_TLS_CERT', certificates.path('node.crt'));
    vi.stubEnv('DLE_TLS_KEY', certificates.path('node.key'));
    for (const server of cluster.servers) server.start(old.program);
    await cluster.leader(START_TIMEOUT_MS);
    return new MixedCluster(cluster, old);
  }

  private constructor(cluster: ProcessCluster, old: FirstRelease) {
    this.cluster = cluster;
    this.old = old;
    this.client = cluster.client();
  }

  /** Restarts a node with the given release and waits until it has caught up. */
  async restart(
    id: number,
    program: 'old' | 'new',
    meanwhile: () => Promise<unknown> = async () => {},
  ): Promise<void> {
    const server = this.cluster.server(id);
    await server.stop();
    await meanwhile();
    server.start(program === 'old' ? this.old.program : undefined);
    const isBack = async (): Promise<true | undefined> => {
      const leader = (await this.cluster.statuses()).find(({ role }) => role === 'leader');
      const member = leader?.members.find((one) => one.id === id);
      return member?.reachable === true && member.caughtUp === true ? true : undefined;
    };
    await this.cluster.eventually(`node ${id} to be back`, isBack, START_TIMEOUT_MS);
  }

  /** Like `restart`, but the node needs a snapshot from node `leader`, which has purged its log. */
  async replenish(id: number, program: 'old' | 'new', leader: number): Promise<void> {
    await this.client.transferLeadership(leader);
    await this.restart(id, program, async () => {
      // The stopped node has no later entry than the leader.
      const { lastIndex = 0 } = (await this.cluster.status(leader)) ?? {};
      await this.cluster.eventually('a purged log', async () => {
        await this.client.put('bulk', Buffer.alloc(BULK_BYTES));
        const { firstIndex = 0 } = (await this.cluster.status(leader)) ?? {};
        return firstIndex > lastIndex + 1 ? true : undefined;
      });
    });
    expect((await this.cluster.status(id))?.snapshots.received).toBe(1);
  }

  async destroy(): Promise<void> {
    vi.unstubAllEnvs();
    await this.client.close();
    await this.cluster.destroy();
    this.old.remove();
  }
}
