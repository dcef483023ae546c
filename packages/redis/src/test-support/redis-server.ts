import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { type AddressInfo, connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Endpoint } from '../backend.js';

/** The server that tests compare with. */
const PROGRAM = process.env.DLE_TEST_REDIS || 'redis-server';

/** Whether `redis-server` is installed here. With `version`, such as `7.2`, it must be that one. */
export function hasRedis(version?: string): boolean {
  const { status, stdout } = spawnSync(PROGRAM, ['--version'], { encoding: 'utf8' });
  return status === 0 && (version === undefined || stdout.includes(` v=${version}.`));
}

export interface RedisServer extends Endpoint {
  readonly stop: () => Promise<void>;
}

/**
 * Starts a `redis-server` on a free port of this machine, with its files in a new folder in `parent`.
 * `more` are further settings, and `launcher` is a command in front of its own.
 */
export async function startRedis(
  more: readonly string[] = [],
  parent: string = tmpdir(),
  launcher: readonly string[] = [],
): Promise<RedisServer> {
  const directory = await mkdtemp(join(parent, 'redis-'));
  const host = '127.0.0.1';
  const port = await freePort(host);
  const settings = ['--port', `${port}`, '--bind', host, '--save', '', '--dir', directory, ...more];
  const [command, ...words] = [...launcher, PROGRAM, ...settings];
  const server = spawn(command!, words, { stdio: 'ignore' });
  const ended = once(server, 'exit');
  while (!(await accepts({ host, port }))) {
    if (server.exitCode !== null) throw new Error('redis-server has ended');
  }
  return {
    host,
    port,
    stop: async () => {
      server.kill();
      await ended;
      await rm(directory, { recursive: true, force: true });
    },
  };
}

async function freePort(host: string): Promise<number> {
  const server = createServer().listen(0, host);
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  server.close();
  await once(server, 'close');
  return port;
}

async function accepts(endpoint: Endpoint): Promise<boolean> {
  const socket = connect(endpoint);
  const accepted = await Promise.race([
    once(socket, 'connect').then(() => true),
    once(socket, 'close').then(() => false),
  ]).catch(() => false);
  socket.destroy();
  return accepted;
}
