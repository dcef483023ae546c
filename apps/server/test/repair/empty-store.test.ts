import { toBytes } from '@dle/common';
import { lostDataStates } from '@dle/raft';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { resetStore } from '../../src/cluster/data/store-reset.js';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

it('a node that has lost its data never answers reads on its own', async () => {
  const cluster = new VirtualCluster(2);
  const { vfs } = cluster.disks[0]!;
  const store = {
    storeId: 'a'.repeat(32),
    states: lostDataStates(new Map([['cluster', toBytes('c')]])),
  };
  await resetStore(
    { ...world.process().components, vfs },
    '/data/node-1',
    store,
    'it rots',
    Number.POSITIVE_INFINITY,
  );
  // Raft starts when the identity file is on disk.
  let release = (): void => {};
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  const create = vfs.createSync.bind(vfs);
  vfs.createSync = (path) => {
    const file = create(path);
    const flush = file.datasync.bind(file);
    if (path.endsWith('identity.tmp')) file.datasync = () => released.then(flush);
    return file;
  };
  await cluster.startNode(1);
  const client = cluster.clientOf(1);
  const refused = { cause: { code: 'DLE_UNAVAILABLE' } };
  const read = () => client.get('key', { level: 'stale', timeoutMs: 300 });
  await expect(read()).rejects.toMatchObject(refused);
  release();
  await expect(read()).rejects.toMatchObject(refused);
  await client.close();
  await cluster.close();
});
