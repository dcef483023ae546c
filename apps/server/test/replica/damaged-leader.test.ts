import { DleError } from '@dle/common';
import { expect, it } from 'vitest';
import { DamagedLeader } from '../../src/cluster/raft/leadership-transfer.js';
import type { RaftRunner } from '../../src/cluster/raft/raft-runner.js';

/** A leader that no voter can replace. */
function leader() {
  const raft = {
    isLeader: true,
    stopped: undefined,
    core: { commit: 4, lastIndex: 5 },
    resigned: 0,
    isWanted: false,
    transfer: (_: unknown, settle: (error?: DleError) => void) => {
      settle(raft.isWanted ? undefined : new DleError('DLE_TRANSFER_FAILED', 'nobody'));
    },
    resign: () => {
      raft.resigned++;
      raft.isLeader = false;
    },
  };
  const raftRunner = { consensus: { raft } } as unknown as RaftRunner;
  return { raft, damagedLeader: new DamagedLeader(raftRunner) };
}

it('a damaged leader resigns if no voter can take over and nothing was committed between two attempts', async () => {
  const { raft, damagedLeader } = leader();
  expect(await damagedLeader.stepDown()).toBe(false);
  raft.core.commit = 5;
  raft.core.lastIndex = 6;
  expect(await damagedLeader.stepDown()).toBe(false);
  expect(raft.resigned).toBe(0);
  expect(await damagedLeader.stepDown()).toBe(false);
  expect(raft.resigned).toBe(1);
  expect(await damagedLeader.stepDown()).toBe(true);
});

it('a damaged leader does not resign if all its entries are committed', async () => {
  const { raft, damagedLeader } = leader();
  raft.core.lastIndex = raft.core.commit;
  for (let tries = 0; tries < 3; tries++) expect(await damagedLeader.stepDown()).toBe(false);
  expect(raft.resigned).toBe(0);
  raft.isWanted = true;
  expect(await damagedLeader.stepDown()).toBe(true);
});

it('attempts from an earlier term as leader do not count', async () => {
  const { raft, damagedLeader } = leader();
  expect(await damagedLeader.stepDown()).toBe(false);
  raft.isLeader = false;
  expect(await damagedLeader.stepDown()).toBe(true);
  raft.isLeader = true;
  expect(await damagedLeader.stepDown()).toBe(false);
  expect(raft.resigned).toBe(0);
});
