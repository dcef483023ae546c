import { Dice } from '@dle/common/testing';
import { IndexComparison } from '../../src/test-support/index-comparison.js';
import { MemVfs } from '../../src/testing/mem-vfs.js';
import type { Vfs } from '../../src/vfs/vfs.js';
import { compareIndexes } from '../support/stores.js';
import { BackupOnDisk } from './backup-on-disk.js';
import { checkFiles } from './check-files.js';
import { Coverage, type CrashEvent } from './coverage.js';
import { CrashFailure } from './crash-failure.js';
import { damageHintFiles } from './damage-hint-files.js';
import { History } from './history.js';
import { Life, type LifeEnd, type LifePlan } from './life.js';
import { Model } from './model.js';
import { repairDamaged } from './repairs.js';
import { Versions } from './versions.js';
import { slowClock, VirtualTime } from './virtual-time.js';
import { Workload } from './workload.js';
import type { World } from './world.js';
import { DIRECTORY } from './world.js';

const MAX_LIVES = 8;
/**
 * Largest number of segments for a crash in every operation. Opening more of them takes too long.
 */
const MAX_OPENING_STEPS = 150;
const MAX_COMPACTION_STEPS = 50;

export interface CrashRunOptions {
  /** Called for each step. */
  readonly trace?: ((line: string) => void) | undefined;
  /** Replaces the disk of the store, to test that the harness finds defects. */
  readonly wrapDisk?: (vfs: MemVfs) => Vfs;
}

export interface CrashRunResult {
  /** Equal for equal histories. */
  readonly hash: string;
  readonly steps: number;
  /** Number of I/O operations of the store. */
  readonly operations: number;
  readonly coverage: Coverage;
}

/**
 * Opens a store, uses it and ends it again and again, as `seed` decides. Throws `CrashFailure` if
 * the store breaks its promise: after each end it holds the result of some number of its writes, in
 * order, each of them whole, and at least of all acknowledged ones.
 */
export async function runCrashes(
  seed: number,
  options: CrashRunOptions = {},
): Promise<CrashRunResult> {
  const history = new History(options.trace);
  // With even seeds, the small store saves its key index.
  const undo = seed % 2 === 0 ? IndexComparison.saveAlways() : undefined;
  try {
    const run = new CrashRun(makeWorld(seed, history, options));
    return await run.run();
  } catch (thrown) {
    throw new CrashFailure(seed, history.lines, thrown);
  } finally {
    undo?.();
  }
}

export function makeWorld(seed: number, history: History, options: CrashRunOptions): World {
  const dice = new CrashDice(seed, 0);
  const diskDice = new CrashDice(seed, 1);
  const time = new VirtualTime();
  const clock = slowClock(time, diskDice, dice.pick([0, 0, 2, 6]));
  const vfs = new MemVfs({ random: diskDice.random, clock });
  // Simulates backups to another disk.
  if (dice.chance(0.3)) vfs.link = async () => false;
  return {
    dice,
    time,
    vfs,
    history,
    disk: options.wrapDisk?.(vfs) ?? vfs,
    storeRandom: new CrashDice(seed, 2).random,
    model: new Model(),
    workload: new Workload(dice),
    coverage: new Coverage(),
    versions: new Versions(),
    backup: new BackupOnDisk(),
    restored: [],
    isClearing: false,
    remains: [],
  };
}

class CrashRun {
  readonly #world: World;
  #exists = false;
  #opening: CrashEvent = 'opened for the first time';

  constructor(world: World) {
    this.#world = world;
  }

