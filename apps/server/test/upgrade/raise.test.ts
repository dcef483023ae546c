// @module-tag long

import { expect, it, onTestFinished } from 'vitest';
import { MixedCluster, START_TIMEOUT_MS } from './mixed-cluster.js';
import { PREVIOUS } from './releases.js';
import { untilKnown } from './unknown-outcome.js';

/* Nodes of the previous release run these clusters, which have not finished their last upgrade. */

const OPTIONS = { timeout: 5 * START_TIMEOUT_MS };
/** An election on a busy machine could make a new node the leader before its time. */
const STEADY = { electionTimeoutMs: 2_500 };
const PATIENCE = { timeout: START_TIMEOUT_MS, interval: 200 };

async function start(options: Parameters<typeof MixedCluster.start>[0]): Promise<MixedCluster> {
  const mixed = await MixedCluster.start({ keptLog: '32MB', settings: STEADY, ...options });
  onTestFinished(() => mixed.destroy());
  await mixed.cluster.converged(START_TIMEOUT_MS);
  return mixed;
}

async function ready({ cluster }: MixedCluster, id: number): Promise<void> {
  await expect.poll(() => cluster.isReady(id), PATIENCE).toBe(true);
  const status = await cluster.eventually('a status', () => cluster.status(id), START_TIMEOUT_MS);
  expect(status.level).toBe(PREVIOUS.level);
}

async function followersOf({ cluster }: MixedCluster): Promise<[number, number]> {
  const leader = await cluster.leader(START_TIMEOUT_MS);
  return [1, 2, 3].filter((id) => id !== leader) as [number, number];
}

it('a roll raises the version at its first node, and can go back', OPTIONS, async () => {
  const mixed = await start({ level: PREVIOUS.level - 1, token: 'token-of-an-administrator' });
  const written: string[] = [];
  const write = async (): Promise<void> => {
    const key = `key ${written.length}`;
    await untilKnown(() => mixed.client.put(key, key));
    written.push(key);
  };
  await write();
  const followers = await followersOf(mixed);
  for (const id of [...followers, 6 - followers[0] - followers[1]]) {
    await mixed.restart(id, 'new', write);
    await ready(mixed, id);
  }
  await mixed.restart(1, 'old', write);
  await mixed.ledBy(1, () => ready(mixed, 1));
  const values = await Promise.all(written.map((key) => mixed.client.get(key)));
  expect(values.map(String)).toEqual(written);
});

it('a node says what to do if its old leader misses a member', {
  ...OPTIONS,
  tags: 'release',
}, async () => {
  const mixed = await start({ level: PREVIOUS.level - 1, hasLostLearner: true });
  const [id] = await followersOf(mixed);
  await mixed.restart(id, 'new');
  const problem = async () => (await mixed.cluster.http(id, '/readyz')).text();
  await expect.poll(problem, PATIENCE).toMatch(/node 4 .* cannot be reached/);
  expect(await problem()).toContain(`dle transfer ${id}`);
  expect(await mixed.cluster.isReady(id)).toBe(false);
  await untilKnown(() => mixed.client.put('meanwhile', 'served'));
  await mixed.ledBy(id, () => ready(mixed, id));
  expect(`${await mixed.client.get('meanwhile')}`).toBe('served');
});
