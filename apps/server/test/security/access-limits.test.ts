import type { Client } from '@dle/client';
import { type DleError, SeededRandom, systemClock } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, expect, it } from 'vitest';
import type { Consensus } from '../../src/cluster/raft/raft-runner.js';
import { changeAccess } from '../../src/ports/api/change-access.js';
import { Access } from '../../src/state/access/access.js';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

let cluster: VirtualCluster | undefined;

afterEach(async () => {
  await cluster?.close();
  cluster = undefined;
});

const clientWith = (token: string): Client => cluster!.newClient({ token });

it.each([1, 3])('with %i full disks, roles apply and a token can be revoked', async (size) => {
  const options = { segmentSize: 16 * 1024, logRetentionBytes: 4_096 };
  cluster = await VirtualCluster.start(size, options);
  const admin = clientWith((await cluster.client.access.createToken()).token);
  await admin.access.setRole('shop', { read: ['in/'], write: ['in/'] });
  const [shop, other] = await Promise.all(
    ['shop', 'other'].map((note) => admin.access.createToken({ role: 'shop', note })),
  );
  const [client, revoked] = [clientWith(shop!.token), clientWith(other!.token)];
  await revoked.put('in/key', 'value');
  // A store with several segments reserves disk space for deletes.
  const value = 'x'.repeat(1_000);
  for (let key = 0; key < 100; key++) await client.put(`in/${key}`, value);
  await cluster.converged();
  for (const { vfs } of cluster.disks) vfs.capacityBytes = vfs.usedBytes;
  await world.until('a cluster without room', () =>
    client.put('in/more', value, { timeoutMs: 300 }).then(
      () => false,
      ({ cause }: DleError) => (cause as DleError | undefined)?.code === 'DLE_DISK_FULL',
    ),
  );
  await admin.access.revokeToken(other!.id, { timeoutMs: 20_000 });
  await expect(revoked.get('in/key')).rejects.toMatchObject({ code: 'DLE_UNAUTHENTICATED' });
  await expect(revoked.del('in/key')).rejects.toMatchObject({ code: 'DLE_UNAUTHENTICATED' });
  await expect(client.get('out/key')).rejects.toMatchObject({ code: 'DLE_FORBIDDEN' });
  await expect(client.del('out/key')).rejects.toMatchObject({ code: 'DLE_FORBIDDEN' });
  expect(await client.get('in/key')).toBeDefined();
  for (const { vfs } of cluster.disks) vfs.capacityBytes = Number.POSITIVE_INFINITY;
  await client.put('in/more', value, { timeoutMs: 20_000 });
  await admin.access.createToken({ role: 'shop' }, { timeoutMs: 20_000 });
  await expect(revoked.get('in/key')).rejects.toMatchObject({ code: 'DLE_UNAUTHENTICATED' });
});

it('thousands of tokens can be listed and revoked', { tags: 'long' }, async () => {
  cluster = await VirtualCluster.start(1);
  const admin = clientWith((await cluster.client.access.createToken()).token);
  await admin.access.setRole('shop', {});
  // More tokens than fit into one answer.
  const note = '\u{1f511}'.repeat(100);
  const made = [];
  while (made.length < 3_000) {
    const create = () => admin.access.createToken({ role: 'shop', note });
    made.push(...(await Promise.all(Array.from({ length: 500 }, create))));
  }
  const { tokens, roles } = await admin.access.list();
  const ids = (all: readonly { id: string }[]) => new Set(all.map(({ id }) => id));
  expect(tokens.length).toBe(made.length + 1);
  expect(ids(tokens)).toEqual(ids([...made, tokens.find(({ role }) => role === 'admin')!]));
  expect(roles).toHaveLength(1);
  await admin.access.revokeToken(made[1_000]!.id);
  await expect(admin.access.revokeToken(made[1_000]!.id)).rejects.toMatchObject({
    code: 'DLE_INVALID_ARGUMENT',
  });
  expect((await admin.access.list()).tokens).toHaveLength(made.length);
});

it('a role can be changed when the number of roles is at its limit', async () => {
  cluster = await VirtualCluster.start(1);
  const { access } = cluster.client;
  await Promise.all(Array.from({ length: 1_000 }, (_, at) => access.setRole(`role-${at}`, {})));
  await access.setRole('role-7', { read: ['in/'] });
  await expect(access.setRole('one-more', {})).rejects.toMatchObject({ code: 'DLE_LIMIT' });
});

it('tokens do not become required if the last one is revoked while another is created', async () => {
  let goOn = (): void => {};
  const consensus = {
    coordinator: {
      changeAccess: (_: unknown, settle: (...args: unknown[]) => void) => {
        settle(undefined, { control: {}, raw: [] });
      },
    },
    tokens: { inSettings: [] },
    changes: {
      wantTokens: () =>
        new Promise<void>((resolve) => {
          goOn = resolve;
        }),
    },
  } as unknown as Consensus;
  const access = new Access({ roster: { membership: { wantsTokens: true } }, refused: () => {} });
  const components = { access, clock: systemClock, random: new SeededRandom(1) };
  const caller = access.callerWith('token');
  const added = { hash: '', role: 'admin', note: '', createdAt: 0 };
  const add = () => changeAccess(consensus, components, { action: 'addToken', ...added }, caller);
  const turnOff = () => changeAccess(consensus, components, { action: 'off' }, caller);
  for (const [first, second] of [
    [add, turnOff],
    [turnOff, add],
  ] as const) {
    const running = first();
    await expect(second()).rejects.toMatchObject({ code: 'DLE_UNAVAILABLE', retryable: true });
    goOn();
    await running;
  }
});
