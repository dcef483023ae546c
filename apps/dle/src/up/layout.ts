/** The number of nodes and their ports, which are fixed when a data directory is first used. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DleError } from '@dle/common';

export const HOST = '127.0.0.1';
export const MAX_NODES = 7;
export const DEFAULT_NODES = 3;
export const DEFAULT_BASE_PORT = 9001;

/** What to do with the data of nodes that `dle up` cannot make a cluster of. */
export const GROW_ADVICE: string =
  'start it with dle-server, and add nodes with --join and "dle member add", or choose another ' +
  '--data-dir, and copy the keys with "dle dump" and "dle load"';

export interface Member {
  readonly id: number;
  readonly port: number;
  readonly address: string;
  /** Its port for Redis clients, if it has one. */
  readonly redisPort: number | undefined;
  readonly redisRedeliver: readonly string[];
  readonly redisAtMostOnce: readonly string[];
  readonly compression: boolean;
  readonly logFile: string;
}

export interface Layout {
  readonly nodes: number;
  readonly basePort: number;
  /** The Redis port of the first node. Undefined or 0 for no Redis ports. */
  readonly redisPort?: number | undefined;
  /** The values of `--redis-redeliver`. They are kept for as long as there are Redis ports. */
  readonly redisRedeliver?: readonly string[] | undefined;
  /** Likewise for `--redis-at-most-once`. */
  readonly redisAtMostOnce?: readonly string[] | undefined;
  /** The value of `--compression`, if it was ever given. */
  readonly compression?: boolean | undefined;
}

/**
 * Returns the layout of existing data, or the requested one for a new directory. Refuses a request
 * that differs from existing data, because the nodes know each other by the addresses of their
 * first start. The Redis ports can change, unless `isRunning`.
 */
export function resolveLayout(
  dataDir: string,
  requested: Partial<Layout>,
  isRunning: boolean,
): Layout {
  if (!hasLayout(dataDir) && existsSync(join(dataDir, 'node-1', 'open'))) {
    const message = `${dataDir} is the database of an application: choose another --data-dir`;
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
  if (!hasLayout(dataDir) && hasNodeData(dataDir)) {
    const message = `${dataDir} has the data of a node that "dle up" has not created: ${GROW_ADVICE}`;
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
  const before = hasLayout(dataDir)
    ? (JSON.parse(readFileSync(layoutFile(dataDir), 'utf8')) as Layout)
    : requested;
  const { nodes = DEFAULT_NODES, basePort = DEFAULT_BASE_PORT } = before;
  if ((requested.nodes ?? nodes) !== nodes || (requested.basePort ?? basePort) !== basePort) {
    const has = `${dataDir} has ${nodes} nodes from port ${basePort}`;
    const advice = 'leave out --nodes and --base-port, or use another --data-dir';
    throw new DleError('DLE_INVALID_ARGUMENT', `${has}: ${advice}`);
  }
  const redisPort = (requested.redisPort ?? before.redisPort) || undefined;
  if (isRunning && redisPort !== before.redisPort) {
    const message = 'the Redis ports cannot change while nodes run: "dle up --stop" stops them';
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
  if (redisPort !== undefined && Math.abs(redisPort - basePort) < nodes) {
    const own = `the nodes need the ports ${basePort} to ${basePort + nodes - 1} themselves`;
    throw new DleError('DLE_INVALID_ARGUMENT', `${own}: choose another --redis-port`);
  }
  const prefixesOf = (name: 'redisRedeliver' | 'redisAtMostOnce', flag: string) => {
    if (redisPort === undefined && requested[name] !== undefined) {
      throw new DleError('DLE_INVALID_ARGUMENT', `${flag} needs --redis-port`);
    }
    const prefixes = redisPort ? (requested[name] ?? before[name]) : undefined;
    if (isRunning && `${prefixes}` !== `${before[name]}`) {
      const message = `${flag} cannot change while nodes run: "dle up --stop" stops them`;
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    return prefixes;
  };
  const redisRedeliver = prefixesOf('redisRedeliver', '--redis-redeliver');
  const redisAtMostOnce = prefixesOf('redisAtMostOnce', '--redis-at-most-once');
  const compression = requested.compression ?? before.compression;
  if (isRunning && (compression ?? true) !== (before.compression ?? true)) {
    const message = '--compression cannot change while nodes run: "dle up --stop" stops them';
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
  return { nodes, basePort, redisPort, redisRedeliver, redisAtMostOnce, compression };
}

function hasNodeData(dataDir: string): boolean {
  const entries = existsSync(dataDir) ? readdirSync(dataDir, { withFileTypes: true }) : [];
  return entries.some((entry) => !entry.isFile() && /^node-\d+$/.test(entry.name));
}

/** Whether `dle up` has used the directory before. */
export function hasLayout(dataDir: string): boolean {
  return existsSync(layoutFile(dataDir));
}

export function saveLayout(dataDir: string, layout: Layout): void {
  writeFileSync(layoutFile(dataDir), `${JSON.stringify(layout)}\n`);
}

export function membersOf(
  dataDir: string,
  {
    nodes,
    basePort,
    redisPort,
    redisRedeliver = [],
    redisAtMostOnce = [],
    compression = true,
  }: Layout,
): Member[] {
  return Array.from({ length: nodes }, (_, index) => ({
    id: index + 1,
    port: basePort + index,
    address: `${HOST}:${basePort + index}`,
    redisPort: redisPort ? redisPort + index : undefined,
    redisRedeliver,
    redisAtMostOnce,
    compression,
    logFile: join(dataDir, `node-${index + 1}.log`),
  }));
}

export function layoutFile(dataDir: string): string {
  return join(dataDir, 'cluster.json');
}
