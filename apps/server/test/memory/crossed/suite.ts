import { setTimeout as sleep } from 'node:timers/promises';
import { describe, it } from 'vitest';
import { LONG_WAIT_MS, onSmallNodes, type SmallNodes } from '../small-nodes.js';
import { LOADS, type Load, SIZES, startLoad, valueOfSize } from './loads.js';
import { tagOf } from './table.js';

const LOAD_MS = 3_000;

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
 * time.
 */
export function describeLoads(mib: number, hasTls: boolean): void {
  describe(`nodes in ${mib} MiB (TLS: ${hasTls}) stay alive and serve a small writer`, () => {
    const run = onSmallNodes({ mib, hasTls, fill });
    for (const load of LOADS) {
      const options = { tags: tagOf(mib, hasTls, load), timeout: 300_000 };
      it(`beside ${Object.entries(load).flat().join(' ')}`, options, (test) =>
        run(test, (nodes) => serve(nodes, load)),
      );
    }
  });
}
