import { constants } from 'node:os';
import { isatty } from 'node:tty';

const STOPPED = 0;
/** Exit code of a process that a signal has ended, without the number of the signal. */
const EXIT_SIGNAL = 128;
/**
 * npm forwards a signal that the terminal has already sent to this process. A second signal within
 * this time, in milliseconds, is the same one.
 */
const SAME_SIGNAL_MS = 100;

export type StopSignal = 'SIGTERM' | 'SIGINT';

/**
 * Handles SIGTERM and SIGINT. The first signal starts the shutdown, and another one exits at once.
 * Created before everything else, because the system ignores unhandled signals to process 1 of a
 * container.
 */
export class StopSignals {
  #reload: () => void = () => {};
  #stop: (signal: StopSignal) => void = () => process.exit(STOPPED);
  #stoppingSince: number | undefined;

  constructor() {
    for (const signal of ['SIGTERM', 'SIGINT'] as const) {
      process.on(signal, () => this.#take(signal));
    }
    // At a terminal, SIGHUP means that the terminal was closed, and must end the process.
    const hasTerminal = [0, 1, 2].some(isatty);
    if (!hasTerminal) process.on('SIGHUP', () => this.#reload());
  }

  /** Sets what the process does on SIGHUP, unless it was started at a terminal. */
  onReload(reload: () => void): void {
    this.#reload = reload;
  }

  /** Sets how the process shuts down. Before the first call, a signal ends the process at once. */
  onStop(stop: (signal: StopSignal) => void): void {
    this.#stop = stop;
  }

  #take(signal: StopSignal): void {
    const now = performance.now();
    if (this.#stoppingSince === undefined) {
      this.#stoppingSince = now;
      this.#stop(signal);
    } else if (now - this.#stoppingSince > SAME_SIGNAL_MS) {
      process.exit(EXIT_SIGNAL + constants.signals[signal]);
    }
  }
}
