import { join } from 'node:path';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { parseCommandLine } from '../src/command-line.js';

afterEach(() => {
  vi.unstubAllEnvs();
});

describe('parseCommandLine', () => {
  it('measures one store by default', async () => {
    expect(await parseCommandLine([])).toMatchObject({ bench: 'store', operations: 100_000 });
    expect(await parseCommandLine(['cluster', '--ops', '500'])).toMatchObject({
      bench: 'cluster',
      operations: 500,
    });
  });

  it('measures the stores with a million and ten million keys by default', async () => {
    expect(await parseCommandLine(['storage'])).toMatchObject({
      bench: 'storage',
      sizes: [1_000_000, 10_000_000],
      rounds: 5,
      workloads: expect.arrayContaining(['read-into', 'no-pause']),
    });
  });

  it('accepts sizes and workloads in any order, and sorts them', async () => {
    const words = [
      'storage',
      '--keys',
      '5000,2000,5000',
      '--only',
      'open,latency',
      '--rounds',
      '2',
    ];
    expect(await parseCommandLine(words)).toMatchObject({
      sizes: [2_000, 5_000],
      rounds: 2,
      workloads: ['latency', 'open'],
    });
  });

  it('runs the workloads of a fleet in their own order, because cold needs new nodes', async () => {
    expect(await parseCommandLine(['fleet', '--only', 'watchers,cold'])).toMatchObject({
      fleetWorkloads: ['cold', 'watchers'],
    });
  });

  it('takes a distance for the benchmarks of a cluster, and only their workloads that wait', async () => {
    expect(await parseCommandLine(['zones'])).toMatchObject({ distance: 'zones' });
    expect(await parseCommandLine(['cluster'])).not.toHaveProperty('distance');
    expect(await parseCommandLine(['redis', '--distance', 'regions'])).toMatchObject({
      distance: 'regions',
      redisWorkloads: ['commands', 'valkey'],
    });
  });

  it('lets a store grow beyond the size of a Map', async () => {
    expect(await parseCommandLine(['growth'])).toMatchObject({ sizes: [1e6, 10e6, 50e6] });
    expect(await parseCommandLine(['growth', '--keys', '30000000'])).toMatchObject({
      sizes: [30e6],
    });
  });

  it('passes only the named settings to all benchmarks', async () => {
    const command = await parseCommandLine(['all', '--only', 'redis,store', '--rounds', '2']);
    expect(command).toMatchObject({ benches: ['store', 'redis'], minutes: 40 });
    expect(command).toHaveProperty('given', { rounds: 2 });
  });

  it('compares all rows in thirteen minutes, and gives nodes a minute for each start', async () => {
    const all = { old: '1234567', new: undefined, seconds: 805, starts: 13 };
    expect(await parseCommandLine(['compare', '1234567'])).toMatchObject(all);
    const one = { old: 'a', new: 'b', rows: ['SET'], seconds: 240, starts: 4 };
    expect(await parseCommandLine(['compare', 'a', 'b', '--only', 'SET'])).toMatchObject(one);
    const store = await parseCommandLine(['compare', 'a', '--only', 'store-put']);
    expect(store).toMatchObject({ seconds: 35, starts: 5 });
  });

  it('selects the large steps alone', async () => {
    expect(await parseCommandLine(['redis', '--only', 'large-steps'])).toMatchObject({
      redisWorkloads: ['due-jobs', 'drain', 'ZUNIONSTORE', 'SORT', 'SETBIT'],
    });
  });

  it('resolves the JSON file from the directory in which the command was typed', async () => {
    vi.stubEnv('INIT_CWD', import.meta.dirname);
    const command = await parseCommandLine(['--json', 'out.json']);
    expect(command?.jsonFile).toBe(join(import.meta.dirname, 'out.json'));
  });

  it.each([
    ['an unknown flag', ['--opps', '1000']],
    ['an unknown benchmark', ['clutser']],
    ['two benchmarks', ['cluster', 'cluster']],
    ['a comparison without a commit', ['compare']],
    ['one start, which gives no interval', ['compare', 'HEAD', '--starts', '1']],
    ['no number', ['--ops', '1e5']],
    ['too few operations', ['--ops', '99']],
    ['too many operations', ['--ops', '5000001']],
    ['too few keys', ['storage', '--keys', '2000,10']],
    ['an unknown workload', ['storage', '--only', 'open,sesame']],
    ['a workload of another benchmark', ['fleet', '--only', 'open']],
    ['no round', ['storage', '--rounds', '0']],
    ['a flag of another benchmark', ['cluster', '--keys', '2000']],
    ['operations for the stores', ['storage', '--ops', '1000']],
    ['more keys than a Map can have', ['storage', '--keys', '30000000']],
    ['an unknown distance', ['zones', '--distance', 'moon']],
    ['a distance for one store', ['storage', '--distance', 'zones']],
    ['an unknown part', ['all', '--only', 'open']],
    ['a time limit for one benchmark', ['growth', '--minutes', '1']],
    ['a page in a directory that is not there', ['--html', 'nowhere/out.html']],
    ['a flag without its value', ['--json']],
    ['a JSON file in a directory that is not there', ['--json', 'nowhere/out.json']],
  ])('refuses %s', async (_, words) => {
    await expect(parseCommandLine(words)).rejects.toMatchObject({ name: 'UsageError' });
  });
});
