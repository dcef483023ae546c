// @module-tag long

import { expect, it } from 'vitest';
import {
  expectAllOk,
  expectAllWell,
  LONG_WAIT_MS,
  numbers,
  smallCluster,
} from './small-cluster.js';

it('nodes in 256 MiB serve 20 clients that send long pipelines at the same time', async (test) => {
  const { cluster } = await smallCluster(test);
  const send = (sender: number): Promise<void> =>
    expectAllOk(
      cluster,
      numbers(0, 8_000).map((n) => `SET ${sender}:${n} 1 EX 999`),
    );
  await Promise.all(numbers(0, 20).map(send));
  await expectAllWell(cluster);
});

for (const [name, role, tags] of [
  ['put', 'leader', 'soak'],
  ['del', 'leader', 'release'],
  ['put', 'follower', 'release'],
  ['del', 'follower', 'soak'],
] as const) {
  it(`nodes in 256 MiB serve 50 clients that each call ${name} for 4,000 sessions at once, at a ${role}`, {
    tags,
  }, async (test) => {
    const { cluster } = await smallCluster(test);
    const load = async (sender: number): Promise<number> => {
      await using client = cluster.client([cluster.server(role === 'leader' ? 1 : 2).address]);
      const timeoutMs = LONG_WAIT_MS;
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
    await expectAllWell(cluster);
  });
}
