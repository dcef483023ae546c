import { DleError } from '@dle/common';

/** A promise that knows whether anybody waits for it. */
class Step<Result> extends Promise<Result> {
  isObserved = false;

  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }

  // biome-ignore lint/suspicious/noThenProperty: it is a promise
  override then<Fulfilled = Result, Rejected = never>(
    onFulfilled?: ((value: Result) => Fulfilled | PromiseLike<Fulfilled>) | null,
    onRejected?: ((reason: unknown) => Rejected | PromiseLike<Rejected>) | null,
  ): Promise<Fulfilled | Rejected> {
    this.isObserved = true;
    return super.then(onFulfilled, onRejected);
  }
}

/**
 * Runs the calls of one attempt in their order, whether the application awaits them or not. A call
 * that fails without anybody waiting for it fails the attempt.
 */
export class Steps {
  readonly #failed: { readonly step: Step<unknown>; readonly error: unknown }[] = [];
  #last: Promise<void> = Promise.resolve();
  #isOver = false;

  /** `prepare` is called at once, and may begin reads. It returns the work of the step. */
  add<Result>(prepare: () => () => Result | Promise<Result>): Promise<Result> {
    if (this.#isOver) {
      const message = 'the function of this transaction has returned: await all calls of tx in it';
      return Promise.reject(new DleError('DLE_CLOSED', message));
    }
    let work: () => Result | Promise<Result>;
    try {
      work = prepare();
    } catch (thrown) {
      work = () => Promise.reject(thrown);
    }
    const step: Step<Result> = new Step((resolve, reject) => {
      this.#last = this.#last.then(work).then(resolve, (error: unknown) => {
        this.#failed.push({ step, error });
        // `throwUnobserved` reports the error, so it is not unhandled.
        void Promise.prototype.then.call(step, undefined, () => {});
        reject(error);
      });
    });
    return step;
  }

  /** Waits for all steps, and refuses further ones. */
  async end(): Promise<void> {
    for (let last: Promise<void> | undefined; last !== this.#last; await last) last = this.#last;
    this.#isOver = true;
  }

  /** Throws the first error that nobody has waited for. */
  throwUnobserved(): void {
    const unobserved = this.#failed.find(({ step }) => !step.isObserved);
    if (unobserved !== undefined) throw unobserved.error;
  }
}
