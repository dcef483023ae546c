import { join } from 'node:path';
import { isDleError } from '@dle/common';
import { FEW_RUNS } from '../../src/compaction/choose-inputs.js';
import { hintFileName } from '../../src/hint-files/hint-file-format.js';
import { LogStore } from '../../src/store/log-store.js';
import { Backups } from './backups.js';
import { checkAccounts, checkClosed, checkFiles, verifyStore } from './check-files.js';
import { CompactionWatch } from './compaction-watch.js';
import { Compactions } from './compactions.js';
import type { CrashEvent } from './coverage.js';
import { Broken } from './crash-failure.js';
import { DiskFiles } from './disk-files.js';
import { Faults } from './faults.js';
import { HeldSnapshots } from './held-snapshots.js';
import { drawOptions, type LifeOptions } from './life-options.js';
import { Reads } from './reads.js';
import { Restores } from './restores.js';
import { Steps } from './steps.js';
import { TurnRunner } from './turn-runner.js';
import { stateOf } from './whole-reads.js';
import { DIRECTORY, type World } from './world.js';
import { Writes } from './writes.js';

/** Longer than all delays of compaction. */
const ROUND_MS = 600;
const STILL_ROUNDS = 12;
const MAX_ROUNDS = 100;

/** How a life of the store has ended. */
export type LifeEnd = 'closed' | 'closed poisoned' | 'not opened' | 'gone';

export interface LifePlan {
  /** Whether there are no faults. */
  readonly quiet: boolean;
  /** Whether the store has been opened before. */
  readonly exists: boolean;
  /** How the previous life has ended. */
  readonly opening: CrashEvent;
  /** The operation of the opening in which to crash the machine, if any. */
  readonly crashAtOperation: number | undefined;
  /** The operation of a compaction in which to end the process, if any. */
  readonly endsInCompactionAt: number | undefined;
}

/** An open store with its running operations. */
interface Running {
  readonly store: LogStore;
  readonly writes: Writes;
  readonly reads: Reads;
  readonly compactions: Compactions;
  readonly watch: CompactionWatch;
  readonly snapshots: HeldSnapshots;
  readonly backups: Backups;
  readonly restores: Restores;
}

/** One process that uses the store, from opening it to its end. */
export class Life {
  /** Whether the store was opened successfully. */
  opened = false;
  /** Whether the compaction that should have been interrupted was completed. */
  compacted = false;
  readonly #world: World;
  readonly #plan: LifePlan;
  readonly #options: LifeOptions;
  readonly #faults: Faults;
  readonly #turns: TurnRunner;

  constructor(world: World, plan: LifePlan) {
    this.#world = world;
    this.#plan = plan;
    this.#options = drawOptions(world);
    this.#faults = new Faults(world, plan.quiet);
    this.#turns = new TurnRunner(world);
  }

