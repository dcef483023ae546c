import type { Client } from '@dle/client';
import { checkOptions, DleError, type OptionNames } from '@dle/common';
import { withServer } from '../on-demand.js';

/** Options of `backup`. */
export interface BackupFileOptions {
  /** Tests the backup by restoring it into a temporary directory beside it. Default false. */
  readonly verify?: boolean | undefined;
  /** The time limit for each part of the backup, in milliseconds. Default 60,000. */
  readonly timeoutMs?: number | undefined;
  /** Interrupts the backup. A call with the same path resumes it within ten minutes. */
  readonly signal?: AbortSignal | undefined;
}

/** What a backup file contains. */
export interface BackupFile {
  readonly records: number;
  /** The last revision in the backup. */
  readonly revision: number;
}

const OPTIONS: OptionNames<BackupFileOptions> = { verify: true, timeoutMs: true, signal: true };

/**
 * Writes all data, as of one moment, to a file for `dle restore`. The file appears, or replaces an
 * older one, only when it is complete.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`; `DLE_LOCKED`: another call writes this file
 */
export async function backup(
  client: Client,
  path: string,
  options?: BackupFileOptions,
): Promise<BackupFile> {
  checkOptions(options, OPTIONS, 'backup');
  const isClient = typeof (client as Partial<Client> | undefined)?.backup === 'function';
  if (!isClient || typeof path !== 'string' || path === '') {
    const message = 'backup takes the result of await open(…), and the path of a file';
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
  const { records, index } = await withServer((server) =>
    server.backUp(client, path, { ...options }),
  );
  return { records, revision: index };
}
