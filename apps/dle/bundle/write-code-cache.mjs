/**
 * `node write-code-cache.mjs SCRIPT [FOLDER]` writes the code cache of `dle-server`. With a folder
 * for the data, a cluster first runs in this process, so that the cache has the functions that a
 * start and the first calls of Redis clients need.
 */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { knowsNodeInternals } from '@dle/common/internal';

const HOST = '127.0.0.1';
const IDS = [1, 2];
const SCRIPT = `
  redis.call('HSET', KEYS[1] .. ':1', 'data', ARGV[1])
  redis.call('SET', KEYS[1] .. ':lock', 1, 'PX', 30000)
  redis.call('XADD', KEYS[1] .. ':events', '*', 'id', 1)
  redis.call('ZADD', KEYS[1], 0, 1)
  return {redis.call('HGETALL', KEYS[1] .. ':1'), redis.call('DEL', KEYS[1] .. ':1')}`;

const [file = '', dataDir] = process.argv.slice(2);
// The settings of the user must not reach these nodes. V8 refuses a cache that had other flags.
for (const name of Object.keys(process.env)) if (name.startsWith('DLE_')) delete process.env[name];
process.env.DLE_V8_FLAGS = '0';

const { writeCache } = await import(new URL('../dist/code-cache.js', import.meta.url).href);
// Only the binary that has written a cache accepts it, so an untested Node never uses one.
if (knowsNodeInternals()) await writeCache(file, dataDir === undefined ? undefined : train);
process.exit();

/** @param {{ run(words: string[], signals: object): Promise<void> }} program */
async function train(program) {
  const ports = await freePorts(2 * IDS.length);
  const redisPorts = ports.splice(IDS.length);
  const peers = ports.map((port) => `${HOST}:${port}`).join();
  // The second start finds data.
  for (let start = 0; start < 2; start++) {
    /** @type {((signal: string) => void)[]} */
    const stops = [];
    const nodes = IDS.map((id, at) => {
      const flags = {
        id,
        port: ports[at],
        'redis-port': redisPorts[at],
        peers,
        'data-dir': dataDir,
      };
      const words = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
      /** @param {(signal: string) => void} stop */
      const onStop = (stop) => {
        stops[at] = stop;
      };
      return program.run(words, { onStop, onReload() {} });
    });
    for (const port of redisPorts) await useQueue(port);
    if (start > 0) return;
    for (const stop of stops) stop('SIGTERM');
    await Promise.all(nodes);
  }
}

/** @param {number} count */
async function freePorts(count) {
  const servers = Array.from({ length: count }, () => createServer().listen(0, HOST));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const addresses = servers.map((server) => server.address());
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return addresses.map((address) => /** @type {import('node:net').AddressInfo} */ (address).port);
}

/** Sends what the clients of a job queue begin with. @param {number} port */
async function useQueue(port) {
  while (!(await send(port, [['PING']]).catch(() => '')).startsWith('+PONG')) await sleep(20);
  const hello = [['HELLO', '3'], ['CLIENT', 'SETINFO', 'LIB-NAME', 'dle'], ['INFO']];
  const add = [['EVAL', SCRIPT, '1', 'jobs', 'x'.repeat(1_000)]];
  await send(port, [...hello, ['HSET', 'meta', 'version', '1'], ['SET', 'key', '1'], ...add]);
  const taken = send(port, [...hello, ['BZPOPMIN', 'jobs', '1'], ['BZPOPMIN', 'jobs', '1']]);
  await sleep(50);
  await send(port, [...add, ['GET', 'key'], ['EVALSHA', '0'.repeat(40), '0']]);
  await taken;
}

/**
 * Returns the replies as text.
 *
 * @param {number} port
 * @param {string[][]} commands
 */
async function send(port, commands) {
  const socket = connect(port, HOST).setEncoding('latin1');
  for (const words of [...commands, ['QUIT']]) {
    const parts = words.map((word) => `$${word.length}\r\n${word}\r\n`);
    socket.write(`*${words.length}\r\n${parts.join('')}`);
  }
  return (await socket.toArray()).join('');
}
