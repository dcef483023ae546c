import type { DleError } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, describe, expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

let cluster: VirtualCluster;

afterEach(() => cluster.close());

const KEYS = 100;

async function start(size: number): Promise<void> {
  cluster = await VirtualCluster.start(size, { segmentSize: 16 * 1024, logRetentionBytes: 4_096 });
  const keys = Array.from({ length: KEYS }, (_, key) => `key ${key}`);
  await Promise.all(keys.map((key) => cluster.client.put(key, 'x'.repeat(1_000))));
  await cluster.converged();
}

/** Flips a bit in each record of node `id`. */
async function rot(id: number): Promise<void> {
  const { vfs } = cluster.disks[id - 1]!;
  for (const path of vfs.paths.filter((name) => /\.(segment|sorted)$/.test(name))) {
    const file = vfs.openSync(path);
    for (let at = 500; at < file.size(); at += 1_000) {
      const byte = new Uint8Array(1);
      file.readSync(byte, at);
      file.writeSync([Uint8Array.of(byte[0]! ^ 4)], at);
    }
    await file.close();
  }
}

/**
 * Reads all keys at node `id` only, until a read gets no answer for `timeoutMs`. Returns the number
 * of correct answers.
 */
async function readAt(id: number, timeoutMs = 100): Promise<number> {
  const client = cluster.clientOf(id);
  let right = 0;
  try {
    for (let key = 0; key < KEYS; key++) {
      const value = await client
        .get(`key ${key}`, { level: 'stale', timeoutMs })
        .catch(() => 'refused' as const);
      if (value === 'refused') break;
      expect(value && Buffer.from(value).toString()).toBe('x'.repeat(1_000));
      right++;
    }
  } finally {
    await client.close();
  }
  return right;
}

/** Runs a scrub on node `id`. The store may be replaced before the scrub ends. */
async function scrub(id: number): Promise<void> {
  await cluster
    .node(id)
    .internals.store.scrub()
    .catch((error: DleError) => expect(error.code).toBe('DLE_CLOSED'));
}

const isWhole = (id: number): boolean => {
  const { repair } = cluster.node(id).status();
  return repair.repaired > 0 && repair.damage === undefined;
};

describe('a node that finds its data damaged', () => {
  it('is repaired, and never returns wrong or old data meanwhile', async () => {
    await start(3);
    const [id] = await cluster.followers();
    await rot(id);
    await world.until('a read that finds the damage', async () => {
      await readAt(id);
      return cluster.node(id).status().repair.damage;
    });
    await world.until('a whole node', async () => {
      await readAt(id);
      return isWhole(id);
    });
    expect(await readAt(id, 10_000)).toBe(KEYS);
    expect(cluster.setAside(id)).toEqual([]);
  });

  it('is repaired after a scrub has found damage, before a client reads it', async () => {
    await start(3);
    const [id] = await cluster.followers();
    await rot(id);
    await scrub(id);
    await world.until('a whole node', () => isWhole(id));
    await cluster.converged();
    expect(await readAt(id, 10_000)).toBe(KEYS);
  });

  it('is repaired if the active segment file is missing', async () => {
    await start(3);
    const [id] = await cluster.followers();
    const { vfs } = cluster.disks[id - 1]!;
    const newest = vfs.paths
      .filter((path) => path.endsWith('.segment'))
      .sort()
      .at(-1)!;
    await vfs.unlink(newest);
    await scrub(id);
    await world.until('a whole node', () => isWhole(id));
    await cluster.client.put('after', 'it');
    await cluster.converged();
    expect(await readAt(id, 10_000)).toBe(KEYS);
  });

  it('keeps its data while the cluster may need it, reports that, and is repaired later', async () => {
    await start(3);
    const [id, third] = await cluster.followers();
    await cluster.stopNode(third);
    await cluster.missed(third);
    await rot(id);
    await world.until('an obstacle', async () => {
      await readAt(id);
      return cluster.node(id).status().repair.obstacle;
    });
    // Two of three nodes still accept writes.
    await cluster.client.put('more', '1');
    expect(cluster.setAside(id)).toEqual([]);
    await cluster.startNode(third);
    await world.until('a whole node', () => isWhole(id));
    expect(await readAt(id, 10_000)).toBe(KEYS);
  });

  it('stops at startup if no other member can repair it, and changes no file', async () => {
    await start(1);
    await cluster.stopNode(1);
    await rot(1);
    const before = [...cluster.disks[0]!.vfs.paths];
    await expect(cluster.startNode(1)).rejects.toMatchObject({ code: 'DLE_CORRUPT' });
    const after = cluster.disks[0]!.vfs.paths.filter((path) => !path.includes('lock'));
    expect(after).toEqual(before.filter((path) => !path.includes('lock')));
  });
});
