import { dirname } from 'node:path';
import { isDleError } from '@dle/common';
import { LogStore } from '../../src/store/log-store.js';
import { verifyStore } from './check-files.js';
import { Broken } from './crash-failure.js';
import type { Faults } from './faults.js';
import type { Model } from './model.js';
import type { TurnRunner } from './turn-runner.js';
import { stateOf } from './whole-reads.js';
import { BACKUP, RESTORED, type World } from './world.js';

const MARKER = 'restore.unfinished';

/** Checks that the backup directory holds one of the backups that were made, undamaged. */
export class Restores {
  readonly #world: World;
  readonly #faults: Faults;
  readonly #turns: TurnRunner;

  constructor(world: World, faults: Faults, turns: TurnRunner) {
    this.#world = world;
    this.#faults = faults;
    this.#turns = turns;
  }

  /** Restores the backup, or continues an interrupted restore, and checks the result. */
  async restore(): Promise<void> {
    const { history, coverage, backup, disk, time } = this.#world;
    const names = this.#namesIn(RESTORED);
    const goesOn = names.some((name) => name.startsWith(MARKER));
    // The existing store was restored by a process that has ended.
    if (names.length > 0 && !goesOn) await this.#look(RESTORED, this.#world.restored);
    history.add(goesOn ? 'restore, once more' : 'restore');
    if (goesOn) coverage.count('restore continued');
    this.#world.restored = backup.possible;
    this.#faults.planEndInRestore(30);
    const restoring = LogStore.restore(BACKUP, RESTORED, {}, { vfs: disk, clock: time.ofProcess });
    try {
      await this.#turns.outcomeOf(restoring, 'restore');
    } catch (thrown) {
      this.#turns.checkAlive();
      this.#checkError(thrown);
      return;
    }
    coverage.count('backup restored');
    await this.#look(RESTORED, backup.possible);
  }

  /** Opens the backup directly, since it is a complete store. */
  async openAsItIs(): Promise<void> {
    const { backup, coverage, history } = this.#world;
    if (backup.made === undefined || backup.begun.length > 0 || this.#faults.isLimited) return;
    // A process that does not close the backup would leave it changed.
    this.#faults.planNothing();
    history.add('open the backup');
    await this.#compare(BACKUP, backup.possible);
    coverage.count('backup opened as a store');
  }

  async #look(directory: string, possible: readonly Model[]): Promise<void> {
    // The planned failure is meant for the store, not for this check.
    this.#faults.planNoFailure();
    if (possible.length > 0) await this.#compare(directory, possible);
    this.#world.restored = [];
    await this.#remove(directory);
  }

  async #compare(directory: string, possible: readonly Model[]): Promise<void> {
    const { disk, time, storeRandom, history } = this.#world;
    const components = { vfs: disk, clock: time.ofProcess, random: storeRandom };
    const options = { compaction: { automatic: false } };
    const opening = LogStore.open(directory, options, components);
    const store = await this.#turns.outcomeOf(opening, `open ${directory}`);
    const state = stateOf(this.#world, store);
    if (possible.every((model) => model.find(state) === undefined)) {
      const why = possible.map((model) => model.explain(state)).join('; ');
      throw new Broken(`${directory}: ${why}`);
    }
    history.add(`${directory} has the state of the backup, ${state.size} keys`);
    await verifyStore(this.#world, this.#turns, store);
    await this.#turns.outcomeOf(store.close(), `close ${directory}`);
  }

  #checkError(thrown: unknown): void {
    const { backup, history, coverage } = this.#world;
    const { full, ioError } = this.#faults;
    history.add(`not restored: ${thrown}`);
    const isRefused = isDleError(thrown, 'DLE_INVALID_ARGUMENT');
    const isFirst = backup.made === undefined && backup.begun.length > 0;
    if (isRefused && /unfinished backup/.test(thrown.message) && isFirst) {
      coverage.count('interrupted backup refused');
    } else if (isRefused && /holds no backup/.test(thrown.message) && backup.made === undefined) {
      coverage.count('missing backup refused');
    } else if (isDleError(thrown, 'DLE_DISK_FULL') && full) {
      coverage.count('restore failed, disk full');
    } else if (isDleError(thrown, 'DLE_IO') && ioError) {
      coverage.count('restore failed, I/O error');
    } else throw new Broken(`restore failed without a reason: ${thrown}`, { cause: thrown });
  }

  async #remove(directory: string): Promise<void> {
    const { vfs } = this.#world;
    const wipe = async (): Promise<void> => {
      for (const name of this.#namesIn(directory)) await vfs.unlink(`${directory}/${name}`);
      await vfs.syncDirectory(directory);
    };
    await this.#turns.outcomeOf(wipe(), `remove ${directory}`);
  }

  #namesIn(directory: string): string[] {
    const { paths } = this.#world.vfs;
    return paths
      .filter((path) => dirname(path) === directory)
      .map((path) => path.slice(directory.length + 1));
  }
}
