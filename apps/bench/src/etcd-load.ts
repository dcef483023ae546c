import { type ChildProcessByStdio, execFile, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { promisify } from 'node:util';
import { untilAborted } from '@dle/common/internal';
import type { DriveOptions, Round } from './drive.js';
import type { EtcdOperation } from './etcd-cluster.js';
import { isInstalled, kill } from './programs.js';
import { RANGE } from './workload.js';

const SOURCE = join(import.meta.dirname, '../etcd-load/main.go');
/** Debian installs the sources of Go libraries here. */
const GOPATH = '/usr/share/gocode';
/**
 * The number of connections with which the Go client is fastest. On two cores, both one and sixteen
 * are a little slower.
 */
const CONNECTIONS = 4;
const HOUR_MS = 3_600_000;

/** A Go program that drives etcd with the client of etcd. */
export class EtcdLoad {
  readonly #child: ChildProcessByStdio<Writable, Readable, null>;
  readonly #answers: AsyncIterator<string>;

  /** Whether Go and the sources of the client are installed. */
  static get canBeBuilt(): boolean {
    return isInstalled('go') && existsSync(join(GOPATH, 'src/go.etcd.io/etcd/clientv3'));
  }

  /** Builds the program in `directory`, and returns its path. */
  static async build(directory: string, signal: AbortSignal): Promise<string> {
    const program = join(directory, 'etcd-load');
    const env = {
      ...process.env,
      GOPATH,
      GOTMPDIR: directory,
      GO111MODULE: 'off',
      CGO_ENABLED: '0',
    };
    const built = promisify(execFile)('go', ['build', '-o', program, SOURCE], { env, signal });
    await untilAborted(signal, built);
    return program;
  }

  constructor(program: string, endpoint: string, records: number) {
    const words = [endpoint, records, RANGE].map(String);
    this.#child = spawn(program, words, { stdio: ['pipe', 'pipe', 'inherit'] });
    // The error is ignored: if the program has ended, its missing answer is reported.
    this.#child.stdin.on('error', () => {});
    this.#answers = createInterface(this.#child.stdout)[Symbol.asyncIterator]();
  }

  /**
   * Does what `drive` does, with the callers spread over the connections. `watch` is a put that
   * lasts until a watcher on each connection has the change.
   */
  async drive(
    operation: EtcdOperation | 'watch',
    options: DriveOptions & { readonly connections?: number | undefined },
  ): Promise<Round> {
    const { inFlight, connections = CONNECTIONS, count, maxMs = HOUR_MS, signal } = options;
    const words = [operation, inFlight, connections, count, Math.ceil(maxMs)];
    this.#child.stdin.write(`${words.join(' ')}\n`);
    const answer = await untilAborted(signal, this.#answers.next());
    if (answer.done === true) throw new Error('the Go program that drives etcd has ended');
    const round = JSON.parse(answer.value) as { elapsedMs: number; latenciesMs: number[] };
    return { ...round, latenciesMs: Float64Array.from(round.latenciesMs) };
  }

  stop(): Promise<void> {
    return kill(this.#child);
  }
}
