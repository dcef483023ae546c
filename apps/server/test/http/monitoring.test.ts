// @module-tag long

import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { Client, utf8 } from '@dle/client';
import { systemClock } from '@dle/common';
import { NodeVfs, type Vfs } from '@dle/storage/internal';
import { overrideVfs, withFlush } from '@dle/storage/test-support';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { waitsOf } from '../../src/base/shared/waits.js';
import { Availability, type NodeView } from '../../src/cluster/raft/availability.js';
import { createNode, type DleNode, type NodeOptions } from '../../src/index.js';
import { viewCluster } from '../../src/ports/http/console/cluster-view.js';
import { freePorts } from '../../src/testing/process-cluster.js';
import { put } from '../support/content.js';
import { eventually, PATIENCE_MS } from '../support/eventually.js';

async function start(size: number, more: NodeOptions = {}, vfsOf?: (at: number) => Vfs) {
  const ports = await freePorts(2 * size);
  const dataDir = mkdtempSync(join(tmpdir(), 'dle-http-'));
  const endpoints = ports.slice(0, size).map((port) => `127.0.0.1:${port}`);
  const http = ports.slice(size);
  const startNode = (at: number): Promise<DleNode> =>
    createNode(
      {
        id: at + 1,
        port: ports[at]!,
        peers: endpoints,
        dataDir,
        http: http[at]!,
        ...more,
      },
      vfsOf && { vfs: vfsOf(at) },
    );
  const nodes = await Promise.all(endpoints.map((_, at) => startNode(at)));
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.close()));
    rmSync(dataDir, { recursive: true, force: true });
  });
  const client = new Client({ endpoints, token: more.adminToken, requestTimeoutMs: PATIENCE_MS });
  onTestFinished(() => client.close());
  const ask = async (at: number, path: string, headers = {}): Promise<[number, string]> => {
    const response = await fetch(`http://127.0.0.1:${http[at]}${path}`, { headers });
    return [response.status, await response.text()];
  };
  return { nodes, endpoints, client, ask, startNode, dataDir, http };
}

it('a node is ready after it has caught up, and stays ready without a leader', async () => {
  const { nodes, client, ask } = await start(3);
  await put(client, 'key', 'value');
  for (const at of [0, 1, 2]) {
    await eventually('readiness', async () => (await ask(at, '/readyz'))[0] === 200);
    expect(await ask(at, '/livez')).toEqual([200, 'ok\n']);
    await expect.poll(() => ask(at, '/servez'), { timeout: PATIENCE_MS }).toEqual([200, 'ok\n']);
    // A busy machine may cause an election at any time.
    await expect.poll(() => ask(at, '/writez'), { timeout: PATIENCE_MS }).toEqual([200, 'ok\n']);
  }
  await Promise.all([nodes[1]!.close(), nodes[2]!.close()]);
  await eventually('the loss of the majority', async () => {
    return (await ask(0, '/writez'))[0] === 503;
  });
  await eventually('the end of service', async () => (await ask(0, '/servez'))[0] === 503);
  expect(await ask(0, '/servez?drain')).toEqual([404, 'it has no contact with a leader\n']);
  expect(await ask(0, '/readyz')).toEqual([200, 'ok\n']);
  expect(await ask(0, '/livez')).toEqual([200, 'ok\n']);
});

it('a node with a slow disk passes its check, and is named with the cause', async () => {
  let slowMs = 0;
  const { client, ask, nodes } = await start(3, {}, (at) =>
    overrideVfs(new NodeVfs(), {}, (file) =>
      withFlush(file, () => sleep(at === 2 ? slowMs : 0).then(() => file.datasync())),
    ),
  );
  await put(client, 'key', 'value');
  slowMs = 1_500;
  await eventually('the degradation', async () => {
    await put(client, 'key', 'value');
    return (await ask(2, '/metrics'))[1].includes('dle_degraded{cause="disk"} 1');
  });
  expect(await ask(2, '/servez')).toEqual([200, 'ok\n']);
  const { health, members } = await viewCluster(client, nodes[0]!.status(), false);
  expect(health).toContainEqual(
    expect.stringMatching(/^Node 3 at \S+ is degraded: its disk takes/),
  );
  expect(members[2]).toMatchObject({ state: expect.stringMatching(/degraded$/), hasProblem: true });
  slowMs = 0;
});

