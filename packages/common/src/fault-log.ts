import type { Clock } from './clock.js';
import type { DleError } from './errors.js';
import type { Logger } from './logger.js';

/** A fault ends if it is not reported for this time, in milliseconds. */
const QUIET_MS = 60_000;
/**
 * The limits for subjects, and for kinds of faults per subject. Further ones are logged as `debug`.
 */
const MAX_SUBJECTS = 1_000;
const MAX_KINDS = 16;

interface Fault {
  readonly since: number;
  lastAt: number;
  times: number;
  /** The first message that was logged as a warning. Undefined if there was none. */
  told: string | undefined;
  /** The last time at which each kind was reported. */
  readonly kinds: Map<string, number>;
  cancelTimer: () => void;
}

/**
 * Logs repeated faults without flooding the log: when a fault starts, when its kind changes, and
 * when it ends. Callers report each occurrence with a subject, such as an address or a job.
 * Repeated faults of a known kind are logged as `debug`.
 */
export class FaultLog {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #lastingMs: number;
  readonly #faults = new Map<string, Fault>();

  /** `lastingMs`: faults that end sooner are normal, and are not logged as warnings. Default 0. */
  constructor(
    components: { readonly clock: Clock; readonly logger: Logger },
    { lastingMs = 0 }: { readonly lastingMs?: number } = {},
  ) {
    this.#clock = components.clock;
    this.#logger = components.logger;
    this.#lastingMs = lastingMs;
  }

  /**
   * Reports an occurrence of a fault. The codes of `error` determine its kind; without an error,
   * the message does.
   */
  report(subject: string, message: string, error?: DleError, fields: object = {}): void {
    const kind = error === undefined ? message : codesOf(error);
    const isNews = this.#isNews(subject, kind, message);
    const code = error === undefined ? {} : { code: error.code };
    this.#logger[isNews ? 'warn' : 'debug']({ ...fields, ...code }, message);
  }

  /** Ends the fault of `subject`, if it has one. */
  end(subject: string): void {
    const fault = this.#faults.get(subject);
    if (fault !== undefined) this.#end(subject, fault, this.#clock.now());
  }

  /** Ends all faults without a message. */
  clear(): void {
    for (const { cancelTimer } of this.#faults.values()) cancelTimer();
    this.#faults.clear();
  }

  #isNews(subject: string, kind: string, message: string): boolean {
    const fault = this.#faults.get(subject) ?? this.#begin(subject);
    if (fault === undefined) return false;
    const now = this.#clock.now();
    fault.times++;
    fault.lastAt = now;
    if (now - fault.since < this.#lastingMs) return false;
    const before = fault.kinds.get(kind);
    if (before === undefined && fault.kinds.size >= MAX_KINDS) return false;
    fault.kinds.set(kind, now);
    fault.told ??= message;
    return before === undefined || now - before >= QUIET_MS;
  }

  #begin(subject: string): Fault | undefined {
    if (this.#faults.size >= MAX_SUBJECTS) return undefined;
    const now = this.#clock.now();
    const fault: Fault = {
      since: now,
      lastAt: now,
      times: 0,
      told: undefined,
      kinds: new Map(),
      cancelTimer: () => {},
    };
    this.#faults.set(subject, fault);
    this.#endWhenQuiet(subject, fault, QUIET_MS);
    return fault;
  }

  #endWhenQuiet(subject: string, fault: Fault, afterMs: number): void {
    fault.cancelTimer = this.#clock.setTimer(() => {
      const leftMs = fault.lastAt + QUIET_MS - this.#clock.now();
      if (leftMs > 0) this.#endWhenQuiet(subject, fault, leftMs);
      else this.#end(subject, fault, fault.lastAt);
    }, afterMs);
  }

  #end(subject: string, fault: Fault, at: number): void {
    this.#faults.delete(subject);
    fault.cancelTimer();
    const { since, times, told } = fault;
    if (told === undefined) return;
    const seconds = Math.round((at - since) / 100) / 10;
    const message = `over after ${seconds} s, ${times} times in all: ${told}`;
    this.#logger.info({ seconds, times }, message);
  }
}

/**
 * Joins the codes of the error and of its causes. The messages are not suitable, because they may
 * differ in a port number.
 */
function codesOf(error: DleError): string {
  const codes: string[] = [];
  let cause: unknown = error;
  while (Error.isError(cause) && codes.length < MAX_KINDS) {
    codes.push('code' in cause ? String(cause.code) : cause.name);
    cause = cause.cause;
  }
  return codes.join();
}
