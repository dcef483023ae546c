/**
 * Writes 350 MB to three nodes with default settings, and reads them, through both ports. Waits for
 * a compaction, backs up, stops the nodes, and starts them again. Usage: `node cluster.ts FOLDER`.
 */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { check, contentOf, dle, forAllKeys, importInstalled, ROUNDS } from './records.ts';

const { Redis } = await importInstalled('ioredis');
const HOST = '127.0.0.1';
const IDS = [1, 2, 3];
const PATIENCE_MS = 60_000;
const READ_BY_SCRIPT = "return redis.call('GET', KEYS[1])";

const [, , folder] = process.argv;
const ports = await freePorts(2 * IDS.length);
const redisPorts = ports.splice(IDS.length);
const endpoints = ports.map((port) => `${HOST}:${port}`).join();
process.on('SIGTERM', () => process.exit(1));

/** Finds ports below those that the system gives to outgoing connections. */
async function freePorts(count: number) {
  const free = [];
  for (
    let port = Number.parseInt(process.env.DLE_TEST_PORTS ?? '10000', 10);
    free.length < count;
    port++
  ) {
    const server = createServer().listen(port, HOST);
    const [{ status }] = await Promise.allSettled([once(server, 'listening')]);
    if (status === 'fulfilled') free.push(port);
    await once(server.close(), 'close');
  }
  return free;
}

/** Starts a node, and returns a function that stops it. */
function startNode(id: number) {
  const flags = {
    id,
    port: ports[id - 1],
    'redis-port': redisPorts[id - 1],
    peers: endpoints,
    'data-dir': folder,
  };
  const words = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
  const node = spawn(process.execPath, ['node_modules/.bin/dle-server', ...words]);
  process.on('exit', () => node.kill('SIGKILL'));
  let log = '';
  for (const stream of [node.stdout, node.stderr]) {
    stream.on('data', (text) => {
      log = (log + text).slice(-4_000);
    });
  }
  // If the node ends by itself, this promise is rejected unhandled, which ends the program.
  const ended = once(node, 'close').then(([code, signal]) => {
    assert(node.killed && code === 0, `node ${id} has ended with ${signal ?? code}:\n${log}`);
  });
  return () => {
    node.kill('SIGTERM');
    return ended;
  };
}

async function startCluster() {
  const stops = IDS.map(startNode);
  const client = await dle.connect({ endpoints, requestTimeoutMs: PATIENCE_MS });
  // A node may not listen yet. ioredis then connects again, and commands fail if it gives up.
  const connections = redisPorts.map((port) => new Redis(port, HOST).on('error', () => {}));
  const redisFor = (at: number) => connections[at % connections.length];
  return {
    client,
    /** Each key is written through both ports in turn. */
    write: (round: number) =>
      forAllKeys((key, at) =>
        (at + round) % 2 === 0
          ? client.put(key, contentOf(key, round), { exactlyOnce: true })
          : redisFor(at).set(key, contentOf(key, round), 'EX', 3_600),
      ),
    read: (round: number) =>
      forAllKeys(async (key, at) => {
        const redis = redisFor(at + round);
        check(key, round, await client.get(key));
        if (at % 7 === 0) assert.equal(await redis.expire(key, 7_200), 1);
        const reply =
          at % 11 === 0 ? redis.callBuffer('EVAL', READ_BY_SCRIPT, 1, key) : redis.getBuffer(key);
        check(key, round, await reply);
      }),
    async stop() {
      for (const redis of connections) redis.disconnect();
      await client.close();
      await Promise.all(stops.map((stop) => stop()));
    },
  };
}

/** Compaction writes sorted tables. */
function hasCompacted(id: number) {
  return readdirSync(join(folder, `node-${id}`)).some((name) => name.endsWith('.sorted'));
}

const cluster = await startCluster();
// This record stays live, so compaction has to move it.
await cluster.client.put('first', 'value', { exactlyOnce: true });
for (let round = 1; round <= ROUNDS; round++) {
  await cluster.write(round);
  await cluster.read(round);
}
for (const deadline = Date.now() + PATIENCE_MS; !IDS.every(hasCompacted); await sleep(100)) {
  assert(Date.now() < deadline, 'a node has not compacted its files');
}
const backup = ['backup', join(folder, 'all.backup'), '--verify', '--endpoints', endpoints];
await promisify(execFile)(process.execPath, ['node_modules/.bin/dle', ...backup]);
await cluster.stop();

const again = await startCluster();
await again.read(ROUNDS);
assert.equal(String(await again.client.get('first')), 'value');
await again.stop();
