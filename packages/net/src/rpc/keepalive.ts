import type { Clock } from '@dle/common';

/** The connection counts as dead after this many intervals without data. */
const MAX_SILENT_INTERVALS = 2;

export interface KeepaliveComponents {
  readonly clock: Clock;
  /** Sends a ping, which the other side answers. */
  readonly ping: () => void;
  /** Called when the other side has been silent for too long. */
  readonly dead: (silentMs: number) => void;
}

/**
 * Detects dead connections. Each side sends something at least once per interval, and sends a ping
 * if it has received nothing in an interval. After two to three silent intervals the connection
 * counts as dead.
 *
 * It counts intervals instead of the time since the last byte. A process that was stopped for a
 * minute must first read the data that arrived meanwhile.
 */
export class Keepalive {
  /** To be set when data was received, and when a frame was queued. */
  hasReceived = true;
  hasSent = true;
  /** Set while this side is too busy to read, because silence then means nothing. */
  isPaused = false;
  readonly #clock: Clock;
  readonly #ping: () => void;
  readonly #dead: (silentMs: number) => void;
  readonly #intervalMs: number;
  #cancel: (() => void) | undefined;
  #silentIntervals = 0;

  constructor(components: KeepaliveComponents, options: { readonly intervalMs: number }) {
    this.#clock = components.clock;
    this.#ping = components.ping;
    this.#dead = components.dead;
    this.#intervalMs = options.intervalMs;
  }

  start(): void {
    this.#cancel = this.#clock.setTimer(() => this.#tick(), this.#intervalMs);
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  #tick(): void {
    this.#silentIntervals = this.hasReceived || this.isPaused ? 0 : this.#silentIntervals + 1;
    if (!this.hasReceived || !this.hasSent) this.#ping();
    this.hasReceived = false;
    this.hasSent = false;
    this.start();
    if (this.#silentIntervals < MAX_SILENT_INTERVALS) return;
    // After a delay of the event loop, the timer may fire before received data is read. Deferring
    // reads it first.
    this.#clock.defer(() => {
      if (this.#cancel === undefined || this.hasReceived) return;
      this.#dead(this.#silentIntervals * this.#intervalMs);
    });
  }
}
