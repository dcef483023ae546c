import { stat } from 'node:fs/promises';
import { join, sep } from 'node:path';
import type { CallOptions, Client, ReadPart } from '@dle/client';
import { DleError, equalBytes, isDleError } from '@dle/common';
import { timeOfDay } from '@dle/common/internal';
import { type CountedChunk, RecordView } from '@dle/storage/internal';
import { BackupReader, BackupWriter } from './backup-file.js';
import { verifyBackup } from './restore.js';
import { onDiskOf, renameDurably, WorkDirectory } from './work-directory.js';

/** How often a backup starts again at another node after it has lost its node. */
const MAX_RETRIES = 3;

export interface BackupProgress {
  readonly records: number;
  readonly bytes: number;
  /** The approximate size of the whole backup. */
  readonly totalBytes: number;
}

export interface WrittenBackup {
  readonly cluster: string;
  /** The last revision in the backup. */
  readonly index: number;
  readonly records: number;
  readonly bytes: number;
}

interface Unfinished {
  readonly writer: BackupWriter;
  readonly from: { readonly cursor: string; readonly after: Uint8Array };
  readonly endpoint: string;
  readonly records: number;
  readonly bytes: number;
}

/**
 * Writes the state of a cluster at one moment to the file `path`. The file appears only when it is
 * complete, and verified if `verifies` is set. An interrupted backup stays in the directory
 * `path.partial`, and the next call continues it if the node still holds that state.
 *
 * @throws DleError `DLE_LOCKED` if another process writes this backup; otherwise as `Client.backup`
 *   does
 */
export async function writeBackup(
  client: Client,
  path: string,
  progress: (progress: BackupProgress) => void = () => {},
  signal?: AbortSignal,
  verifies: boolean = false,
  timeoutMs?: number,
): Promise<WrittenBackup> {
  await refuseDirectory(path);
  const workDirectory = await WorkDirectory.open(`${path}.partial`);
  let isComplete = false;
  try {
    const file = join(workDirectory.directory, 'data');
    await workDirectory.empty('data.verifying');
    const written = await writeWithRetries(client, file, progress, { signal, timeoutMs });
    if (verifies) await verifyBackup(file, undefined, signal);
    await renameDurably(file, path);
    isComplete = true;
    return written;
  } catch (thrown) {
    throw onDiskOf(path, thrown);
  } finally {
    await (isComplete ? workDirectory.remove() : workDirectory.close());
  }
}

async function refuseDirectory(path: string): Promise<void> {
  const found = await stat(path).catch(() => undefined);
  if (!path.endsWith(sep) && found?.isDirectory() !== true) return;
  throw new DleError('DLE_INVALID_ARGUMENT', `${path} is a directory: give the path of a file`);
}

async function writeWithRetries(
  client: Client,
  path: string,
  progress: (progress: BackupProgress) => void,
  limits: CallOptions,
): Promise<WrittenBackup> {
  let before = await findUnfinished(path, client);
  for (let attempt = 1; ; attempt++) {
    // An unfinished backup that cannot be continued does not count as an attempt.
    let hasBegun = before !== undefined;
    const report = (done: BackupProgress): void => {
      hasBegun = true;
      progress(done);
    };
    try {
      return await write(client, path, before, report, limits);
    } catch (thrown) {
      const isNodeLost = isDleError(thrown, 'DLE_CURSOR_LOST', 'DLE_TIMEOUT', 'DLE_UNAVAILABLE');
      if (!isNodeLost || !hasBegun || attempt > MAX_RETRIES) throw thrown;
      before = undefined;
    }
  }
}

async function write(
  client: Client,
  path: string,
  before: Unfinished | undefined,
  progress: (progress: BackupProgress) => void,
  limits: CallOptions,
): Promise<WrittenBackup> {
  const { from, endpoint } = before ?? {};
  const parts = client.backup({ from, endpoint, ...limits });
  let writer = before?.writer;
  let { records = 0, bytes = 0 } = before ?? {};
  let last: ReadPart | undefined;
  try {
    for await (const part of parts) {
      writer ??= await BackupWriter.create(path, { ...headerOf(part), createdAt: timeOfDay() });
      await writer.add(part);
      records += part.count;
      bytes += part.records.length;
      progress({ records, bytes, totalBytes: part.totalBytes });
      last = part;
    }
    if (last === undefined) throw new DleError('DLE_FORMAT', 'the backup has no parts');
    await writer!.finish();
    return { cluster: last.cluster, index: last.index, records, bytes };
  } catch (thrown) {
    await writer?.close();
    throw thrown;
  }
}

function headerOf({ cluster, index, term, level, wantsTokens, endpoint, cursor }: ReadPart) {
  return { cluster, index, term, level, wantsTokens, endpoint, cursor };
}

/** Returns the unfinished backup in `path`, or undefined if there is none that can be continued. */
async function findUnfinished(path: string, client: Client): Promise<Unfinished | undefined> {
  if ((await stat(path).catch(() => undefined)) === undefined) return undefined;
  let reader: BackupReader | undefined;
  try {
    reader = await BackupReader.open(path);
    if ((await client.status()).cluster !== reader.header.cluster) return undefined;
    let after: Uint8Array | undefined;
    let [records, bytes, end] = [0, 0, reader.position];
    try {
      for await (const part of reader.parts()) {
        if (part.next === undefined || !isValid(part)) break;
        after = part.next;
        records += part.count;
        bytes += part.records.length;
        end = reader.position;
      }
    } catch (thrown) {
      // An unfinished backup always lacks its end.
      if (!isDleError(thrown, 'DLE_CORRUPT')) throw thrown;
    }
    if (after === undefined) return undefined;
    reader.position = end;
    const { cursor, endpoint } = reader.header;
    const writer = await BackupWriter.resume(path, reader);
    return { writer, from: { cursor, after }, endpoint, records, bytes };
  } catch (thrown) {
    if (isDleError(thrown, 'DLE_CORRUPT', 'DLE_FORMAT')) return undefined;
    throw thrown;
  } finally {
    await reader?.close();
  }
}

/**
 * Whether all records of a part are valid. After a power failure, the end of the file may hold
 * zeros or incomplete data.
 */
function isValid({ records, next, count }: CountedChunk): boolean {
  const record = new RecordView(records, { name: 'a part of a backup', offset: 0 });
  let found = 0;
  for (; record.end < records.length; found++) record.read(record.end);
  return found > 0 && found === count && equalBytes(record.key, next!);
}
