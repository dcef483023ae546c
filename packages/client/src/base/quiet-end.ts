/** Errors of waits that the application itself has ended. */
const quiet = new WeakSet<object>();

/** Marks the error of a wait that ends because the application closes its client or session. */
export function endedByApplication<Thrown extends object>(error: Thrown): Thrown {
  quiet.add(error);
  return error;
}

/**
 * Returns the result of the async function `work`. If that is a marked error, the application need
 * not handle it. Every other error is an unhandled rejection as usual.
 */
export function quietly<Result>(work: () => Promise<Result>): Promise<Result> {
  return QuietPromise.resolve(work());
}

type Executor<Result> = (
  resolve: (result: Result | PromiseLike<Result>) => void,
  reject: (error: unknown) => void,
) => void;

/**
 * Counts as handled when it rejects with a marked error. `then`, `catch` and `finally` return
 * promises of this class, too. An async function of the application returns a plain promise, which
 * only a listener on the process could silence, and a library must not add one.
 */
class QuietPromise<Result> extends Promise<Result> {
  constructor(executor: Executor<Result>) {
    let resolve!: (result: Result) => void;
    let reject!: (error: unknown) => void;
    super((...settlers) => {
      [resolve, reject] = settlers;
    });
    const fail = (error: unknown): void => {
      if (quiet.has(error as object)) this.catch(() => {});
      reject(error);
    };
    // A result may be a promise that rejects with a marked error.
    executor((result) => void Promise.resolve(result).then(resolve, fail), fail);
  }
}
