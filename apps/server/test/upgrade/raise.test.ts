// @module-tag long

import { expect, it, onTestFinished } from 'vitest';
import { Load } from './load.js';
import { MixedCluster, START_TIMEOUT_MS } from './mixed-cluster.js';
import { PREVIOUS } from './releases.js';
import { untilKnown } from './unknown-outcome.js';

/* Nodes of the previous release run these clusters, which have never finished an upgrade. */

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

/** Upgrades a node whose leader refuses the raise, and follows its advice. */
async function upgradeByAdvice(mixed: MixedCluster, id: number, cause: RegExp): Promise<void> {
  await mixed.restart(id, 'new');
  const problem = async () => (await mixed.cluster.http(id, '/readyz')).text();
  await expect.poll(problem, PATIENCE).toMatch(cause);
  expect(await problem()).toContain(`dle transfer ${id}`);
  expect(await mixed.cluster.isReady(id)).toBe(false);
  await untilKnown(() => mixed.client.put('meanwhile', 'served'));
  await mixed.ledBy(id, () => ready(mixed, id));
}

it('a roll under load raises the version at its first node, and can go back', OPTIONS, async () => {
  const token = 'token-of-an-administrator';
  const mixed = await start({ level: 4, token });
  const { cluster, client } = mixed;
  const load = new Load([
    new mixed.old.Client({}, { endpoints: cluster.endpoints, token }),
    cluster.client(),
  ]);
  onTestFinished(() => load.stop());
  const followers = await followersOf(mixed);
  for (const id of [...followers, 6 - followers[0] - followers[1]]) {
    await mixed.restart(id, 'new');
    await ready(mixed, id);
  }
  await mixed.restart(1, 'old');
  await mixed.ledBy(1, () => ready(mixed, 1));
  await load.stop();
  expect(load.problems).toEqual([]);
  expect(load.written.size).toBeGreaterThan(0);
  const found = new Map<string, string>();
  for await (const { key, value } of client.dump()) found.set(`${key}`, `${value}`);
  expect([...load.written].filter(([key, value]) => found.get(key) !== value)).toEqual([]);
});

it('a node says what to do if its old leader misses a member', OPTIONS, async () => {
  const mixed = await start({ level: 7, hasLostLearner: true });
  const [first] = await followersOf(mixed);
  await upgradeByAdvice(mixed, first, /cannot be reached/);
});

it('a node says what to do if its old leader has a reserved key', OPTIONS, async () => {
  const mixed = await start({ level: 1 });
  await untilKnown(() => mixed.client.put(Buffer.from('ff646c6563', 'hex'), 'mine'));
  const [first] = await followersOf(mixed);
  await upgradeByAdvice(mixed, first, /ff646c6563/);
  expect(`${await mixed.client.get(Buffer.from('ff646c6663', 'hex'))}`).toBe('mine');
  expect(mixed.cluster.server(first).log()).toContain('ff646c6563 is renamed to ff646c6663');
});
