import { readdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { DleError, isDleError, systemRandom } from '@dle/common';
import { randomId } from '@dle/common/internal';
import { FIRST_CLUSTER_VERSION } from '@dle/protocol/internal';
import { encodeBaseState } from '@dle/raft/internal';
import { LogStore, type LogStoreComponents } from '@dle/storage';
import {
  type CountedChunk,
  editChunk,
  NodeVfs,
  refuseOtherDatabase,
  type SnapshotExport,
} from '@dle/storage/internal';
import { mayCompress } from '../../base/shared/cluster-version.js';
import { firstConfiguration, type ReplacedCluster } from '../../state/records/membership.js';
import { isAccessKey } from '../../state/records/system-keys.js';
import { BackupReader } from './backup-file.js';
import { onDiskOf, renameDurably, WorkDirectory } from './work-directory.js';

/**
 * The revisions of the new cluster start this far above those of the backup. Clients therefore
 * never see a revision fall, whatever was written after the backup.
 */
export const REVISION_GAP = 1_000_000_000;
const CHUNK_BYTES: number = 1024 * 1024;
const SEGMENT_BYTES: number = 64 * 1024 * 1024;

/** The initial state of a new cluster. */
export interface RestorableState {
  readonly index: number;
  readonly term: number;
  /** Cluster version of the old cluster. */
  readonly level: number;
  /** Whether clients of the old cluster needed a token. */
  readonly wantsTokens: boolean;
  /** The clusters that the new one replaces. Default: none, because the old one may still run. */
  readonly replaced?: readonly ReplacedCluster[];
  readonly chunks: AsyncIterable<CountedChunk>;
}

export interface NewNode {
  readonly id: number;
  /** `host:port` at which the node will be reachable. */
  readonly address: string;
  /**
   * If root creates the data, it gets the owner of this directory. Default: the parent directory.
   */
  readonly owned?: string;
  /** Whether to restore roles and tokens. Without them, clients need no token at first. */
  readonly keepsTokens: boolean;
}

export interface Restored {
  /** Id of the new cluster. */
  readonly cluster: string;
  /** The revisions of the new cluster are higher than this one. */
  readonly index: number;
  /** Number of records, including those of the cluster itself. */
  readonly records: number;
  /**
   * The cluster version, which is that of the old cluster, so that the same release can run the new
   * one. The node raises an old one when it starts.
   */
  readonly level: number;
  /** Whether clients of the new cluster need a token. */
  readonly wantsTokens: boolean;
}

/**
 * Creates the data of a new cluster of one node with this state in `directory`, which must be empty
 * or missing. The directory appears only when it is complete.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`, `DLE_CORRUPT`, `DLE_IO`, `DLE_DISK_FULL`, `DLE_LOCKED`
 */
export async function restoreState(
  directory: string,
  state: RestorableState,
  node: NewNode,
): Promise<Restored> {
  await refuseNonEmpty(directory);
  await new NodeVfs().makeDirectory(dirname(directory));
  const workDirectory = await WorkDirectory.open(`${directory}.restoring`, node.owned);
  try {
    const made = await workDirectory.empty('data');
    const restored = await createStore(made, state, node);
    await renameDurably(made, directory);
    return restored;
  } catch (thrown) {
    throw onDiskOf(directory, thrown);
  } finally {
    await workDirectory.remove();
  }
}

async function refuseNonEmpty(directory: string): Promise<void> {
  const files = await readdir(directory).catch((thrown: NodeJS.ErrnoException) => {
    if (thrown.code === 'ENOENT') return [];
    throw new DleError('DLE_IO', thrown.message, { cause: thrown });
  });
  if (files.length === 0) return;
  const message = `${directory} is not empty: restore into an empty directory`;
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

/** Writes the store of a new cluster of one node into `directory`. */
export async function createStore(
  directory: string,
  state: RestorableState,
  { id, address, keepsTokens }: NewNode,
  components: LogStoreComponents = {},
): Promise<Restored> {
  const options = { replicated: true, segmentSize: SEGMENT_BYTES };
  const empty = await LogStore.open(directory, options, components);
  const { storeId } = empty.log;
  await empty.close();
  const index = state.index + REVISION_GAP;
  const cluster = randomId(components.random ?? systemRandom);
  const member = { id, instance: storeId, address };
  const wantsTokens = keepsTokens && state.wantsTokens;
  const { voters, members } = firstConfiguration(cluster, [member], state.level);
  const { replaced = [] } = state;
  const configuration = { voters, members: { ...(members as object), wantsTokens, replaced } };
  const floor = {
    index,
    term: state.term + 1,
    state: encodeBaseState({ index, configuration }),
  };
  const importOptions = {
    storeId,
    segmentSize: SEGMENT_BYTES,
    floor,
    compression: mayCompress(floor),
  };
  const importer = await LogStore.beginImport(directory, importOptions, components);
  try {
    // At the first cluster version, all keys belong to clients.
    const keepsAll = keepsTokens || state.level === FIRST_CLUSTER_VERSION;
    let records = 0;
    let after: Uint8Array | undefined;
    let writing: Promise<void> | undefined;
    for await (const chunk of state.chunks) {
      const isLast = chunk.next === undefined;
      const kept = keepsAll
        ? chunk
        : editChunk({ ...chunk, after }, ({ key }) => !isAccessKey(key));
      // All records of the chunk were roles and tokens.
      if (kept.records.length === 0 && !isLast) continue;
      await writing;
      // The next chunk is read meanwhile. The next `await` reports the error.
      writing = importer.write(kept);
      writing.catch(() => undefined);
      records += kept.count;
      after = kept.next;
    }
    await writing;
    await importer.finish(new Map());
    const restored = await LogStore.open(directory, options, components);
    const { keys } = restored.stats();
    await restored.close();
    if (keys === records) return { cluster, index, records, level: state.level, wantsTokens };
    throw new DleError(
      'DLE_CORRUPT',
      `the restored store has ${keys} records instead of ${records}`,
    );
  } finally {
    await importer.close();
  }
}

/** Restores a backup file into `directory`. Throws as `restoreState` does. */
export async function restoreBackup(
  path: string,
  directory: string,
  node: NewNode,
  progress: (doneBytes: number, totalBytes: number) => void = () => {},
  signal?: AbortSignal,
): Promise<Restored> {
  await refuseOtherDatabase(dirname(directory), 'node');
  const reader = await BackupReader.open(path);
  async function* chunks(): AsyncGenerator<CountedChunk, void, undefined> {
    for await (const part of reader.parts()) {
      signal?.throwIfAborted();
      yield part;
      progress(reader.position, reader.bytes);
    }
  }
  try {
    return await restoreState(directory, { ...reader.header, chunks: chunks() }, node);
  } catch (thrown) {
    // A damaged record is found before the checksum of the file is verified.
    if (!isDleError(thrown, 'DLE_CORRUPT') || thrown.message.includes(path)) throw thrown;
    throw new DleError('DLE_CORRUPT', `the backup ${path} has changed: ${thrown.message}`);
  } finally {
    await reader.close();
  }
}

/**
 * Verifies a backup file: restores it into a temporary directory beside it and deletes the result.
 */
export async function verifyBackup(
  path: string,
  progress?: (doneBytes: number, totalBytes: number) => void,
  signal?: AbortSignal,
): Promise<Restored> {
  const workDirectory = await WorkDirectory.open(`${path}.verifying`);
  try {
    const node = { id: 1, address: '127.0.0.1:1', keepsTokens: true };
    const scratch = await workDirectory.empty('node');
    return await restoreBackup(path, scratch, node, progress, signal);
  } catch (thrown) {
    throw onDiskOf(path, thrown);
  } finally {
    await workDirectory.remove();
  }
}

/** Reads all chunks of an exported state. */
export async function* chunksOf(
  base: SnapshotExport,
): AsyncGenerator<CountedChunk, void, undefined> {
  let after: Uint8Array | undefined;
  do {
    const chunk = await base.read(after, CHUNK_BYTES);
    yield chunk;
    after = chunk.next;
  } while (after !== undefined);
}
