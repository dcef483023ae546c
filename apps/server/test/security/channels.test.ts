// @module-tag long

import type { Grants } from '@dle/protocol';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { RawConnection } from '../redis/raw-connection.js';
import { startRedisCluster } from '../redis/redis-cluster.js';
import { endpointOf } from '../support/virtual-cluster.js';

onVirtualTime();

const adminToken = 'the-token-of-an-administrator';
const SHOP = { read: ['shop/'], write: ['shop/'] };
const REFUSED = expect.stringMatching(/^-NOPERM /);
const script = (...words: string[]) => ['EVAL', 'return redis.call(unpack(ARGV))', '0', ...words];

async function start() {
  const { cluster, redis } = await startRedisCluster(2, { adminToken });
  const { access } = cluster.newClient({ token: adminToken });
  let roles = 0;
  const open = async (grants: Grants, id = 2) => {
    const role = `role${++roles}`;
    await access.setRole(role, grants);
    return RawConnection.open(id, `AUTH ${(await access.createToken({ role })).token}`);
  };
  return { cluster, redis, access, open };
}

async function messagesOf({ pushes }: RawConnection): Promise<unknown[]> {
  await world.sleep(100);
  return pushes.filter(([kind]) => /message$/.test(`${kind}`)).map((push) => push.at(-1));
}

it.each([1, 2])('a pattern at node %d gets no message of another role', async (id) => {
  const { redis, open } = await start();
  const others = [{ metrics: true }, { write: [''] }, { read: [''], databases: [1] }];
  const subscribers: RawConnection[] = [];
  for (const grants of [SHOP, { read: ['', 'shop/'], databases: [1] }, ...others]) {
    subscribers.push(await open(grants, id));
    await subscribers.at(-1)!.send('PSUBSCRIBE *');
  }
  expect(await redis.publish('result-17', 'private')).toBe(0);
  await redis.eval("redis.call('publish', 'result-18', 'private')", 0);
  await redis.publish('__keyspace@0__:shop/1', 'private');
  expect(await redis.publish('shop/news', 'own')).toBe(2);
  expect(await Promise.all(subscribers.map(messagesOf))).toEqual([['own'], ['own'], [], [], []]);
});

it('a subscription that could get nothing is refused as a whole', async () => {
  const { redis, open } = await start();
  const shop = await open(SHOP);
  for (const name of ['SUBSCRIBE', 'SSUBSCRIBE', 'PSUBSCRIBE']) {
    expect(await shop.send(`${name} shop/a shop`)).toEqual(REFUSED);
  }
  expect(await shop.send('PSUBSCRIBE result-*')).toEqual(REFUSED);
  expect(await redis.publish('shop/a', 'x')).toBe(0);
  expect(await shop.send('PSUBSCRIBE sh*')).toEqual(['psubscribe', 'sh*', 1]);
  expect(await shop.send('SSUBSCRIBE shop/a')).toEqual(['ssubscribe', 'shop/a', 1]);
});

it('a role learns nothing about the channels of others', async () => {
  const { open } = await start();
  const [shop, other] = [await open(SHOP), await open({ read: [''] }, 1)];
  for (const name of ['result-17', 'shop/a']) {
    await other.send(`SUBSCRIBE ${name}`);
    await other.send(`SSUBSCRIBE ${name}`);
  }
  for (const shard of ['', 'SHARD']) {
    expect(await shop.send(`PUBSUB ${shard}CHANNELS`)).toEqual(['shop/a']);
    expect(await shop.send(`PUBSUB ${shard}NUMSUB shop/a`)).toEqual(['shop/a', 1]);
    expect(await shop.send(`PUBSUB ${shard}NUMSUB result-17`)).toEqual(REFUSED);
    expect(await shop.send(script('PUBSUB', `${shard}NUMSUB`, 'result-17'))).toEqual(REFUSED);
  }
});

