import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { freePorts } from '@dle/server/test-support';
import { type Command, Redis } from 'ioredis';
import { isInstalled, kill } from '../programs.js';
import { optionsOf } from '../redis-jobs.js';
import { DURABLE } from '../redis-workloads.js';
import type { Secured } from '../secured-cluster.js';
import { commandAt, type Distance, portAt } from '../zones/distance.js';

/** Waits until the primary and one replica have flushed the earlier writes of the connection. */
export const WAIT: readonly string[] = ['WAITAOF', '1', '1', '0'];
/** Makes Valkey run its periodic tasks often, because it ends some waits only there. */
const OFTEN = ['--hz', '500'];
const START_MS = 20_000;

/** A Valkey primary with two replicas, all of which flush each write. */
export class ValkeyTrio {
  /** The port of the primary. */
  readonly port: number;
  readonly #secured: Secured | undefined;
  readonly #processes: readonly ChildProcess[];

  static get isInstalled(): boolean {
    return ['valkey-server', 'valkey-benchmark'].every(isInstalled);
  }

  /** The caller has to `stop` it. */
  static async spawn(
    directory: string,
    distance?: Distance,
    secured?: Secured,
  ): Promise<ValkeyTrio> {
    const ports = await freePorts(3);
    return new ValkeyTrio(directory, ports, await portAt(distance, ports[0]!), distance, secured);
  }

  /** The replicas reach the primary at `farPort`. */
  private constructor(
    directory: string,
    ports: readonly number[],
    farPort: number,
    distance: Distance | undefined,
    secured: Secured | undefined,
  ) {
    this.#secured = secured;
    this.port = ports[0]!;
    this.#processes = ports.map((port) => {
      const folder = join(directory, `valkey-${port}`);
      mkdirSync(folder);
      const own = [
        ...listening(port, secured),
        '--bind',
        '127.0.0.1',
        '--dir',
        folder,
        '--save',
        '',
      ];
      const role =
        port === this.port
          ? ['--repl-diskless-sync-delay', '0']
          : ['--replicaof', '127.0.0.1', `${farPort}`];
      const words = [...own, ...DURABLE, ...OFTEN, ...role];
      return spawn(...commandAt(distance, 'valkey-server', words), { stdio: 'ignore' });
    });
  }

  /** The primary comes first. */
  get pids(): number[] {
    return this.#processes.map(({ pid }) => pid!);
  }

  /** Resolves when both replicas flush what the primary writes. */
  async ready(signal: AbortSignal): Promise<void> {
    const client = new Redis(this.port, '127.0.0.1', {
      commandTimeout: START_MS,
      ...optionsOf(this.#secured?.credentials),
    });
    client.on('error', () => {});
    try {
      for (const end = performance.now() + START_MS; performance.now() < end;) {
        await client.set('ready', '');
        const [, replicas] = (await client.call('WAITAOF', 1, 2, 100)) as number[];
        if (replicas === 2) return;
        await setTimeout(50, undefined, { signal });
      }
      throw new Error('the replicas of Valkey have not caught up');
    } finally {
      client.disconnect();
    }
  }

  async stop(): Promise<void> {
    await Promise.all(this.#processes.map(kill));
  }
}

function listening(port: number, secured: Secured | undefined): string[] {
  if (secured === undefined) return ['--port', `${port}`];
  const { ca, cert, key } = secured.paths;
  const { token } = secured.credentials;
  return [
    ...['--port', '0', '--tls-port', `${port}`, '--tls-replication', 'yes'],
    ...['--tls-ca-cert-file', ca, '--tls-cert-file', cert, '--tls-key-file', key],
    ...['--tls-auth-clients', 'no', '--requirepass', token, '--masterauth', token],
  ];
}

/**
 * Has the effect of the command `WAIT` above. It polls, because a single `WAITAOF` can block until
 * the next periodic report of a replica.
 */
export async function untilFlushed(redis: Redis): Promise<void> {
  for (;;) {
    const counts = (await redis.call('WAITAOF', 1, 1, 1)) as number[];
    if (!counts.includes(0)) return;
  }
}

/**
 * A client that returns the result of a script or `SET` only after `WAITAOF`. That command blocks
 * its connection, so all writes that are sent meanwhile share the next `WAITAOF`.
 */
export class WaitingRedis extends Redis {
  #last: Promise<unknown> = Promise.resolve();
  #next: Promise<unknown> | undefined;

  override sendCommand(...[command, stream]: Parameters<Redis['sendCommand']>): unknown {
    if (/^(eval|set$)/i.test(command.name)) this.#delay(command);
    return super.sendCommand(command, stream);
  }

  #delay(command: Command): void {
    this.#next ??= this.#last.then(async () => {
      await new Promise((resolve) => setImmediate(resolve));
      const flushed = untilFlushed(this);
      this.#last = flushed.catch(() => {});
      this.#next = undefined;
      await flushed;
    });
    const { resolve, reject } = command;
    const next = this.#next;
    // The rejection is handled here, because nothing awaits the promise if the script fails.
    next.catch(() => {});
    command.resolve = (reply) => void next.then(() => resolve(reply), reject);
  }
}