it('the leader reports how many voters can fail', async () => {
  const { nodes, client, ask } = await start(3);
  await put(client, 'key', 'value');
  const spares = async (): Promise<(string | undefined)[]> => {
    const texts = await Promise.all(nodes.map((_, at) => ask(at, '/metrics').catch(() => [])));
    return texts.map(([, text]) => /^dle_spare_voters (\d)/m.exec(text ?? '')?.[1]);
  };
  const shows = (value: string) =>
    eventually(`${value} spare`, async () => {
      const found = await spares();
      const only = nodes.map((node) => (node.status().role === 'leader' ? value : undefined));
      return only.includes(value) && isDeepStrictEqual(found, only);
    });
  await shows('1');
  await nodes.find((node) => node.status().role !== 'leader')!.close();
  await shows('0');
});

it('a leader accepts no writes while too few nodes have free disk space', async () => {
  const core = { isClusterFull: true, lostData: false };
  const read = (done: (error: undefined, index: number) => void) => done(undefined, 1);
  const consensus = { raft: { isLeader: true, core, read }, versionRaise: {} };
  const node = { running: consensus, isStopping: false } as unknown as NodeView;
  const waits = waitsOf({ electionTimeoutMs: 500, stepTimeoutMs: 500 });
  const health = new Availability({ patientClock: systemClock, waits }, node);
  onTestFinished(() => health.close());
  expect(await health.writable()).toBe('too few nodes have free disk space');
  expect(await health.ready()).toBeUndefined();
  core.isClusterFull = false;
  expect(await health.writable()).toBeUndefined();
});

it('a node that waits for other nodes is alive but not ready, and reports the reason', async () => {
  const [port, other, http] = (await freePorts(3)) as [number, number, number];
  const dataDir = mkdtempSync(join(tmpdir(), 'dle-http-'));
  const node = await createNode({ port, peers: [`127.0.0.1:${other}`], dataDir, http });
  onTestFinished(async () => {
    await node.close();
    rmSync(dataDir, { recursive: true });
  });
  const ask = async (path: string): Promise<[number, string]> => {
    const response = await fetch(`http://127.0.0.1:${http}${path}`);
    return [response.status, await response.text()];
  };
  expect(await ask('/livez')).toEqual([200, 'ok\n']);
  await eventually('the reason', async () => {
    const [status, text] = await ask('/readyz');
    return status === 503 && text.includes('no answer from');
  });
  expect((await ask('/else'))[0]).toBe(404);
  expect((await fetch(`http://127.0.0.1:${http}/livez`, { method: 'POST' })).status).toBe(405);
});

it('health checks are answered while many other connections are open', async () => {
  const { ask, http } = await start(1);
  const sockets = Array.from({ length: 300 }, () => connect(http[0]!, '127.0.0.1'));
  onTestFinished(() => sockets.forEach((socket) => void socket.destroy()));
  await Promise.all(
    sockets.map(async (socket) => {
      socket.on('error', () => {});
      await once(socket, 'connect');
      socket.write('GET /livez HTT');
    }),
  );
  expect(await ask(0, '/livez')).toEqual([200, 'ok\n']);
});

it('metrics are available when the disk is gone', async () => {
  const { ask, dataDir } = await start(1);
  rmSync(dataDir, { recursive: true });
  const [status, text] = await ask(0, '/metrics');
  expect(status).toBe(200);
  expect(text).toContain('dle_has_leader');
  expect(text).not.toContain('dle_disk_free_bytes');
});

it('metrics count the pops of each prefix of --redis-redeliver, from zero on', async () => {
  const [redisPort] = (await freePorts(1)) as [number];
  const { client, ask } = await start(1, { redisPort, redisRedeliver: ['jobs', '"wrong'] });
  await client.put('key', 'value');
  const redis = new Redis(redisPort, '127.0.0.1');
  onTestFinished(() => redis.disconnect());
  await redis.rpush('jobs', 'a');
  await redis.lpop('jobs');
  expect((await ask(0, '/metrics'))[1].match(/(?<=^dle_redis_matched_pops_total).*/gm)).toEqual([
    '{prefix="jobs"} 1',
    '{prefix="\\"wrong"} 0',
  ]);
});

