import type { Answer } from '../wire/types.js';

/** Receives the error of a request, or its answer. */
export type Outcome = (error: unknown, answer: Answer | undefined) => void;

/**
 * Called when a request has ended, with its error (undefined if it succeeded) and its start time.
 */
export type Observer = (error: unknown, beganAt: number) => void;

/** Called when a request of this size begins to wait, and with a negative size when it ends. */
export type WaitingChanged = (bytes: number) => void;

/**
 * An answer that the handler gives later. It calls back synchronously. Promises need several extra
 * microtasks, which are a large part of the leader's work for a put.
 */
export class DeferredAnswer {
  #outcome: Outcome | undefined;
  #observer: Observer | undefined;
  #beganAt = 0;
  #isSettled = false;
  #error: unknown;
  #answer: Answer | undefined;
  #isWaiting = false;
  #waitingChanged: WaitingChanged | undefined;
  #bytes = 0;

  /**
   * Marks the request as a long poll, which may wait for later requests on the same connection. It
   * then no longer counts toward backpressure, so the handler must limit such requests itself.
   */
  wait(): void {
    if (this.#isWaiting || this.#isSettled) return;
    this.#isWaiting = true;
    this.#waitingChanged?.(this.#bytes);
  }

  answer(answer: Answer): void {
    this.#settle(undefined, answer);
  }

  /** Fails the request, as if the handler had thrown `error`. */
  fail(error: unknown): void {
    this.#settle(error, undefined);
  }

  /** Calls `outcome` once the request has ended, or immediately if it has ended already. */
  onSettled(outcome: Outcome): void {
    this.#outcome = outcome;
    if (this.#isSettled) outcome(this.#error, this.#answer);
  }

  /**
   * Calls `changed` with the request's size `bytes` when it begins to wait, and with `-bytes` when
   * it ends. The size is passed along so that one function can serve all requests.
   */
  onWaiting(changed: WaitingChanged, bytes: number): void {
    this.#waitingChanged = changed;
    this.#bytes = bytes;
    if (this.#isWaiting && !this.#isSettled) changed(bytes);
  }

  /** Calls `observer` when the request ends. It gets `beganAt`, so one function can serve all. */
  onEnded(observer: Observer, beganAt: number): void {
    this.#observer = observer;
    this.#beganAt = beganAt;
    if (this.#isSettled) observer(this.#error, beganAt);
  }

  #settle(error: unknown, answer: Answer | undefined): void {
    if (this.#isSettled) return;
    this.#isSettled = true;
    this.#error = error;
    this.#answer = answer;
    if (this.#isWaiting) this.#waitingChanged?.(-this.#bytes);
    this.#observer?.(error, this.#beganAt);
    this.#outcome?.(error, answer);
  }
}
