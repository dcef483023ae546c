/** What has a rate. */
interface Traffic {
  readonly commands: number;
  readonly receivedBytes: number;
  readonly sentBytes: number;
}

const NONE: Traffic = { commands: 0, receivedBytes: 0, sentBytes: 0 };

/** What a port has served since it started, or since `CONFIG RESETSTAT`. */
export class Totals implements Traffic {
  connections = 0;
  commands = 0;
  errors = 0;
  receivedBytes = 0;
  sentBytes = 0;
  /** How often sockets were read and written. */
  reads = 0;
  writes = 0;
  /** When the present second ends, and the totals at its beginning. */
  #endsAt = Number.NEGATIVE_INFINITY;
  #before = NONE;
  #lastSecond = NONE;

  /** Call it before counting what happens at `now`, in monotonic milliseconds. */
  advance(now: number): void {
    if (now >= this.#endsAt) this.#beginSecond(now);
  }

  /** Returns the traffic of the last whole second. */
  ratesAt(now: number): Traffic {
    this.advance(now);
    return this.#lastSecond;
  }

  reset(): void {
    Object.assign(this, new Totals());
    this.#before = NONE;
    this.#lastSecond = NONE;
  }

  #beginSecond(now: number): void {
    const { commands, receivedBytes, sentBytes } = this;
    const hasPaused = now >= this.#endsAt + 1_000;
    this.#lastSecond = hasPaused
      ? NONE
      : {
          commands: commands - this.#before.commands,
          receivedBytes: receivedBytes - this.#before.receivedBytes,
          sentBytes: sentBytes - this.#before.sentBytes,
        };
    this.#before = { commands, receivedBytes, sentBytes };
    this.#endsAt = (hasPaused ? now : this.#endsAt) + 1_000;
  }
}
