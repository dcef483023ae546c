// @module-tag release

import { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { PATIENCE_MS } from '../support/eventually.js';
import { MixedCluster, START_TIMEOUT_MS } from './mixed-cluster.js';

it('the sentinels of both releases name the leader at each step of an upgrade and back', {
  timeout: 5 * START_TIMEOUT_MS,
}, async () => {
  const mixed = await MixedCluster.start({ redis: true });
  onTestFinished(() => mixed.destroy());
  const { cluster } = mixed;
  const masterAt = async (port: number): Promise<number> => {
    const sentinel = new Redis(port, '127.0.0.1').on('error', () => {});
    const address = await sentinel
      .call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'dle')
      .finally(() => sentinel.disconnect());
    return cluster.redisPorts.indexOf(Number((address as string[] | null)?.[1])) + 1;
  };
  const named = async () => [
    ...new Set(await Promise.all([cluster.leader(), ...cluster.redisPorts.map(masterAt)])),
  ];
  const expectAgreement = () => expect.poll(named, { timeout: PATIENCE_MS }).toHaveLength(1);
  await expectAgreement();
  for (const program of ['new', 'old'] as const) {
    for (const id of [1, 2, 3]) {
      await mixed.restart(id, program);
      await expectAgreement();
      await mixed.ledBy(id, expectAgreement);
    }
  }
});