  async run(): Promise<CrashRunResult> {
    const { dice, vfs, workload, history, coverage } = this.#world;
    for (let left = dice.magnitude(MAX_LIVES); left > 0; left--) {
      if (dice.chance(0.03)) await this.#crashInEachOpeningStep();
      if (workload.compacts === 'by hand' && dice.chance(0.05))
        await this.#endInEachCompactionStep();
      await this.#live({});
    }
    vfs.capacityBytes = Number.POSITIVE_INFINITY;
    history.add('no more faults');
    for (let left = 2; left > 0; left--) {
      await this.#compareIndexes();
      await new Life(this.#world, { ...this.#plan, quiet: true }).live();
      this.#exists = true;
      this.#opening = 'opened after a clean close';
    }
    checkFiles(this.#world);
    const { hash, lines } = history;
    return { hash, steps: lines.length, operations: vfs.operations, coverage };
  }

  get #plan(): LifePlan {
    return {
      quiet: false,
      exists: this.#exists,
      opening: this.#opening,
      crashAtOperation: undefined,
      endsInCompactionAt: undefined,
    };
  }

  /** Crashes the machine in each operation of opening the store, one after the other. */
  async #crashInEachOpeningStep(): Promise<void> {
    const { coverage, history } = this.#world;
    history.add('the machine will crash in each operation of recovery');
    for (let operation = 1; operation <= MAX_OPENING_STEPS; operation++) {
      const life = await this.#live({ crashAtOperation: operation });
      if (!life.opened) continue;
      coverage.count('crashes in each operation of an opening');
      return;
    }
  }

  /** Ends the process or the machine in each operation of a compaction. */
  async #endInEachCompactionStep(): Promise<void> {
    const { coverage, dice } = this.#world;
    const stride = dice.between(1, 8);
    for (let at = dice.between(1, stride); at <= MAX_COMPACTION_STEPS * stride; at += stride) {
      const life = await this.#live({ endsInCompactionAt: at });
      if (!life.compacted) continue;
      coverage.count('crashes in each operation of a compaction');
      return;
    }
  }

  async #compareIndexes(): Promise<void> {
    const { vfs, coverage } = this.#world;
    if (await compareIndexes(vfs, DIRECTORY)) coverage.count('saved index loaded');
  }

  async #live(plan: Partial<LifePlan>): Promise<Life> {
    await this.#compareIndexes();
    const life = new Life(this.#world, { ...this.#plan, ...plan });
    const end = await life.live();
    this.#exists ||= life.opened;
    const { dice, vfs } = this.#world;
    const isWhole = end === 'closed' && vfs.capacityBytes === Number.POSITIVE_INFINITY;
    if (isWhole && dice.chance(0.12)) await repairDamaged(this.#world);
    await this.#startAgain(end);
    if (dice.chance(0.15)) damageHintFiles(this.#world);
    if (dice.chance(0.5)) vfs.capacityBytes = Number.POSITIVE_INFINITY;
    return life;
  }

  /** Ends the process or the machine between two lives, or does nothing. */
  async #startAgain(last: LifeEnd): Promise<void> {
    const { dice, vfs, time, model, history, coverage } = this.#world;
    const killed = vfs.end?.kind === 'kill';
    if (killed ? dice.chance(0.15) : !vfs.down && dice.chance(0.3)) vfs.crash();
    else if (!vfs.down && dice.chance(0.3)) vfs.kill();
    this.#opening = this.#openingAfter(last);
    if (vfs.end === undefined) return;
    const { end } = vfs;
    const { kind, operation } = end;
    const what = kind === 'crash' ? 'the machine has crashed' : 'the process was killed';
    history.add(`${what}${operation === undefined ? '' : ` in ${operation}`}`);
    coverage.countEnd(end);
    if (kind === 'crash') model.crashed();
    // Pending work of the ended process never runs.
    time.forget();
    await time.turn();
    vfs.restart();
  }

  #openingAfter(last: LifeEnd): CrashEvent {
    if (!this.#exists) return 'opened for the first time';
    const { end } = this.#world.vfs;
    if (end?.kind === 'crash') return 'opened after a crash';
    if (end?.kind === 'kill') return 'opened after a kill';
    if (last === 'not opened') return this.#opening;
    if (last === 'closed') return 'opened after a clean close';
    return 'opened after the close of a poisoned store';
  }
}

/** Makes the random decisions of a crash run. */
class CrashDice extends Dice {
  /**
   * Returns an integer, 1 <= n <= `high`; each order of magnitude is equally likely. Unlike the
   * method of `Dice`, it draws one number, on which the runs of the known seeds depend.
   */
  override magnitude(high: number): number {
    return Math.floor((high + 1) ** (this.random.nextUint32() / 0x1_0000_0000));
  }
}
