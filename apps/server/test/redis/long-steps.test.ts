// @module-tag long

import { readFileSync } from 'node:fs';
import { Client } from '@dle/client';
import { temporaryFolder } from '@dle/common/test-support';
import { Redis, type RedisOptions } from 'ioredis';
import { expect, it, onTestFinished, vi } from 'vitest';
import {
  Certificates,
  ProcessCluster,
  type ProcessClusterOptions,
} from '../../src/testing/index.js';
import { Network } from '../cluster/network.js';
import { eventually, PATIENCE_MS, STEADY_ELECTION_MS } from '../support/eventually.js';

/** It takes `stepTimeoutMs` on any machine. */
const ENDLESS = 'while true do end';

async function start(stepTimeoutMs: number, options: ProcessClusterOptions) {
  vi.stubEnv('DLE_ELECTION_TIMEOUT_MS', `${STEADY_ELECTION_MS}`);
  vi.stubEnv('DLE_STEP_TIMEOUT_MS', `${stepTimeoutMs}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  const cluster = await ProcessCluster.create({ nodes: 3, redis: true, ...options });
  onTestFinished(() => cluster.destroy());
  cluster.startAll();
  const leader = await cluster.leader(PATIENCE_MS);
  const [follower, third] = [1, 2, 3].filter((id) => id !== leader) as [number, number];
  const connect = (id: number, more: Pick<RedisOptions, 'tls' | 'password'> = {}): Redis => {
    const port = cluster.redisPorts[id - 1]!;
    const redis = new Redis({ host: '127.0.0.1', port, retryStrategy: () => null, ...more });
    onTestFinished(() => redis.disconnect());
    return redis.on('error', () => {});
  };
  const heardBusy = (id: number) =>
    eventually(`a busy heartbeat at node ${id}`, async () => {
      const status = await cluster.status(id);
      return status?.members.find((member) => member.id === leader)?.busy;
    });
  return { cluster, leader, follower, third, connect, heardBusy };
}

it('with TLS and renewed certificates, clients wait for a long script and keep their locks', {
  timeout: 120_000,
}, async () => {
  const directory = temporaryFolder(onTestFinished);
  const files = new Certificates(directory);
  const textOf = (file: string): string => readFileSync(files.path(file), 'utf8');
  for (const name of ['old', 'new']) files.authority(name);
  const ca = textOf('old.crt') + textOf('new.crt');
  files.write('ca.pem', ca);
  files.make('node', { by: 'old' });
  const flags = Object.entries({ cert: 'node.crt', key: 'node.key', ca: 'ca.pem' }).flatMap(
    ([flag, file]) => [`--tls-${flag}`, files.path(file)],
  );
  const { cluster, leader, follower, third, connect, heardBusy } = await start(8_000, {
    flags: ['--tls', 'required', ...flags],
    credentials: { tls: { ca } },
  });

  // The follower then accepts only the new certificate, also from the thread of the leader.
  files.make('node', { by: 'new' });
  files.write('ca.pem', textOf('new.crt'));
  for (const id of [leader, third]) {
    process.kill(cluster.server(id).pid!, 'SIGHUP');
    await eventually('new certificates', () => cluster.server(id).log().includes('are in use'));
  }
  await cluster.server(follower).stop();
  cluster.server(follower).start();
  await cluster.converged(PATIENCE_MS);

  const [script, subscriber, other] = [leader, leader, follower].map((id) =>
    connect(id, { tls: { ca } }),
  ) as [Redis, Redis, Redis];
  await Promise.all([script.ping(), subscriber.subscribe('news'), other.incr('n')]);
  await using ofAll = cluster.client();
  await using ofLeader = cluster.client([cluster.server(leader).address]);
  const { term } = await ofAll.status();
  const lock = await ofLeader.lock('lock', { session: await ofLeader.session({ ttlMs: 7_000 }) });

  const stopped = expect(script.eval(ENDLESS, 0)).rejects.toThrow('stepTimeoutMs');
  await heardBusy(follower);
  const waits = { timeoutMs: PATIENCE_MS };
  const [counted, receivers] = await Promise.all([
    other.incr('n'),
    connect(third, { tls: { ca } }).publish('news', 'text'),
    ofAll.put('one', 'value', waits),
    ofLeader.put('two', 'value', waits),
    stopped,
  ]);
  expect([counted, receivers, lock.signal.aborted]).toEqual([2, 1, false]);
  expect(await ofAll.status()).toMatchObject({ leader, term });
});

// `peers/busy-heartbeats.test.ts` has each fault on virtual time. The real thread matters most in a
// cut, because it goes on sending.
for (const fault of ['is killed', 'is stopped', 'is cut off']) {
  it(`a leader that ${fault} in a long script is replaced, and no command at another node fails`, {
    timeout: 120_000,
    tags: fault === 'is cut off' ? [] : ['release'],
  }, async () => {
    const network = new Network();
    onTestFinished(() => network.close());
    // No test waits for so long, so the end of the step cannot be what causes the election.
    const { cluster, leader, follower, third, connect, heardBusy } = await start(600_000, {
      front: (id, port) => network.front(id, port),
    });
    const redis = connect(follower);
    await redis.incr('n');
    connect(leader)
      .eval(ENDLESS, 0)
      .catch(() => {});
    await heardBusy(follower);
    const counted = redis.incr('n');
    const server = cluster.server(leader);
    if (fault === 'is killed') await server.stop('SIGKILL');
    else if (fault === 'is stopped') server.pause();
    else {
      const links = [follower, third].flatMap(
        (id) =>
          [
            [leader, id],
            [id, leader],
          ] as const,
      );
      network.add(links.map(([from, to]) => ({ from, to, how: { hold: true } })));
    }
    expect(await counted).toBe(2);
    await server.stop('SIGKILL');
  });
}

it('SCRIPT KILL of an administrator at another node ends a script, which changes nothing', {
  timeout: 120_000,
}, async () => {
  const { cluster, leader, follower, third, connect, heardBusy } = await start(600_000, {});
  const tracking = connect(third);
  await tracking.call('CLIENT', 'TRACKING', 'ON');
  // A client that connects meanwhile begins with `INFO`, which must not wait for the script.
  const endless = expect(connect(leader).eval(ENDLESS, 0)).rejects.toThrow('Script killed by user');
  await heardBusy(third);
  // For `export-redis --follow`, the answer means that it has heard of all writes.
  const barrier = tracking.info();
  const late = connect(third);
  expect(await Promise.race([barrier, late.ping()])).toBe('PONG');
  await Promise.all([
    barrier,
    eventually('a script', () => late.script('KILL').catch(() => false)),
    endless,
  ]);

  await using first = cluster.client();
  await first.access.setRole('app', { read: [''], write: [''] });
  const { token } = await first.access.createToken({ role: 'admin' });
  await using ofAdmin = new Client({}, { endpoints: cluster.endpoints, token });
  const { token: password } = await ofAdmin.access.createToken({ role: 'app' });
  const admin = connect(third, { password: token });
  const app = connect(third, { password });
  const scripts = [leader, follower].map((id) => connect(id, { password })) as [Redis, Redis];
  await Promise.all([app, ...scripts].map((redis) => redis.ping()));
  await expect(admin.script('KILL')).rejects.toThrow('NOTBUSY');
  const kill = () => eventually('a script', () => admin.script('KILL').catch(() => false));

  // The error cannot be caught, and the commands around the script take effect once.
  const writes = `redis.call('incr', 'n') while true do pcall(function() ${ENDLESS} end) end`;
  const killed = expect.stringContaining('Script killed by user');
  for (const redis of scripts) {
    const pipeline = redis.pipeline().incr('n').eval(writes, 0).incr('n').exec();
    await expect(app.script('KILL')).rejects.toThrow('NOPERM');
    await kill();
    expect((await pipeline)!.map(([error]) => error?.message)).toEqual([
      undefined,
      killed,
      undefined,
    ]);
  }
  expect(await app.get('n')).toBe('4');

  // A script that only reads blocks the node of its client.
  await app.script('LOAD', ENDLESS);
  const reads = expect(scripts[1].eval_ro(ENDLESS, 0)).rejects.toThrow('Script killed by user');
  await Promise.all([kill(), reads]);
});
