import { existsSync } from 'node:fs';
import type { Client } from '@dle/client';
import { DleError } from '@dle/common';
import { NodeVfs, refuseOtherDatabase } from '@dle/storage/internal';
import { isNodeFolder } from './directory-node.js';
import { type OpenOptions, open } from './open.js';

/** As `open`, but only an empty directory gets a new database. */
export async function openExisting(directory: string, options: OpenOptions): Promise<Client> {
  await requireDatabase(directory);
  return open(directory, options);
}

/** A mistyped path in a command must not look like a database without keys. */
export async function requireDatabase(directory: string): Promise<void> {
  await refuseOtherDatabase(directory, 'node');
  const names = existsSync(directory) ? await new NodeVfs().list(directory) : undefined;
  if (names?.length === 0 || names?.some(isNodeFolder)) return;
  const advice = 'check the path, or name an empty directory for a new one';
  throw new DleError('DLE_INVALID_ARGUMENT', `${directory} has no database: ${advice}`);
}
