import type { Logger } from '@dle/common';
import type { VirtualTime } from '@dle/virtual';

/** Number of recent lines to keep, for the report of a failure. */
const KEPT_LINES = 150;

/** The history of a run. Two runs with equal hashes were equal. */
export class RunHistory {
  readonly #listener: ((line: string) => void) | undefined;
  readonly #lines: string[] = [];
  #hash = 0x811c9dc5;

  constructor(listener: ((line: string) => void) | undefined) {
    this.#listener = listener;
  }

  /** FNV-1a hash of all events. */
  get hash(): string {
    return (this.#hash >>> 0).toString(16).padStart(8, '0');
  }

  /** The most recent lines. */
  get lines(): readonly string[] {
    return this.#lines.slice(-KEPT_LINES);
  }

  /** Adds an event with a line of text. */
  say(time: number, source: string, what: string): void {
    const line = `${time.toFixed(3).padStart(11)} ms ${source}: ${what}`;
    for (let place = 0; place < line.length; place++) this.#mix(line.charCodeAt(place));
    this.#listener?.(line);
    this.#lines.push(line);
    if (this.#lines.length > 4 * KEPT_LINES) this.#lines.splice(0, 3 * KEPT_LINES);
  }

  /** Adds an event without text. */
  add(time: number, actor: number): void {
    const microseconds = Math.round(time * 1_000);
    this.#mix(microseconds & 0xffff);
    this.#mix(microseconds >>> 16);
    this.#mix(actor);
  }

  #mix(value: number): void {
    this.#hash = Math.imul(this.#hash ^ value, 0x01000193);
  }
}

/** Writes the log lines of a process to the history. */
export function loggerFor(time: VirtualTime, runHistory: RunHistory, source: string): Logger {
  const say = (level: string, fields: object, message: string): void => {
    const { err } = fields as { err?: Error };
    const why = err === undefined ? '' : `: ${err.message}`;
    runHistory.say(time.now, source, `[${level}] ${message}${why}`);
  };
  return {
    debug: () => {},
    info: (fields, message) => say('info', fields, message),
    warn: (fields, message) => say('warn', fields, message),
    error: (fields, message) => say('error', fields, message),
  };
}
