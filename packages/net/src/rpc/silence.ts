import type { Clock } from '@dle/common';

/** How often the connection is checked while answers are owed, in milliseconds. */
const CHECK_MS = 250;

/**
 * The silence is reported after this many checks in a row without data. The first of them has sent
 * a ping.
 */
const CHECKS_UNTIL_REPORT = 2;

/**
 * The slowest network that counts as working, in bytes per millisecond. The answer to a ping can
 * only arrive after all earlier bytes were sent.
 */
const MIN_BYTES_PER_MS = 256;

export interface SilenceComponents {
  readonly clock: Clock;
  readonly connection: {
    /** When data was last received. */
    readonly receivedAt: number;
    /** The number of bytes that the operating system has accepted in total. */
    readonly outbox: { readonly takenBytes: number };
    /** Sends a ping, which the other side answers. */
    ping(): void;
  };
  readonly isAwaitingAnswers: () => boolean;
  /** Called after half a second of silence. */
  readonly noticed: () => void;
}

/**
 * Distinguishes a slow handler on the other side from a process that hangs or is unreachable: only
 * the former answers pings. It checks the connection only while answers are owed, and much more
 * often than `Keepalive`.
 *
 * It counts checks instead of time. A process that was suspended must first read the data that
 * arrived meanwhile.
 */
export class Silence {
  readonly #components: SilenceComponents;
  #cancel: (() => void) | undefined;
  #silentChecks = 0;
  #receivedAt = 0;
  #takenBytes = 0;

  constructor(components: SilenceComponents) {
    this.#components = components;
  }

  /** How long the other side has been silent, in milliseconds. */
  get ms(): number {
    if (this.#silentChecks === 0) return 0;
    const isSilent = this.#components.connection.receivedAt === this.#receivedAt;
    return isSilent ? this.#silentChecks * CHECK_MS : 0;
  }

  /** Like `ms`, minus the time that a slow network needs for the bytes sent meanwhile. */
  get unexplainedMs(): number {
    const bytes = this.#components.connection.outbox.takenBytes - this.#takenBytes;
    return Math.max(0, this.ms - bytes / MIN_BYTES_PER_MS);
  }

  /** Starts the checks. Call this when a request was sent. */
  begin(): void {
    if (this.#cancel !== undefined) return;
    this.#reset();
    this.#schedule();
  }

  end(): void {
    this.#cancel?.();
  }

  #check(): void {
    this.#cancel = undefined;
    const { connection, isAwaitingAnswers, noticed } = this.#components;
    if (!isAwaitingAnswers()) {
      this.#silentChecks = 0;
      return;
    }
    this.#schedule();
    if (connection.receivedAt !== this.#receivedAt) {
      this.#reset();
      return;
    }
    this.#silentChecks++;
    connection.ping();
    if (this.#silentChecks === CHECKS_UNTIL_REPORT) noticed();
  }

  #reset(): void {
    const { receivedAt, outbox } = this.#components.connection;
    this.#silentChecks = 0;
    this.#receivedAt = receivedAt;
    this.#takenBytes = outbox.takenBytes;
  }

  #schedule(): void {
    this.#cancel = this.#components.clock.setTimer(() => this.#check(), CHECK_MS);
  }
}
