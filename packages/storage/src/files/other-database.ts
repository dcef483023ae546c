import { readFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { DleError } from '@dle/common';
import { isMilestoneName } from '../log/milestone.js';
import { NodeVfs } from '../vfs/node-vfs.js';
import { decodeManifest, MANIFEST_NAME } from './manifest.js';
import { isStoreName } from './store-names.js';

/** The kinds of databases that a user gives a directory to. */
type Kind = 'store' | 'node' | 'member';

const NODE_FOLDER = /^node-\d+$/;

const KINDS: Readonly<Record<Kind, string>> = {
  store:
    'an embedded store: open it with LogStore.open, or choose another directory. To move its ' +
    'data into a cluster, pass the output of "dle-store DIR dump" to "dle load"',
  node:
    'the data of a node: start that node and connect to it, use open() of the package dle or a ' +
    'command such as "dle range --endpoints DIR", or choose another directory',
  member: 'the data of a RaftMember: open it with RaftMember.start, or choose another directory',
};

/**
 * Refuses to create a database of the kind `own` in a directory that holds another kind. The user
 * wants that data, and would find none. A directory that already has both stays in use.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`
 */
export async function refuseOtherDatabase(directory: string, own: Kind): Promise<void> {
  const names = await namesIn(directory);
  const found = new Set<Kind>(names.some(isStoreName) ? ['store'] : []);
  for (const name of names) {
    if (found.has(own)) return;
    const kind = name === 'log' ? 'member' : NODE_FOLDER.test(name) ? 'node' : undefined;
    if (kind !== undefined && (await holdsReplica(join(directory, name)))) found.add(kind);
  }
  const [other] = found;
  if (other === undefined || found.has(own)) return;
  const isNodeFolder = NODE_FOLDER.test(basename(directory)) && (await holdsReplica(directory));
  const what = isNodeFolder
    ? `is the folder of a node: start that node on ${dirname(directory)}, or choose another directory`
    : `holds ${KINDS[other].replace('--endpoints DIR', () => `--endpoints ${directory}`)}`;
  throw new DleError('DLE_INVALID_ARGUMENT', `${directory} ${what}`);
}

/** Only an embedded store has a milestone, or a manifest without a floor. */
async function holdsReplica(folder: string): Promise<boolean> {
  const names = await namesIn(folder);
  if (!names.some(isStoreName) || names.some(isMilestoneName)) return false;
  const name = join(folder, MANIFEST_NAME);
  return readFile(name)
    .then((bytes) => decodeManifest(bytes, { name, offset: 0 }).floor !== undefined)
    .catch(() => true);
}

/** The caller reports a directory that it needs and cannot read. */
function namesIn(directory: string): Promise<string[]> {
  return new NodeVfs().list(directory).catch(() => []);
}
