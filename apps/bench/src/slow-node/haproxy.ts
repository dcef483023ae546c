import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts, type ProcessCluster } from '@dle/server/testing';

const CONFIGURATION = new URL('../../../../deploy/haproxy.cfg', import.meta.url);
/** Debian installs HAProxy in a folder that is only in the `PATH` of root. */
const PATH = `${process.env.PATH}:/usr/sbin`;

export interface Haproxy {
  readonly port: number;
  readonly stop: () => Promise<unknown>;
}

/** Runs deploy/haproxy.cfg in front of the nodes. Undefined if HAProxy is not installed. */
export async function startHaproxy(cluster: ProcessCluster): Promise<Haproxy | undefined> {
  if (spawnSync('haproxy', ['-v'], { env: { PATH } }).error !== undefined) return undefined;
  const env: Record<string, string> = { PATH };
  for (const [at, redisPort] of cluster.redisPorts.entries()) {
    const { url } = await cluster.http(at + 1, '/servez');
    env[`DLE_NODE${at + 1}`] = `127.0.0.1:${redisPort} port ${new URL(url).port}`;
  }
  const [port] = (await freePorts(1)) as [number];
  const path = join(cluster.dataDir, 'haproxy.cfg');
  writeFileSync(path, readFileSync(CONFIGURATION, 'utf8').replace(':6380', `:${port}`));
  const child = spawn('haproxy', ['-db', '-f', path], { env, stdio: 'ignore' });
  const ended = once(child, 'close');
  const stop = (): Promise<unknown> => {
    child.kill('SIGKILL');
    return ended;
  };
  return { port, stop };
}
