import { join } from 'node:path';
import { crc32, DleError, toBytes, toText } from '@dle/common';
import { replaceFile, type Vfs } from '@dle/storage/internal';
import { isMissingDirectory, missingDirectory } from './damage.js';

/** Longest file that is read, in bytes. */
const MAX_BYTES = 1024 * 1024;
const CHECKSUM_DIGITS = 8;

/*
 * Files of this kind hold one JSON value with a checksum:
 *
 *   checksum, 8 hexadecimal digits   newline   JSON   newline
 */

/** Writes or atomically replaces a file. It is on disk when the promise resolves. */
export async function writeJsonFile(
  vfs: Vfs,
  directory: string,
  name: string,
  content: object,
): Promise<void> {
  const body = toBytes(`${JSON.stringify(content)}\n`);
  const checksum = crc32(body).toString(16).padStart(CHECKSUM_DIGITS, '0');
  try {
    await replaceFile(vfs, directory, name, [toBytes(`${checksum}\n`), body]);
  } catch (thrown) {
    const error = DleError.from(thrown);
    throw isMissingDirectory(error) ? missingDirectory(directory, error) : error;
  }
}

/**
 * Returns the content of a file, or undefined if the file does not exist.
 *
 * @throws DleError `DLE_CORRUPT`, `DLE_IO`
 */
export async function readJsonFile(
  vfs: Vfs,
  directory: string,
  name: string,
): Promise<Readonly<Record<string, unknown>> | undefined> {
  if (!(await vfs.list(directory)).includes(name)) return undefined;
  const path = join(directory, name);
  const file = vfs.openSync(path, { readOnly: true });
  try {
    const bytes = new Uint8Array(Math.min(file.size(), MAX_BYTES));
    const count = await file.read(bytes, 0);
    const body = bytes.subarray(CHECKSUM_DIGITS + 1, count);
    const checksum = Number.parseInt(toText(bytes.subarray(0, CHECKSUM_DIGITS)) ?? '', 16);
    const text = crc32(body) === checksum ? toText(body) : undefined;
    if (text === undefined) throw new DleError('DLE_CORRUPT', `${path}: wrong checksum`);
    return JSON.parse(text) as Readonly<Record<string, unknown>>;
  } finally {
    await file.close();
  }
}

/** Deletes a file if it exists. The deletion is on disk when the promise resolves. */
export async function deleteFile(vfs: Vfs, directory: string, name: string): Promise<void> {
  if (!(await vfs.list(directory)).includes(name)) return;
  await vfs.unlink(join(directory, name));
  await vfs.syncDirectory(directory);
}
