// @module-tag long

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { Client } from '@dle/client';
import { temporaryFolder } from '@dle/common/test-support';
import { expect, it, onTestFinished } from 'vitest';
import { createNode } from '../../src/index.js';

setFlagsFromString('--expose-gc');
const collect = runInNewContext('gc') as () => void;

/** Puts in one round. They fill dozens of segments, which are then compacted. */
const PUTS = 10_000;
const KEYS = 500;

it('the memory of a node does not grow with completed puts, segments and compactions', async () => {
  const dataDir = temporaryFolder(onTestFinished);
  const options = { dataDir, port: 0, segmentSize: 32 * 1024, logRetentionBytes: 0 };
  await using node = await createNode(options);
  await using client = new Client({}, { endpoints: [node.address] });

  const round = async (): Promise<number> => {
    for (let put = 0; put < PUTS; put += 1_000) {
      const keys = Array.from({ length: 1_000 }, (_, at) => `key ${(put + at) % KEYS}`);
      await Promise.all(keys.map((key) => client.put(key, 'x'.repeat(100))));
    }
    collect();
    return process.memoryUsage().heapUsed;
  };
  // In the first rounds, code is compiled and tables grow to their final size.
  await round();
  await round();
  const before = await round();
  await round();
  await round();
  const grown = (await round()) - before;
  expect(grown).toBeLessThan(1024 * 1024);
  // Dozens of segments have been created and deleted.
  const names = readdirSync(join(dataDir, 'node-1')).sort();
  expect(
    Number.parseInt(names.filter((name) => name.endsWith('.segment')).at(-1)!, 16),
  ).toBeGreaterThan(30);
});
