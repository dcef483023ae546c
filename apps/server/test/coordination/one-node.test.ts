import type { Client } from '@dle/client';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

let cluster: VirtualCluster;
let client: Client;

beforeEach(async () => {
  cluster = await VirtualCluster.start(1);
  ({ client } = cluster);
});

afterEach(() => cluster.close());

describe('a client of one node', () => {
  it('puts several keys with a time to live in one transaction', async () => {
    const puts = ['one', 'other'].map((put) => ({ put, value: 'short-lived', ttlMs: 60_000 }));
    expect(await client.txn({ do: puts })).toMatchObject({ succeeded: true });
    for (const { put } of puts) expect((await client.entry(put)).ttlMs).toBeGreaterThan(0);
  });

  it('deletes a key with empty options', async () => {
    await client.put('plain', 'here');
    expect(await client.del('plain', { exactlyOnce: false })).toMatchObject({ existed: true });
  });

  it('reports its locks as lost while it closes their session', async () => {
    const session = await client.session({ ttlMs: 5_000 });
    const lock = await client.lock('mine', { session });
    const closing = session.close();
    // No time passes, so the node has not answered yet.
    await world.time.settle();
    expect(session.signal.aborted).toBe(true);
    expect(lock.signal.aborted).toBe(true);
    await closing;
    await (await client.lock('mine')).release();
  });
});
