import { type Clock, DleError } from '@dle/common';
import type { Backend, QueuedCall, Step } from '../../backend.js';
import { isReadOnly } from '../../commands/run-step.js';
import { errorReply } from '../../protocol/errors.js';
import { CLIENT_LEFT } from '../dropped.js';

const STOPPING = errorReply(
  new DleError('DLE_CLOSED', 'the node stops while its clients are paused'),
);
/** The longest pause, in milliseconds, because timers have 31 bits. Longer pauses are capped. */
const MAX_MS = 2 ** 31 - 1;

type Call = Parameters<Backend['run']>;

/** The calls that have begun between two calls of `whenAnswered`, and are not answered yet. */
interface Running {
  count: number;
  ended?: () => void;
}

/** Passes the steps of clients on to the backend, and holds them back during `CLIENT PAUSE`. */
export class Pause {
  mode: 'write' | 'all' | undefined;
  readonly #backend: Backend;
  readonly #clock: Clock;
  #until = 0;
  #cancelTimer: (() => void) | undefined;
  readonly #held: (() => void)[] = [];
  #running: Running = { count: 0 };
  #earlierEnded: Promise<unknown> = Promise.resolve();
  #isStopping = false;

  constructor(backend: Backend, clock: Clock) {
    this.#backend = backend;
    this.#clock = clock;
  }

  /**
   * Begins a pause, and resolves when the running steps are answered. Overlapping pauses combine to
   * the later end and the stricter mode.
   */
  async begin(ms: number, isAll: boolean): Promise<void> {
    const now = this.#clock.now();
    this.mode = isAll || this.mode === 'all' ? 'all' : 'write';
    this.#until = Math.max(this.#until, now + Math.min(ms, MAX_MS));
    this.#cancelTimer?.();
    if (!this.#isStopping) {
      this.#cancelTimer = this.#clock.setTimer(() => this.end(), this.#until - now);
    }
    await this.whenAnswered();
  }

  /** Resolves when the steps that are at the backend now are answered. */
  async whenAnswered(): Promise<void> {
    const running = this.#running;
    this.#running = { count: 0 };
    if (running.count > 0) {
      const ended = new Promise<void>((resolve) => {
        running.ended = resolve;
      });
      this.#earlierEnded = this.#earlierEnded.then(() => ended);
    }
    await this.#earlierEnded;
  }

  end(): void {
    this.mode = undefined;
    this.#until = 0;
    this.#release();
  }

  /** Called when the node stops. From then on, paused steps are refused instead of held. */
  stop(): void {
    this.#isStopping = true;
    this.#release();
  }

  /** Resolves when the pause is over, or the node stops. */
  whenOver(): Promise<void> {
    if (this.mode === undefined || this.#isStopping) return Promise.resolve();
    return new Promise((resolve) => this.#held.push(resolve));
  }

  /** See `Backend.enqueue`. During a pause, there must be no call `after`. */
  run(steps: Call[0], options: Call[1], done: Call[2], after?: QueuedCall): QueuedCall | undefined {
    if (this.mode !== undefined && this.#concerns(steps[0]!)) {
      if (this.#isStopping) done(steps.map(() => STOPPING));
      else {
        this.#held.push(() => {
          if (options.isGone?.()) done(steps.map(() => errorReply(CLIENT_LEFT)));
          else this.run(steps, options, done);
        });
      }
      return undefined;
    }
    // Only the steps before the first paused step run now. The port sends the rest again.
    const end = this.mode === undefined ? -1 : steps.findIndex((step) => this.#concerns(step));
    const part = end < 0 ? steps : steps.slice(0, end);
    const running = this.#running;
    running.count++;
    const ended: Call[2] = (replies, rest) => {
      if (--running.count === 0) running.ended?.();
      done(replies, rest);
    };
    const call = this.#backend.enqueue(part, options, ended, after);
    return end < 0 ? call : undefined;
  }

  #concerns(step: Step): boolean {
    return this.mode === 'all' || !isReadOnly(step);
  }

  #release(): void {
    this.#cancelTimer?.();
    for (const goOn of this.#held.splice(0)) goOn();
  }
}
