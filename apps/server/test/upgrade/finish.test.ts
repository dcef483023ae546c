import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@dle/client';
import { comparedWatch } from '@dle/client/testing';
import { SeededRandom } from '@dle/common';
import { randomBelow } from '@dle/common/internal';
import { rounds } from '@dle/common/test-support';
import { NEWEST_LEVEL } from '@dle/protocol/internal';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished, vi } from 'vitest';
import { createNode, type DleNode, type NodeOptions } from '../../src/index.js';
import { createClusterOfLevel, freePorts } from '../../src/testing/process-cluster.js';

/** Starts a single node in a cluster of this level. */
async function startAt(
  level: number,
  options: NodeOptions = {},
): Promise<{ node: DleNode; client: Client }> {
  const dataDir = mkdtempSync(join(tmpdir(), 'dle-level-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const [port] = (await freePorts(1)) as [number];
  await createClusterOfLevel(level, dataDir, port);
  const node = await createNode({ id: 1, port, dataDir, ...options });
  const client = new Client(node.address);
  onTestFinished(async () => {
    await client.close();
    await node.close();
  });
  return { node, client };
}

it('no client key stays in the reserved range, even if it is written during the upgrade', async () => {
  const random = new SeededRandom(1);
  for (let round = 0; round < rounds(4); round++) {
    const { node, client } = await startAt(1);
    const stored = new Set<string>();
    /** Puts and deletes keys in the reserved range until they are refused. */
    const write = async (name: string): Promise<void> => {
      const writer = new Client(node.address);
      try {
        for (let number = 0; ; number++) {
          const key = `\xffdle${name}${number}`;
          await writer.put(Buffer.from(key, 'latin1'), 'mine');
          stored.add(key);
          await writer.del(Buffer.from(key, 'latin1'));
          stored.delete(key);
          // Otherwise one of the two writers might always have such a key stored when the leader
          // checks.
          await new Promise((resolve) => setTimeout(resolve, randomBelow(random, 5)));
        }
      } catch (thrown) {
        expect(thrown).toMatchObject({ code: 'DLE_INVALID_ARGUMENT' });
      } finally {
        await writer.close();
      }
    };
    const writers = ['a', 'b'].map(write);
    for (let isFinished = false; !isFinished; ) {
      isFinished = await client.finishUpgrade().then(
        () => true,
        (error: unknown) => {
          expect(error).toMatchObject({ details: { reason: 'reservedKey' } });
          return false;
        },
      );
    }
    await Promise.all(writers);
    expect([...stored]).toEqual([]);
    expect(node.status().level).toBe(NEWEST_LEVEL);
    await client.close();
    await node.close();
  }
});

it('clients can use the keys that a later level reserves, and must delete them before it', async () => {
  const { client } = await startAt(1);
  // From level 2 on, the cluster uses deletes of this key as entries without effect.
  const reserved = Buffer.from('ff646c656e', 'hex');
  await client.put(reserved, 'mine');
  expect(await client.del('absent')).toMatchObject({ existed: false });
  expect(`${await client.get(reserved)}`).toBe('mine');
  await expect(client.finishUpgrade()).rejects.toMatchObject({
    code: 'DLE_CHANGE_REFUSED',
    message: expect.stringContaining(reserved.toString('hex')),
  });
  await client.del(reserved);
  await client.finishUpgrade();
  await expect(client.del(reserved)).rejects.toMatchObject({ code: 'DLE_INVALID_ARGUMENT' });
});

it('the leader deletes expired keys as soon as the upgrade is finished', async () => {
  const { client } = await startAt(1);
  await client.put('before', '1');
  await expect(client.session()).rejects.toMatchObject({ code: 'DLE_UNSUPPORTED' });
  await expect(client.put('a', '1', { ttlMs: 1 })).rejects.toMatchObject({
    code: 'DLE_UNSUPPORTED',
  });
  await client.finishUpgrade();
  await client.put('short', '1', { ttlMs: 200 });
  const session = await client.session();
  await client.put('owned', '1', { session });
  for await (const { changes } of comparedWatch(client, { key: 'short' }, { after: 0 })) {
    if (changes.some(({ type }) => type === 'del')) break;
  }
  await session.close();
  expect(await client.get('owned')).toBeUndefined();
  expect(await client.get('before')).toBeDefined();
});

it('the keys of the cluster itself do not prevent the end of an upgrade', async () => {
  const { node, client } = await startAt(NEWEST_LEVEL - 1);
  const session = await client.session();
  await client.put('owned', '1', { session });
  await client.finishUpgrade();
  expect(node.status().level).toBe(NEWEST_LEVEL);
  await session.close();
  expect(await client.get('owned')).toBeUndefined();
});

it('a node does not start if its cluster needs a newer release', async () => {
  const { node } = await startAt(NEWEST_LEVEL + 1);
  await expect(node.closed).rejects.toMatchObject({
    code: 'DLE_FORMAT',
    message: expect.stringContaining('start the node with a newer release'),
  });
});

it.each([
  [6, ['']],
  [8, ['other']],
])(
  'at version %d, pops under %j get receipts only after the upgrade',
  async (level, redisRedeliver) => {
    const [redisPort] = (await freePorts(1)) as [number];
    const { node, client } = await startAt(level, { redisPort, redisRedeliver });
    const redis = new Redis(redisPort, '127.0.0.1');
    onTestFinished(() => redis.disconnect());
    await redis.rpush('jobs', 'a', 'b');
    const added = vi.spyOn(node.internals.consensus!.replica.counts.receipts as Set<string>, 'add');
    expect([await redis.lpop('jobs'), added.mock.calls.length]).toEqual(['a', 0]);
    await client.finishUpgrade();
    expect([await redis.lpop('jobs'), added.mock.calls.length]).toEqual(['b', 1]);
    const pops = level === 6 ? 'prefix=,pops=1' : 'prefix=other,pops=0';
    expect(await redis.info('stats')).toContain(`dle_redeliver0:${pops}\r\n`);
  },
);
