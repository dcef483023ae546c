// @module-tag long

import { DleError, isDleError } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

const KEYS = 20;
/** The first backoff before a failed node opens its data again. */
const BACKOFF_MS = 60_000;

onVirtualTime();

let cluster: VirtualCluster;

beforeEach(async () => {
  cluster = await VirtualCluster.start(3);
  for (let key = 0; key < KEYS; key++) await cluster.client.put(`key ${key}`, `value ${key}`);
  await cluster.converged();
});

afterEach(() => cluster.close());

const vfsOf = (id: number) => cluster.disks[id - 1]!.vfs;

/** Puts a key, and retries if the leader changes. */
function write(key: string, value: string): Promise<unknown> {
  return world.until(`a write of ${key}`, () => {
    return cluster.client.put(key, value).catch((thrown: unknown) => {
      if (!isDleError(thrown, 'DLE_OUTCOME_UNKNOWN')) throw thrown;
      return undefined;
    });
  });
}

async function becomes(id: number, ...roles: string[]): Promise<void> {
  await world.until(`node ${id} as ${roles}`, () => roles.includes(cluster.node(id).status().role));
}

const takesPart = (id: number): Promise<void> => becomes(id, 'leader', 'follower');

/** Checks that all acknowledged writes are there and that no store was reset. */
async function expectAllKept(...ids: number[]): Promise<void> {
  await write('after', 'it');
  await cluster.converged();
  for (const id of ids) {
    const client = cluster.clientOf(id);
    for (let key = 0; key < KEYS; key++) {
      const value = await client.get(`key ${key}`, { level: 'stale' });
      expect(Buffer.from(value!).toString()).toBe(`value ${key}`);
    }
    await client.close();
    expect(cluster.setAside(id)).toEqual([]);
    expect(cluster.node(id).status().repair).toEqual({ repairing: false, repaired: 0 });
  }
}

describe('a node whose disk fails again while its data is being opened', () => {
  it('keeps its data and works again later, if flushes fail', async () => {
    const [id] = await cluster.followers();
    vfsOf(id).unflushable = () => true;
    await write('more', '1');
    await becomes(id, 'failed');
    expect(cluster.node(id).status().reason).toMatch(/flush .*EIO.* opens its data again in \d+ s/);
    expect(cluster.setAside(id)).toEqual([]);
    // The other two nodes still accept writes.
    await write('more', '2');
    vfsOf(id).unflushable = undefined;
    await world.sleep(BACKOFF_MS);
    await takesPart(id);
    await expectAllKept(id);
  });

  it('keeps its data and works again later, if the disk is full', async () => {
    const [id] = await cluster.followers();
    const vfs = vfsOf(id);
    // This can happen if another application uses the same disk.
    vfs.unflushable = (path) => {
      const details = { operation: 'flush' };
      throw new DleError('DLE_DISK_FULL', `flush ${path}: ENOSPC`, { retryable: true, details });
    };
    await write('more', '1');
    await becomes(id, 'failed');
    expect(cluster.node(id).status().reason).toMatch(/ENOSPC.*free space.* again in \d+ s/);
    vfs.unflushable = undefined;
    await world.sleep(BACKOFF_MS);
    await takesPart(id);
    await expectAllKept(id);
  });
});

it('a node does not start on a disk that cannot flush, and changes no file', async () => {
  const [id] = await cluster.followers();
  await cluster.stopNode(id);
  const vfs = vfsOf(id);
  const files = (): string[] => vfs.paths.filter((path) => /segment$|identity/.test(path));
  const before = files();
  vfs.unflushable = () => true;
  const advice = `The data in /data/node-${id} is unchanged: check the disk`;
  const error = { code: 'DLE_IO', message: expect.stringContaining(advice) };
  await expect(cluster.startNode(id)).rejects.toMatchObject(error);
  expect(files()).toEqual(expect.arrayContaining(before));
  expect(cluster.setAside(id)).toEqual([]);
  vfs.unflushable = undefined;
  await cluster.startNode(id);
  await takesPart(id);
  await expectAllKept(id);
});

