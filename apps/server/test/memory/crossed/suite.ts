import { setTimeout as sleep } from 'node:timers/promises';
import { testSeeds } from '@dle/common/test-support';
import { Dice } from '@dle/common/testing';
import { describe, it } from 'vitest';
import { LONG_WAIT_MS, onSmallNodes, type SmallNodes } from '../small-nodes.js';
import { LOADS, type Load, SIZES, startLoad, valueOfSize } from './loads.js';

const LOAD_MS = 3_000;
/** The long tests run so many loads for each kind of cluster. The release tier runs all. */
const SAMPLE = 2;

async function fill({ cluster }: SmallNodes): Promise<void> {
  await using client = cluster.client();
  for (const size of SIZES) {
    await client.put(`${size}`, valueOfSize(size), { timeoutMs: LONG_WAIT_MS });
  }
}

/** Runs the load beside a small writer at the same node. */
async function serve(nodes: SmallNodes, load: Load): Promise<void> {
  const { cluster, ca } = nodes;
  const id = await nodes.idOf(load.at);
  const { address, options } = cluster.server(id);
  await using writer = cluster.client([address]);
  const write = () => writer.put('small', 'value', { exactlyOnce: true, timeoutMs: LONG_WAIT_MS });
  await write();
  const over = new AbortController();
  try {
    const port = load.port === 'redis' ? cluster.redisPorts[id - 1]! : options.port;
    await startLoad(load, { port, ca }, over.signal);
    for (const end = performance.now() + LOAD_MS; performance.now() < end; await sleep(50)) {
      await write();
    }
  } finally {
    over.abort();
  }
}

/**
 * Tests all loads on one kind of cluster. Each kind has its own file, so that they run at the same
 * time. The loads in `always` are in each sample.
 */
export function describeLoads(mib: number, hasTls: boolean, always: readonly string[] = []): void {
  describe(`nodes in ${mib} MiB (TLS: ${hasTls}) stay alive and serve a small writer`, () => {
    const run = onSmallNodes({ mib, hasTls, fill });
    const dice = new Dice(testSeeds(1)[0]!, mib + Number(hasTls));
    const sample = Array.from({ length: SAMPLE }, () => dice.pick(LOADS));
    for (const load of LOADS) {
      const isDrawn = always.includes(`${Object.values(load)}`) || sample.includes(load);
      const options = { tags: isDrawn ? 'long' : 'release', timeout: 300_000 };
      it(`beside ${Object.entries(load).flat().join(' ')}`, options, (test) =>
        run(test, (nodes) => serve(nodes, load)),
      );
    }
  });
}
