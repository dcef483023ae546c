import { isDleError } from '@dle/common';
import { rounds } from '@dle/common/test-support';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';

/** Only a cluster that hangs needs this long, even on a busy machine. */
const TIMEOUT_MS = 60_000;
/** Acknowledged writes of each writer before a kill, and after it. */
const WRITES = 25;

it(
  'a cluster of processes loses no acknowledged write when its leader is killed under load',
  { timeout: 300_000 },
  killLeader,
);

it('it loses none without direct I/O and the flags of V8', { tags: 'release' }, () => {
  vi.stubEnv('DLE_DIRECT_IO', '0');
  vi.stubEnv('DLE_V8_FLAGS', '0');
  onTestFinished(() => void vi.unstubAllEnvs());
  return killLeader();
});

async function killLeader(): Promise<void> {
  const cluster = await ProcessCluster.create();
  onTestFinished(() => cluster.destroy());
  cluster.startAll();
  await cluster.leader(TIMEOUT_MS);

  /** The value of each key is the key itself. */
  const acknowledged: string[][] = [[], [], [], []];
  const unknown: string[] = [];
  let isOver = false;
  const write = async (keys: string[], writer: number): Promise<void> => {
    await using client = cluster.client();
    for (let count = 0; !isOver; count++) {
      const key = `${writer}/${count}`;
      try {
        await client.put(key, key, { timeoutMs: TIMEOUT_MS });
        keys.push(key);
      } catch (thrown) {
        if (!isDleError(thrown, 'DLE_OUTCOME_UNKNOWN')) throw thrown;
        unknown.push(key);
      }
    }
  };
  const writing = Promise.all(acknowledged.map(write));
  const progress = (): Promise<unknown> => {
    const goals = acknowledged.map((keys) => keys.length + WRITES);
    const isReached = async () =>
      acknowledged.every((keys, writer) => keys.length >= goals[writer]!) || undefined;
    return Promise.race([writing, cluster.eventually('more writes', isReached, TIMEOUT_MS)]);
  };
  try {
    for (let round = 0; round < rounds(1); round++) {
      await progress();
      const killed = cluster.server(await cluster.leader(TIMEOUT_MS));
      await killed.stop('SIGKILL');
      await progress();
      killed.start();
    }
  } finally {
    isOver = true;
  }
  await writing;
  await cluster.converged(TIMEOUT_MS);

  for (const server of cluster.servers)
    expect(server.log()).not.toMatch(/DLE_(DIRECT_IO|V8_FLAGS)/);

  // Each node has all writes in its own store, also the one that was killed.
  for (const endpoint of cluster.endpoints) {
    await using client = cluster.client([endpoint]);
    const stored = new Set<string>();
    for await (const { key, value } of client.dump({ level: 'stale', timeoutMs: TIMEOUT_MS })) {
      expect(`${value}`).toBe(`${key}`);
      stored.add(`${key}`);
    }
    for (const key of unknown) stored.delete(key);
    expect([...stored].sort()).toEqual(acknowledged.flat().sort());
  }
}
