// @module-tag release

import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Client, json } from '@dle/client';
import { BUILD_VERSION } from '@dle/common/internal';
import { NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';
import { freePorts } from '../../src/testing/process-cluster.js';
import { DLE } from '../support/dle-command.js';
import { START_TIMEOUT_MS } from './mixed-cluster.js';
import { previousRelease, type Release } from './releases.js';

/** The tests choose the leader. A busy machine must not cause another election. */
const ELECTION_TIMEOUT_MS = 2_500;
const TIMEOUT_MS = 5 * START_TIMEOUT_MS;

/** The steps of one upgrade. Each test continues where the previous one has ended. */
describe('a cluster of the previous release', { timeout: TIMEOUT_MS }, () => {
  let old: Release;
  let cluster: ProcessCluster;
  let client: Client;
  let redisPorts: number[];

  const start = (id: number, program?: string): void => {
    const file = join(cluster.dataDir, `node-${id}.json`);
    const settings = { redisPort: redisPorts[id - 1] };
    writeFileSync(file, JSON.stringify({ ...settings, electionTimeoutMs: ELECTION_TIMEOUT_MS }));
    vi.stubEnv('DLE_CONFIG', file);
    cluster.server(id).start(program);
    vi.unstubAllEnvs();
  };
  const restart = async (id: number, program?: string): Promise<void> => {
    await cluster.server(id).stop();
    start(id, program);
    await cluster.converged(START_TIMEOUT_MS);
  };
  const lead = async (id: number): Promise<void> => {
    const isLeading = async () => {
      await client.transferLeadership(id).catch(() => {});
      const followers = (await cluster.statuses()).filter(({ leader, members }) => {
        return leader === id && members.every(({ reachable }) => reachable);
      });
      return followers.length === cluster.servers.length || undefined;
    };
    await cluster.eventually(`node ${id} to lead`, isLeading, START_TIMEOUT_MS);
  };
  const dle = async (program: string, ...words: string[]): Promise<string> => {
    const all = [program, ...words, '--endpoints', `${cluster.endpoints}`, '--timeout', '30s'];
    return (await promisify(execFile)(process.execPath, all)).stdout;
  };
  let used = 0;
  /** Uses Redis commands, a queue and a waiting transaction at the node `id`. */
  const callsAt = (id: number): Promise<PromiseSettledResult<unknown>[]> => {
    const redis = new Redis({ port: redisPorts[id - 1]!, maxRetriesPerRequest: 3 });
    const here = new Client(cluster.server(id).address);
    const key = `key ${used++}`;
    return Promise.allSettled([
      redis.multi().incr(key).expire(key, 100).exec(),
      redis.config('SET', 'notify-keyspace-events', 'Ex'),
      here.queue(key, json()).add('job'),
      here.txn({ do: [{ put: `${key} waits`, value: '' }] }, { waitMs: 1_000 }),
    ]).finally(() => {
      redis.disconnect();
      return here.close();
    });
  };
  const expectServed = async (id: number): Promise<void> => {
    const results = await callsAt(id);
    expect(results.filter(({ status }) => status === 'rejected')).toEqual([]);
    expect(results[0]).toMatchObject({
      value: [
        [null, 1],
        [null, 1],
      ],
    });
  };

  beforeAll(async () => {
    old = await previousRelease();
    cluster = await ProcessCluster.create({ nodes: 2 });
    redisPorts = await freePorts(2);
    for (const id of [1, 2]) start(id, old.server);
    client = cluster.client();
    await cluster.leader(START_TIMEOUT_MS);
    await client.put('lives', 'long', { ttlMs: 3_600_000 });
    await restart(2);
    await lead(1);
  }, TIMEOUT_MS);
  afterAll(async () => {
    await client?.close();
    await cluster?.destroy();
  });

  it('tells its old node from its new one', async () => {
    const upgrade = await dle(DLE, 'upgrade');
    expect(upgrade).toMatch(/^1 .* old +0\.8\.0\n2 .* new /m);
    expect(upgrade).toContain(BUILD_VERSION);
    expect(await dle(DLE, 'status')).toContain('Node 1 runs an old release');
  });

  it('serves all under an old leader', () => expectServed(2));

  it('serves all under a new leader, and can go back', async () => {
    await lead(2);
    await expectServed(2);
    await expectServed(1);
    await client.put('newer', 'deadline', { ttlMs: 3_600_000 });
    await restart(2, old.server);
    for (const key of ['lives', 'newer']) {
      expect((await client.entry(key)).ttlMs).toBeGreaterThan(3_000_000);
      expect((await client.entry(key)).ttlMs).toBeLessThan(3_600_000);
    }
  });

  it('finishes its upgrade, and the old command still works', async () => {
    await Promise.all([1, 2].map((id) => restart(id)));
    await lead(1);
    expect(await dle(DLE, 'upgrade', 'finish')).toContain(
      `the cluster version is ${NEWEST_CLUSTER_VERSION}`,
    );
    await expectServed(2);
    expect(await dle(old.dle, 'get', 'lives')).toBe('long');
    expect(await dle(old.dle, 'status')).toContain('Clients can read and write');
  });
});
