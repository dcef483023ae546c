import { realpath, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DleError, type Logger, systemClock, systemRandom } from '@dle/common';
import type { Socket } from '@dle/net';
import { withDirectIo } from '@dle/net/internal';
import { NodeVfs, refuseOtherDatabase } from '@dle/storage/internal';
import { DirectoryNode, SystemFolder, type Won } from '@dle/storage/internal/sharing';
import { withServer } from '../with-server.js';

export const GITIGNORE = '.gitignore';
/** It names only the files of dle, because the directory may have others. */
const IGNORED = `# The files of a dle database.\n/node-*/\n/${GITIGNORE}\n`;

export type ThreadNode = DirectoryNode<Socket>;

/**
 * The clients of a thread share one node, so a client that a reloaded module has forgotten holds no
 * file descriptor of its own.
 */
const nodes = new Map<string, ThreadNode>();

export function isNodeFolder(name: string): boolean {
  return /^node-\d+$/.test(name);
}

/**
 * Returns the node of `directory` for one more client, which has to close it. The node writes to
 * the logger of the first.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`, `DLE_IO`
 */
export async function nodeOf(
  directory: string,
  role: 'application' | 'command',
  logger: Logger | undefined,
): Promise<ThreadNode> {
  const nodeFolder = await prepare(directory);
  const key = `${role} ${nodeFolder}`;
  const known = nodes.get(key);
  if (known?.addClient() === true) return known;
  const components = { clock: systemClock, random: systemRandom };
  const folder = new SystemFolder<Socket>(nodeFolder, withDirectIo);
  const start = (won: Won<Socket>) =>
    withServer((server) =>
      server.startHolder({ ...components, ...won, logger }, { directory, nodeFolder }),
    );
  const node = new DirectoryNode({ ...components, folder, start }, { directory, role });
  nodes.set(key, node);
  node.closing.addEventListener('abort', () => nodes.get(key) === node && nodes.delete(key));
  return node;
}

/**
 * Creates what is missing. Returns the path of the node's folder without links, which may be
 * deleted while the process runs, as those in an old release of an application are.
 */
async function prepare(directory: string): Promise<string> {
  await refuseOtherDatabase(directory, 'node');
  const names = await new NodeVfs().list(directory).catch((): string[] => []);
  const [name = 'node-1', other] = names.filter(isNodeFolder);
  if (other !== undefined) {
    const message =
      `${directory} has the data of several nodes: start them, and open the cluster, such as ` +
      "'dle://127.0.0.1:9001,127.0.0.1:9002,127.0.0.1:9003'";
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
  await SystemFolder.make(join(directory, name));
  if (!names.includes(GITIGNORE)) {
    // The database works without it, as it must on a full disk.
    await writeFile(join(directory, GITIGNORE), IGNORED, { flag: 'wx' }).catch(() => {});
  }
  return join(await realpath(directory).catch(() => directory), name);
}