  async live(): Promise<LifeEnd> {
    let phase: CrashEvent = 'ended while opening';
    try {
      const store = await this.#open();
      if (store === undefined) return 'not opened';
      phase = 'ended while running';
      this.#recovered(store);
      const running = this.#begin(store);
      // Keep a reference: a store that is garbage-collected closes its files, and another process
      // may use the disk by then.
      this.#world.remains.push(running);
      await this.#run(running);
      phase = 'ended while closing';
      return await this.#close(running);
    } catch (thrown) {
      if (!this.#world.vfs.down || this.#plan.quiet || thrown instanceof Broken) throw thrown;
      this.#world.coverage.count(phase);
      return 'gone';
    }
  }

  #begin(store: LogStore): Running {
    const world = this.#world;
    const faults = this.#faults;
    const writes = new Writes(world, store, faults, this.#options.store.durability);
    const compactions = new Compactions(world, { store, writes, faults });
    return {
      store,
      writes,
      reads: new Reads(world, store),
      compactions,
      backups: new Backups(world, { store, faults, compactions }),
      restores: new Restores(world, faults, this.#turns),
      watch: new CompactionWatch(world, store),
      snapshots: new HeldSnapshots(world, store, this.#turns),
    };
  }

  async #open(): Promise<LogStore | undefined> {
    const { history, disk, time, storeRandom, dice, coverage } = this.#world;
    const { store: options } = this.#options;
    const { crashAtOperation } = this.#plan;
    if (dice.chance(0.05)) this.#faults.fill();
    const fault = dice.below(100);
    if (crashAtOperation !== undefined) this.#faults.planCrash(crashAtOperation);
    else if (fault < 3) this.#faults.planFlushError(4);
    else if (fault < 6) this.#faults.planWriteError(3);
    else if (this.#plan.opening !== 'opened after a kill') this.#faults.planEnd(30, 60);
    else if (dice.chance(0.4)) this.#faults.planEnd(30, 60);
    else this.#faults.planEndInTidying(70);
    history.add(`open ${JSON.stringify(options)}`);
    const before = new DiskFiles(this.#world.vfs);
    const { hasClear } = before;
    const losesDirectory = this.#world.workload.compacts === 'by itself' ? 0.15 : 0.03;
    if (dice.chance(losesDirectory)) this.#loseDirectory(before);
    const components = { vfs: disk, clock: time.ofProcess, random: storeRandom };
    try {
      const opening = LogStore.open(DIRECTORY, options, components);
      const store = await this.#turns.outcomeOf(opening, 'open');
      this.opened = true;
      coverage.count(this.#plan.opening);
      this.#countFound(before);
      if (hasClear) coverage.count('recovery with a clear in the log');
      if (this.#faults.isLimited) coverage.count('opened on a full disk');
      return store;
    } catch (thrown) {
      this.#turns.checkAlive();
      this.#judgeOpening(thrown);
      await this.#turns.quiet();
      checkClosed(this.#world);
      return undefined;
    } finally {
      this.#faults.planNothing();
    }
  }

  #judgeOpening(thrown: unknown): void {
    const { coverage, history } = this.#world;
    const { full, ioError } = this.#faults;
    if (isDleError(thrown, 'DLE_DISK_FULL') && full && !this.#plan.exists) {
      coverage.count('open failed, disk full');
    } else if (isDleError(thrown, 'DLE_IO', 'DLE_STORAGE_POISONED') && ioError) {
      coverage.count('open failed, injected fault');
    } else if (thrown instanceof Broken) throw thrown;
    else throw new Broken(`the store cannot be opened: ${thrown}`, { cause: thrown });
    history.add(`not opened: ${thrown.message}`);
    this.#faults.makeRoom();
  }

  /** Deletes a hint file that cannot be created again, so the keys of its segment stay unknown. */
  #loseDirectory({ segments, hintFiles }: DiskFiles): void {
    const { dice, vfs, coverage } = this.#world;
    if (this.#plan.quiet || segments.length === 0) return;
    const id = dice.pick(segments);
    const path = join(DIRECTORY, hintFileName(id));
    if (hintFiles.includes(id)) vfs.unlinkSync(path);
    this.#faults.refuseDirectory(id);
    coverage.count('hint file cannot be created');
  }

  #countFound({ manifest, unnamed, gone }: DiskFiles): void {
    const { coverage } = this.#world;
    if (unnamed.length > 0) coverage.count('output without a manifest, left by a crash');
    if (gone.length > 0) coverage.count('segment of a gap, left by a crash');
    if ((manifest?.gaps.length ?? 0) > 0) coverage.count('recovery with gaps');
    if ((manifest?.clears?.length ?? 0) > 0) {
      coverage.count('recovery with a clear in the manifest');
    }
    if ((manifest?.sorted.length ?? 0) > 0) coverage.count('recovery with sorted tables');
  }

  /** Checks that the store holds the result of an allowed number of writes. */
  #recovered(store: LogStore): void {
    const { model, history, coverage } = this.#world;
    const state = stateOf(this.#world, store);
    const { kept, count } = model;
    const found = model.find(state);
    if (found === undefined) throw new Broken(`after opening: ${model.explain(state)}`);
    history.add(`opened with ${found} of ${count} writes; ${kept} were required`);
    coverage.count(found === count ? 'recovered all writes' : 'recovered without the last writes');
    if (found > kept) coverage.count('recovered a write that was not acknowledged');
    if (store.stats().keyFiles.damaged > 0) {
      coverage.count('damaged hint file rebuilt');
    }
    checkFiles(this.#world);
    // On a full disk, a file may have grown although the log does not use the space.
    if (!this.#faults.isLimited) checkAccounts(this.#world, store);
    model.recovered(state);
  }

  async #run(running: Running): Promise<void> {
    const { dice, vfs, history } = this.#world;
    const { quiet, endsInCompactionAt } = this.#plan;
    const { store } = running;
    const steps = new Steps(this.#world, {
      ...running,
      faults: this.#faults,
      turns: this.#turns,
      options: this.#options,
    });
    if (endsInCompactionAt !== undefined) {
      this.compacted = await steps.endInCompaction(endsInCompactionAt);
      return;
    }
    const fault = dice.below(100);
    if (fault < 6) this.#faults.planFlushError(30);
    else if (fault < 12) this.#faults.planWriteError(30);
    else this.#faults.planEnd(40, 400);
    for (let left = dice.magnitude(quiet ? 5 : 100) - 1; left > 0; left--) {
      await steps.step();
      // Few steps are useful with a store that accepts no writes.
      if (!this.#faults.ioError || !store.stats().poisoned || !dice.chance(0.3)) continue;
      await verifyStore(this.#world, this.#turns, store);
      break;
    }
    if (quiet) await this.#comeToRest(running);
    if (quiet || dice.chance(0.5)) return;
    history.add('the process ends');
    if (dice.chance(0.4)) vfs.kill();
    else vfs.crash();
    this.#turns.checkAlive();
  }

  /** Waits without new requests until the store has finished its background work. */
  async #comeToRest(running: Running): Promise<void> {
    const { store, writes, compactions, snapshots, backups, restores } = running;
    const { coverage, time, workload } = this.#world;
    const turns = this.#turns;
    await turns.outcomeOf(Promise.all(writes.pending.values()), 'writes');
    await turns.outcomeOf(Promise.all(compactions.pending), 'compactions');
    await turns.outcomeOf(backups.ended(), 'backup');
    if (workload.backsUp) {
      await turns.outcomeOf(backups.start(), 'backup');
      backups.check();
      await restores.restore();
    }
    if (this.#world.dice.chance(0.5)) await snapshots.releaseAll();
    for (let still = 0, rounds = 0; still < STILL_ROUNDS; rounds++) {
      if (rounds > MAX_ROUNDS) throw new Broken('compaction never ends');
      const before = JSON.stringify(store.stats().compaction);
      await time.pass(ROUND_MS);
      await turns.quiet();
      still = JSON.stringify(store.stats().compaction) === before ? still + 1 : 0;
    }
    coverage.count('automatic compaction ended');
    const { sortedRuns } = store.stats();
    if (sortedRuns > 2 * FEW_RUNS) throw new Broken(`${sortedRuns} sorted runs`);
    await verifyStore(this.#world, turns, store);
    await snapshots.releaseAll();
    snapshots.checkCount();
    compactions.held = false;
    await turns.outcomeOf(compactions.start(), 'compaction');
    compactions.check();
    await verifyStore(this.#world, turns, store);
  }

  async #close(running: Running): Promise<LifeEnd> {
    const { store, writes, reads, compactions, snapshots, backups } = running;
    const { dice, model, history, coverage } = this.#world;
    const fault = dice.below(100);
    if (fault < 3) this.#faults.planFlushError(2);
    else if (fault < 6) this.#faults.planWriteError(2);
    else this.#faults.planEnd(40, 15);
    const covered = model.count;
    if (writes.pending.size > 0) coverage.count('closed during writes');
    history.add(`close, after ${covered} writes`);
    writes.closing = true;
    reads.closing = true;
    compactions.closing = true;
    backups.closing = true;
    if (backups.underWay) coverage.count('backup running at close');
    if (compactions.pending.size > 0) coverage.count('compaction running at close');
    const closing = store.close();
    if (dice.chance(0.1))
      writes.put({ key: this.#world.workload.key(), value: undefined }, 'flush');
    const error = await this.#turns.outcomeOf(closing, 'close').catch((thrown) => {
      this.#turns.checkAlive();
      if (isDleError(thrown, 'DLE_IO') && this.#faults.ioError) return thrown;
      if (isDleError(thrown, 'DLE_STORAGE_POISONED') && store.stats().poisoned) return thrown;
      throw new Broken(`close failed: ${thrown}`, { cause: thrown });
    });
    await this.#turns.quiet();
    this.#faults.planNothing();
    writes.check();
    reads.check();
    compactions.check();
    backups.check();
    if (backups.underWay) throw new Broken('a backup still runs after close');
    if (compactions.pending.size > 0) throw new Broken('a compaction still runs after close');
    if (writes.pending.size > 0) throw new Broken('writes still have no answer after close');
    checkClosed(this.#world);
    if (reads.views.release() > 0) coverage.count('view kept until the process ended');
    const { poisoned } = store.stats();
    if (poisoned || error !== undefined) {
      coverage.count('closed poisoned');
      history.add('ended without close');
      return 'closed poisoned';
    }
    coverage.count(this.#faults.isLimited ? 'closed on a full disk' : 'closed clean');
    history.add(`closed, with ${covered} writes`);
    model.flushed(covered);
    const { failed } = store.stats().compaction;
    const isWhole = snapshots.size === 0 && this.#world.vfs.failures.length === 0;
    if (isWhole) checkFiles(this.#world, failed > 0);
    return 'closed';
  }
}
