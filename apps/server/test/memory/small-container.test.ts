// @module-tag long

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished, type TestContext, vi } from 'vitest';
import { freePorts, ProcessCluster } from '../../src/testing/index.js';
import { eventually, STEADY_ELECTION_MS } from '../support/eventually.js';

const PROGRAM = fileURLToPath(new URL('../../bin/dle-server.js', import.meta.url));
const MIB = 1024 * 1024;
const ADVICE =
  / has 512 MiB of memory, and the call needs at least \d+ MiB; the limit grows up to \d+ with 1920 MiB$/;

/** Creates a cgroup with a limit below that of this process. Undefined without the right to. */
function createCgroup(mib = 512): string | undefined {
  let folder: string | undefined;
  try {
    const own = readFileSync('/proc/self/cgroup', 'utf8');
    const first = /:memory:(.*)/.exec(own)?.[1];
    const parent = first === undefined ? /^0::(.*)/m.exec(own)![1] : `/memory${first}`;
    folder = `/sys/fs/cgroup${parent}/dle-test-${process.pid}`;
    mkdirSync(folder);
    const file = first === undefined ? 'memory.max' : 'memory.limit_in_bytes';
    writeFileSync(join(folder, file), `${mib * MIB}`, { flag: 'r+' });
    return folder;
  } catch {
    if (folder !== undefined && existsSync(folder)) rmdirSync(folder);
    return undefined;
  }
}

it('a node in 512 MiB refuses what does not fit, and goes on', {
  timeout: 300_000,
}, async (test) => {
  const cgroup = createCgroup();
  if (cgroup === undefined) return test.skip('needs the right to create a memory cgroup');
  const dataDir = mkdtempSync(join(tmpdir(), 'dle-small-'));
  const [port, redisPort] = (await freePorts(2)) as [number, number];
  const flags = { port, 'redis-port': redisPort, 'data-dir': dataDir, 'step-timeout-ms': 120_000 };
  const words = Object.entries(flags).flatMap(([name, value]) => [`--${name}`, `${value}`]);
  const enter = 'echo $$ > "$0/cgroup.procs" && exec "$@"';
  const child = spawn('sh', ['-c', enter, cgroup, process.execPath, PROGRAM, ...words]);
  const ended = once(child, 'close');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await ended;
    rmdirSync(cgroup);
    rmSync(dataDir, { recursive: true });
  });
  let log = '';
  child.stdout.on('data', (chunk) => {
    log += chunk;
  });
  await eventually('a leader', () => log.includes('leader in term'));
  expect(log.split('\n')[0]).toMatch(/with 512 MiB of memory .* it may write 36 MiB/);
  const redis = new Redis(redisPort, '127.0.0.1', { retryStrategy: () => null });
  onTestFinished(() => redis.disconnect());

  await redis.set('fits', Buffer.alloc(30 * MIB));
  for (let part = 0; part < 30; part++) {
    const members = Array.from({ length: 1_000 }, (_, at) => `${part} ${at}`.padEnd(10_000));
    await redis.rpush('list', ...members);
  }
  const calls = {
    request: () => redis.set('key', Buffer.alloc(250 * MIB)),
    sort: () => redis.sort('list', 'LIMIT', 0, 1, 'ALPHA'),
    reply: () => redis.lpop('list', 30_000),
    bytes: () => redis.copy('list', 'other'),
    keys: () => redis.eval("for i = 1, 1e6 do redis.call('SET', i, '', 'EX', 999) end", 0),
    script: () => redis.eval("return #redis.call('LRANGE', 'list', 0, -1)", 0),
  };
  for (const [name, call] of Object.entries(calls))
    await expect(call(), name).rejects.toThrow(ADVICE);
  await expect(redis.set('key', Buffer.alloc(99 * MIB))).rejects.toThrow('at least 776 MiB');
  expect([await redis.llen('list'), await redis.dbsize()]).toEqual([30_000, 2]);
});

