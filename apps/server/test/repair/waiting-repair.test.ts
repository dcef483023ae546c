// @module-tag long

import { crc32, type DleError, toText } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, describe, expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

const NEEDLE = 'the value of the needle';

onVirtualTime();

let cluster: VirtualCluster;

afterEach(() => cluster.close());

/** Starts a cluster and writes some keys. */
async function start(size = 3): Promise<void> {
  cluster = await VirtualCluster.start(size);
  await cluster.client.put('needle', NEEDLE);
  for (let key = 0; key < 20; key++) await cluster.client.put(`key ${key}`, `value ${key}`);
  await cluster.converged();
}

function read(key: string): Promise<string | undefined> {
  return cluster.client.get(key).then((value) => value && toText(value));
}

async function untilWhole(id: number): Promise<void> {
  await world.until('a node that is whole', () => {
    const { repair } = cluster.node(id).status();
    return repair.repaired > 0 && repair.damage === undefined && !repair.repairing;
  });
  await cluster.converged();
  const client = cluster.clientOf(id);
  expect(toText((await client.get('needle', { level: 'stale' }))!)).toBe(NEEDLE);
  await client.close();
  expect(cluster.setAside(id)).toEqual([]);
}

/** Reads the damaged record on node `id`. The node must not return it as data. */
async function readNeedle(id: number): Promise<void> {
  const client = cluster.clientOf(id);
  try {
    const value = await client.get('needle', { level: 'stale', timeoutMs: 300 });
    // The node has been repaired in the meantime.
    expect(toText(value!)).toBe(NEEDLE);
  } catch (thrown) {
    expect(thrown).toMatchObject({ cause: { code: 'DLE_UNAVAILABLE' } });
  } finally {
    await client.close();
  }
}

describe('a leader whose data is damaged', () => {
  it.each([2, 3])('transfers leadership and is repaired, in a cluster of %i', async (size) => {
    await start(size);
    const id = await cluster.leader();
    cluster.damage(id, NEEDLE);
    await readNeedle(id);
    await untilWhole(id);
    expect(await read('needle')).toBe(NEEDLE);
  });

  it('keeps its data while the cluster needs it', async () => {
    await start();
    const id = await cluster.leader();
    const away = (id % 3) + 1;
    await cluster.stopNode(away);
    await cluster.client.put('while one is away', 'yes');
    cluster.damage(id, NEEDLE);
    await readNeedle(id);
    await world.until('an obstacle', () => cluster.node(id).status().repair.obstacle);
    // The leader still acknowledges writes and keeps all undamaged data.
    await cluster.client.put('while one is damaged', 'yes');
    expect(await read('key 7')).toBe('value 7');
    expect(cluster.node(id).status().repair).toMatchObject({ repairing: false, repaired: 0 });
    expect(cluster.setAside(id)).toEqual([]);
    await cluster.startNode(away);
    await untilWhole(id);
    expect(await read('while one is damaged')).toBe('yes');
  });
});

describe('a node whose data is damaged at startup', () => {
  it('is repaired by the other members', async () => {
    await start();
    const id = ((await cluster.leader()) % 3) + 1;
    await cluster.stopNode(id);
    cluster.damage(id, NEEDLE);
    await cluster.startNode(id);
    await untilWhole(id);
  });

  it('waits for the other members, changes no file, and says what it waits for', async () => {
    await start();
    await cluster.stopNode(3);
    await cluster.client.put('while node 3 is away', 'yes');
    await cluster.stopNode(1);
    await cluster.stopNode(2);
    cluster.damage(2, NEEDLE);
    const files = () => {
      const { vfs } = cluster.disks[1]!;
      return new Map(vfs.paths.map((path) => [path, crc32(vfs.contentOf(path))]));
    };
    const before = files();
    await Promise.all([2, 3].map((id) => cluster.startNode(id)));
    const [first, second] = cluster.addresses;
    const refusals = await world.until('an answer that names the missing node', async () => {
      const both = await Promise.all([2, 3].map(refusalOf));
      return both.every((message) => message.includes(first!)) ? both : undefined;
    });
    expect(refusals[0]).toContain('the data of this node is damaged (DLE_CORRUPT: ');
    expect(refusals[1]).toContain(`This node cannot reach node 1 at ${first}; node 2 at ${second}`);
    expect(cluster.node(2).status()).toMatchObject({
      role: 'failed',
      reason: expect.stringContaining('waits until the other members can repair it'),
      repair: { damage: expect.stringContaining('.segment'), repairing: false, repaired: 0 },
    });
    expect(files()).toEqual(before);
    await cluster.startNode(1);
    await untilWhole(2);
    expect(await read('while node 3 is away')).toBe('yes');
  });

  it('can be stopped while it waits', async () => {
    await start();
    for (const id of [1, 2, 3]) await cluster.stopNode(id);
    cluster.damage(2, NEEDLE);
    const node = await cluster.startNode(2);
    expect(node.status().role).toBe('failed');
    await cluster.stopNode(2);
    await node.closed;
    expect(cluster.disks[1]!.vfs.openPaths).toEqual([]);
  });

  it('stops at once if there are no other members', async () => {
    await start(1);
    await cluster.stopNode(1);
    cluster.damage(1, NEEDLE);
    await expect(cluster.startNode(1)).rejects.toMatchObject({
      code: 'DLE_CORRUPT',
      message: expect.stringContaining('dle repair '),
    });
  });
});

/** Returns the answer of node `id` to a put. */
async function refusalOf(id: number): Promise<string> {
  const client = cluster.clientOf(id);
  try {
    await client.put('key', 'value', { timeoutMs: 300 });
    return 'nothing';
  } catch (thrown) {
    const { cause } = thrown as DleError;
    expect(cause).toMatchObject({ code: 'DLE_UNAVAILABLE', retryable: true, effect: 'none' });
    return (cause as DleError).message;
  } finally {
    await client.close();
  }
}
