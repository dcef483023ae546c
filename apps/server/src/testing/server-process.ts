import { type ChildProcess, spawn } from 'node:child_process';
import { createWriteStream, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** `DLE_TEST_BIN` names a folder with another build of the program, such as the bundle. */
const PROGRAM = join(
  process.env.DLE_TEST_BIN ?? fileURLToPath(new URL('../../bin', import.meta.url)),
  'dle-server.js',
);

export interface ServerProcessOptions {
  readonly id: number;
  readonly port: number;
  readonly peers: readonly string[];
  readonly dataDir: string;
  /** Standard output and error are appended to this file. */
  readonly logFile: string;
  /** Further flags of dle-server. */
  readonly flags?: readonly string[] | undefined;
  /**
   * A command that is put before `node`, such as a wrapper that sets limits. It must replace itself
   * with the node's process, as `exec` does.
   */
  readonly launcher?: readonly string[] | undefined;
}

/** A `dle-server` process that can be killed, paused and started again. */
export class ServerProcess {
  readonly options: ServerProcessOptions;
  #child: ChildProcess | undefined;
  #exit: Promise<number | NodeJS.Signals> = Promise.resolve(0);

  constructor(options: ServerProcessOptions) {
    this.options = options;
  }

  get address(): string {
    return `127.0.0.1:${this.options.port}`;
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  get running(): boolean {
    return this.#child !== undefined;
  }

  /** `program` defaults to the one in this repository. `nodeFlags` are for Node itself. */
  start(
    program: string = PROGRAM,
    nodeFlags: readonly string[] = [],
    launcher: readonly string[] = this.options.launcher ?? [],
  ): void {
    if (this.#child !== undefined) throw new Error(`node ${this.options.id} is running`);
    const { id, port, peers, dataDir, logFile, flags = [] } = this.options;
    const named = ['--id', id, '--port', port, '--data-dir', dataDir];
    if (peers.length > 0) named.push('--peers', peers.join());
    const [command, ...words] = [...launcher, process.execPath, ...nodeFlags, program];
    const child = spawn(command!, [...words, ...named.map(String), ...flags], {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const log = createWriteStream(logFile, { flags: 'a' });
    child.stdout.pipe(log, { end: false });
    child.stderr.pipe(log, { end: false });
    this.#child = child;
    this.#exit = new Promise((resolve) => {
      child.on('close', (code, signal) => {
        this.#child = undefined;
        // The log file is complete when `stop` and `exited` resolve.
        log.end(() => resolve(signal ?? code ?? -1));
      });
    });
  }

  /**
   * Sends a signal and waits for the end of the process. Resolves to the exit code or the signal.
   */
  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | NodeJS.Signals> {
    this.#child?.kill(signal);
    // A paused process reacts only to SIGKILL, so it is resumed.
    if (signal !== 'SIGKILL') this.#child?.kill('SIGCONT');
    return this.#exit;
  }

  /** Resolves when the process ends. */
  exited(): Promise<number | NodeJS.Signals> {
    return this.#exit;
  }

  pause(): void {
    this.#child?.kill('SIGSTOP');
  }

  resume(): void {
    this.#child?.kill('SIGCONT');
  }

  /** Returns the log of all runs of this node. */
  log(): string {
    return existsSync(this.options.logFile) ? readFileSync(this.options.logFile, 'utf8') : '';
  }
}