it('a node below a group of 512 MiB refuses the replies and calls that only a larger member could hold', {
  timeout: 120_000,
}, async (test) => {
  const cgroup = createCgroup();
  if (cgroup === undefined) return test.skip('needs the right to create a memory cgroup');
  const inner = join(cgroup, 'inner');
  mkdirSync(inner);
  vi.stubEnv('DLE_ELECTION_TIMEOUT_MS', `${STEADY_ELECTION_MS}`);
  const cluster = await ProcessCluster.create({ nodes: 2, redis: true });
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    await cluster.destroy();
    for (const folder of [inner, cgroup]) rmdirSync(folder);
  });
  const enter = `import fs from 'node:fs'; fs.writeFileSync('${inner}/cgroup.procs', String(process.pid))`;
  cluster.server(1).start();
  cluster.server(2).start(undefined, ['--import', `data:text/javascript,${enter}`]);
  await cluster.converged();
  await using client = cluster.client();
  await client.transferLeadership(1);
  const [large, small] = cluster.redisPorts.map((port) => {
    const redis = new Redis(port, '127.0.0.1', { retryStrategy: () => null });
    onTestFinished(() => redis.disconnect());
    return redis;
  }) as [Redis, Redis];

  await large.set('key', Buffer.alloc(80 * MIB));
  await expect(small.getdel('key')).rejects.toThrow(
    /DLE_LIMIT .* changed nothing.* connection has 512 MiB of memory, and the call needs at least 802 MiB/,
  );
  expect((await small.getBuffer('key'))?.length).toBe(80 * MIB);
  expect((await large.getdelBuffer('key'))?.length).toBe(80 * MIB);

  await client.transferLeadership(2);
  await expect(large.set('key', Buffer.alloc(80 * MIB))).rejects.toThrow(
    /DLE_LIMIT .* The leader has 512 MiB of memory, and the call needs at least 620 MiB/,
  );
});

/** Starts three nodes, of which the leader has a cgroup of 256 MiB. */
async function withSmallLeader(test: TestContext): Promise<ProcessCluster> {
  const cgroup = createCgroup(256);
  if (cgroup === undefined) return test.skip('needs the right to create a memory cgroup');
  vi.stubEnv('DLE_ELECTION_TIMEOUT_MS', `${STEADY_ELECTION_MS}`);
  const cluster = await ProcessCluster.create({ nodes: 3, redis: true });
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    await cluster.destroy();
    rmdirSync(cgroup);
  });
  const enter = `import fs from 'node:fs'; fs.writeFileSync('${cgroup}/cgroup.procs', String(process.pid))`;
  cluster.server(1).start(undefined, ['--import', `data:text/javascript,${enter}`]);
  for (const id of [2, 3]) cluster.server(id).start();
  await cluster.converged();
  await using client = cluster.client();
  await client.transferLeadership(1);
  return cluster;
}

it('a leader in 256 MiB serves 20 clients that send long pipelines at the same time', {
  timeout: 180_000,
}, async (test) => {
  const cluster = await withSmallLeader(test);
  const commands = 8_000;
  const send = async (sender: number): Promise<string> => {
    const socket = connect(cluster.redisPorts[0]!, '127.0.0.1');
    const sets = Array.from({ length: commands }, (_, n) => `SET ${sender}:${n} 1 EX 999\r\n`);
    socket.write(`${sets.join('')}QUIT\r\n`);
    return (await socket.toArray()).join('');
  };
  const replies = await Promise.all(Array.from({ length: 20 }, (_, sender) => send(sender)));
  const allOk = '+OK\r\n'.repeat(commands + 1);
  expect(replies.filter((text) => text !== allOk).length).toBe(0);
});

it.for(['put', 'del'] as const)(
  'a leader in 256 MiB serves 50 clients that each call %s for 4,000 sessions at once',
  { timeout: 180_000 },
  async (name, test) => {
    const cluster = await withSmallLeader(test);
    const load = async (sender: number): Promise<number> => {
      await using client = cluster.client([cluster.server(1).address]);
      const timeoutMs = 150_000;
      const calls = {
        put: (key: string) => client.put(key, 'x'.repeat(100), { ttlMs: 999_000, timeoutMs }),
        del: (key: string) => client.del(key, { timeoutMs }),
      };
      const keys = Array.from({ length: 4_000 }, (_, n) => `${sender}:${n}`);
      const results = await Promise.allSettled(keys.map((key) => calls[name](key)));
      return results.filter(({ status }) => status === 'fulfilled').length;
    };
    const done = await Promise.all(Array.from({ length: 50 }, (_, sender) => load(sender)));
    expect(new Set(done)).toEqual(new Set([4_000]));
  },
);
