import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryFolder } from '@dle/common/test-support';
import { freePorts } from '@dle/server/test-support';
import { onTestFinished } from 'vitest';
import { until } from './copying.js';
import { serverAt, type TestServer } from './import-servers.js';

const { DLE_TEST_REDIS, DLE_TEST_REDIS_6, DLE_TEST_REDIS_8 } = process.env;
const USUAL = DLE_TEST_REDIS || 'redis-server';

/** The servers that `.ci/run` installs. */
export const VERSIONS = (
  [
    ['Redis 6.2', DLE_TEST_REDIS_6 || USUAL, /^Redis server v=6\.2\./],
    ['Redis 7.2', USUAL, /^Redis server v=7\.2\./],
    ['Redis 8', DLE_TEST_REDIS_8 || USUAL, /^Redis server v=8\./],
    ['Valkey', 'valkey-server', /^Valkey/],
  ] as const
).map(([name, program, version]) => {
  const { stdout } = spawnSync(program, ['--version'], { encoding: 'utf8' });
  return { name, program, isMissing: !version.test(stdout ?? '') };
});

/** A server that keeps its port and its files when it restarts. Each `send` has a new connection. */
export interface RedisProcess extends TestServer {
  readonly folder: string;
  start(): Promise<void>;
  stop(signal: NodeJS.Signals): Promise<void>;
}

/** `settings` are the lines of its configuration file. */
export async function startProcess(
  settings: readonly string[] = [],
  program: string = USUAL,
): Promise<RedisProcess> {
  const [folder, [port]] = [temporaryFolder(onTestFinished), await freePorts(1)];
  const isSentinel = settings.some((line) => line.startsWith('sentinel'));
  const ofData = isSentinel ? [] : ['save ""', 'repl-diskless-sync-delay 0'];
  const file = join(folder, 'redis.conf');
  writeFileSync(file, [`port ${port}`, 'bind 127.0.0.1', ...ofData, ...settings].join('\n'));
  let child: ChildProcess;
  let ended: Promise<unknown>;
  const server: RedisProcess = {
    ...serverAt(port!, false),
    folder,
    async start() {
      const words = [file, ...(isSentinel ? ['--sentinel'] : [])];
      child = spawn(program, words, { cwd: folder, stdio: 'ignore' });
      ended = once(child, 'exit');
      await until(server, 'PING', /PONG/);
    },
    async stop(signal) {
      child.kill(signal);
      await ended;
    },
  };
  onTestFinished(() => server.stop('SIGKILL'));
  await server.start();
  return server;
}

export async function startReplica(master: TestServer, program?: string): Promise<RedisProcess> {
  const replica = await startProcess([`replicaof ${master.host} ${master.port}`], program);
  await until(replica, 'INFO replication', /master_link_status:up/);
  return replica;
}
