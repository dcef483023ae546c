import { join } from 'node:path';
import { type Clock, isDleError, systemRandom } from '@dle/common';
import { abandonSnapshot, isStoreName, Log, type Vfs } from '@dle/storage/internal';
import { deleteFile, readJsonFile, writeJsonFile } from './json-file.js';

/** File that records a reset in progress, until the node has caught up. */
const RESET_FILE = 'repair';
/** Subdirectory that keeps the damaged files until the node has caught up. */
const DAMAGED_DIRECTORY = 'damaged';
/**
 * The steps of a reset:
 *
 * 1. `aside`: move the damaged files away.
 * 2. `fresh`: create an empty store.
 * 3. `catchUp`: receive the data from the other members.
 */
type Phase = 'aside' | 'fresh' | 'catchUp';

/** The empty store that replaces a damaged one. */
export interface EmptyStore {
  /** Id of the damaged store. The node keeps its identity. */
  readonly storeId: string;
  /** Local states, which say that the node has lost data. */
  readonly states: ReadonlyMap<string, Uint8Array>;
}

interface ResetRecord {
  readonly step: Phase;
  /** What is damaged, for error messages and the status. */
  readonly damage: string;
  readonly storeId: string;
  /** Keys with their values in base64. */
  readonly states: readonly (readonly [string, string])[];
  /**
   * Whether to keep the damaged files. False if files of an earlier, unfinished reset are there:
   * these hold more data.
   */
  readonly keeps: boolean;
}

export interface StoreResetComponents {
  readonly vfs: Vfs;
  readonly clock: Clock;
}

/**
 * Records durably that the damaged store in `directory` is to be replaced by an empty one.
 * `resumeStoreReset` then does it, also after a crash; the store must be closed first.
 *
 * Returns false and does nothing if the clock has passed `until`, unless a reset was recorded
 * before.
 *
 * @throws DleError `DLE_IO`, `DLE_DISK_FULL`
 */
export async function scheduleStoreReset(
  components: StoreResetComponents,
  directory: string,
  store: EmptyStore,
  damage: string,
  until: number,
): Promise<boolean> {
  const { vfs, clock } = components;
  const states = Array.from(store.states, ([key, value]) => {
    return [key, value.toBase64()] as const;
  });
  const before = await readJsonFile(vfs, directory, RESET_FILE);
  // A reset is recorded already, and some files may be gone.
  if (before !== undefined && before.step !== 'catchUp') return true;
  if (clock.now() > until) return false;
  const keeps = (await vfs.list(join(directory, DAMAGED_DIRECTORY))).length === 0;
  try {
    await writeReset(vfs, directory, {
      step: 'aside',
      damage,
      storeId: store.storeId,
      states,
      keeps,
    });
  } catch (thrown) {
    // The file may have been written despite the error. It must not take effect later, when the
    // permit has expired.
    const written = await readJsonFile(vfs, directory, RESET_FILE);
    if (written?.step === 'aside') {
      if (before === undefined) await deleteFile(vfs, directory, RESET_FILE);
      else await writeJsonFile(vfs, directory, RESET_FILE, before);
    }
    throw thrown;
  }
  return true;
}

/**
 * Replaces a closed store by an empty one. Returns false and does nothing if the clock has passed
 * `until`, as `scheduleStoreReset` does.
 */
export async function resetStore(
  components: StoreResetComponents,
  directory: string,
  store: EmptyStore,
  damage: string,
  until: number,
): Promise<boolean> {
  await components.vfs.makeDirectory(directory);
  if (!(await scheduleStoreReset(components, directory, store, damage, until))) return false;
  await resumeStoreReset(components, directory);
  return true;
}

/**
 * Completes a recorded reset up to the step `catchUp`. Returns what was damaged, or undefined if no
 * reset is recorded.
 *
 * @throws DleError `DLE_IO`, `DLE_DISK_FULL`, `DLE_LOCKED`
 */
export async function resumeStoreReset(
  components: StoreResetComponents,
  directory: string,
): Promise<string | undefined> {
  try {
    return await completeSteps(components, directory);
  } catch (thrown) {
    if (!isDleError(thrown, 'DLE_DISK_FULL')) throw thrown;
    await deleteDamagedFiles(components.vfs, directory);
    return completeSteps(components, directory);
  }
}

async function completeSteps(
  components: StoreResetComponents,
  directory: string,
): Promise<string | undefined> {
  const { vfs } = components;
  const record = await readJsonFile(vfs, directory, RESET_FILE);
  if (record === undefined) return undefined;
  let reset = record as unknown as ResetRecord;
  if (reset.step === 'aside') {
    await moveFilesAway(vfs, directory, reset.keeps);
    reset = { ...reset, step: 'fresh' };
    await writeReset(vfs, directory, reset);
  }
  if (reset.step === 'fresh') {
    await createEmptyStore(components, directory, reset);
    await writeReset(vfs, directory, { ...reset, step: 'catchUp', states: [] });
  }
  return reset.damage;
}

/** Deletes the damaged files and the record of the reset. Call this when the node has caught up. */
export async function finishStoreReset(vfs: Vfs, directory: string): Promise<void> {
  await deleteDamagedFiles(vfs, directory);
  await vfs.removeDirectory(join(directory, DAMAGED_DIRECTORY));
  await deleteFile(vfs, directory, RESET_FILE);
}

/** Deletes the damaged files to free disk space. The other members have all data. */
export async function deleteDamagedFiles(vfs: Vfs, directory: string): Promise<void> {
  const aside = join(directory, DAMAGED_DIRECTORY);
  for (const name of await vfs.list(aside)) await vfs.unlink(join(aside, name));
}

function writeReset(vfs: Vfs, directory: string, record: ResetRecord): Promise<void> {
  return writeJsonFile(vfs, directory, RESET_FILE, record);
}

async function moveFilesAway(vfs: Vfs, directory: string, keeps: boolean): Promise<void> {
  const aside = join(directory, DAMAGED_DIRECTORY);
  const lock = await vfs.lock(directory);
  try {
    await vfs.makeDirectory(aside);
    // Removes a snapshot that was received but not installed.
    await abandonSnapshot(vfs, directory);
    for (const name of (await vfs.list(directory)).filter(isStoreName)) {
      const path = join(directory, name);
      if (keeps) await vfs.rename(path, join(aside, name));
      else await vfs.unlink(path);
    }
    await vfs.syncDirectory(aside);
    await vfs.syncDirectory(directory);
  } finally {
    await lock.release();
  }
}

/** Creates the empty store. It is idempotent, so it can run again after a crash. */
async function createEmptyStore(
  { vfs, clock }: StoreResetComponents,
  directory: string,
  { storeId, states }: ResetRecord,
): Promise<void> {
  for (const name of (await vfs.list(directory)).filter(isStoreName)) {
    await vfs.unlink(join(directory, name));
  }
  await vfs.syncDirectory(directory);
  // The random source is not used, because the store id is given.
  const log = await Log.open({ vfs, clock, random: systemRandom }, { directory, storeId });
  try {
    for (const [key, value] of states) {
      log.setLocalState(key, new Uint8Array(Buffer.from(value, 'base64')));
    }
    await log.whenFlushed(log.accepted);
  } finally {
    await log.close();
  }
}
