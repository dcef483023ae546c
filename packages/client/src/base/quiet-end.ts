/** Errors of waits that the program itself has ended. */
const quiet = new WeakSet<object>();

/**
 * Marks the error of a wait that ends because the program closes its client or session. Usually the
 * program does not expect it, and Node must not end the process because nobody handles it.
 */
export function endedByProgram<Thrown extends object>(error: Thrown): Thrown {
  quiet.add(error);
  const isListening = process.listeners('unhandledRejection').includes(ignoreQuiet);
  if (!isListening) process.on('unhandledRejection', ignoreQuiet);
  return error;
}

/** For async functions of the program that await such a wait, and that nobody awaits. */
function ignoreQuiet(reason: unknown): void {
  if (quiet.has(reason as object)) return;
  // All other errors are for the program, or for Node if the program does not listen.
  process.off('unhandledRejection', ignoreQuiet);
  if (process.listenerCount('unhandledRejection') === 0) void Promise.reject(reason);
}

/**
 * Returns the result of the async function `work` to the program, which can handle it later or
 * never.
 */
export function quietly<Result>(work: () => Promise<Result>): Promise<Result> {
  const result = work().catch((thrown: unknown) => {
    if (quiet.has(thrown as object)) result.catch(() => {});
    throw thrown;
  });
  return result;
}
