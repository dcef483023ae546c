import type { DleError } from '@dle/common';
import { startMicrotask } from '@dle/common/internal';
import { type Answer, DeferredAnswer } from '@dle/net';
import type { Settle } from '../../state/records/batch.js';

export interface ResponderComponents {
  /** Returns the error that the client gets. */
  readonly toClientError: (thrown: unknown) => DleError;
}

/** Answers requests that had to wait. */
export class Responder {
  readonly #components: ResponderComponents;

  constructor(components: ResponderComponents) {
    this.#components = components;
  }

  /** Calls `begin` with a callback, and returns a deferred answer that the callback settles. */
  defer(begin: (settle: Settle) => void): DeferredAnswer {
    const later = new DeferredAnswer();
    const settle: Settle = (error, answer) => {
      if (answer === undefined) this.fail(later, error);
      else later.answer(answer);
    };
    // A function literal in this place would keep the request in the old heap.
    settle.wait = later.wait.bind(later);
    begin(settle);
    return later;
  }

  /** Converts a promise of an answer into a `DeferredAnswer`. */
  promised(answer: Promise<Answer>): DeferredAnswer {
    const later = new DeferredAnswer();
    this.#follow(later, answer);
    return later;
  }

  /** Answers `later` with what `read` returns or throws. */
  respond(later: DeferredAnswer, read: () => Answer | Promise<Answer>): void {
    this.attempt(later, () => {
      const answer = read();
      if (answer instanceof Promise) this.#follow(later, answer);
      else later.answer(answer);
    });
  }

  /** Calls `work`. If it throws, `later` fails with that error. */
  attempt(later: DeferredAnswer, work: () => void): void {
    try {
      work();
    } catch (thrown) {
      this.fail(later, thrown);
    }
  }

  /**
   * Fails `later` in a microtask, because the caller may be in the middle of handling a Raft event,
   * and `toClientError` may stop Raft.
   */
  fail(later: DeferredAnswer, thrown: unknown): void {
    startMicrotask(() => later.fail(this.#components.toClientError(thrown)));
  }

  #follow(later: DeferredAnswer, answer: Promise<Answer>): void {
    answer.then(
      (found) => later.answer(found),
      (thrown: unknown) => this.fail(later, thrown),
    );
  }
}
