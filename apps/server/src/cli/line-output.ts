import { constants, openSync, writeSync } from 'node:fs';
import { isatty } from 'node:tty';

/** Maximum size of the lines that wait to be written, in bytes. */
const MAX_PENDING_BYTES = 1024 * 1024;
/** Time between two attempts to write the waiting lines, in milliseconds. */
const RETRY_MS = 100;
/** At the exit, the output gives up if its reader accepts nothing for this many milliseconds. */
const EXIT_TIMEOUT_MS = 250;
const EXIT_RETRY_MS = 5;

/** The number of lost lines, and the system's message about the last failed write. */
export interface LostLines {
  readonly lines: number;
  readonly reason: string;
}

/**
 * Writes lines to standard output or standard error. It never throws and never blocks, even if the
 * disk is full or the reader of a pipe does not read. Lines that cannot be written wait for the
 * next attempt. If too many wait, further lines are lost.
 */
export class LineOutput {
  readonly #descriptor: number;
  readonly #lost: (lost: LostLines) => void;
  /** The lines that wait to be written. The first one may be the rest of a partly written line. */
  #pending: Buffer[] = [];
  #pendingBytes = 0;
  #lostLines = 0;
  #reason = '';
  #timer: NodeJS.Timeout | undefined;

  /** `lost` is called when lines can be written again. It may write a line about the lost ones. */
  constructor(stream: 'stdout' | 'stderr', lost: (lost: LostLines) => void = () => {}) {
    this.#descriptor = openNonBlocking(stream);
    this.#lost = lost;
    process.on('exit', () => this.#finish());
  }

  write(line: string): void {
    const bytes = Buffer.from(line);
    // After a lost line, all further ones are lost until `lost` has been called. The order of the
    // lines stays correct.
    if (this.#lostLines > 0 || this.#pendingBytes + bytes.length > MAX_PENDING_BYTES) {
      this.#lostLines++;
      return;
    }
    this.#pending.push(bytes);
    this.#pendingBytes += bytes.length;
    if (this.#timer === undefined) this.#writePending();
  }

  #writePending(): void {
    this.#timer = undefined;
    if (this.#tryToWrite()) return;
    this.#timer ??= setTimeout(() => this.#writePending(), RETRY_MS).unref();
  }

  /** Returns whether all lines are written. */
  #tryToWrite(): boolean {
    let done = 0;
    try {
      for (const line of this.#pending) {
        const written = writeSync(this.#descriptor, line);
        this.#pendingBytes -= written;
        if (written < line.length) {
          this.#pending[done] = line.subarray(written);
          break;
        }
        done++;
      }
    } catch (thrown) {
      this.#reason = (thrown as Error).message;
    }
    this.#pending = this.#pending.slice(done);
    if (this.#pending.length > 0) return false;
    if (this.#lostLines > 0) {
      const lost = { lines: this.#lostLines, reason: this.#reason };
      this.#lostLines = 0;
      this.#lost(lost);
    }
    return this.#pending.length === 0;
  }

  /** Writes the last lines at the exit. Timers no longer run, so it blocks. */
  #finish(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const sleeper = new Int32Array(new SharedArrayBuffer(4));
    let before = Number.POSITIVE_INFINITY;
    for (let waited = 0; !this.#tryToWrite() && waited < EXIT_TIMEOUT_MS; waited += EXIT_RETRY_MS) {
      if (this.#pendingBytes < before) waited = 0;
      before = this.#pendingBytes;
      Atomics.wait(sleeper, 0, 0, EXIT_RETRY_MS);
    }
  }
}

/** Returns a descriptor of the stream whose writes fail instead of blocking. */
function openNonBlocking(stream: 'stdout' | 'stderr'): number {
  const descriptor = stream === 'stdout' ? 1 : 2;
  if (!isatty(descriptor)) {
    // Node makes pipes and sockets non-blocking when it opens the stream.
    void process[stream];
    return descriptor;
  }
  try {
    // Node leaves terminals blocking, and the shell shares this one. Opening it again gives a
    // separate file description, which can be non-blocking.
    const { O_WRONLY, O_NONBLOCK, O_NOCTTY } = constants;
    return openSync(`/dev/fd/${descriptor}`, O_WRONLY | O_NONBLOCK | O_NOCTTY);
  } catch {
    return descriptor;
  }
}
