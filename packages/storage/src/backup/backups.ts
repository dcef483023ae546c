import { basename, join } from 'node:path';
import { DleError } from '@dle/common';
import { linkSignal } from '@dle/common/internal';
import { isLockName, isStoreName, isVolumeName, storeIdOf } from '../files/store-names.js';
import { isMarker, readMarker, Unfinished } from '../files/unfinished.js';
import { parseHintFileName } from '../hint-files/hint-file-format.js';
import type { Scrubber } from '../scrub/scrubber.js';
import type { TaskOptions } from '../shared/types.js';
import type { Vfs } from '../vfs/vfs.js';
import { BackupSource, type BackupSourceComponents } from './backup-source.js';
import { type BackupMarker, finishUpdate, isNewName, updateBackup } from './backup-update.js';
import { type CopyReport, copyStore, type FileToCopy } from './file-copier.js';

/** The result of `backup`. */
export interface BackupReport extends CopyReport {
  /** Index of the last write in the backup, which has all writes up to this one. */
  readonly index: number;
}

interface BackupComponents extends BackupSourceComponents {
  readonly scrubber: Scrubber;
}

/** Makes backups of an open store. */
export class Backups {
  readonly #components: BackupComponents;
  readonly #directory: string;
  readonly #running = new Set<Promise<unknown>>();
  readonly #closing = new AbortController();

  constructor(components: BackupComponents, directory: string) {
    this.#components = components;
    this.#directory = directory;
  }

  /** See `LogStore.backup`. */
  async make(target: string, options: TaskOptions = {}): Promise<BackupReport> {
    if (target === this.#directory) {
      throw new DleError('DLE_INVALID_ARGUMENT', `${target} is the directory of the store itself`);
    }
    if (!this.#components.log.isReadOnly) this.#components.log.checkWritable();
    this.#closing.signal.throwIfAborted();
    options.signal?.throwIfAborted();
    const source = new BackupSource(this.#components, this.#directory);
    const { signal, unlink } = linkSignal(this.#closing.signal, options.signal);
    const making = this.#make(source, target, { ...options, signal });
    const settled = making.catch(() => undefined);
    this.#running.add(settled);
    try {
      return await making;
    } finally {
      unlink();
      source.release();
      this.#running.delete(settled);
    }
  }

  /** Aborts all backups. The next backup to the same directory continues an aborted one. */
  async close(): Promise<void> {
    this.#closing.abort(new DleError('DLE_CLOSED', 'the store was closed during a backup'));
    await Promise.all(this.#running);
  }

  async #make(source: BackupSource, target: string, options: TaskOptions): Promise<BackupReport> {
    const { vfs, log } = this.#components;
    const { storeId } = log;
    await vfs.makeDirectory(target);
    const lock = await vfs.lock(target);
    try {
      const earlier = await readMarker<BackupMarker>(vfs, target, Unfinished.backup);
      await refuseOtherContent(vfs, target, storeId, earlier);
      const { index, files } = await source.content();
      await this.#refuseDamage(files, options);
      const content: BackupMarker = { what: 'an unfinished backup of a store of dle', storeId };
      const paths = { from: this.#directory, to: target };
      if (earlier?.files !== undefined) await finishUpdate(vfs, target, earlier.files);
      const names = await vfs.list(target);
      if (names.some(isStoreName) && !names.includes(Unfinished.backup)) {
        return { index, ...(await updateBackup(vfs, paths, files, content, options)) };
      }
      const marker = { name: Unfinished.backup, content };
      return { index, ...(await copyStore(vfs, paths, files, marker, options)) };
    } finally {
      await lock.release();
    }
  }

  /**
   * A restore would refuse the copy of a damaged file, which may replace the last intact one. Hint
   * files do not count, because a restore leaves out damaged ones.
   */
  async #refuseDamage(files: readonly FileToCopy[], { signal }: TaskOptions): Promise<void> {
    const { damage } = await this.#components.scrubber.verify(signal && { signal });
    const copied = new Set(files.filter(({ bytes }) => bytes > 0).map(({ name }) => name));
    for (const { file, offset, message } of damage) {
      const name = basename(file);
      if (!copied.has(name) || parseHintFileName(name) !== undefined) continue;
      const advice = 'No backup was changed: restore one, or repair the store';
      throw new DleError('DLE_CORRUPT', `${message}. ${advice}`, { details: { file, offset } });
    }
  }
}

/** A backup may replace only an older backup of the same store. */
async function refuseOtherContent(
  vfs: Vfs,
  target: string,
  storeId: string,
  marker: Partial<BackupMarker> | undefined,
): Promise<void> {
  const names = await vfs.list(target);
  for (const name of names) {
    if (isStoreName(name) || isLockName(name) || isVolumeName(name)) continue;
    if (isMarker(name, Unfinished.backup) || isNewName(name)) continue;
    throw refused(join(target, name), 'is not part of a backup');
  }
  if (marker !== undefined && marker.storeId !== storeId) {
    throw refused(join(target, Unfinished.backup), 'belongs to a backup of another store');
  }
  for (const name of names) {
    const owner = await storeIdOf(vfs, target, name);
    if (owner === undefined || owner === storeId) continue;
    throw refused(join(target, name), `belongs to store ${owner}, not to ${storeId}`);
  }
}

function refused(path: string, why: string): DleError {
  const what = 'a backup needs an empty directory or an older backup of the same store';
  return new DleError('DLE_INVALID_ARGUMENT', `${path} ${why}: ${what}`);
}
