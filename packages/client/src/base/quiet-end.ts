import { systemClock } from '@dle/common';

/** The errors of waiting calls that ended because the application closed its client or session. */
const quiet = new WeakSet<object>();

/** In these modes of Node, a listener does not decide whether a rejection ends the process. */
const LISTENER_IS_USELESS = /--unhandled.rejections[= ](?:strict|none|warn)(?![\w-])/;

/** Marks the error of a wait that ends because the application closes its client or session. */
export function endedByApplication<Thrown extends object>(error: Thrown): Thrown {
  quiet.add(error);
  return error;
}

/**
 * Returns the result of the async function `work`. If it rejects with an error marked by
 * `endedByApplication`, the application need not handle the rejection. Any other error is an
 * unhandled rejection as usual.
 */
export function quietly<Result>(work: () => Promise<Result>): Promise<Result> {
  const result = work().catch((thrown: unknown) => {
    if (quiet.has(thrown as object)) {
      result.catch(() => {});
      surviveThisTurn();
    }
    throw thrown;
  });
  return result;
}

/**
 * Keeps marked errors from ending the process. An async function of the application that awaits the
 * call has its own promise, whose rejection only a listener on the process can handle. This
 * listener exists until the end of the event-loop turn, and only if Node would otherwise end the
 * process. It passes all other rejections back to Node, in order.
 */
function surviveThisTurn(): void {
  const flags = `${process.env.NODE_OPTIONS} ${process.execArgv.join(' ')}`;
  if (process.listenerCount('unhandledRejection') > 0 || LISTENER_IS_USELESS.test(flags)) return;
  const remove = (): void => void process.off('unhandledRejection', listener);
  const listener = (reason: unknown): void => {
    // The application may have added a listener since.
    if (quiet.has(reason as object) || process.listenerCount('unhandledRejection') > 1) return;
    process.nextTick(() => {
      remove();
      void Promise.reject(reason);
    });
  };
  process.on('unhandledRejection', listener);
  systemClock.defer(remove);
}
