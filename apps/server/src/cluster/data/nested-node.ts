import { readFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { DleError, type Logger, silentLogger } from '@dle/common';
import {
  decodeManifest,
  isStoreName,
  MANIFEST_NAME,
  NodeVfs,
  refuseOtherDatabase,
} from '@dle/storage/internal';
import { readIdentity } from './identity.js';

/**
 * Refuses to create a node in `directory` if any directory above it is the folder of a node. The
 * user wants that data, and would get an empty cluster. A node that already has data in such a
 * place starts with a warning, so that an upgrade does not stop it. Also refuses the directory of
 * another kind of database.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`
 */
export async function refuseNestedNode(logger: Logger, directory: string): Promise<void> {
  const vfs = new NodeVfs();
  const folder = await nodeFolderAbove(vfs, directory);
  if (folder === undefined) {
    await refuseOtherDatabase(dirname(directory), 'node');
    return refuseOtherDatabase(directory, 'store');
  }
  if ((await vfs.list(directory)).some(isStoreName)) {
    const what = `${folder} has the files of another node, which this node does not use`;
    logger.warn({}, `${what}: its own data is in ${directory}`);
    return;
  }
  const id = /^node-(\d+)$/.exec(basename(folder))?.[1];
  const advice =
    id === undefined
      ? `move its files into ${join(folder, 'node-<id>')}, with the id of that node`
      : `set dataDir to ${dirname(folder)} and the id to ${id}`;
  throw new DleError(
    'DLE_INVALID_ARGUMENT',
    `${folder} is the folder of a node, but dataDir must be the directory above it: ${advice}`,
  );
}

async function nodeFolderAbove(vfs: NodeVfs, path: string): Promise<string | undefined> {
  const above = dirname(path);
  if (above === path) return undefined;
  // A directory that the node may not read cannot be the folder that the user wants it to open.
  return (await isNodeFolder(vfs, above).catch(() => false)) ? above : nodeFolderAbove(vfs, above);
}

/**
 * A node that has run has an identity. A restored node has none yet, but its manifest has a floor,
 * unlike that of an embedded store, which may share its directory with
 * the folders of nodes.
 */
async function isNodeFolder(vfs: NodeVfs, path: string): Promise<boolean> {
  const names = await vfs.list(path);
  if (!names.some(isStoreName)) return false;
  if ((await readIdentity({ vfs, logger: silentLogger }, path)) !== undefined) return true;
  if (!names.includes(MANIFEST_NAME)) return false;
  const name = join(path, MANIFEST_NAME);
  return decodeManifest(await readFile(name), { name, offset: 0 }).floor !== undefined;
}
