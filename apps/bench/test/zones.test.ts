// @module-tag release
import { expect, it } from 'vitest';
import { isInstalled } from '../src/programs.js';
import { DISTANCES } from '../src/zones/distance.js';
import { WORKS, type ZonesRow } from '../src/zones/zones-report.js';
import { finish, json, POSITIVE, start } from './support/program.js';

it.runIf(isInstalled('strace'))(
  'across regions, a write of dle and of each peer takes an fsync and a round trip (needs strace)',
  async () => {
    const short = ['--ops', '100', '--rounds', '1', '--round-ms', '50'];
    const bench = start('zones', '--distance', 'regions', ...short, '--json', 'out.json');
    const { exitCode, stdout, stderr } = await finish(bench);
    expect([exitCode, stderr]).toEqual([0, '']);
    expect(stdout).toContain('Across regions');
    const rows: ZonesRow[] = json().rows;
    expect(rows).toMatchObject(
      Object.values(WORKS).map(({ name }) => ({ work: name, dle: POSITIVE })),
    );
    const commitMs = DISTANCES.regions.fsyncMs + DISTANCES.regions.roundTripMs;
    const rowOf = ({ name }: { name: string }) => rows.find(({ work }) => work === name)!;
    // A peer that is not installed has no figure.
    const { dle, bare, valkey = Number.POSITIVE_INFINITY } = rowOf(WORKS.set);
    for (const ms of [dle, bare, valkey]) expect(ms).toBeGreaterThanOrEqual(commitMs);
    // So short a run has two clients.
    const puts = rowOf(WORKS.puts);
    for (const rate of [puts.dle, puts.etcd ?? 0]) expect(rate).toBeLessThan(2_000 / commitMs);
  },
  240_000,
);
