import { access, constants, realpath, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DirectReads, type DirectReadsComponents } from '@dle/client/internal';
import { DleError, type Logger, systemClock, systemRandom } from '@dle/common';
import type { Socket } from '@dle/net';
import { withDirectIo } from '@dle/net/internal';
import { NodeVfs, refuseOtherDatabase } from '@dle/storage/internal';
import { DirectoryNode, SystemFolder, type Won } from '@dle/storage/internal/sharing';
import { withReader, withServer } from '../on-demand.js';

export const GITIGNORE = '.gitignore';
/** It names only the files of dle, because the directory may have others. */
const IGNORED = `# The files of a dle database.\n/node-*/\n/${GITIGNORE}\n`;

export type ThreadNode = DirectoryNode<Socket, DirectReads>;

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
  use: 'application' | 'command' | 'readOnly',
  logger: Logger | undefined,
): Promise<ThreadNode> {
  const isReadOnly = use === 'readOnly';
  const role = isReadOnly ? 'command' : use;
  const nodeFolder = await prepare(directory, isReadOnly);
  const key = `${use} ${nodeFolder}`;
  const known = nodes.get(key);
  if (known?.addClient() === true) return known;
  const components = { clock: systemClock, random: systemRandom };
  const folder = new SystemFolder<Socket>(nodeFolder, withDirectIo);
  const start = (won: Won<Socket>) =>
    withServer((server) =>
      server.startHolder({ ...components, ...won, logger }, { directory, nodeFolder }),
    );
  const open: DirectReadsComponents['open'] = (events) =>
    withReader((reader) =>
      reader.openFiles({ ...components, ...events, folder }, { directory, nodeFolder, isReadOnly }),
    );
  const files = new DirectReads({ ...components, open }, isReadOnly);
  const node = new DirectoryNode({ ...components, folder, start, files }, { directory, role });
  nodes.set(key, node);
  node.closing.addEventListener('abort', () => nodes.get(key) === node && nodes.delete(key));
  return node;
}

/**
 * Creates what is missing, unless `isReadOnly`. Returns the path of the node's folder without
 * links, which may be deleted while the process runs, as those in an old release of an application
 * are.
 */
async function prepare(directory: string, isReadOnly: boolean): Promise<string> {
  await refuseOtherDatabase(directory, 'node');
  const names = await new NodeVfs().list(directory).catch((): string[] => []);
  const [name = 'node-1', other] = names.filter(isNodeFolder);
  if (other !== undefined) {
    const message =
      `${directory} has the data of several nodes: start them, and open the cluster, such as ` +
      "'dle://127.0.0.1:9001,127.0.0.1:9002,127.0.0.1:9003'";
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
  if (!isReadOnly) await create(directory, name, names);
  else if (!names.includes(name)) {
    const message = `${directory} has no database, and readOnly creates none: check the path`;
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
  return join(await realpath(directory).catch(() => directory), name);
}

async function create(directory: string, name: string, names: readonly string[]): Promise<void> {
  // The socket of a holder would take writes, because a read-only mount does not apply to sockets.
  await access(join(directory, names.includes(name) ? name : ''), constants.W_OK).catch((cause) => {
    if (cause.code !== 'EROFS') return;
    const message = `${directory} is on a read-only file system: open it with { readOnly: true }`;
    throw new DleError('DLE_READ_ONLY', message, { cause });
  });
  await SystemFolder.make(join(directory, name));
  if (names.includes(GITIGNORE)) return;
  // The database works without it, as it must on a full disk.
  await writeFile(join(directory, GITIGNORE), IGNORED, { flag: 'wx' }).catch(() => {});
}
