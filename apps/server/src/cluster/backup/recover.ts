import { constants, copyFile, readdir, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import {
  type Clock,
  DleError,
  isDleError,
  type Logger,
  silentLogger,
  systemRandom,
} from '@dle/common';
import { timeOfDay } from '@dle/common/internal';
import type { Sockets } from '@dle/net';
import { RaftLog } from '@dle/raft';
import { acceptsConnections, endOfLog, type LogEnd } from '@dle/raft/internal';
import { LogStore } from '@dle/storage';
import { NodeVfs } from '@dle/storage/internal';
import type { Member } from '../../base/shared/member.js';
import { membershipOf, type ReplacedCluster, replacement } from '../../state/records/membership.js';
import { readIdentity } from '../data/identity.js';
import { identify, identifyingClient, type NodeInfo } from '../peers/identify.js';
import { type Restored, restoreState } from './restore.js';
import { withSurvivingState } from './surviving-log.js';
import { renameDurably, WorkDirectory } from './work-directory.js';

/** Timeout for the answer of another member of the old cluster, in milliseconds. */
const ANSWER_MS = 3_000;
/** The old data is kept in `node-<id>.before-recovery-<time>`. */
const OLD_DATA = '.before-recovery-';
const SEALED = /\.(segment|sorted|directory)$/;
const NOT_COPIED = /^(lock|reserve|damaged)/;
const NO_COMPACTION = { automatic: false };

export interface RecoverComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly sockets?: Sockets | undefined;
}

/** The state of a surviving node, to compare it with other survivors. */
export interface Survivor extends LogEnd {
  readonly cluster: string;
  /** Entries up to this index are known to be committed. */
  readonly commit: number;
  /** The members that the survivor knows. */
  readonly members: readonly Member[];
}

/**
 * Reads the state of a node from its data in `dataDir`. The node must not run. Changes nothing.
 *
 * @throws DleError `DLE_LOCKED`; `DLE_INVALID_ARGUMENT` if there is no such node or it is in no
 *   cluster
 */
export async function inspectSurvivor(dataDir: string, id: number): Promise<Survivor> {
  return withCopy(nodeDirectory(dataDir, id), (store) => survivorOf(store, dataDir, id));
}

/**
 * Creates a new cluster of one node from the data of a survivor, if the majority of the old cluster
 * is permanently lost. The new cluster has all entries of the survivor's log, also uncommitted
 * ones. The old data is kept beside the new data.
 *
 * @throws DleError `DLE_CHANGE_REFUSED` if another member of the old cluster still answers;
 *   otherwise as `inspectSurvivor` does
 */
export async function recover(
  components: RecoverComponents,
  dataDir: string,
  self: { readonly id: number; readonly address: string },
): Promise<Restored & { readonly keptIn: string }> {
  const { id } = self;
  const directory = nodeDirectory(dataDir, id);
  await undoInterrupted(directory);
  const made = recoveredDirectory(directory);
  const restored = await withCopy(directory, async (store) => {
    const survivor = await survivorOf(store, dataDir, id);
    await refuseIfOthersRun(components, survivor, id);
    return withSurvivingState(store, oldCluster(survivor, id), (state) =>
      restoreState(made, state, { ...self, owned: directory, keepsTokens: true }),
    );
  });
  const keptIn = `${directory}${OLD_DATA}${timeOfDay()}`;
  await renameDurably(directory, keptIn);
  await renameDurably(made, directory);
  return { ...restored, keptIn };
}

/**
 * Returns what the new cluster stores about the old one, so that members of the old one can learn
 * that it was replaced.
 */
function oldCluster({ cluster, members }: Survivor, id: number): ReplacedCluster {
  const others = members.filter((member) => member.id !== id);
  return { cluster, addresses: others.map(({ address }) => address) };
}

function nodeDirectory(dataDir: string, id: number): string {
  return join(dataDir, `node-${id}`);
}

/** Directory of the new data until it replaces the old data. If it exists, it is complete. */
function recoveredDirectory(directory: string): string {
  return `${directory}.recovered`;
}

/** Moves the old data back after an interrupted recovery, which then starts again. */
async function undoInterrupted(directory: string): Promise<void> {
  const above = dirname(directory);
  const vfs = new NodeVfs();
  const names = await vfs.list(above);
  const made = recoveredDirectory(directory);
  if (!names.includes(basename(made))) return;
  if (!names.includes(basename(directory))) {
    const kept = names
      .filter((name) => name.startsWith(`${basename(directory)}${OLD_DATA}`))
      .sort();
    if (kept.length > 0) await renameDurably(join(above, kept.at(-1)!), directory);
  }
  await rm(made, { recursive: true, force: true });
}