it('two of three nodes recover by themselves after their disks have failed for a while', async () => {
  const [first, second] = await cluster.followers();
  // One flush of the log fails, and the next one soon after it.
  await cluster.failLog(first);
  await takesPart(first);
  await cluster.converged();
  await cluster.failLog(first);
  await becomes(first, 'failed');
  // Overwriting a key reads its old record.
  vfsOf(second).unreadable = (path) => path.endsWith('.segment');
  await cluster.client.put('key 0', 'value 0', { timeoutMs: 2_000 }).catch(() => undefined);
  await becomes(second, 'failed');
  vfsOf(second).unreadable = undefined;
  await world.until('no leader', () => {
    const roles = cluster.nodes.map((node) => node!.status().role);
    return !roles.includes('leader');
  });
  await world.sleep(BACKOFF_MS);
  await takesPart(first);
  await cluster.leader();
  await write('after', 'it');
  // Data that could not be read is fetched once there is a leader.
  await world.until('a whole node', () => {
    const { repair } = cluster.node(second).status();
    return repair.damage === undefined && !repair.repairing;
  });
  await expectAllKept(first);
}, 300_000);

it('a node that cannot read its new, empty store does not reset it without a backoff', async () => {
  const [id] = await cluster.followers();
  // A new leader permits no repair.
  await world.sleep(5_000);
  await cluster.stopNode(id);
  vfsOf(id).unreadable = (path) => path.endsWith('.segment');
  await cluster.startNode(id);
  const attempts = () =>
    cluster.logOf(id).filter(({ message }) => message.startsWith('the data is damaged')).length;
  await world.until('a reset', () => attempts() > 1);
  await world.sleep(2_000);
  expect(attempts()).toBe(2);
  expect(cluster.node(id).status().repair.obstacle).toBe('the last repair was a short time ago');
  vfsOf(id).unreadable = undefined;
  await world.sleep(BACKOFF_MS);
  await takesPart(id);
  await cluster.converged();
  expect(`${await cluster.clientOf(id).get('key 0', { level: 'stale' })}`).toBe('value 0');
});

it('a node whose data directory is missing reports that, and creates no new store', async () => {
  const [id] = await cluster.followers();
  const vfs = vfsOf(id);
  const before = new Map(vfs.paths.map((path) => [path, vfs.contentOf(path)]));
  for (const path of vfs.paths) await vfs.unlink(path);
  await vfs.removeDirectory(`/data/node-${id}`);
  await cluster.node(id).internals.store.scrub();
  await becomes(id, 'failed');
  const gone = new RegExp(`directory /data/node-${id} is missing.*'dle member replace'`);
  expect(cluster.node(id).status().reason).toMatch(gone);
  await world.sleep(BACKOFF_MS);
  await becomes(id, 'failed');
  expect(vfs.paths.filter((path) => path.endsWith('.segment'))).toEqual([]);
  await vfs.makeDirectory(`/data/node-${id}`);
  for (const [path, content] of before) {
    const file = vfs.createSync(path);
    file.writeSync([content], 0);
    await file.close();
  }
  await world.sleep(2 * BACKOFF_MS);
  await takesPart(id);
});

it('both copies of the identity file are written again if they are damaged while the node runs', async () => {
  const [id] = await cluster.followers();
  const vfs = vfsOf(id);
  const copies = ['identity', 'identity.copy'].map((name) => `/data/node-${id}/${name}`);
  const before = copies.map((path) => vfs.contentOf(path));
  vfs.flipBit(copies[0]!, 20, 1);
  await vfs.unlink(copies[1]!);
  await world.sleep(BACKOFF_MS);
  await world.until('whole copies', () => {
    if (copies.some((path) => !vfs.paths.includes(path))) return false;
    return copies.every((path, at) => before[at]!.join() === vfs.contentOf(path).join());
  });
});
