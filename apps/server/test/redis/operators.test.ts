// @module-tag long

import type { Clock } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { RequestKeys } from '../../src/state/keyspace/request-keys.js';
import { RawConnection, type Value } from './raw-connection.js';
import { startRedisCluster } from './redis-cluster.js';

onVirtualTime();

const adminToken = 'an-administrators-token';

/** Starts three nodes with tokens. At the leader, each put of the key `slow` takes 30 ms. */
async function start() {
  let spentMs = 0;
  const { put } = RequestKeys.prototype;
  const spy = vi.spyOn(RequestKeys.prototype, 'put');
  spy.mockImplementation(function (this: RequestKeys, key, ...rest) {
    if (`${Buffer.from(key)}` === 'slow') spentMs += 30;
    put.call(this, key, ...rest);
  });
  onTestFinished(() => spy.mockRestore());
  const { cluster } = await startRedisCluster(3, { adminToken }, (cluster, id) => {
    const own = (): Clock => cluster.processOf(id).components.clock;
    const clock: Clock = {
      now: () => own().now() + (id === 1 ? spentMs : 0),
      setTimer: (callback, delayMs) => own().setTimer(callback, delayMs),
      defer: (callback) => own().defer(callback),
    };
    return cluster.startNode(id, {}, { clock });
  });
  const admin = cluster.newClient({ token: adminToken });
  await admin.access.setRole('app', { read: [''], write: [''] });
  const { token, id } = await admin.access.createToken({ role: 'app' });
  const operator = await RawConnection.open(3, `AUTH ${adminToken}`);
  const app = await RawConnection.open(2, `AUTH ${token}`, 'CLIENT SETNAME report');
  return { admin, operator, app, token, id };
}

it('the slow log names the client that has held up the leader, and not those that waited', async () => {
  const { admin, operator, app, id } = await start();
  await Promise.all([
    app.send('SET slow 1'),
    app.send('SET quick 1'),
    operator.send('SET other 1'),
  ]);
  await admin.increment('slow');
  const [native, command, ...others] = (await operator.send('SLOWLOG GET')) as Value[][];
  expect(others).toEqual([]);
  const address = expect.stringMatching(/^[\d.]+:\d+$/);
  expect(command!.slice(2)).toEqual([30_000, ['SET', 'slow', '1'], address, `report token=${id}`]);
  expect(native!.slice(2, 5)).toEqual([30_000, ['dle.txn', 'increment', 'slow'], address]);
  // Another role sees and resets only its own calls.
  expect(await app.send('SLOWLOG GET')).toEqual([command]);
  await app.send('SLOWLOG RESET');
  expect(await operator.send('SLOWLOG LEN')).toBe(1);
  expect(await app.send('CONFIG SET slowlog-max-len 0')).toMatch(/^-NOPERM/);
});

it('the slow log has limits, and no secrets', async () => {
  const { operator, app, token } = await start();
  await app.send('SET before 1');
  await operator.send('CONFIG SET slowlog-log-slower-than 0 slowlog-max-len 3');
  await app.send('PING');
  await app.send(`HELLO 2 AUTH default ${token} SETNAME other`);
  await app.send('CONFIG SET requirepass hidden');
  await app.send(`SADD set ${'x'.repeat(200)} ${'y '.repeat(40)}z`);
  const calls = ((await app.send('SLOWLOG GET -1')) as string[][][]).map((call) => call[3]!);
  expect(calls.map((words) => words.join(' '))).toEqual([
    `SADD set ${'x'.repeat(128)}... (72 more bytes) ${'y '.repeat(28)}... (13 more arguments)`,
    'CONFIG SET requirepass (redacted)',
    'HELLO 2 AUTH (redacted) (redacted) SETNAME other',
  ]);
});

it('INFO counts the calls, the time and the errors of each command', async () => {
  const { app } = await start();
  await app.send('CONFIG RESETSTAT');
  for (const line of ['SET slow 1', 'SET a b', 'INCR a', 'GET', 'LPOP a', 'CLIENT ID', 'NONE']) {
    await app.send(line);
  }
  const info = await app.send('INFO commandstats errorstats');
  for (const line of [
    'cmdstat_set:calls=2,usec=30000,usec_per_call=15000.00,rejected_calls=0,failed_calls=0',
    'cmdstat_incr:calls=1,usec=0,usec_per_call=0.00,rejected_calls=0,failed_calls=1',
    'cmdstat_get:calls=0,usec=0,usec_per_call=0.00,rejected_calls=1,failed_calls=0',
    'cmdstat_client|id:calls=1,',
    'errorstat_ERR:count=3',
    'errorstat_WRONGTYPE:count=1',
  ]) {
    expect(info).toContain(line);
  }
  expect(await app.send('INFO')).not.toContain('cmdstat');
});

it('MONITOR shows an administrator the commands of all nodes and scripts, without secrets', async () => {
  const { operator, app, token } = await start();
  expect(await app.send('MONITOR')).toMatch(/^-NOPERM/);
  expect(await operator.send('MONITOR')).toBe('OK');
  await app.send(`AUTH ${token}`);
  await app.send(['SET', 'a "b"', '\xff\n']);
  await app.send(['EVAL', "redis.call('get', 'a')", '0']);
  await world.sleep(100);
  const lines = operator.pushes.map(([line]) => `${line}`.replace(/^\d+\.\d{6} |[\d.]+:\d+/g, ''));
  expect(lines).toEqual([
    '[0 ] "AUTH" "(redacted)"',
    '[0 ] "SET" "a \\"b\\"" "\\xff\\n"',
    `[0 ] "EVAL" "redis.call('get', 'a')" "0"`,
    '[0 lua] "get" "a"',
  ]);
  expect(await app.send('CLIENT LIST')).toMatch(/ flags=O /);
});

it('a monitor loses its connection if the commands of another node cannot keep up', async () => {
  const { operator, app } = await start();
  await operator.send('MONITOR');
  await Promise.all(Array.from({ length: 300 }, () => app.send(`ECHO ${'\xff'.repeat(30_000)}`)));
  await world.sleep(2_000);
  expect(operator.isClosed).toBe(true);
  expect(await app.send('PING')).toBe('PONG');
});
