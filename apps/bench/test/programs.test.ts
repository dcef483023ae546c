// @module-tag long

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { hasRedis } from '@dle/redis/test-support';
import { describe, expect, it } from 'vitest';
import { ValkeyTrio } from '../src/valkey/valkey-trio.js';
import {
  childrenOf,
  directory,
  finish,
  isAlive,
  isRunning,
  json,
  MACHINE,
  POSITIVE,
  row,
  start,
  startAlone,
} from './support/program.js';
import { keepLeaders } from './support/steady-leader.js';

/** These runs take long even with tiny rounds, and no user relies on them. */
const RELEASE = { tags: 'release' };
const TINY = ['--ops', '100', '--rounds', '1', '--round-ms', '50'];

describe('the benchmark programs', () => {
  it('bench measures one store, and removes its files', async () => {
    const { exitCode, stdout, stderr } = await finish(start('--ops', '1000', '--json', 'out.json'));
    expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
    expect(stdout).toContain('uniform random reads');
    const { machine, rows } = json();
    expect(machine).toMatchObject(MACHINE);
    const mixed = [row('mixed, 20 % writes', 256), row('  its reads', 1), row('  its writes', 256)];
    expect(rows).toEqual([
      row('sequential reads', 1),
      row('uniform random reads', 1),
      row('batched writes', 256),
      row('batched writes', 256),
      ...mixed,
      ...mixed,
    ]);
    expect(readdirSync(directory)).toEqual(['out.json']);
  });

  it('bench cluster measures three nodes, and ends its processes and removes its files', {
    tags: 'release',
  }, async () => {
    const started = startAlone('cluster', ...TINY, '--json', 'out.json');
    const { exitCode, stdout, stderr } = await finish(started);
    expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
    expect(stdout).toContain('etcd is LEFT OUT');
    const { machine, rows, targets } = json();
    expect(machine).toMatchObject(MACHINE);
    expect(targets.length).toBeGreaterThanOrEqual(3);
    const points = (operation: string) => [1, 256, 1_024].map((at) => row(operation, at));
    const coordination = [
      row('put ifRevision', 256),
      row('increment of one key', 256),
      row('range of 1,000', 1),
      row('replicate submit', 1),
      row('replicate submit', 256),
    ];
    expect(rows).toEqual([...points('put'), ...points('get'), ...coordination]);
    expect(readdirSync(directory)).toEqual(['out.json']);
  });

  it('bench fleet measures each of its workloads', RELEASE, async () => {
    const started = startAlone('fleet', ...TINY, '--json', 'out.json', '--html', 'out.html');
    const { exitCode, stdout, stderr } = await finish(started);
    expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
    expect(stdout).toContain('etcd is LEFT OUT');
    const { rows, targets } = json();
    expect(rows).toEqual([
      row('put in a new cluster', 256),
      expect.objectContaining({ operation: "import 'dle'", ratio: POSITIVE }),
      row('dle get', 1),
      row('put, separate clients', 2),
      row('get, separate clients', 2),
      row('one change to 2 watchers', 1),
      row('jobs of 2 queues in turn', 2),
      row('put of 64 KiB', 2),
      row('put of 1 MiB', 2),
      row('put beside 2 × 1 MiB of another client', 1),
      row('put beside 2 × 1 MiB of the same client', 1),
    ]);
    expect(targets).toHaveLength(12);
    for (const { what, measured } of targets) {
      if (existsSync('/proc/self') || !what.endsWith('memory')) expect(measured).toEqual(POSITIVE);
    }
    expect(readdirSync(directory).sort()).toEqual(['out.html', 'out.json']);
  });

  it('bench latency measures fixed rates, and kills leaders', RELEASE, async () => {
    const started = start('latency', ...TINY, '--kills', '2', '--json', 'out.json');
    const { exitCode, stderr } = await finish(started);
    expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
    const { loads, failovers, targets } = json();
    const at = (operation: string) =>
      [0.25, 0.5, 0.75].map((share) => ({ operation, share, operations: POSITIVE }));
    expect(loads).toMatchObject([...at('put'), ...at('get')]);
    expect(failovers).toMatchObject([1, 2].map((kill) => ({ kill, gapMs: POSITIVE })));
    expect(targets).toHaveLength(2);
    expect(readdirSync(directory)).toEqual(['out.json']);
  });

  it('bench all keeps the results of the others if a benchmark fails', RELEASE, async () => {
    const words = ['--only', 'store,growth,redis', '--ops', '100', '--keys', '2000,4500'];
    const started = startAlone('all', ...words, '--json', 'out.json', '--html', 'out.html');
    const { exitCode, stdout, stderr } = await finish(started);
    expect(stderr).toContain('[2/3] growth: store of 4,500 keys');
    expect(stderr).toMatch(/bench: redis: install redis-server.*\n$/);
    expect(exitCode).toBe(1);
    expect(stdout).toMatch(/uniform random reads.*first write after all were killed/s);
    const [store, growth, redis] = json().parts;
    expect(store.rows).toContainEqual(row('uniform random reads', 1));
    expect(growth.failures).toEqual([]);
    // 15 figures for each store, and 5 for the cluster.
    expect(growth.figures).toHaveLength(35);
    for (const { unit, value } of growth.figures) {
      if (unit === 'ops/s' || unit === 's') expect(value).toEqual(POSITIVE);
    }
    expect(growth.targets[0]).toMatchObject({ keys: 4_500, measured: POSITIVE });
    // Only root can limit the disk. The table then has a row for each call, and one without any.
    expect(growth.coldData?.length ?? 10).toBe(10);
    expect(redis.error).toContain('install redis-server');
    const page = readFileSync(join(directory, 'out.html'), 'utf8');
    expect(page).toMatch(/uniform random reads.*time to start.*Not complete: install/s);
    expect(readdirSync(directory).sort()).toEqual(['out.html', 'out.json']);
  });

  it.runIf(existsSync('/proc/self/task'))(
    'bench all ends the nodes of a killed part (needs Linux)',
    async () => {
      const bench = start('all', '--only', 'latency', '--json', 'out.json');
      const ended = finish(bench);
      const [part] = await childrenOf(bench.pid!, 1);
      const nodes = await childrenOf(part!, 3);
      process.kill(part!, 'SIGKILL');
      expect(await ended).toMatchObject({ exitCode: 1 });
      expect(json().parts).toMatchObject([{ error: 'its process ended with SIGKILL' }]);
      await expect.poll(() => nodes.filter(isRunning), { timeout: 30_000 }).toEqual([]);
    },
  );

  it.skipIf(!hasRedis())(
    'bench redis compares one and three nodes with redis-server (needs redis-server)',
    RELEASE,
    async () => {
      keepLeaders();
      const started = start(
        'redis',
        '--ops',
        '100',
        '--only',
        'commands,drain',
        '--json',
        'out.json',
      );
      const { exitCode, stdout, stderr } = await finish(started);
      expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
      expect(stdout).toContain('three nodes');
      const { rows, largeSteps, targets } = json();
      expect(rows).toHaveLength(14);
      expect(largeSteps).toHaveLength(2);
      for (const step of largeSteps)
        expect(step).toMatchObject({ redisMs: POSITIVE, dleMs: POSITIVE });
      expect(targets).toHaveLength(25);
      expect(readdirSync(directory)).toEqual(['out.json']);
    },
  );

  it.skipIf(!hasRedis() || !ValkeyTrio.isInstalled)(
    'bench redis compares with a replicated Valkey, and counts bytes (needs valkey-server)',
    RELEASE,
    async () => {
      keepLeaders();
      const words = ['--ops', '100', '--only', 'valkey,secured,log-bytes', '--json', 'out.json'];
      const { exitCode, stderr } = await finish(start('redis', ...words));
      expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
      const { valkey, logBytes } = json();
      const rate = { operationsPerSecond: POSITIVE };
      const row = { redis: rate, valkey: rate, atLeader: rate, atFollower: rate };
      expect(valkey).toMatchObject(Array(12).fill(row));
      expect(logBytes).toMatchObject(Array(8).fill({ logBytes: POSITIVE, writtenBytes: POSITIVE }));
      expect(readdirSync(directory)).toEqual(['out.json']);
    },
  );

  it.runIf(existsSync('/proc/self/task')).each([
    ['cluster', 6],
    ['storage', 1],
    ['growth', 3],
  ])('Ctrl-C stops all that bench %s has started', async (benchmark, processes) => {
    const bench = startAlone(benchmark);
    const ended = finish(bench);
    const grandchildren = await childrenOf(bench.pid!, processes);
    bench.kill('SIGINT');
    expect(await ended).toMatchObject({ exitCode: 130, stderr: 'bench: interrupted\n' });
    expect(grandchildren.filter(isAlive)).toEqual([]);
    expect(readdirSync(directory)).toEqual([]);
  });

  // The bare processes start with the second workload, so the first one has its rows by then.
  it.runIf(existsSync('/proc/self/task'))(
    'an interrupted benchmark prints and writes what it has (needs Linux)',
    async () => {
      const words = ['--only', 'cold,large-values', '--ops', '100', '--rounds', '100'];
      const bench = startAlone('fleet', ...words, '--json', 'out.json');
      const ended = finish(bench);
      const grandchildren = await childrenOf(bench.pid!, 6);
      bench.kill('SIGTERM');
      const { exitCode, stdout, stderr } = await ended;
      expect({ exitCode, stderr }).toEqual({ exitCode: 130, stderr: 'bench: interrupted\n' });
      expect(stdout).toContain('put in a new cluster');
      expect(json()).toMatchObject({ error: 'interrupted' });
      expect(json().rows).toContainEqual(row('put in a new cluster', 256));
      expect(grandchildren.filter(isAlive)).toEqual([]);
      expect(readdirSync(directory)).toEqual(['out.json']);
    },
  );

  it('an unknown flag gives exit code 2 and a hint at --help', async () => {
    const { exitCode, stderr } = await finish(start('--what'));
    expect(exitCode).toBe(2);
    expect(stderr).toContain('bench --help');
  });

  it('--help prints to standard output with exit code 0', async () => {
    const { exitCode, stdout } = await finish(start('--help'));
    expect(exitCode).toBe(0);
    expect(stdout).toContain('--data-dir');
  });
});
