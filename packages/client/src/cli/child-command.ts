import { spawn } from 'node:child_process';
import { closeSync } from 'node:fs';
import type { Socket } from 'node:net';
import { constants } from 'node:os';
import { isatty } from 'node:tty';
import { complain } from '@dle/cli-kit/internal';
import { DleError } from '@dle/common';
import { openErrorPipe } from './error-pipe.js';
import { CommandProcesses, RUN_VARIABLE } from './process-table.js';

/** The signals that are passed on to the command of `dle lock`. */
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2'] as const;
type Signal = (typeof SIGNALS)[number];

/** The signals that a terminal sends to all processes of its foreground process group. */
const FROM_TERMINAL: ReadonlySet<Signal> = new Set(['SIGINT', 'SIGQUIT', 'SIGHUP']);

/** The signals that ask a command to end. */
const ENDING: ReadonlySet<Signal> = new Set(['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT']);

/** Interval for checking whether processes of a command still run, in milliseconds. */
const CHECK_MS = 50;

/** After this number of checks, the user learns which processes still run. */
const CHECKS_UNTIL_NOTICE = 20;

/** How much of the error output of a job's command is kept, in characters. */
const KEPT_OUTPUT = 1_800;

/**
 * How long to wait for the end of that output after the command has ended, in milliseconds. A
 * process in the background may keep it open.
 */
const OUTPUT_MS = 250;

/** Exit codes as in shells. */
const EXIT_NOT_RUNNABLE = 126;
const EXIT_NO_COMMAND = 127;
const EXIT_SIGNAL = 128;

/**
 * A command that shares the terminal and the standard streams of this process.
 *
 * On a terminal, the command stays in the process group: it can read the terminal, Ctrl-C reaches
 * both processes, and Ctrl-Z stops both. Otherwise it gets its own process group, so that a signal
 * reaches all processes that it starts.
 */
export class ChildCommand {
  /**
   * The exit code of the command, or 126 or 127 if it could not be started. If the command was
   * asked to end, this waits for all processes that it has started: a shell often ends before its
   * job.
   */
  readonly exitCode: Promise<number>;
  /** Undefined if the command could not be started. */
  readonly pid: number | undefined;
  /** The end of what a command with `input` has written to its standard error. */
  errorOutput = '';
  // Do not touch `process.stdin`: that would make standard input non-blocking for the command, too.
  readonly #isOnTerminal: boolean;
  readonly #processes: CommandProcesses;
  /** The last signal that asked the command to end. */
  #ending: Signal | undefined;

  /**
   * Starts the command. For `run`, see `CommandProcesses`. If `input` is given, it is the standard
   * input of the command, which then does not share the terminal, and whose error output passes
   * through this process.
   */
  constructor(
    words: readonly string[],
    run: string,
    variables: Readonly<Record<string, string>>,
    input?: Uint8Array,
  ) {
    const [program = '', ...args] = words;
    this.#isOnTerminal = input === undefined && [0, 1, 2].some((descriptor) => isatty(descriptor));
    const pipe = input === undefined ? undefined : openErrorPipe();
    const child = spawn(program, args, {
      stdio: input === undefined ? 'inherit' : ['pipe', 'inherit', pipe?.descriptor ?? 'pipe'],
      env: { ...process.env, ...variables, [RUN_VARIABLE]: run },
      detached: !this.#isOnTerminal,
    });
    if (pipe !== undefined) closeSync(pipe.descriptor);
    // A command may end without reading its input.
    child.stdin?.on('error', () => {}).end(input);
    const errors = pipe?.output ?? (child.stderr as Socket | null);
    const decoder = new TextDecoder();
    errors?.unref().on('data', (chunk: Buffer) => {
      process.stderr.write(chunk);
      const text = this.errorOutput + decoder.decode(chunk, { stream: true });
      this.errorOutput = text.slice(-KEPT_OUTPUT);
    });
    this.pid = child.pid;
    this.#processes = new CommandProcesses(run, child.pid);
    this.exitCode = new Promise((resolve) => {
      child.on('error', (error: NodeJS.ErrnoException) => {
        if (child.pid !== undefined) return;
        const isMissing = error.code === 'ENOENT';
        const advice =
          process.platform === 'win32' ? `; if it is a script, write cmd /c ${program}` : '';
        const message = `command not found: ${program}${advice}`;
        complain('dle', isMissing ? message : `DLE_IO: ${error.message}`);
        resolve(isMissing ? EXIT_NO_COMMAND : EXIT_NOT_RUNNABLE);
      });
      child.on('exit', async (code, signal) => {
        const exitCode = code ?? EXIT_SIGNAL + constants.signals[signal!];
        if (errors?.closed === false) await endOf(errors);
        if (this.#ending !== undefined) await this.#endRest();
        resolve(exitCode);
      });
    });
  }

  /** Passes on a signal that this process has received. */
  send(signal: Signal): void {
    if (ENDING.has(signal)) this.#ending = signal;
    const isReceived = this.#isOnTerminal && FROM_TERMINAL.has(signal);
    if (!isReceived) this.#processes.signalAll(signal);
  }

  /** Asks all processes of the command to end. */
  end(): void {
    this.#ending = 'SIGTERM';
    this.#processes.signalAll('SIGTERM');
  }

  /** Ends all processes of the command. */
  kill(): void {
    this.#processes.signalAll('SIGKILL');
  }

  /** Resolves when no process of the command runs any more. */
  async #endRest(): Promise<void> {
    // The other processes have already received a SIGTERM.
    if (this.#ending !== 'SIGTERM') this.#processes.signalAll('SIGTERM');
    for (let check = 0; ; check++) {
      const rest = this.#processes.list();
      if (rest.length === 0) return;
      if (check === CHECKS_UNTIL_NOTICE) {
        complain('dle', `waiting for the end of processes of the command: ${rest.join(', ')}`);
      }
      await new Promise((resolve) => setTimeout(resolve, CHECK_MS));
    }
  }
}

function endOf(output: Socket): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, OUTPUT_MS);
    output.once('close', () => resolve(clearTimeout(timer)));
  });
}

/**
 * Handles the signals of this process. Before the command starts, a signal aborts the wait for the
 * lock. Afterwards, it is passed on to the command.
 */
export class Signals implements Disposable {
  readonly #asking = new AbortController();
  #command: ChildCommand | undefined;
  readonly #receive = (signal: Signal): void => {
    if (this.#command !== undefined) this.#command.send(signal);
    else this.#asking.abort(new DleError('DLE_ABORTED', `interrupted by ${signal}`));
  };

  constructor() {
    for (const signal of SIGNALS) process.on(signal, this.#receive);
  }

  /** Aborts if a signal arrives before the command has started. */
  get stop(): AbortSignal {
    return this.#asking.signal;
  }

  forwardTo(command: ChildCommand): void {
    this.#command = command;
  }

  [Symbol.dispose](): void {
    for (const signal of SIGNALS) process.off(signal, this.#receive);
  }
}
