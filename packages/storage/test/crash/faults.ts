import { hintFileName } from '../../src/hint-files/hint-file-format.js';
import type { MemFaults } from '../../src/testing/mem-vfs.js';
import { DIRECTORY, type World } from './world.js';

/** Steps of a compaction in which the process may end, each with the operation before it. */
const COMPACTION_STEPS = [
  [1, /; create .*sorted$/],
  [1, /; write .*sorted$/],
  [1, /; flush .*sorted$/],
  [1, /; write .*\.directory$/],
  [1, /; flush .*\.directory$/],
  [1, /(?:sorted|directory); flush \/store$/],
  [1, /; create .*manifest/],
  [1, /; write .*manifest/],
  [1, /; flush .*manifest/],
  [1, /; rename .*manifest/],
  [6, /rename .*manifest/],
  [1, /; unlink .*segment$/],
  [1, /; unlink .*sorted$/],
  [1, /; unlink .*directory$/],
  [2, /unlink .*; /],
] as const;

/** Steps in which a start deletes leftover files. */
const TIDYING_STEPS = [
  [1, /; unlink /],
  [2, /unlink .*; /],
  [1, /; flush \/store$/],
] as const;

/** Steps in which a backup makes files valid or deletes them. */
const BACKUP_STEPS = [
  [1, /; (?:create|write|flush|rename) \/backup\/backup\.unfinished/],
  [2, /; link /],
  [1, /; create \/backup\/.*(?:segment|sorted)$/],
  [1, /; write \/backup\/.*(?:segment|sorted)$/],
  [1, /; flush \/backup\/.*(?:segment|sorted)$/],
  [1, /; unlink \/backup\/[^b]/],
  [2, /; flush \/backup$/],
  [2, /; .* \/backup\/manifest/],
  [2, /; unlink \/backup\/backup/],
  [2, /unlink \/backup\/backup.*; /],
] as const;

/** The same steps of a restore. */
const RESTORE_STEPS = [
  [1, /; (?:create|write|flush|rename) \/restored\/restore\.unfinished/],
  [1, /; create \/restored\//],
  [1, /; write \/restored\//],
  [1, /; flush \/restored\//],
  [1, /; flush \/restored$/],
  [1, /; .* \/restored\/manifest/],
  [1, /; unlink \/restored\/restore/],
  [1, /unlink \/restored\/restore.*; /],
] as const;

const LOG_FILE = new RegExp(` ${DIRECTORY}/(?:[0-9a-f]+\\.segment|flushed(?:\\.tmp)?)$`);

/** Plans faults, and knows which errors they explain. */
export class Faults {
  /** Whether an I/O error is expected. */
  ioError = false;
  /** Whether a full disk is expected. */
  full: boolean;
  readonly #world: World;
  /** Whether there are no faults. */
  readonly #quiet: boolean;
  /** The last plan, whether it has happened or not. */
  #planned: MemFaults = {};

  constructor(world: World, quiet: boolean) {
    this.#world = world;
    this.#quiet = quiet;
    this.full = this.isLimited;
  }

  /**
   * Whether a write or flush of the log may have failed. Other failures, such as those of
   * compaction, do not stop the store.
   */
  get mayPoison(): boolean {
    return this.#world.vfs.failures.some((what) => LOG_FILE.test(what) || what.endsWith(DIRECTORY));
  }

  get isLimited(): boolean {
    return this.#world.vfs.capacityBytes !== Number.POSITIVE_INFINITY;
  }

  /**
   * With a probability of `percent`, plans a crash of the machine or a kill of the process in one
   * of the next `mostOperations` operations.
   */
  planEnd(percent: number, mostOperations: number): void {
    const { dice } = this.#world;
    if (!dice.chance(percent / 100)) return;
    const at = dice.chance(0.5) ? dice.between(1, mostOperations) : dice.magnitude(mostOperations);
    this.#plan(dice.chance(0.7) ? { crashAtOperation: at } : { killAtOperation: at });
  }

  /** As `planEnd`, but in a step in which a compaction makes files valid or deletes them. */
  planEndInStep(percent: number): void {
    this.#planEndIn(percent, COMPACTION_STEPS);
  }

  planEndInTidying(percent: number): void {
    this.#planEndIn(percent, TIDYING_STEPS);
  }

  planEndInBackup(percent: number): void {
    this.#planEndIn(percent, BACKUP_STEPS);
  }

  planEndInRestore(percent: number): void {
    this.#planEndIn(percent, RESTORE_STEPS);
  }

  #planEndIn(percent: number, steps: readonly (readonly [number, RegExp])[]): void {
    const { dice, history } = this.#world;
    if (!dice.chance(percent / 100)) return;
    const step = dice.weighted(steps);
    const at = dice.magnitude(4);
    const counts = (operation: string, previous = ''): boolean =>
      step.test(`${previous}; ${operation}`);
    history.add(`the process will end in ${step}`);
    this.#plan({
      ...(dice.chance(0.5) ? { crashAtOperation: at } : { killAtOperation: at }),
      counts,
    });
  }

  /** Prevents the creation of the hint file of `segment` during this life. */
  refuseDirectory(segment: number): void {
    if (this.#quiet) return;
    const { vfs, history } = this.#world;
    const name = hintFileName(segment);
    vfs.unwritable = (path) => path.includes(name);
    this.ioError = true;
    history.add(`${name} cannot be written`);
  }

  /** Crashes the machine now. */
  crash(): void {
    if (this.#quiet) return;
    this.#world.history.add('the machine crashes here');
    this.#world.vfs.crash();
  }

  planCrash(atOperation: number): void {
    this.#plan({ crashAtOperation: atOperation });
  }

  planKill(atOperation: number): void {
    this.#plan({ killAtOperation: atOperation });
  }

  planFlushError(mostCalls: number): void {
    this.planFailure('failFlush', this.#world.dice.magnitude(mostCalls));
  }

  planWriteError(mostCalls: number): void {
    this.planFailure('failWrite', this.#world.dice.magnitude(mostCalls));
  }

  planFailure(fault: 'failFlush' | 'failWrite', atCall: number): void {
    if (this.#quiet) return;
    this.ioError = true;
    this.#plan({ [fault]: atCall });
  }

  planNothing(): void {
    this.#planned = {};
    this.#world.vfs.plan({});
  }

  /** Cancels a planned failure of a write or flush. A planned end of the process stays. */
  planNoFailure(): void {
    const { failWrite, failFlush } = this.#planned;
    if (failWrite !== undefined || failFlush !== undefined) this.planNothing();
  }

  /** Fills the disk, except for a little space. */
  fill(): void {
    const { dice } = this.#world;
    this.limit(dice.pick([0, dice.below(2_000), dice.below(20_000)]));
  }

  limit(room: number): void {
    if (this.#quiet) return;
    const { vfs, history } = this.#world;
    vfs.capacityBytes = vfs.usedBytes + room;
    this.full = true;
    history.add(`the disk has ${room} free bytes`);
  }

  makeRoom(): void {
    if (!this.isLimited) return;
    this.#world.vfs.capacityBytes = Number.POSITIVE_INFINITY;
    this.#world.history.add('the disk has free space again');
  }

  #plan(faults: MemFaults): void {
    // A plan of a process that has ended would hit the next one.
    if (this.#quiet || this.#world.vfs.down) return;
    this.#planned = faults;
    this.#world.vfs.plan(faults);
    this.#world.history.add(`planned: ${JSON.stringify(faults)}`);
  }
}
