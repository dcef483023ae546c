/** What `dle backup` and `backup` share. It is loaded on demand, because the server is large. */
import { stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { CallOptions, Client } from '@dle/client';
import { DleError } from '@dle/common';
import { linkedPath, STANDARD_OUTPUT } from '@dle/common/internal';
import { type BackupProgress, type WrittenBackup, writeBackup } from '@dle/server/internal';

const DEFAULT_TIMEOUT_MS = 60_000;

interface BackUpOptions extends CallOptions {
  readonly verify?: boolean | undefined;
  readonly onProgress?: (progress: BackupProgress) => void;
  /** Called if the metrics do not show a verified backup, which is valid nevertheless. */
  readonly onUnnoted?: (error: DleError) => void;
}

export async function backUp(
  client: Client,
  path: string,
  { verify = false, timeoutMs = DEFAULT_TIMEOUT_MS, signal, onProgress, onUnnoted }: BackUpOptions,
): Promise<WrittenBackup> {
  const written = await writeBackup(
    client,
    await fileOf(path),
    onProgress,
    signal,
    verify,
    timeoutMs,
  );
  if (verify)
    await client.noteBackup(Date.now()).catch((thrown) => onUnnoted?.(DleError.from(thrown)));
  return written;
}

/**
 * Resolves symbolic links, and refuses anything but a regular file. A backup gets its name by a
 * rename when it is complete, which does not work with a pipe.
 */
async function fileOf(path: string): Promise<string> {
  const found = await stat(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ELOOP') throw error;
  });
  // `writeBackup` has a better message for a directory.
  if (found?.isDirectory()) return path;
  if (STANDARD_OUTPUT.has(path) || found?.isFile() === false) {
    const message = `a backup needs a regular file, and ${path} is none: write a file, and pass it on`;
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
  const linked = await linkedPath(path);
  return linked === resolve(path) ? path : linked;
}
