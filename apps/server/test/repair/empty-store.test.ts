import { Client } from '@dle/client';
import { toBytes } from '@dle/common';
import { refusingAddress } from '@dle/common/testing';
import { lostDataStates } from '@dle/raft';
import { expect, it } from 'vitest';
import { resetStore } from '../../src/data/store-reset.js';
import { createNode } from '../../src/index.js';
import { diskOf } from '../support/disk.js';

it('a node that has lost its data never answers reads on its own', async () => {
  const disk = diskOf(1);
  const { vfs } = disk;
  const store = {
    storeId: 'a'.repeat(32),
    states: lostDataStates(new Map([['cluster', toBytes('c')]])),
  };
  await resetStore(disk, '/data/node-1', store, 'it rots', Number.POSITIVE_INFINITY);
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
  const options = { id: 1, port: 0, peers: [await refusingAddress()], dataDir: '/data' };
  const node = await createNode(options, disk);
  const client = new Client({}, { endpoints: [node.address] });
  const refused = { cause: { code: 'DLE_UNAVAILABLE' } };
  const read = () => client.get('key', { level: 'stale', timeoutMs: 300 });
  await expect(read()).rejects.toMatchObject(refused);
  release();
  await expect(read()).rejects.toMatchObject(refused);
  await client.close();
  await node.close();
});
