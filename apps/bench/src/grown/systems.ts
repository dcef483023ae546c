import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { cp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { freePorts } from '@dle/server/test-support';
import { ProcessCluster } from '@dle/server/testing';
import { Redis } from 'ioredis';
import { DLE_COMMAND, kill } from '../programs.js';
import { DURABLE } from '../redis-workloads.js';
import { WAIT } from '../valkey/valkey-trio.js';
import type { Words } from './kinds.js';

const HOST = '127.0.0.1';
const LONGEST_MS = 1_200_000;

/** Three servers with the same data, of which the first takes the writes. */
export interface System {
  readonly port: number;
  readonly folder: string;
  /** The command that makes earlier writes safe, if the system needs one. */
  readonly wait: Words | undefined;
  /** The tasks of upkeep in their order. */
  readonly upkeep: Readonly<Record<string, () => Promise<unknown>>>;
  start(): Promise<void>;
  pids(): (number | undefined)[];
  term(): Promise<number | undefined>;
  stop(): Promise<unknown>;
}

async function until(signal: AbortSignal, isDone: () => Promise<unknown>): Promise<void> {
  for (const end = performance.now() + LONGEST_MS; !(await isDone().catch(() => false));) {
    if (performance.now() > end) throw new Error('a server has not become ready');
    await sleep(100, undefined, { signal });
  }
}

export async function dleSystem(directory: string, signal: AbortSignal): Promise<System> {
  const cluster = await ProcessCluster.create({ dataDir: directory, redis: true, http: true });
  const client = cluster.client();
  const [backup, copy] = [join(directory, 'backup'), join(directory, 'copy')];
  const dle = (...words: string[]) =>
    promisify(execFile)(process.execPath, [DLE_COMMAND, ...words], { signal });
  return {
    port: cluster.redisPorts[0]!,
    folder: join(directory, 'node-1'),
    wait: undefined,
    pids: () => cluster.servers.map(({ pid }) => pid),
    term: async () => (await cluster.status(1))?.term,
    stop: () => Promise.all([client.close(), cluster.destroy()]),
    async start() {
      cluster.startAll();
      await until(signal, () => client.transferLeadership(1));
    },
    upkeep: {
      async restart() {
        await cluster.server(3).stop();
        cluster.server(3).start();
        await until(signal, () => cluster.isReady(3));
      },
      backup: () => dle('backup', backup, '--endpoints', cluster.endpoints.join()),
      async restore() {
        await dle('restore', backup, '--data-dir', copy, '--advertise', `${HOST}:1`);
        await rm(backup);
      },
      // The restored store has only the live records, and its files do not change meanwhile.
      async 'plain copy of the files'() {
        await cp(copy, backup, { recursive: true });
        await promisify(execFile)('sync', ['-f', backup]);
        await Promise.all([copy, backup].map((path) => rm(path, { recursive: true })));
      },
      async 'new node'() {
        const { server, advertised } = await cluster.addServer();
        server.start();
        await until(signal, () => client.addMember(4, advertised));
        const { applied } = await cluster.eventually('a status', () => cluster.status(1));
        await until(signal, async () => (await cluster.status(4))!.applied >= applied);
        // Only the leader knows this, and it may have changed.
        await until(signal, async () =>
          (await cluster.statuses()).some(({ members }) => members[3]?.caughtUp),
        );
      },
    },
  };
}

/** Three processes of `bare-server.ts`. */
export async function bareSystem(folder: string, signal: AbortSignal): Promise<System> {
  const program = join(import.meta.dirname, '../../dist/grown/bare-server.js');
  const ports = await freePorts(3);
  const children: ChildProcess[] = [];
  return {
    port: ports[0]!,
    folder,
    wait: undefined,
    upkeep: {},
    pids: () => children.map(({ pid }) => pid),
    term: async () => undefined,
    stop: () => Promise.all(children.map(kill)),
    async start() {
      for (const own of [[ports[2]], [ports[1]], ports]) {
        const child = spawn(process.execPath, [program, folder, ...own.map(String)]);
        children.unshift(child);
        await Promise.race([once(child.stdout, 'data', { signal }), once(child, 'exit')]);
        if (child.exitCode !== null) throw new Error('a bare server has not started');
      }
    },
  };
}

export const PEERS = { Valkey: 'valkey-server', Kvrocks: 'kvrocks' } as const;

/** A primary with two replicas. Both peers flush each write, and only Valkey waits for a replica. */
export async function peerSystem(
  name: keyof typeof PEERS,
  directory: string,
  signal: AbortSignal,
): Promise<System> {
  const ports = await freePorts(4);
  const children: ChildProcess[] = [];
  const isValkey = name === 'Valkey';
  const ask = (at: number, ...[command, ...rest]: Words): Promise<string> => {
    const redis = new Redis(ports[at]!, HOST, { retryStrategy: () => null }).on('error', () => {});
    return redis
      .call(command, ...rest)
      .then(String)
      .finally(() => redis.disconnect());
  };
  const start = (at: number): Promise<void> => {
    const folder = join(directory, `${at}`);
    mkdirSync(folder, { recursive: true });
    const file = join(folder, 'settings');
    const own = isValkey
      ? ['save ""', 'repl-diskless-sync-delay 0']
      : ['rocksdb.write_options.sync yes', `log-dir ${folder}`];
    const role = at === 0 ? [] : [`slaveof ${HOST} ${ports[0]}`];
    const lines = [`port ${ports[at]}`, `bind ${HOST}`, `dir ${folder}`, ...own, ...role];
    writeFileSync(file, `${lines.join('\n')}\n`);
    const words = isValkey ? [file, ...DURABLE] : ['-c', file];
    children[at] = spawn(PEERS[name], words, { stdio: 'ignore' });
    const mark = `${performance.now()}`;
    return until(signal, async () => {
      await ask(0, 'SET', 'mark', mark);
      return (await ask(at, 'GET', 'mark')) === mark;
    });
  };
  return {
    port: ports[0]!,
    folder: join(directory, '0'),
    wait: isValkey ? (WAIT as Words) : undefined,
    pids: () => children.map(({ pid }) => pid),
    term: async () => undefined,
    stop: () => Promise.all(children.map(kill)),
    async start() {
      for (const at of [0, 1, 2]) await start(at);
    },
    upkeep: {
      async restart() {
        children[2]!.kill();
        await once(children[2]!, 'exit', { signal });
        await start(2);
      },
      async backup() {
        await until(signal, () => ask(0, 'BGSAVE'));
        await until(signal, async () => /bgsave_in_progress:0/.test(await ask(0, 'INFO')));
      },
      'new node': () => start(3),
    },
  };
}
