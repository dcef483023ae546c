import { resolve } from 'node:path';
import { listOption, UsageError } from '@dle/cli-kit';
import {
  credentialsOf,
  type FurtherCommand,
  withoutClusterOptions,
} from '@dle/client/internal/cli';
import type { UpOptions } from './cluster.js';
import { DEFAULT_BASE_PORT, DEFAULT_NODES, MAX_NODES } from './layout.js';

const MAX_PORT = 65_535;

interface UpFlags extends UpOptions {
  readonly stop: boolean | undefined;
}

export const upCommand: FurtherCommand = {
  command: 'up',
  describe: 'Start a cluster on this machine, until Ctrl-C',
  builder: (yargs) =>
    withoutClusterOptions(yargs)
      .options({
        nodes: {
          describe: `How many nodes, 1 to ${MAX_NODES}  [default: ${DEFAULT_NODES}]`,
          type: 'string',
          requiresArg: true,
          coerce: wholeNumber('--nodes', MAX_NODES),
        },
        'base-port': {
          describe: `Port of the first node; the others follow  [default: ${DEFAULT_BASE_PORT}]`,
          type: 'string',
          requiresArg: true,
          coerce: wholeNumber('--base-port', MAX_PORT - MAX_NODES + 1),
        },
        'redis-port': {
          describe: 'Port of the first node for Redis clients; the others follow. 0 for none',
          type: 'string',
          requiresArg: true,
          coerce: wholeNumber('--redis-port', MAX_PORT - MAX_NODES + 1, 0),
        },
        'redis-redeliver': listOption('A crash also undoes recent pops from keys with this prefix'),
        'redis-at-most-once': listOption('A crash undoes no pop from keys with this prefix'),
        compression: {
          describe: 'Compress the data on disk; --compression=false turns it off  [default: true]',
          type: 'boolean',
        },
        'data-dir': {
          describe: 'Where data and logs go',
          type: 'string',
          requiresArg: true,
          default: 'data',
          coerce: (path: string) => resolve(path),
        },
        detach: { describe: 'Leave the nodes running and return', type: 'boolean' },
        stop: { describe: 'Stop the nodes that this command has started', type: 'boolean' },
      })
      .conflicts('stop', [
        'nodes',
        'base-port',
        'redis-port',
        'redis-redeliver',
        'redis-at-most-once',
        'compression',
        'detach',
      ])
      .example('$0 up', 'three nodes, with their data in ./data')
      .example('$0 up --nodes 1 --detach', 'one node, in the background')
      .example('$0 up --redis-port 6379', 'also for Redis clients')
      .example('$0 up --stop', 'stop it')
      .epilogue(
        'The next start with the same data directory uses its data, nodes, ports and settings. If ' +
          'some nodes are already running, "dle up" starts the missing ones and returns.',
      ),
  async handler(parsed) {
    const flags = parsed as unknown as UpFlags;
    // Loaded here, because the other commands do not need the store.
    const { startCluster, stopCluster } = await import('./cluster.js');
    if (flags.stop) await stopCluster(flags.dataDir);
    else await startCluster(flags, credentialsOf(parsed));
  },
};

function wholeNumber(name: string, most: number, least = 1): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (/^\d+$/.test(text) && value >= least && value <= most) return value;
    throw new UsageError(`${name} must be a whole number from ${least} to ${most}, not '${text}'`);
  };
}