/**
 * Opens a copy of the data in `directory`. The data itself stays unchanged, so the old cluster can
 * still use it.
 */
async function withCopy<Result>(
  directory: string,
  use: (store: LogStore) => Promise<Result>,
): Promise<Result> {
  const vfs = new NodeVfs();
  const names = await vfs.list(directory);
  if (names.length === 0) {
    throw new DleError('DLE_INVALID_ARGUMENT', `${directory} has no data of a node`);
  }
  const lock = await vfs.lock(directory);
  try {
    const workDirectory = await WorkDirectory.open(`${directory}.recovering`);
    try {
      const copy = await workDirectory.empty('data');
      await copyStore(vfs, directory, copy);
      const store = await LogStore.open(copy, { replicated: true, compaction: NO_COMPACTION });
      try {
        return await use(store);
      } finally {
        await store.close();
      }
    } catch (thrown) {
      if (!isDleError(thrown, 'DLE_CORRUPT')) throw thrown;
      const message =
        `the data in ${directory} is damaged: use the data of another surviving node, or restore a ` +
        `backup (${thrown.message})`;
      throw new DleError('DLE_CORRUPT', message, { cause: thrown });
    } finally {
      await workDirectory.remove();
    }
  } finally {
    await lock.release();
  }
}

/**
 * Copies a store. Sealed files get a hard link, which needs no space, because they are never
 * written again.
 */
async function copyStore(vfs: NodeVfs, from: string, to: string): Promise<void> {
  await vfs.makeDirectory(to);
  const entries = await readdir(from, { withFileTypes: true });
  const wanted = entries.filter(({ name }) => !NOT_COPIED.test(name));
  const segments = wanted.map(({ name }) => name).filter((name) => name.endsWith('.segment'));
  const active = segments.sort().at(-1);
  for (const entry of wanted) {
    const { name } = entry;
    // A subdirectory holds a snapshot that was received but not installed.
    if (entry.isDirectory()) await copyStore(vfs, join(from, name), join(to, name));
    if (!entry.isFile()) continue;
    const isSealed = SEALED.test(name) && name !== active;
    if (isSealed && (await vfs.link(join(from, name), join(to, name)))) continue;
    await copyFile(join(from, name), join(to, name), constants.COPYFILE_FICLONE);
  }
}

async function survivorOf(store: LogStore, dataDir: string, id: number): Promise<Survivor> {
  const log = new RaftLog(store);
  const { commit } = await log.recover();
  const membership = membershipOf((await log.latestConfiguration())?.configuration);
  if (membership === undefined) {
    throw new DleError('DLE_INVALID_ARGUMENT', `node ${id} in ${dataDir} is not in a cluster`);
  }
  const parts = { vfs: new NodeVfs(), logger: silentLogger };
  const identity = await readIdentity(parts, nodeDirectory(dataDir, id));
  const { cluster } = membership;
  const members = identity?.members ?? membership.members;
  return { cluster, ...endOfLog(store), commit, members };
}

/**
 * Refuses the recovery if another member of the old cluster answers. Otherwise two clusters could
 * accept writes to the same data.
 */
async function refuseIfOthersRun(
  { clock, logger, sockets }: RecoverComponents,
  { members, cluster }: Survivor,
  id: number,
): Promise<void> {
  const parts = { clock, logger, random: systemRandom, sockets };
  const self = members.find((member) => member.id === id) ?? { id, instance: '', address: '' };
  const others = members.filter((member) => member.id !== id);
  let replacedBy: NodeInfo | undefined;
  const answers = await Promise.all(
    others.map(async ({ id: other, address }) => {
      const client = identifyingClient(parts, self, address);
      try {
        const info = await identify(await client.connect({ timeoutMs: ANSWER_MS }));
        if (info.replaced?.includes(cluster) === true) replacedBy = info;
        return info.cluster === cluster ? `node ${other} at ${address}` : undefined;
      } catch {
        // A node that refuses the request or hangs still runs, so it is not lost.
        return (await acceptsConnections({ clock, logger }, address))
          ? `node ${other} at ${address}`
          : undefined;
      } finally {
        await client.close();
      }
    }),
  );
  if (replacedBy !== undefined) {
    const { address, cluster: by } = replacedBy;
    const message =
      `${replacement(cluster, `${by}`)} at ${address}: add an empty node to it. To use the data of ` +
      `node ${id} instead, first stop that cluster permanently`;
    throw new DleError('DLE_CHANGE_REFUSED', message);
  }
  const present = answers.filter((answer) => answer !== undefined);
  if (present.length === 0) return;
  const message =
    `${present.join(' and ')} of the old cluster still answers: stop it permanently first. If you can ` +
    'start enough members for a majority instead, no data is lost';
  throw new DleError('DLE_CHANGE_REFUSED', message);
}
