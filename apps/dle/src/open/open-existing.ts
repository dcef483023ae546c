import { existsSync } from 'node:fs';
import type { Client } from '@dle/client';
import { DleError, isDleError } from '@dle/common';
import { NodeVfs, refuseOtherDatabase } from '@dle/storage/internal';
import { clientOf, directoryOptions } from './directory-client.js';
import { GITIGNORE, isNodeFolder, nodeOf, type ThreadNode } from './directory-nodes.js';
import type { OpenOptions } from './open.js';

/** The nodes that this command has open. */
const nodes = new Set<ThreadNode>();

/** As `open`, for a command. */
export async function openExisting(
  directory: string,
  { readOnly, ...options }: OpenOptions,
): Promise<Client> {
  const all = directoryOptions(options);
  if (readOnly === true && (await hasDatabase(directory))) {
    try {
      return await clientOf(await nodeOf(directory, 'readOnly', undefined), all);
    } catch (thrown) {
      // Only a node creates a store in an empty folder, or writes a lost flush mark again.
      if (!isDleError(thrown, 'DLE_CORRUPT', 'DLE_INVALID_ARGUMENT')) throw thrown;
    }
  }
  return clientOf(await nodeOfCommand(directory), all);
}

/**
 * Returns the node of a directory for a command, which gives it to any application. Only an empty
 * directory gets a new database.
 */
export async function nodeOfCommand(directory: string): Promise<ThreadNode> {
  await hasDatabase(directory);
  const node = await nodeOf(directory, 'command', undefined);
  if (nodes.size === 0) process.once('SIGTSTP', letGoAndStop);
  nodes.add(node);
  node.closing.addEventListener('abort', () => {
    if (nodes.delete(node) && nodes.size === 0) process.off('SIGTSTP', letGoAndStop);
  });
  return node;
}

/**
 * Returns false for an empty directory. Throws for any other without a database, because a mistyped
 * path in a command must not look like a database without keys.
 */
async function hasDatabase(directory: string): Promise<boolean> {
  await refuseOtherDatabase(directory, 'node');
  const names = existsSync(directory) ? await new NodeVfs().list(directory) : undefined;
  if (names?.some(isNodeFolder)) return true;
  if (names?.every((name) => name === GITIGNORE)) return false;
  const advice = 'check the path, or name an empty directory for a new one';
  throw new DleError('DLE_INVALID_ARGUMENT', `${directory} has no database: ${advice}`);
}

/** A command that Ctrl-Z has stopped could not give way to an application that comes later. */
async function letGoAndStop(): Promise<void> {
  let isContinued = false;
  const continued = (): void => {
    isContinued = true;
  };
  process.once('SIGCONT', continued);
  await Promise.all([...nodes].map((node) => node.letGo()));
  process.off('SIGCONT', continued);
  // Without a listener, the signal stops the process, and the call returns when it continues.
  if (!isContinued) process.kill(process.pid, 'SIGTSTP');
  if (nodes.size > 0) process.once('SIGTSTP', letGoAndStop);
}
