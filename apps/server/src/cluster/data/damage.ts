import { dirname } from 'node:path';
import { DleError, isDleError } from '@dle/common';
import type { VfsOperation } from '@dle/storage/internal';

/**
 * System errors for a file that is damaged or missing. Others, such as EACCES or EMFILE, say
 * nothing about the data.
 */
const DAMAGE_CODES: ReadonlySet<unknown> = new Set([
  'EIO',
  'ENOENT',
  'ENOTDIR',
  'EISDIR',
  'ENXIO',
  // The checksums of the file system do not match.
  'EBADMSG',
  'EUCLEAN',
]);

/** Operations that fail with these errors only if existing data cannot be read. */
const READ_OPERATIONS: ReadonlySet<unknown> = new Set<VfsOperation>([
  'open',
  'size',
  'identify',
  'read',
  'list',
]);

/** The operation that found the damage. */
export type DamageFoundBy = 'start' | 'read' | 'apply' | 'log' | 'snapshot' | 'scrub';

export interface NodeDamage {
  readonly foundBy: DamageFoundBy;
  readonly message: string;
  /** Whether all entries and keys can still be read. Default false. */
  readonly isHarmless?: boolean;
}

/**
 * Whether an error means that data on this node's disk is damaged or missing.
 *
 * A failed write or flush is not damage. The cause of an error does not count either: after a
 * failed flush, the log refuses writes with `DLE_STORAGE_POISONED` and is not damaged, and an error
 * from another node says nothing about this disk.
 */
export function isDamage(thrown: unknown): boolean {
  if (!(thrown instanceof DleError)) return false;
  if (thrown.code === 'DLE_CORRUPT') return !isHintFileDamage(thrown);
  if (thrown.code !== 'DLE_IO' || !READ_OPERATIONS.has(thrown.details?.operation)) return false;
  return DAMAGE_CODES.has(systemCode(thrown.cause));
}

/** Whether the disk has failed or is full, while its data may be intact. */
export function isDiskFailure(error: DleError): boolean {
  return isDleError(error, 'DLE_IO', 'DLE_DISK_FULL', 'DLE_STORAGE_POISONED') && !isDamage(error);
}

/** Whether a full disk is the error, or the reason why a write or flush has failed. */
export function isOutOfSpace(error: DleError): boolean {
  return error.code === 'DLE_DISK_FULL' || isDleError(error.cause, 'DLE_DISK_FULL');
}

/** Whether a log has failed because its files were deleted or replaced. */
export function hasLostFiles(failure: DleError | undefined): boolean {
  return failure?.cause instanceof DleError && failure.cause.details?.operation === 'identify';
}

/** Whether the cause is a wrong path or missing permissions, and not the disk. */
export function isPathError({ code, cause }: DleError): boolean {
  return (
    code === 'DLE_IO' && ['EACCES', 'EPERM', 'EEXIST', 'ENOTDIR'].includes(`${systemCode(cause)}`)
  );
}

/** Whether a file could not be created because its directory does not exist. */
export function isMissingDirectory({ code, details, cause }: DleError): boolean {
  return code === 'DLE_IO' && details?.operation === 'create' && systemCode(cause) === 'ENOENT';
}

/** Returns the error for a data directory that has disappeared while the node runs. */
export function missingDirectory(directory: string, cause?: unknown): DleError {
  const message =
    `the data directory ${directory} is missing: it was deleted, or its file system is not mounted. ` +
    'Mount it again or restore the directory. If it is lost, stop this node, start an empty one ' +
    "under a new id, and run 'dle member replace'";
  return new DleError('DLE_IO', message, { cause });
}

/** Adds to an error what to do if the node in `folder` has the only copy of the damaged data. */
export function withRepairAdvice(error: DleError, folder: string): DleError {
  const { code, message, details } = error;
  const advice = `restore a backup, or save the rest with 'dle repair ${dirname(folder)}'`;
  // Keeps the system error, which distinguishes damage from other failures.
  return new DleError(code, `${message}: ${advice}`, { cause: error.cause ?? error, details });
}

/** Whether a hint file is damaged. The store rebuilds hint files by itself. */
export function isHintFileDamage({ code, details }: DleError): boolean {
  return code === 'DLE_CORRUPT' && String(details?.file).endsWith('.directory');
}

function systemCode(cause: unknown): unknown {
  return Error.isError(cause) && 'code' in cause ? cause.code : undefined;
}
