import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { freePorts } from '@dle/server/testing';
import { type Command, Redis } from 'ioredis';
import { isInstalled, kill } from '../programs.js';
import { DURABLE } from '../redis-workloads.js';

/** Waits until the primary and one replica have flushed the earlier writes of the connection. */
export const WAIT: readonly string[] = ['WAITAOF', '1', '1', '0'];
/** Valkey ends some waits only in its periodic tasks. */
const OFTEN = ['--hz', '500'];
const START_MS = 20_000;

/** A Valkey primary with two replicas, all of which flush each write. */
export class ValkeyTrio {
  /** That of the primary. */
  readonly port: number;
  readonly #processes: readonly ChildProcess[];

  static get isInstalled(): boolean {
    return ['valkey-server', 'valkey-benchmark'].every(isInstalled);
  }

  /** The caller has to `stop` it. */
  static async spawn(directory: string): Promise<ValkeyTrio> {
    return new ValkeyTrio(directory, await freePorts(3));
  }

  private constructor(directory: string, ports: readonly number[]) {
    this.port = ports[0]!;
    this.#processes = ports.map((port) => {
      const folder = join(directory, `valkey-${port}`);
      mkdirSync(folder);
      const own = ['--port', `${port}`, '--bind', '127.0.0.1', '--dir', folder, '--save', ''];
      const role =
        port === this.port
          ? ['--repl-diskless-sync-delay', '0']
          : ['--replicaof', '127.0.0.1', `${this.port}`];
      return spawn('valkey-server', [...own, ...DURABLE, ...OFTEN, ...role], { stdio: 'ignore' });
    });
  }

  /** The primary comes first. */
  get pids(): number[] {
    return this.#processes.map(({ pid }) => pid!);
  }

  /** Resolves when both replicas flush what the primary writes. */
  async ready(signal: AbortSignal): Promise<void> {
    const client = new Redis(this.port, '127.0.0.1', { commandTimeout: START_MS });
    client.on('error', () => {});
    try {
      for (const end = performance.now() + START_MS; performance.now() < end; ) {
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

/**
 * Returns the result of a script only after `WAITAOF`. That blocks its connection, so all
 * scripts that are sent meanwhile share the next one.
 */
export class WaitingRedis extends Redis {
  #last: Promise<unknown> = Promise.resolve();
  #next: Promise<unknown> | undefined;

  override sendCommand(...[command, stream]: Parameters<Redis['sendCommand']>): unknown {
    if (/^eval/i.test(command.name)) this.#delay(command);
    return super.sendCommand(command, stream);
  }

  /** A replica can leave a lone `WAITAOF` waiting for its next report, so this asks again. */
  async #untilFlushed(): Promise<void> {
    for (;;) {
      const counts = (await this.call('WAITAOF', 1, 1, 1)) as number[];
      if (!counts.includes(0)) return;
    }
  }

  #delay(command: Command): void {
    this.#next ??= this.#last.then(async () => {
      await new Promise((resolve) => setImmediate(resolve));
      const flushed = this.#untilFlushed();
      this.#last = flushed.catch(() => {});
      this.#next = undefined;
      await flushed;
    });
    const { resolve, reject } = command;
    const next = this.#next;
    // Nothing else waits for it if the script fails.
    next.catch(() => {});
    command.resolve = (reply) => void next.then(() => resolve(reply), reject);
  }
}
