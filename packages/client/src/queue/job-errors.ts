import { DleError } from '@dle/common';
import { MAX_TTL_MS } from '@dle/protocol/internal';

/**
 * Marks the errors below, so that a worker also recognizes them if they come from another installed
 * copy of this package.
 */
const RETRY = Symbol.for('dle.retry');
/** Maximum number of causes in the description of an error. */
const MAX_CAUSES = 5;
/** Maximum length of each stack trace, in characters. */
const MAX_STACK_LENGTH = 2_000;

/** A handler throws this to fail its job at once, however many attempts are left. */
export class NoRetryError extends Error {
  override readonly name: string = 'NoRetryError';

  constructor(message?: string, options?: { readonly cause?: unknown }) {
    super(message, options);
    withoutRetry(this);
  }
}

/** Marks `error`, so that it fails a job at once. */
export function withoutRetry(error: Error): Error {
  return Object.defineProperty(error, RETRY, { value: 'never' });
}

/** A handler throws this to run its job again after `delayMs`. That uses up no attempt. */
export class RetryAfterError extends Error {
  override readonly name: string = 'RetryAfterError';

  /** @throws DleError `DLE_INVALID_ARGUMENT` */
  constructor(delayMs: number, options?: { readonly cause?: unknown }) {
    const checkedMs = checkDelay(delayMs);
    super(`retry after ${checkedMs} ms`, options);
    Object.defineProperty(this, RETRY, { value: checkedMs });
  }
}

/**
 * Returns the delay of a `RetryAfterError`, `'never'` for a `NoRetryError`, and undefined for any
 * other error.
 */
export function retryAskedBy(thrown: unknown): number | 'never' | undefined {
  return (thrown as { readonly [RETRY]?: number | 'never' } | null | undefined)?.[RETRY];
}

/** Validates a delay. A negative one, as from `dueAt - Date.now()`, counts as 0. */
export function checkDelay(delayMs: number): number {
  if (Number.isFinite(delayMs) && delayMs <= MAX_TTL_MS) return Math.max(0, Math.ceil(delayMs));
  const message = `delayMs must be a number up to ${MAX_TTL_MS}, not ${String(delayMs)}`;
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

/** Returns the message of an error and those of its causes. A handler can throw any value. */
export function describeError(thrown: unknown): string {
  const texts: string[] = [];
  const errors = [thrown];
  try {
    for (let at = 0; at < errors.length && at <= MAX_CAUSES; at++) {
      const text = textOf(errors[at]);
      if (!texts.some((earlier) => earlier.includes(text))) texts.push(text);
      const { cause, errors: parts } = Object(errors[at]) as Record<string, unknown>;
      if (cause !== undefined) errors.push(cause);
      if (Array.isArray(parts)) errors.push(...parts.slice(0, MAX_CAUSES));
    }
  } catch {
    // A getter has thrown, or the value has a cycle. Use the texts that were collected so far.
  }
  return texts.filter((text) => text !== '').join(': ') || 'an error without a text';
}

/** Returns the stack traces of an error and of its causes, if it has any. */
export function stackOf(thrown: unknown): string | undefined {
  const stacks = new Set<string>();
  try {
    for (let [at, error] = [0, thrown]; error !== undefined && at <= MAX_CAUSES; at++) {
      const { stack, cause } = Object(error) as Record<string, unknown>;
      if (typeof stack === 'string') stacks.add(shortened(stack));
      error = cause;
    }
  } catch {
    // A getter has thrown. Use the traces that were collected so far.
  }
  return [...stacks].join('\nCaused by: ') || undefined;
}

/** Cuts the message first, so that a long one leaves room for the frames. */
function shortened(stack: string): string {
  if (stack.length <= MAX_STACK_LENGTH) return stack;
  const frames = Math.max(0, stack.indexOf('\n    at '));
  const message = stack.slice(0, Math.min(frames, MAX_STACK_LENGTH / 4));
  return (message + stack.slice(frames)).slice(0, MAX_STACK_LENGTH);
}

function textOf(error: unknown): string {
  if (typeof error !== 'object' || error === null) return String(error);
  const { message, code, name } = error as Record<string, unknown>;
  const text = String(message || code || name || JSON.stringify(error));
  return text === '{}' ? '' : text;
}
