// @module-tag long

import { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';

// The nodes are processes, because those of one process share the cursors of their scripts.
it('a scan inside EVAL_RO ends although each call goes to another node', async () => {
  const cluster = await ProcessCluster.create({ redis: true });
  onTestFinished(() => cluster.destroy());
  cluster.startAll();
  await cluster.converged();
  const nodes = cluster.redisPorts.map((port) => new Redis(port, '127.0.0.1'));
  for (const redis of nodes) onTestFinished(() => redis.disconnect());
  await nodes[0]!.mset([...'abcdefg'].flatMap((key) => [key, '1']));
  const page = "return redis.call('scan', ARGV[1], 'count', 2)";
  let [cursor, seen] = ['0', ''];
  for (const at of [0, 1, 2, 0]) {
    const [next, keys] = (await nodes[at]!.eval_ro(page, 0, cursor)) as [string, string[]];
    [cursor, seen] = [next, seen + keys.join('')];
  }
  expect([cursor, seen]).toEqual(['0', 'abcdefg']);
});
