import { DleError } from '@dle/common';
import { BUILD_VERSION } from '@dle/common/internal';
import { changeResult } from '@dle/protocol';
import { NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';
import { expect, it, onTestFinished } from 'vitest';
import { Client } from '../../src/index.js';
import { runHere } from '../support/run-dle.js';
import { TestNode } from '../support/test-node.js';

/** Starts a leader that supports the level `spoken` and reports every upgrade as finished. */
async function startLeader(
  spoken: number,
  level: number,
  version = spoken < NEWEST_CLUSTER_VERSION ? '0.1.0' : BUILD_VERSION,
): Promise<TestNode> {
  const node = await TestNode.start();
  onTestFinished(() => node.stop());
  const members = [{ id: 1, instance: 'i1', address: node.address, level: spoken }];
  node.statusOverrides = { level, members, version };
  node.behaviour = ({ op }) => (op === 'finishUpgrade' ? changeResult({ index: 1 }) : undefined);
  return node;
}

it('an upgrade is not reported as finished while the leader runs the old release', async () => {
  const older = NEWEST_CLUSTER_VERSION - 1;
  const { address, requests } = await startLeader(older, older);
  expect(await runHere(['upgrade', 'finish', '--endpoints', address])).toEqual({
    code: 1,
    stdout: '',
    stderr: expect.stringMatching(
      `^dle: DLE_CHANGE_REFUSED: .*start these nodes with the new release: node 1 at ${address}`,
    ),
  });
  expect(requests).toEqual([]);
});

it('an upgrade can be finished, repeatedly, if all nodes run the new release', async () => {
  for (const level of [NEWEST_CLUSTER_VERSION - 1, NEWEST_CLUSTER_VERSION]) {
    const { address } = await startLeader(NEWEST_CLUSTER_VERSION, level);
    const { code, stdout } = await runHere(['upgrade', 'finish', '--endpoints', address, '--json']);
    expect({ code, result: JSON.parse(stdout) }).toEqual({
      code: 0,
      result: { index: 1, level: NEWEST_CLUSTER_VERSION },
    });
  }
});

it.each([
  [
    NEWEST_CLUSTER_VERSION - 1,
    '0.1.0',
    'old',
    'start these nodes .* then run "dle upgrade finish": 1',
  ],
  [NEWEST_CLUSTER_VERSION, '0.1.0+1', 'old', 'start these nodes with the new release: 1'],
  [NEWEST_CLUSTER_VERSION, BUILD_VERSION, 'new', 'its upgrade is finished'],
  [NEWEST_CLUSTER_VERSION + 1, '99.0.0', 'new', 'run "dle upgrade finish"'],
])('a node of level %i and version %s is %s', async (spoken, version, program, next) => {
  const { address } = await startLeader(spoken, Math.min(spoken, NEWEST_CLUSTER_VERSION), version);
  const { stdout } = await runHere(['upgrade', '--endpoints', address]);
  const [, row, last] = stdout.split('\n');
  expect(row!.split(/ +/)).toEqual(['1', address, program, version]);
  expect(last).toMatch(new RegExp(next));
});

it('an unsupported request fails after one attempt per node', async () => {
  const [follower, leader] = [await TestNode.start(), await TestNode.start({ node: 2 })];
  for (const node of [follower, leader]) {
    onTestFinished(() => node.stop());
    node.behaviour = ({ op }) => {
      if (op !== 'txn' && op !== 'access') return undefined;
      throw new DleError('DLE_INVALID_ARGUMENT', `unknown op: ${op}`);
    };
  }
  follower.leader = leader.address;
  const client = new Client({ endpoints: [follower.address] });
  onTestFinished(() => client.close());
  while (leader.requests.length === 0) await client.put('key', 'value');
  const unknown = { code: 'DLE_UNSUPPORTED' };
  await expect(client.access.list()).rejects.toMatchObject(unknown);
  await expect(client.txn({ do: [] })).rejects.toMatchObject(unknown);
  expect(follower.requests.length + leader.requests.length).toBeLessThan(20);
});
