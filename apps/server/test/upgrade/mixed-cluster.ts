import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Client, NodeStatus } from '@dle/client';
import { isDleError } from '@dle/common';
import { RaftLog } from '@dle/raft';
import { LogStore } from '@dle/storage';
import { expect, vi } from 'vitest';
import { firstConfiguration } from '../../src/state/records/membership.js';
import { Certificates, ProcessCluster } from '../../src/testing/index.js';
import { freePorts } from '../../src/testing/process-cluster.js';
import { previousRelease, type Release } from './releases.js';
import { isUnknownOutcome, untilKnown } from './unknown-outcome.js';

/** Timeout for the start of a node on a busy machine. It usually takes a second or two. */
export const START_TIMEOUT_MS = 120_000;

const MAX_ATTEMPTS = 5;
const BULK_BYTES = 100_000;

interface MixedOptions {
  /** The cluster version, if the cluster has not finished its last upgrades. */
  readonly level?: number;
  /** With `level`: whether the cluster has a fourth member that never runs. */
  readonly hasLostLearner?: boolean;
  /** A member that misses more than this needs a snapshot. */
  readonly keptLog?: string;
  readonly segmentSize?: string;
  readonly redis?: boolean;
  /** The token of an administrator, if the cluster needs one. */
  readonly token?: string;
  /** Settings that have no flag. */
  readonly settings?: object;
  /** Further flags for all nodes. */
  readonly flags?: readonly string[];
}

/** Three nodes, each with the previous release or the current one. */
export class MixedCluster {
  readonly cluster: ProcessCluster;
  readonly old: Release;
  /** A client of the current release. */
  readonly client: Client;

  /** Starts all nodes with the previous release. They use TLS among each other. */
  static async start(options: MixedOptions = {}): Promise<MixedCluster> {
    const { level, keptLog = '64KB', redis = false, token } = options;
    const old = await previousRelease();
    const flags = [
      '--segment-size',
      options.segmentSize ?? '64KB',
      '--log-retention-bytes',
      keptLog,
      ...(options.flags ?? []),
    ];
    const cluster = await ProcessCluster.create({
      flags,
      redis,
      http: true,
      credentials: { token },
    });
    if (level !== undefined) await form(cluster, level, options.hasLostLearner);
    if (token !== undefined) vi.stubEnv('DLE_ADMIN_TOKEN', token);
    const config = join(cluster.dataDir, 'settings.json');
    writeFileSync(config, JSON.stringify(options.settings ?? {}));
    vi.stubEnv('DLE_CONFIG', config);
    const certificates = new Certificates(cluster.dataDir);
    certificates.authority();
    certificates.make('node');
    vi.stubEnv('DLE_TLS', 'optional');
    vi.stubEnv('DLE_TLS_CA', certificates.path('ca.crt'));
    vi.stubEnv('DLE_TLS_CERT', certificates.path('node.crt'));
    vi.stubEnv('DLE_TLS_KEY', certificates.path('node.key'));
    for (const server of cluster.servers) server.start(old.server);
    await cluster.leader(START_TIMEOUT_MS);
    return new MixedCluster(cluster, old);
  }

  private constructor(cluster: ProcessCluster, old: Release) {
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
    server.start(program === 'old' ? this.old.server : undefined);
    const isBack = async (): Promise<true | undefined> => {
      const leader = (await this.cluster.statuses()).find(({ role }) => role === 'leader');
      const member = leader?.members.find((one) => one.id === id);
      return member?.reachable === true && member.caughtUp === true ? true : undefined;
    };
    await this.cluster.eventually(`node ${id} to be back`, isBack, START_TIMEOUT_MS);
  }

  /** Like `restart`, but the node needs a snapshot from node `leader`, which has purged its log. */
  async replenish(id: number, program: 'old' | 'new', leader: number): Promise<void> {
    await this.#lead(leader);
    await this.restart(id, program, async () => {
      // The stopped node has no later entry than the leader.
      const { lastIndex } = await this.#status(leader);
      const arePurged = async (): Promise<true | undefined> => {
        await untilKnown(() => this.client.put('bulk', Buffer.alloc(BULK_BYTES)));
        const purged = (await this.cluster.statuses()).filter((node) => {
          return node.firstIndex > lastIndex + 1;
        });
        return purged.length === 2 || undefined;
      };
      await this.cluster.eventually('purged logs', arePurged, START_TIMEOUT_MS);
    });
    expect((await this.#status(id)).snapshots.received).toBeGreaterThan(0);
  }

  /**
   * Runs `step` under the leader `id`. Starts again if the step has failed because of an election,
   * or on a write of unknown outcome.
   */
  async ledBy(id: number, step: () => Promise<void>): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      const term = await this.#lead(id);
      try {
        return await step();
      } catch (thrown) {
        const node = await this.#status(id);
        const isDeposed = node.term !== term || node.role !== 'leader';
        if (attempt === MAX_ATTEMPTS || !(isDeposed || isUnknownOutcome(thrown))) throw thrown;
      }
    }
  }

  /** Makes the node `id` the leader, and returns its term. */
  #lead(id: number): Promise<number> {
    const termAsLeader = async (): Promise<number | undefined> => {
      await this.client.transferLeadership(id).catch((thrown) => {
        // The node may lag behind for a moment.
        if (!isUnknownOutcome(thrown) && !isDleError(thrown, 'DLE_TRANSFER_FAILED')) throw thrown;
      });
      const { role, term } = await this.#status(id);
      return role === 'leader' ? term : undefined;
    };
    return this.cluster.eventually(`node ${id} to lead`, termAsLeader, START_TIMEOUT_MS);
  }

  #status(id: number): Promise<NodeStatus> {
    const status = () => this.cluster.status(id);
    return this.cluster.eventually(`the status of node ${id}`, status, START_TIMEOUT_MS);
  }

  async destroy(): Promise<void> {
    vi.unstubAllEnvs();
    await this.client.close();
    await this.cluster.destroy();
  }
}

/** Gives the nodes the data of a new cluster of this cluster version. */
async function form(
  { dataDir, endpoints }: ProcessCluster,
  level: number,
  hasLostLearner = false,
): Promise<void> {
  const stores = await Promise.all(
    endpoints.map((_, at) => LogStore.open(join(dataDir, `node-${at + 1}`), { replicated: true })),
  );
  const members = stores.map(({ log }, at) => {
    return { id: at + 1, instance: log.storeId, address: endpoints[at]! };
  });
  const [port] = await freePorts(1);
  if (hasLostLearner) members.push({ id: 4, instance: 'lost', address: `127.0.0.1:${port}` });
  const lists = hasLostLearner && { voters: [1, 2, 3], learners: [4] };
  for (const store of stores) {
    await new RaftLog(store).bootstrap({ ...firstConfiguration('c', members, level), ...lists });
    await store.close();
  }
}
