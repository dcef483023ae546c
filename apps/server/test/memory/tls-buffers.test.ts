// @module-tag long

import { randomBytes } from 'node:crypto';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { memoryMb } from './cgroups.js';
import { LONG_WAIT_MS, onSmallNodes } from './small-nodes.js';

const VALUE = randomBytes(7_000_000);
const PATIENT = { timeoutMs: LONG_WAIT_MS };

const run = onSmallNodes({
  mib: 256,
  hasTls: true,
  async fill({ cluster }) {
    await using client = cluster.client();
    await client.put('value', VALUE, PATIENT);
    await client.put('part', VALUE.subarray(0, 1_500_000), PATIENT);
  },
});

it('idle Redis connections with TLS do not keep the memory of a large reply', (test) =>
  run(test, async ({ cluster, ca }) => {
    for (let count = 0; count < 40; count++) {
      const options = { tls: { ca }, maxRetriesPerRequest: 0 };
      const redis = new Redis(cluster.redisPorts[0]!, '127.0.0.1', options).on('error', () => {});
      onTestFinished(() => redis.disconnect());
      // The large reply is between small ones, which share a write with it.
      const replies = await Promise.all([redis.get('a'), redis.getBuffer('value'), redis.get('b')]);
      expect([replies[0], replies[1]!.equals(VALUE), replies[2]]).toEqual([null, true, null]);
    }
  }));

it('idle native connections with TLS do not either', (test) =>
  run(test, async ({ cluster }) => {
    const { address, pid } = cluster.server(1);
    const before = memoryMb(pid!);
    for (let count = 0; count < 120; count++) {
      const client = cluster.client([address]);
      onTestFinished(() => client.close());
      const found = await client.get('part', { ...PATIENT, level: 'stale' });
      expect(VALUE.subarray(0, 1_500_000).equals(found!)).toBe(true);
    }
    expect(memoryMb(pid!) - before).toBeLessThan(70);
  }));
