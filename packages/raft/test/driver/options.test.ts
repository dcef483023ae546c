import { expect, it } from 'vitest';
import { validateRaftConfig } from '../../src/driver/raft-config.js';
import { DEFAULT_RAFT_CONFIG } from '../../src/index.js';
import { TestCluster } from './test-cluster.js';

const CONFIG = { ...DEFAULT_RAFT_CONFIG, id: 1 };

it('the defaults are valid', () => {
  expect(() => validateRaftConfig(CONFIG)).not.toThrow();
});

it('an invalid configuration is refused with all of its problems', () => {
  const wrong = { id: 0, electionTimeoutMs: 100, maxProposalBytes: 0, requestTimeoutMs: 199 };
  for (const name of Object.keys(wrong)) {
    expect(() => validateRaftConfig({ ...CONFIG, ...wrong })).toThrow(name);
  }
});

it('an unknown option is refused', () => {
  expect(() => validateRaftConfig({ ...CONFIG, ...{ electionTimeoutMS: 300 } })).toThrow(
    expect.objectContaining({
      code: 'DLE_INVALID_ARGUMENT',
      message: expect.stringContaining('"electionTimeoutMS"'),
    }),
  );
});

it('a membership change with an unknown field is refused', async () => {
  const cluster = await TestCluster.start();
  const error = await new Promise((resolve) => {
    cluster.nodes[0]!.raft.changeMembers({ add: [], ...{ removes: [3] } }, resolve);
  });
  expect(error).toMatchObject({ code: 'DLE_INVALID_ARGUMENT' });
  await cluster.stop();
});
