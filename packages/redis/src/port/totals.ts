/** What has a rate. */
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
  /** They were refused before they ran, and are not among the calls. */
  rejected: number;
  failed: number;
  /** The calls by the number of bits that their time in microseconds has. */
  readonly buckets: Float64Array;
}

/** Scripts can make up codes of errors. Further ones are not counted by code. */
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
    // Running commands count in the objects that they have, also `CONFIG RESETSTAT` itself.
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
