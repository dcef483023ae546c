// @module-tag long

import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { RawConnection } from './raw-connection.js';
import { startRedisCluster } from './redis-cluster.js';

onVirtualTime();

it('after CLIENT PAUSE WRITE, no node changes a key until CLIENT UNPAUSE', async () => {
  const adminToken = 'an-administrators-token';
  const { cluster } = await startRedisCluster(3, { adminToken });
  const { access } = cluster.newClient({ token: adminToken });
  await access.setRole('app', { read: [''], write: [''] });
  const { token } = await access.createToken({ role: 'app' });
  const admin = await RawConnection.open(1, `AUTH ${adminToken}`);
  const apps = await Promise.all(
    Array.from({ length: 50 }, (_, at) => RawConnection.open(1 + (at % 3), `AUTH ${token}`)),
  );
  expect(await apps[0]!.send('CLIENT PAUSE 1000')).toMatch(/^-NOPERM/);
  const writing = apps.map(async (app) => {
    for (let round = 0; round < 20; round++)
      await Promise.all([app.send('GET n'), app.send('INCR n')]);
  });
  await admin.send('INCR n');
  expect(await admin.send('CLIENT PAUSE 600000 WRITE')).toBe('OK');
  const paused = await admin.send('GET n');
  await world.sleep(10_000);
  expect(await admin.send('GET n')).toBe(paused);
  expect(Number(paused)).toBeLessThan(1_000);
  expect(await admin.send('CLIENT UNPAUSE')).toBe('OK');
  await Promise.all(writing);
  expect(await admin.send('GET n')).toBe('1001');
});

it('CLIENT PAUSE holds reads until its time is over, and a node that stops refuses them', async () => {
  const { cluster, redis } = await startRedisCluster(3);
  const [second, third] = await Promise.all([RawConnection.open(2), RawConnection.open(3)]);
  await redis.client('PAUSE', 20_000);
  const held = [second.send('PING'), second.send('GET a')];
  const refused = third.send('SET a 1');
  await world.sleep(1_000);
  await cluster.stopNode(3);
  expect(await refused).toMatch(/^-LOADING/);
  expect(second.heard).toEqual([]);
  expect(await Promise.all(held)).toEqual(['PONG', null]);
});
