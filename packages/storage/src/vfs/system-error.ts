import { existsSync, readlinkSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { getSystemErrorMap } from 'node:util';
import { DleError } from '@dle/common';
import { systemCode } from '../shared/errors.js';
import type { VfsOperation } from './vfs.js';

const FULL = new Set(['ENOSPC', 'EDQUOT']);

/** The path through the descriptor of a locked directory, in a message of Node. */
const LINKED_PATH = /( ->)? '\/proc\/self\/fd\/[^']*'/g;

const FORBIDDEN =
  'this user has no permission: change the owner or the mode, or run as another user';

/** What users can do about a system error, by its code. */
const ADVICE: Readonly<Record<string, string>> = {
  EACCES: FORBIDDEN,
  EPERM: FORBIDDEN,
  EEXIST: 'there is a file with this name: move it away, or choose another path',
  ENOTDIR: 'a part of this path is a file, not a directory: choose another path',
  EMFILE: 'this process has too many open files: close some, or raise its limit (ulimit -n)',
  EROFS: 'the file system is read-only',
};

/**
 * Converts a system error to a `DleError`: `DLE_DISK_FULL` (retryable) or `DLE_IO`, with
 * `details.operation`. `operand` names the file or files in the message.
 */
export function fromSystemError(
  thrown: unknown,
  operation: VfsOperation,
  operand: string,
): DleError {
  if (thrown instanceof DleError) return thrown;
  const system = systemCode(thrown);
  const advice = (system === 'EEXIST' ? describeLostLink(operand) : undefined) ?? ADVICE[system];
  const said = (Error.isError(thrown) ? thrown.message : String(thrown)).replace(LINKED_PATH, '');
  const why = advice === undefined ? said : `${advice} (${system})`;
  const message = `cannot ${operation} ${operand}: ${why}`;
  const retryable = FULL.has(system);
  const code = retryable ? 'DLE_DISK_FULL' : 'DLE_IO';
  return new DleError(code, message, { cause: thrown, retryable, details: { operation } });
}

/**
 * If `path`, or a directory above it, is a symbolic link whose target does not exist, returns a
 * sentence that says so. The disk of the target may not be mounted.
 */
export function describeLostLink(path: string): string | undefined {
  for (let link = resolve(path); link !== dirname(link); link = dirname(link)) {
    try {
      const target = resolve(dirname(link), readlinkSync(link));
      if (existsSync(link)) return undefined;
      return `${link} is a link to ${target}, which does not exist: is its disk mounted?`;
    } catch {
      // No link, or not there. A directory above it may be one.
    }
  }
  return undefined;
}

/** Whether an error of a `Vfs` says that the file does not exist. */
export function isMissing(thrown: unknown): boolean {
  return systemCode(DleError.from(thrown).cause) === 'ENOENT';
}

/** Ignores the error if a file to be deleted does not exist. */
export function unlessMissing(thrown: unknown): void {
  if (!isMissing(thrown)) throw thrown;
}

/** Creates the error that Node's fs module would throw for `errno` of the system call `call`. */
export function errorOf(errno: number, call: string): Error {
  const [code, text] = getSystemErrorMap().get(-errno) ?? [`errno ${errno}`, 'unknown error'];
  return Object.assign(new Error(`${code}: ${text}, ${call}`), {
    code,
    errno: -errno,
    syscall: call,
  });
}

/** Runs a system call, and throws its error as `fromSystemError` describes it. */
export function attemptSync<T>(operation: VfsOperation, operand: string, call: () => T): T {
  try {
    return call();
  } catch (thrown) {
    throw fromSystemError(thrown, operation, operand);
  }
}
