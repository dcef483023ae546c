import { randomBytes } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { BUSY, DURABILITY } from '../dle-cluster.js';
import { drive, type Operate } from '../drive.js';
import { usageOf } from '../process-usage.js';
import { ofLimit, type Row } from '../rows.js';
import { summarize } from '../summary.js';
import { atLeast, atMost, target } from '../targets.js';
import type { Fleet, Results } from './fleet.js';

const COLD_FROM_MS = 3_000;
const COLD_MS = 3_000;
const WARM_FROM_MS = 27_000;
const STEADY_KEYS = 3_000;
const STEADY_VALUE_BYTES = 1_000;
/** A fixed amount, 500 MB, so that a slow machine also fills the log that a node retains. */
const STEADY_PUTS = 500_000;
/** The size of the files varies with compaction, so the highest of this many samples counts. */
const SAMPLES = 20;
const BYTES_PER_BLOCK = 512;
const BYTES_PER_MB = 1e6;

/** Compares the early puts with later ones. It needs new nodes and a new client process. */
export async function measureCold(fleet: Fleet, { rows, targets }: Results): Promise<void> {
  await fleet.writeUntil(COLD_FROM_MS);
  const cold = await fleet.write(COLD_MS);
  await fleet.writeUntil(WARM_FROM_MS);
  const warm = await fleet.write(COLD_MS);
  const row: Row = {
    operation: 'put in a new cluster',
    inFlight: BUSY,
    durability: DURABILITY.put,
    measured: summarize([cold]),
    limit: summarize([warm]),
  };
  rows.push(row);
  const what = 'put in a new cluster, relative to a warm one';
  targets.push(target(what, undefined, atLeast(0.8, '×'), ofLimit(row)));
}

/** Measures memory and disk space of the largest node, while its few records are overwritten. */
export async function measureFootprint(fleet: Fleet, { targets }: Results): Promise<void> {
  const { servers, dataDir } = fleet.cluster;
  const { signal } = fleet.components;
  const value = randomBytes(STEADY_VALUE_BYTES);
  const put: Operate = (at) => fleet.client.put(`steady/${at % STEADY_KEYS}`, value);
  const count = fleet.scaled(STEADY_PUTS / SAMPLES);
  await fleet.writeUntil();
  let [memory, disk] = [0, 0];
  for (let sample = 0; sample < SAMPLES; sample++) {
    await drive(put, { inFlight: BUSY, count, signal });
    for (const { pid, options } of servers) {
      memory = Math.max(memory, usageOf(pid)?.bytes ?? 0);
      disk = Math.max(disk, allocatedBytes(join(dataDir, `node-${options.id}`)));
    }
  }
  const what = 'a node with a few MB of data under steady puts';
  const bound = atMost(150, 'MB');
  targets.push(
    target(`${what}: memory`, undefined, bound, memory / BYTES_PER_MB || undefined),
    target(`${what}: disk`, undefined, bound, disk / BYTES_PER_MB),
  );
}

/** Returns the disk space of a directory, as `du` does. The node may delete a file meanwhile. */
function allocatedBytes(directory: string): number {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  const files = names.map((name) => statSync(join(directory, name), { throwIfNoEntry: false }));
  return files.reduce((sum, file) => sum + (file?.blocks ?? 0) * BYTES_PER_BLOCK, 0);
}
