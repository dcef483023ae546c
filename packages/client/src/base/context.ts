import { AsyncResource } from 'node:async_hooks';

/**
 * Returns a function that calls `callback` in the async context of this moment. All callers of a
 * client share its connections, timers and watches, which have the context of the first one.
 * `AsyncResource.bind` does the same, but takes twenty times as long.
 */
export function inThisContext<Given extends unknown[], Result>(
  callback: (...given: Given) => Result,
): (...given: Given) => Result {
  const context = new AsyncResource('dle');
  return (...given) => context.runInAsyncScope(callback, undefined, ...given);
}
