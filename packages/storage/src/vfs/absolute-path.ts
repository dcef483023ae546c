import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { inspect } from 'node:util';
import { DleError } from '@dle/common';
import { attemptSync } from './system-error.js';

/** `URL` writes the scheme in lower case. */
const FILE_URL = /^file:\/\//;

/**
 * Returns the absolute path of `directory`. The process may change its working directory later, and
 * the files of a store must stay in one place. `call` is the name of the method, for error
 * messages. Throws `DLE_INVALID_ARGUMENT` unless `directory` is a string or a `file:` URL, and
 * `DLE_IO` if the working directory no longer exists.
 */
export function absolutePath(directory: string | URL, call: string): string {
  const path = isUrl(directory) ? pathOf(directory, call) : directory;
  if (typeof path !== 'string') throw noDirectory(call, directory);

  const absolute = attemptSync('open', path, () => resolve(path));
  // Such a path is valid, but hardly ever intended.
  if (path === '' || FILE_URL.test(path)) {
    const advice = path === '' ? "for the current directory, pass '.'" : 'pass a URL object';
    process.emitWarning(
      `${call}: the directory is ${inspect(path)}, so ${absolute} is used; ${advice}`,
    );
  }
  return absolute;
}

/**
 * Whether `directory` is a URL, even one from another realm. Node recognizes URLs in the same way.
 */
function isUrl(directory: unknown): directory is URL {
  const { href, protocol } = (directory ?? {}) as Partial<URL>;
  return typeof directory === 'object' && typeof href === 'string' && typeof protocol === 'string';
}

function pathOf(url: URL, call: string): string {
  if (url.protocol !== 'file:') throw noDirectory(call, url.href);
  return fileURLToPath(url.href);
}

function noDirectory(call: string, given: unknown): DleError {
  const message =
    `${call}: the directory must be a path, such as './my-data', or a file: URL, ` +
    `not ${inspect(given, { depth: 0 })}`;
  return new DleError('DLE_INVALID_ARGUMENT', message);
}
