import { systemClock } from '@dle/common';
import { RaftLog } from '@dle/raft';
import { LogStore } from '@dle/storage';
import { expect, it } from 'vitest';
import { readStoredMembership } from '../../src/cluster/data/stored-membership.js';
import { diskOf } from '../support/disk.js';

it('a node that reads its members leaves to Raft how long it was silent', async () => {
  let now = 0;
  const clock = { ...systemClock, now: () => now };
  await using store = await LogStore.open('/node', { replicated: true }, { ...diskOf(1), clock });
  const log = new RaftLog(store);
  const members = [{ id: 1, instance: 'i', address: 'a:1' }];
  await log.bootstrap({ voters: [1], members: { cluster: 'c', members } });
  now = 5_000;
  const stored = await readStoredMembership({ log, store }, undefined);
  expect(stored).toMatchObject({ cluster: 'c', configuration: { index: 1 }, commit: 0 });
  expect((await log.recover()).silentMs).toBe(5_000);
});
