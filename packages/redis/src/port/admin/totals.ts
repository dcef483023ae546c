/** The counters for which `INFO` also shows a rate per second. */
interface Traffic {
  readonly commands: number;
  readonly receivedBytes: number;
  readonly sentBytes: number;
}

/** What `INFO commandstats` shows of a command. */
export interface CommandStats {
  calls: number;
  /** For how long the calls have run, in milliseconds. */
  ms: number;
  /** The number of commands that were refused before they ran. They are not counted in `calls`. */
  rejected: number;
  failed: number;
  /** A histogram of the calls, indexed by the bit length of their duration in microseconds. */
  readonly buckets: Float64Array;
}

/** Only this many different error codes are counted, because scripts can invent codes. */
const MAX_ERROR_CODES = 128;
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
  /** By the name of the command, with its subcommand. */
  readonly byCommand: Map<string, CommandStats> = new Map();
  /** By the first word of the error. */
  readonly byError: Map<string, number> = new Map();
  /** When the present second ends, and the totals at its beginning. */
  #endsAt = Number.NEGATIVE_INFINITY;
  #before = NONE;
  #lastSecond = NONE;

  statsOf(name: string): CommandStats {
    let stats = this.byCommand.get(name);
    if (stats === undefined) {
      stats = noCalls();
      this.byCommand.set(name, stats);
    }
    return stats;
  }

  countError(code: string): void {
    const count = this.byError.get(code) ?? 0;
    this.errors++;
    if (count > 0 || this.byError.size < MAX_ERROR_CODES) this.byError.set(code, count + 1);
  }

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
    // The statistics are reset in place, because running commands, including this one, refer to
    // them.
    const { byCommand } = this;
    for (const stats of byCommand.values()) Object.assign(stats, noCalls());
    Object.assign(this, new Totals(), { byCommand });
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

function noCalls(): CommandStats {
  return { calls: 0, ms: 0, rejected: 0, failed: 0, buckets: new Float64Array(33) };
}
