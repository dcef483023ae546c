import { dirname } from 'node:path';
import { isDleError } from '@dle/common';
import type { BackupReport } from '../../src/backup/backups.js';
import type { LogStore } from '../../src/store/log-store.js';
import { abortSoon } from './abort-soon.js';
import { Broken } from './crash-failure.js';
import type { Faults } from './faults.js';
import type { Model } from './model.js';
import { BACKUP, type World } from './world.js';

const MAX_TURNS_TO_ABORT = 40;

export interface BackupsParts {
  readonly store: LogStore;
  readonly faults: Faults;
  readonly compactions: { readonly pending: ReadonlySet<unknown> };
}

/** Calls `backup()` during one life of the store, one at a time. */
export class Backups {
  /** Set when the store closes, which aborts running backups. */
  closing = false;
  readonly #world: World;
  readonly #parts: BackupsParts;
  #pending: Promise<void> | undefined;
  /** A defect found in the background. `check` throws it. */
  #broken: Broken | undefined;

  constructor(world: World, parts: BackupsParts) {
    this.#world = world;
    this.#parts = parts;
  }

  get underWay(): boolean {
    return this.#pending !== undefined;
  }

  /** Starts a backup, or waits for the running one. Resolves when it ends. */
  start(): Promise<void> {
    if (this.#pending !== undefined) return this.#pending;
    const { history, coverage, model, dice, vfs, backup } = this.#world;
    const controller = new AbortController();
    const { signal } = controller;
    const aborts = dice.chance(0.15);
    history.add(aborts ? 'backup, to be aborted' : 'backup');
    coverage.count('backup requested');
    if (this.#parts.compactions.pending.size > 0) coverage.count('backup during compaction');
    const acknowledged = model.kept;
    const held = model.part(acknowledged, model.count);
    backup.begun.push(held);
    const making = this.#parts.store.backup(BACKUP, { signal });
    if (aborts) abortSoon(this.#world, controller, MAX_TURNS_TO_ABORT);
    const settled = making
      .then(
        (report) => {
          if (!vfs.down) this.#made(report, held, acknowledged);
        },
        (thrown) => {
          if (!vfs.down) this.#checkError(thrown, signal);
        },
      )
      .catch((thrown) => {
        this.#broken ??=
          thrown instanceof Broken ? thrown : new Broken(`${thrown}`, { cause: thrown });
      })
      .finally(() => {
        this.#pending = undefined;
      });
    this.#pending = settled;
    return settled;
  }

  /** Resolves when no backup is running. */
  async ended(): Promise<void> {
    await this.#pending;
  }

  /** Throws a defect that was found in the background. */
  check(): void {
    if (this.#broken !== undefined) throw this.#broken;
  }

  #made({ files, copiedFiles, keptFiles }: BackupReport, held: Model, to: number): void {
    const { history, coverage, model, backup, vfs } = this.#world;
    history.add(`backed up: ${copiedFiles} copies, ${keptFiles} kept`);
    coverage.count('backup completed');
    if (keptFiles > 0) coverage.count('backup updated');
    backup.made = held;
    backup.begun = [];
    // The backup flushes all acknowledged writes, in the store as well.
    model.flushed(to);
    const found = vfs.paths.filter((path) => dirname(path) === BACKUP);
    if (files === found.length && files === copiedFiles + keptFiles) return;
    throw new Broken(`a backup of ${files} files consists of ${found.join(', ')}`);
  }

  #checkError(thrown: unknown, signal: AbortSignal): void {
    const { history, coverage } = this.#world;
    const { full, ioError, mayPoison } = this.#parts.faults;
    if (signal.aborted && thrown === signal.reason) coverage.count('backup aborted');
    else if (isDleError(thrown, 'DLE_DISK_FULL') && full) {
      coverage.count('backup failed, disk full');
    } else if (isDleError(thrown, 'DLE_IO') && ioError) {
      coverage.count('backup failed, I/O error');
    } else if (isDleError(thrown, 'DLE_STORAGE_POISONED') && mayPoison) {
      coverage.count('backup failed, poisoned');
    } else if (isDleError(thrown, 'DLE_CLOSED') && this.closing) {
      coverage.count('backup failed, closed');
    } else throw new Broken(`backup failed without a reason: ${thrown}`, { cause: thrown });
    history.add(`not backed up: ${thrown}`);
  }
}
