import { silentLogger } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { requestRepairPermit } from '../../src/cluster/repair/repair-permits.js';
import { startScriptedMember } from './scripted-member.js';

onVirtualTime();

it('a damaged node asks an unknown leader whose address another member returns', async () => {
  const leader = await startScriptedMember(() => ({ spared: true }));
  const refusal = { spared: false, reason: 'this node does not lead', leader };
  const follower = await startScriptedMember(() => refusal);
  const components = { ...world.process().components, logger: silentLogger };
  const self = { id: 1, instance: 'a', address: '' };
  const known = { cluster: 'c', addresses: [follower] };
  const permission = await requestRepairPermit(components, self, known);
  expect(permission).toMatchObject({ until: expect.any(Number) });
});
