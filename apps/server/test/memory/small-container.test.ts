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
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../src/testing/index.js';
import { eventually } from '../support/eventually.js';

const PROGRAM = fileURLToPath(new URL('../../bin/dle-server.js', import.meta.url));
const MIB = 1024 * 1024;
const ADVICE = /This node has 512 MiB of memory; the limit grows up to \d+ with 1920 MiB$/;

/** Creates a cgroup of 512 MiB below that of this process. Undefined without the right to. */
function createCgroup(): string | undefined {
  let folder: string | undefined;
  try {
    const own = readFileSync('/proc/self/cgroup', 'utf8');
    const first = /:memory:(.*)/.exec(own)?.[1];
    const parent = first === undefined ? /^0::(.*)/m.exec(own)![1] : `/memory${first}`;
    folder = `/sys/fs/cgroup${parent}/dle-test-${process.pid}`;
    mkdirSync(folder);
    const file = first === undefined ? 'memory.max' : 'memory.limit_in_bytes';
    writeFileSync(join(folder, file), `${512 * MIB}`, { flag: 'r+' });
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
  expect([await redis.llen('list'), await redis.dbsize()]).toEqual([30_000, 2]);
});
