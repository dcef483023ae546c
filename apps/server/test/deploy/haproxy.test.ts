// @module-tag long

/** Runs deploy/haproxy.cfg in front of three nodes, with a name server of the test. */
import { spawn, spawnSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';
import { freePorts } from '../../src/testing/process-cluster.js';
import { eventually, PATIENCE_MS, STEADY_ELECTION_MS } from '../support/eventually.js';

const LONG = { tags: 'long' };
const HOST = '127.0.0.1';
/** Debian has it in a folder that only root searches. */
const env = { PATH: `${process.env.PATH}:/usr/sbin` };
const hasHaproxy = spawnSync('haproxy', ['-v'], { env }).error === undefined;
const [NO_ERROR, NO_SUCH_NAME] = [0x8180, 0x8183];
/** A record of type A for the name of the question, with the address of `HOST`. */
const ANSWER = Buffer.from('c00c000100010000000100047f000001', 'hex');

/** While `knows` is true, each name has the address of this machine. */
async function startNameServer(): Promise<{ port: number; knows: boolean }> {
  const socket = createSocket('udp4');
  onTestFinished(() => void socket.close());
  await once(socket.bind(0, HOST), 'listening');
  const server = { port: socket.address().port, knows: false };
  socket.on('message', (query, from) => {
    const reply = Buffer.from(query.subarray(0, query.indexOf(0, 12) + 5));
    const answers = server.knows && reply.readUInt16BE(reply.length - 4) === 1 ? [ANSWER] : [];
    reply.writeUInt16BE(server.knows ? NO_ERROR : NO_SUCH_NAME, 2);
    reply.writeUInt16BE(answers.length, 6);
    reply.writeUInt16BE(0, 10);
    socket.send(Buffer.concat([reply, ...answers]), from.port, from.address);
  });
  return server;
}

/**
 * After SIGUSR2, each fsync of a node that has imported this takes 300 ms longer. The function is
 * replaced at the start, because the bundle keeps the one that it finds then.
 */
const SLOW_DISK = `data:text/javascript,${encodeURIComponent(`
  import fs from 'node:fs';
  import { syncBuiltinESMExports } from 'node:module';
  const { fdatasync } = fs;
  let isSlow = false;
  process.once('SIGUSR2', () => (isSlow = true));
  fs.fdatasync = (...all) => (isSlow ? setTimeout(fdatasync, 300, ...all) : fdatasync(...all));
  syncBuiltinESMExports();`)}`;

/** `host` is the name of all nodes. */
async function start(host: string, edit = (text: string): string => text) {
  const cluster = await ProcessCluster.create({ redis: true, http: true });
  onTestFinished(() => cluster.destroy());
  for (const server of cluster.servers) server.start(undefined, ['--import', SLOW_DISK]);
  const leader = await cluster.leader(PATIENCE_MS);
  const [dns, [port]] = [await startNameServer(), await freePorts(1)];
  // The period replaces the default of 30 seconds, unless the file has one behind it.
  let text = readFileSync(new URL('../../../../deploy/haproxy.cfg', import.meta.url), 'utf8')
    .replace(':6380', `:${port}`)
    .replace('parse-resolv-conf', `nameserver own ${HOST}:${dns.port}\n  hold nx 100ms`);
  for (const [at, redisPort] of cluster.redisPorts.entries()) {
    const id = at + 1;
    const check = await eventually(`node ${id}`, async () => {
      const response = await cluster.http(id, '/servez').catch(() => undefined);
      return response?.ok ? new URL(response.url) : undefined;
    });
    text = text.replace(`node${id}:6379 port 9101`, `${host}:${redisPort} port ${check.port}`);
  }
  const path = join(cluster.dataDir, 'haproxy.cfg');
  writeFileSync(path, edit(text));
  const proxy = spawn('haproxy', ['-db', '-f', path], { env });
  onTestFinished(() => void proxy.kill('SIGKILL'));
  let log = '';
  proxy.stderr.on('data', (chunk) => (log += chunk));
  const connect = (): Redis => {
    const redis = new Redis({ host: HOST, port: port!, retryStrategy: () => null });
    onTestFinished(() => redis.disconnect());
    return redis.on('error', () => {});
  };
  /** Each goes to the node with the fewest connections. */
  const connectToAll = async (): Promise<Redis[]> => {
    const clients = [connect(), connect(), connect()];
    const infos = await Promise.all(clients.map((client) => client.info('server')));
    const ports = infos.map((info) => Number(/tcp_port:(\d+)/.exec(info)![1]));
    expect(ports.toSorted(), log).toEqual(cluster.redisPorts.toSorted());
    return cluster.redisPorts.map((one) => clients[ports.indexOf(one)]!);
  };
  const isServing = async (): Promise<boolean> => {
    const probe = connect();
    const answers = await probe.ping().then(Boolean, () => false);
    if (answers) await Promise.all([once(probe, 'end'), probe.quit()]);
    return answers;
  };
  return { cluster, leader, dns, connect, connectToAll, isServing, log: () => log };
}

describe.skipIf(!hasHaproxy)('deploy/haproxy.cfg (needs haproxy)', { timeout: 120_000 }, () => {
  it('serves names from /etc/hosts, also after all periods of DNS have ended', {
    tags: 'release',
  }, async () => {
    const { isServing, connectToAll } = await start('localhost', (text) =>
      text.replaceAll(/(hold \w+) \w+/g, '$1 100ms'),
    );
    await eventually('the proxy', isServing);
    await sleep(3_000);
    await connectToAll();
  });

  it('finds nodes whose names come into DNS later, and keeps them if DNS fails', LONG, async () => {
    // The name server of the system is not asked.
    const { dns, isServing, connectToAll, log } = await start('node.test', (text) =>
      text.replaceAll('init-addr libc,none', 'init-addr none'),
    );
    expect(await isServing()).toBe(false);
    dns.knows = true;
    await eventually('three nodes', () => log().match(/is UP\/READY/g)?.length === 3);
    const clients = await connectToAll();
    dns.knows = false;
    await sleep(2_000);
    for (const client of clients) expect(await client.ping()).toBe('PONG');
  });

  it('keeps the sessions of a node in a long script, and closes those of one that hangs', async () => {
    vi.stubEnv('DLE_ELECTION_TIMEOUT_MS', `${STEADY_ELECTION_MS}`);
    onTestFinished(() => void vi.unstubAllEnvs());
    const { cluster, leader, connect, connectToAll, isServing } = await start(HOST);
    await eventually('the proxy', isServing);
    // HAProxy is patient with a node that has passed as many checks as it may fail.
    await sleep(3_000);
    const workers = await connectToAll();
    // Each runs for ten seconds, and the node answers no check between them.
    const scripts = [1, 2].map(() =>
      workers[leader - 1]!.eval('while true do end', 0).catch(String),
    );
    const hanging = leader % 3;
    process.kill(cluster.server(hanging + 1).pid!, 'SIGSTOP');
    const stoppedAt = performance.now();
    onTestFinished(() =>
      cluster
        .server(hanging + 1)
        .stop('SIGKILL')
        .then(() => {}),
    );
    for (const script of scripts) expect(await script).toContain('DLE_LIMIT');
    const jobs = workers.map((worker, at) => worker.brpop(`jobs:${at}`, 0).catch(String));
    expect(await jobs[hanging]).toContain('Connection is closed');
    expect(performance.now() - stoppedAt).toBeLessThan(35_000);
    for (const [at, job] of jobs.entries()) {
      if (at === hanging) continue;
      await connect().lpush(`jobs:${at}`, 'job');
      expect(await job).toEqual([`jobs:${at}`, 'job']);
    }
  });

  it('keeps the sessions while all nodes are silent', { tags: 'release' }, async () => {
    const { cluster, connectToAll, isServing, log } = await start(HOST);
    await eventually('the proxy', isServing);
    await sleep(3_000);
    await connectToAll();
    for (const server of cluster.servers) server.pause();
    await sleep(7_500);
    expect(log()).not.toMatch(/node\d is DOWN/);
  });

  it('keeps the sessions of a degraded node', { tags: 'release' }, async () => {
    // A node is not degraded while the others are slow too, as on a disk that all tests share.
    vi.stubEnv('TMPDIR', '/dev/shm');
    onTestFinished(() => void vi.unstubAllEnvs());
    const { cluster, leader, connectToAll, isServing } = await start(HOST);
    await eventually('the proxy', isServing);
    const worker = (await connectToAll())[leader - 1]!;
    process.kill(cluster.server(leader).pid!, 'SIGUSR2');
    let count = 0;
    const increment = async () => expect(await worker.incr('count')).toBe(++count);
    while (!(await cluster.status(leader))?.degraded) await increment();
    for (const end = performance.now() + 4_000; performance.now() < end;) await increment();
    expect((await cluster.status(leader))?.degraded).toContain('its disk takes');
  });

  it('drains a node without a leader, and uses it again afterwards', LONG, async () => {
    const { cluster, isServing, log } = await start(HOST);
    await eventually('the proxy', isServing);
    await Promise.all([2, 3].map((id) => cluster.server(id).stop('SIGKILL')));
    await eventually('the drain', () => /node1 is stopping/.test(log()));
    cluster.server(2).start();
    await eventually('the return', () => /node1 is UP/.test(log()));
    expect(log()).not.toMatch(/node1 is DOWN/);
  });
});
