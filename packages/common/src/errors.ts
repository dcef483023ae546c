/**
 * Whether a failed call has changed anything.
 * - `none`: it has not. The call is safe to retry.
 * - `unknown`: it may have. A retry may overwrite a later write of another client.
 */
export type Effect = 'none' | 'unknown';

/** All error codes of dle. docs/errors.md explains them and says what to do. */
export type DleErrorCode =
  // All packages.
  | 'DLE_INVALID_ARGUMENT'
  | 'DLE_ABORTED'
  | 'DLE_CLOSED'
  | 'DLE_TIMEOUT'
  | 'DLE_INTERNAL'
  // @dle/storage
  | 'DLE_LOCKED'
  | 'DLE_FORMAT'
  | 'DLE_CORRUPT'
  | 'DLE_STORAGE_POISONED'
  | 'DLE_DISK_FULL'
  | 'DLE_IO'
  | 'DLE_READ_ONLY'
  | 'DLE_KEY_TOO_LARGE'
  | 'DLE_TOO_MANY_SEGMENTS'
  | 'DLE_VALUE_TOO_LARGE'
  | 'DLE_NATIVE_UNAVAILABLE'
  // @dle/net
  | 'DLE_BAD_FRAME'
  | 'DLE_FRAME_TOO_LARGE'
  | 'DLE_HELLO_REFUSED'
  | 'DLE_CONNECTION_LOST'
  | 'DLE_OVERLOADED'
  | 'DLE_ADDRESS_IN_USE'
  // @dle/raft, @dle/server, @dle/client
  | 'DLE_NOT_LEADER'
  | 'DLE_UNAVAILABLE'
  | 'DLE_OUTCOME_UNKNOWN'
  | 'DLE_CHANGE_REFUSED'
  | 'DLE_TRANSFER_FAILED'
  | 'DLE_CURSOR_LOST'
  | 'DLE_CONFLICT'
  | 'DLE_DUPLICATE'
  | 'DLE_WRONG_TYPE'
  | 'DLE_LIMIT'
  | 'DLE_SESSION_ENDED'
  | 'DLE_LOCK_LOST'
  | 'DLE_HISTORY_GONE'
  | 'DLE_COPY_STOPPED'
  | 'DLE_COPIES_DIFFER'
  | 'DLE_RESULT_LOST'
  | 'DLE_UNSUPPORTED'
  | 'DLE_UNAUTHENTICATED'
  | 'DLE_FORBIDDEN'
  | 'DLE_SNAPSHOT_REFUSED'
  | 'DLE_DUPLICATE_ID'
  | 'DLE_WIPED_MEMBER'
  | 'DLE_MEMBER_REMOVED'
  | 'DLE_FOREIGN_CLUSTER';

/**
 * Machine-readable details of an error, such as the address of the leader. They are sent over the
 * network, so they must be few, small and plain.
 */
export type ErrorDetails = Readonly<Record<string, string | number | boolean>>;

export interface DleErrorOptions {
  /** The original error, for the log. */
  readonly cause?: unknown;
  /** Whether the same call may succeed later without any other action. Default `false`. */
  readonly retryable?: boolean | undefined;
  /** Default `none`. */
  readonly effect?: Effect | undefined;
  readonly details?: ErrorDetails | undefined;
}

const BRAND: symbol = Symbol.for('dle.error');

/**
 * The error class of dle. `code` is stable and documented. `message` is for people and may change.
 */
export class DleError extends Error {
  override readonly name: string = 'DleError';
  /** A stable name for the kind of error, such as `DLE_TIMEOUT`. */
  readonly code: DleErrorCode;
  /** Whether the same call can succeed later. */
  readonly retryable: boolean;
  /** `'none'` if the call has changed nothing, and `'unknown'` if its write may have happened. */
  readonly effect: Effect;
  /** Data about the error, such as a `reason`. */
  readonly details: ErrorDetails | undefined;

  constructor(code: DleErrorCode, message: string, options: DleErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.retryable = options.retryable ?? false;
    this.effect = options.effect ?? 'none';
    this.details = options.details;
  }

  /**
   * Also accepts the errors of another copy of this module. Frameworks load a module several times,
   * and the copies can share a store.
   */
  static override [Symbol.hasInstance](value: unknown): boolean {
    // biome-ignore lint/complexity/noThisInStatic: a subclass inherits this method
    const { prototype } = this;
    if (prototype !== DleError.prototype) {
      return Object.prototype.isPrototypeOf.call(prototype, value as object);
    }
    return typeof value === 'object' && value !== null && BRAND in value;
  }

  static {
    Object.defineProperty(DleError.prototype, BRAND, { value: true });
  }

  /**
   * Converts anything that was thrown to a DleError. A DleError stays as it is, and anything else
   * gets the given code, by default `DLE_INTERNAL`.
   */
  static from(
    thrown: unknown,
    code: DleErrorCode = 'DLE_INTERNAL',
    options: DleErrorOptions = {},
  ): DleError {
    if (thrown instanceof DleError) return thrown;
    const message = isError(thrown) ? thrown.message : String(thrown);
    return new DleError(code, message, { ...options, cause: thrown });
  }
}

/**
 * Whether `thrown` is an error of any context, or inherits from `Error` without being one, as the
 * errors of some libraries do. Use it for what the code of an application has thrown.
 */
export function isError(thrown: unknown): thrown is Error {
  return Error.isError(thrown) || thrown instanceof Error;
}

/** Whether `thrown` is a DleError with one of `codes`, or with any code if none is given. */
export function isDleError(thrown: unknown, ...codes: readonly DleErrorCode[]): thrown is DleError {
  return thrown instanceof DleError && (codes.length === 0 || codes.includes(thrown.code));
}

/**
 * Checks an invariant of the code, in production too. Expected failures have error codes of their
 * own.
 */
export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) throw failedAssertion(message);
}

/** Returns the error of `assert`. Hot paths throw it themselves, and so build no message in vain. */
export function failedAssertion(message: string): DleError {
  return new DleError('DLE_INTERNAL', `assertion failed: ${message}`);
}
