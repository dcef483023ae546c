import { type DleErrorCode, isDleError } from '@dle/common';

const LEVEL_CODES: Partial<Record<DleErrorCode, string>> = {
  DLE_LOCKED: 'LEVEL_LOCKED',
  DLE_CORRUPT: 'LEVEL_CORRUPTION',
  DLE_IO: 'LEVEL_IO_ERROR',
  DLE_DISK_FULL: 'LEVEL_IO_ERROR',
  DLE_STORAGE_POISONED: 'LEVEL_IO_ERROR',
  DLE_KEY_TOO_LARGE: 'LEVEL_INVALID_KEY',
  DLE_VALUE_TOO_LARGE: 'LEVEL_INVALID_VALUE',
};

export function levelError(code: string, message: string, options?: ErrorOptions): Error {
  return Object.assign(new Error(message, options), { code });
}

/** Throws an error of dle with the code that Level has for it, or unchanged if there is none. */
export function rethrow(thrown: unknown): never {
  const code = isDleError(thrown) ? LEVEL_CODES[thrown.code] : undefined;
  if (code === undefined) throw thrown;
  throw levelError(code, (thrown as Error).message, { cause: thrown });
}

export function abortError({ reason }: AbortSignal): Error {
  const error = levelError('LEVEL_ABORTED', 'the iterator was aborted', { cause: reason });
  return Object.assign(error, { name: 'AbortError' });
}