it.each(['PUBLISH', 'SPUBLISH'])('%s needs the right to write, by every way', async (name) => {
  const { redis, open } = await start();
  const [shop, listener] = [await open({ ...SHOP, read: [''] }), await open({ read: [''] })];
  await listener.send(`${name.replace('PUBLISH', 'SUBSCRIBE')} news shop/a`);
  expect(await shop.send(`${name} news forged`)).toEqual(REFUSED);
  expect(await shop.send(script(name, 'news', 'forged'))).toEqual(REFUSED);
  // The port sends a long message itself, and the leader a short one.
  for (const message of ['forged', 'x'.repeat(5_000)]) {
    await shop.send('MULTI');
    await shop.send('SET shop/1 x');
    expect(await shop.send(`${name} news ${message}`)).toEqual(REFUSED);
    expect(await shop.send('EXEC')).toMatch(/^-EXECABORT/);
  }
  expect(await redis.exists('shop/1')).toBe(0);
  await shop.send(`${name} shop/a own`);
  await shop.send(script(name, 'shop/a', 'scripted'));
  expect(await messagesOf(listener)).toEqual(['own', 'scripted']);
});

it('a role that loses a prefix gets no further message on it', async () => {
  const { cluster, redis, access, open } = await start();
  const shop = await open(SHOP);
  await shop.send('SUBSCRIBE shop/a');
  await redis.publish('shop/a', 'before');
  await access.setRole('role1', { write: ['shop/'] });
  await cluster.converged();
  await redis.publish('shop/a', 'after');
  expect(await messagesOf(shop)).toEqual(['before']);
});

it('a node without an open store keeps to the roles that it knew', async () => {
  const { cluster, redis, open } = await start();
  const shop = await open(SHOP);
  await shop.send('PSUBSCRIBE *');
  const closed = vi.spyOn(
    cluster.node(2).internals as { openReplica?: object },
    'openReplica',
    'get',
  );
  onTestFinished(() => closed.mockRestore());
  closed.mockReturnValue(undefined);
  await redis.publish('result-17', 'private');
  await redis.publish('shop/a', 'own');
  expect(await messagesOf(shop)).toEqual(['own']);
});

it("every token hears Sentinel's events, and not even an administrator forges one", async () => {
  const { redis, open } = await start();
  const [listener, admin] = [await open({}), await RawConnection.open(1, `AUTH ${adminToken}`)];
  const channels = ['+switch-master', '-sdown', '__redis__:invalidate', '__sentinel__:hello'];
  for (const pattern of ['switch-master', '[-+]odown', '+slave-*', '__keyevent@*__:expired']) {
    expect(await listener.send(`PSUBSCRIBE ${pattern}`)).toContain(pattern);
  }
  for (const channel of channels) {
    expect(await listener.send(`SUBSCRIBE ${channel}`)).toContain(channel);
    expect(await admin.send(`PUBLISH ${channel} forged`)).toEqual(REFUSED);
    expect(await admin.send(script('PUBLISH', channel, 'forged'))).toEqual(REFUSED);
  }
  expect(await admin.send('PUBLISH +4917012345 hello')).toBe(0);
  expect(await messagesOf(listener)).toEqual([]);
  await redis.call('SENTINEL', 'FAILOVER', 'dle');
  await world.until('the event', async () => (await messagesOf(listener)).length > 0);
  expect(await messagesOf(listener)).toEqual([expect.stringMatching(/^dle /)]);
});

it.each([
  { hasTokens: true, heard: [] },
  { hasTokens: false, heard: ['inward', 'outward'] },
])('a joining node passes messages only if it knows that it may: %j', async (given) => {
  const { cluster } = await startRedisCluster(1);
  // The new node needs a while for the log from before the first token.
  for (let at = 0; at < 4; at++) await cluster.client.put(`old/${at}`, Buffer.alloc(2 ** 20));
  const token = given.hasTokens ? (await cluster.client.access.createToken()).token : undefined;
  const login = token === undefined ? [] : [`AUTH ${token}`];
  const id = await cluster.startJoiningNode();
  const listeners = [
    await RawConnection.open(id, 'PSUBSCRIBE in*'),
    await RawConnection.open(1, ...login, 'SUBSCRIBE outward'),
  ];
  const [member, stranger] = [await RawConnection.open(1, ...login), await RawConnection.open(id)];
  const added = cluster.newClient({ token }).addMember(id, endpointOf(id));
  for (let round = 0; round < 300; round++) {
    member.pipeline(['PUBLISH inward inward', "EVAL redis.call('publish','inward','inward') 0"]);
    stranger.pipeline(['PUBLISH outward outward']);
    await world.sleep(1);
  }
  await added;
  const heard = new Set((await Promise.all(listeners.map(messagesOf))).flat());
  expect([...heard]).toEqual(given.heard);
});