it('metrics count the requests of clients by outcome', async () => {
  const { client, ask, endpoints } = await start(1);
  await client.put('key', 'value');
  await client.put('key', 'value', { ifRevision: 99 }).catch(() => undefined);
  await client.get('key');
  await using other = new Client(endpoints);
  await other.status();
  const [status, text] = await ask(0, '/metrics');
  expect(status).toBe(200);
  const samples = new Map(
    text
      .split('\n')
      .filter((line) => line !== '' && !line.startsWith('#'))
      .map((line) => [
        line.slice(0, line.lastIndexOf(' ')),
        Number(line.slice(line.lastIndexOf(' '))),
      ]),
  );
  expect(samples.get('dle_requests_total{op="put",outcome="ok"}')).toBe(1);
  expect(samples.get('dle_requests_total{op="get",outcome="ok"}')).toBe(1);
  // One may have come before there was a leader.
  const count = samples.get('dle_request_duration_seconds_count{op="put"}');
  expect(count).toBeGreaterThan(0);
  expect(samples.get('dle_request_duration_seconds_bucket{op="put",le="+Inf"}')).toBe(count);
  expect(samples.get('dle_is_leader')).toBe(1);
  expect(samples.get('dle_voters')).toBe(1);
  expect(samples.get('dle_flush_duration_seconds_count')).toBeGreaterThan(0);
  expect([...samples.values()].some(Number.isNaN)).toBe(false);
  expect(text).not.toContain('127.0.0.1');
});

it('metrics need a token even from this machine, where a proxy may ask; health checks need none', async () => {
  const adminToken = 'a-token-of-an-administrator';
  const [port] = (await freePorts(1)) as [number];
  const { client, nodes } = await start(1, { adminToken, http: port });
  await eventually('a leader', () => nodes[0]!.status().leader);
  await client.access.setRole('monitor', { metrics: true });
  await client.access.setRole('reader', { read: [''] });
  const [monitor, reader] = await Promise.all(
    ['monitor', 'reader'].map((role) => client.access.createToken({ role })),
  );
  const ask = async (path: string, token?: string): Promise<number> => {
    const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
    return (await fetch(`http://127.0.0.1:${port}${path}`, { headers })).status;
  };
  expect(await ask('/livez')).toBe(200);
  for (const path of ['/metrics', '/status']) {
    expect(await ask(path)).toBe(401);
    expect(await ask(path, 'wrong')).toBe(401);
    expect(await ask(path, reader!.token)).toBe(403);
    expect(await ask(path, monitor!.token)).toBe(200);
    expect(await ask(path, adminToken)).toBe(200);
  }
});

it('a node reports the jobs of each queue, with any name as one label', async () => {
  const { client, ask } = await start(1);
  const queue = client.queue('a "b"\\\nc', utf8);
  await queue.add('now');
  await queue.add('later', { delayMs: 600_000 });
  const label = String.raw`queue="a \"b\"\\\nc"`;
  const lines = await eventually('the counts', async () => {
    const [, text] = await ask(0, '/metrics');
    return text.includes('state="later"} 1') ? text.match(/^dle_queue.*/gm) : undefined;
  });
  expect(lines).toEqual([
    `dle_queue_jobs{${label},state="ready"} 1`,
    `dle_queue_jobs{${label},state="later"} 1`,
    `dle_queue_jobs{${label},state="running"} 0`,
    `dle_queue_jobs{${label},state="failed"} 0`,
    `dle_queue_workers{${label}} 0`,
  ]);
});

it.runIf(process.platform === 'linux')('the uses of memory show a large buffer', async () => {
  const { ask } = await start(1);
  const held = Buffer.alloc(64e6, 1);
  const lines = (await ask(0, '/metrics'))[1].matchAll(/^dle_memory_bytes\{use="(\w+)"\} (\S+)/gm);
  const found = Object.fromEntries(Array.from(lines, ([, use, bytes]) => [use!, Number(bytes)]));
  expect(Object.keys(found)).toEqual(
    expect.arrayContaining(['key_index', 'sorted_keys', 'heap', 'other', 'mapped_files']),
  );
  expect(found.buffers).toBeGreaterThan(held.length - found.key_index! - found.sorted_keys!);
});
