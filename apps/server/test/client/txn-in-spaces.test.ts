import { json, utf8 } from '@dle/client';
import { onVirtualTime } from '@dle/virtual/testing';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

let cluster: VirtualCluster;

beforeEach(async () => {
  cluster = await VirtualCluster.start(1);
});
afterEach(() => cluster.close());

function spaces() {
  const { client } = cluster;
  return {
    client,
    users: client.space('user/', json<{ mail: string }>()),
    mails: client.space('mail/', utf8),
  };
}

it('changes a record and its index together, and decodes each result by its space', async () => {
  const { client, users, mails } = spaces();
  const add = (id: string, mail: string) =>
    client.txn({
      if: [{ space: mails, key: mail, absent: true }],
      do: [
        { space: users, put: id, value: { mail } },
        { space: mails, put: mail, value: id },
        { increment: 'users' },
      ],
      else: [{ space: mails, get: mail }, { space: users, get: '17' }, { get: 'users' }],
    });
  expect(await add('17', 'a@b')).toMatchObject({
    succeeded: true,
    results: [undefined, undefined, 1],
  });
  const { succeeded, results } = await add('18', 'a@b');
  expect(succeeded).toBe(false);
  expect(results).toMatchObject([
    { value: '17' },
    { value: { mail: 'a@b' } },
    { value: expect.any(Uint8Array) },
  ]);
  expect([await users.count(), String(await client.get('mail/a@b'))]).toEqual([1, '17']);
});

it('the transaction of a space can name another one, hold a lock and add a job', async () => {
  const { client, users, mails } = spaces();
  await users.put('17', { mail: 'old' }, { ttlMs: 10_000 });
  await mails.put('old', '17');
  const { succeeded, results } = await users.txn({
    if: [
      { key: '17', value: { mail: 'old' } },
      { space: mails, range: { gt: 'old' }, absent: true },
      { held: await client.lock('lock') },
    ],
    do: [
      { touch: '17', ttlMs: 60_000 },
      { space: mails, move: 'old', to: 'new' },
      client.queue('jobs', utf8).adding('welcome'),
    ],
  });
  expect(succeeded).toBe(true);
  expect(results).toMatchObject([true, { key: 'new', value: '17' }, expect.any(String)]);
  expect((await users.entry('17')).ttlMs).toBeGreaterThan(50_000);
});

it('refuses a space that is not one of this client, and writes nothing', async () => {
  const { client, users } = spaces();
  for (const space of [cluster.newClient().space('user/', utf8), undefined, null, 'user/', {}]) {
    const txn = {
      do: [
        { put: 'a', value: 'x' },
        { space, del: '17' },
      ],
    } as never;
    for (const call of [client.txn(txn), users.txn(txn)].map((one) =>
      one.catch((error) => error),
    )) {
      expect(await call).toMatchObject({
        code: 'DLE_INVALID_ARGUMENT',
        message: expect.stringContaining('space must be'),
      });
    }
  }
  expect(await client.count()).toBe(0);
});
