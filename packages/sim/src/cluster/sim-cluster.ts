import type { DleError } from '@dle/common';
import { Dice } from '@dle/common/testing';
import { InvariantViolation } from '@dle/raft/testing';
import { type Actor, Life, VirtualNetwork, VirtualTime, WORLD } from '@dle/virtual';
import type { Coverage } from '../checks/coverage.js';
import { Invariants } from '../checks/invariants.js';
import type { RunHistory } from '../checks/run-history.js';
import type { Plan } from '../plan.js';
import { settledConfiguration } from './at-rest.js';
import { Machine, type MachineComponents } from './machine.js';

/** Errors with which a node may stop after its disk was replaced by an empty one. */
const WIPED_CODES: ReadonlySet<string> = new Set(['DLE_WIPED_MEMBER', 'DLE_MEMBER_REMOVED']);

/**
 * Errors with which a node with damaged data may stop if it cannot be repaired. All its data may be
 * lost, including both copies of its identity.
 */
const DAMAGE_CODES: ReadonlySet<string> = new Set([
  'DLE_CORRUPT',
  'DLE_FORMAT',
  'DLE_IO',
  'DLE_WIPED_MEMBER',
]);

/** Errors with which a node may stop after a fault of its disk. */
const DISK_CODES: ReadonlySet<string> = new Set([
  'DLE_IO',
  'DLE_STORAGE_POISONED',
  'DLE_DISK_FULL',
]);

export interface SimClusterComponents {
  readonly dice: Dice;
  readonly runHistory: RunHistory;
  readonly coverage: Coverage;
  readonly wrapDisk: MachineComponents['wrapDisk'];
}

/**
 * The machines and the network between them. A process that ends is started again after a while,
 * unless it ended for an unexpected reason.
 */
export class SimCluster {
  readonly time: VirtualTime;
  readonly network: VirtualNetwork;
  readonly machines: readonly Machine[];
  readonly invariants: Invariants;
  readonly coverage: Coverage;
  readonly dice: Dice;
  readonly plan: Plan;
  readonly #runHistory: RunHistory;
  readonly #machineOf = new Map<Actor, Machine>();
  /** Machines with disk faults since their start. */
  readonly #withDiskFaults = new Set<Machine>();
  /** Processes whose node has stopped taking part. */
  readonly #failed = new Set<Life>();
  /** A violation found in a callback, where nothing would catch it. */
  #broken: InvariantViolation | undefined;
  readonly #removed = new Set<Machine>();
  readonly #wiped = new Set<Machine>();
  readonly #damaged = new Set<Machine>();
  readonly #everDamaged = new Map<Machine, Set<string>>();
  readonly #listeners: ((machine: Machine) => void)[] = [];
  #watcher: () => void = () => {};
  #lives = 0;
  #isCalm = false;

  /** Ends the run after the present event. */
  readonly fail = (problem: string): void => {
    this.#broken ??= new InvariantViolation(problem);
  };

  constructor({ dice, runHistory, coverage, wrapDisk }: SimClusterComponents, plan: Plan) {
    this.dice = dice;
    this.coverage = coverage;
    this.#runHistory = runHistory;
    this.plan = plan;
    this.time = new VirtualTime((actor) => this.#happened(actor));
    const stream = (): Dice => new Dice(dice.random.nextUint32(), 0);
    this.network = new VirtualNetwork({ time: this.time, dice: stream(), coverage }, plan.network);
    this.invariants = new Invariants(
      {
        coverage,
        now: () => this.time.now,
        isDamaged: (machine) => this.#damaged.has(machine),
        mayHaveDiskErrors: (machine) => this.#withDiskFaults.has(machine),
        elected: (machine) => {
          for (const listener of this.#listeners) listener(machine);
        },
      },
      { diskTimeoutMs: plan.tuning.core.diskTimeoutMs },
    );
    const components = {
      time: this.time,
      network: this.network,
      runHistory,
      dice,
      wrapDisk,
      coverage,
      timeouts: (count: number) => this.timeouts(count),
      wasDamaged: (machine: Machine) => this.damagedFiles(machine).size > 0,
      fail: this.fail,
      nextNumber: () => ++this.#lives,
      born: (life: Life, machine: Machine) => void this.#machineOf.set(life, machine),
      exited: (machine: Machine, error: DleError) => this.#exited(machine, error),
    };
    this.machines = Array.from(
      { length: plan.nodes + plan.spares },
      (_, at) => new Machine(components, plan, at + 1),
    );
  }

  /** Machines whose nodes say that they were removed. */
  get removed(): ReadonlySet<Machine> {
    return this.#removed;
  }

  /** Machines that have lost their disk and are not replaced yet. */
  get wiped(): ReadonlySet<Machine> {
    return this.#wiped;
  }

  /** Calls `listener` for each node that becomes leader. */
  onLeader(listener: (machine: Machine) => void): void {
    this.#listeners.push(listener);
  }

  /** Calls `watcher` after each event of a node. Replaces the previous watcher. */
  watch(watcher: () => void): void {
    this.#watcher = watcher;
  }

  /** Returns `count` election timeouts in milliseconds. */
  timeouts(count: number): number {
    return count * this.plan.options.electionTimeoutMs;
  }

  say(source: string, what: string): void {
    this.#runHistory.say(this.time.now, source, what);
  }

  /** Creates a process that is not a node. `rate` is the speed of its clock. */
  makeLife(rate: number = 1): Life {
    const number = ++this.#lives;
    const startMs = this.dice.within(0, 1_000);
    return new Life(this.time, { number, rate, startMs, isDown: () => false });
  }

  /** Schedules an action outside of any process. */
  schedule(afterMs: number, action: () => void): void {
    this.time.schedule(afterMs, WORLD, action);
  }

  /** The disk of `machine` may fail from now on. */
  allowDiskErrors(machine: Machine): void {
    this.#withDiskFaults.add(machine);
  }

  start(machine: Machine): void {
    if (machine.isRunning) return;
    const { capacityBytes, down } = machine.vfs;
    // A planned fault ends with the process, unless the process was closed cleanly.
    if (down && capacityBytes === Number.POSITIVE_INFINITY) this.#withDiskFaults.delete(machine);
    machine.start();
  }

  /** Deletes its disk. Another machine must take its place. */
  wipe(machine: Machine): void {
    machine.wipe();
    this.invariants.forget(machine);
    this.#wiped.add(machine);
    this.startLater(machine);
  }

  /** Machines with damaged data. */
  get damaged(): ReadonlySet<Machine> {
    return this.#damaged;
  }

  /** Whether the other members without damaged data are a majority. */
  mayDamage(machine: Machine): boolean {
    if (machine.isSpare || this.#wiped.size > 0) return false;
    const voters = settledConfiguration(this)?.voters ?? [];
    if (!voters.includes(machine.id)) return false;
    return this.#damaged.has(machine) || 2 * (this.#damaged.size + 1) < voters.length;
  }

  /** The data of all members is repaired. Removed members stay damaged. */
  markRepaired(): void {
    for (const machine of this.#damaged) {
      if (!this.#removed.has(machine)) this.#damaged.delete(machine);
    }
  }

  /** Records damage of `machine`: in the file at `path`, or for a single read. */
  markDamaged(machine: Machine, path?: string): void {
    this.#damaged.add(machine);
    if (path === undefined) return;
    this.#everDamaged.getOrInsert(machine, new Set()).add(path);
  }

  /** Returns all files of `machine` that were ever damaged. */
  damagedFiles(machine: Machine): ReadonlySet<string> {
    return this.#everDamaged.get(machine) ?? new Set();
  }

  /** A machine without its disk is no longer a member. */
  replaced(machine: Machine): void {
    this.#wiped.delete(machine);
    this.#removed.add(machine);
  }

  startLater(machine: Machine, ms: number = this.dice.between(0, this.timeouts(4))): void {
    const afterMs = this.#isCalm ? 0 : ms;
    const { life } = machine;
    this.schedule(afterMs, () => {
      // The machine may have been started again meanwhile.
      if (machine.life !== life) return;
      this.coverage.count('process restarted');
      this.start(machine);
    });
  }

  /** Ends all faults: starts all machines, and makes network and disks fast. */
  calmDown(): void {
    this.#isCalm = true;
    this.network.calmDown();
    for (const machine of this.machines) {
      machine.device.calmDown();
      machine.vfs.plan({});
      machine.vfs.capacityBytes = Number.POSITIVE_INFINITY;
      machine.goOn();
      // A machine that must be replaced may not start again, because it might repair itself now.
      if (!machine.isRunning && !this.#wiped.has(machine)) this.start(machine);
    }
  }

  #happened(actor: Actor): void {
    this.#runHistory.add(this.time.now, actor.number);
    if (this.#broken !== undefined) throw this.#broken;
    // The process may have been ended during the event.
    const machine = this.#machineOf.get(actor);
    if (machine === undefined) return;
    if (actor.gone) this.#gone(actor, machine);
    else {
      this.#checkStaysOut(machine);
      this.invariants.check(machine);
      this.#notice(machine);
    }
    this.#watcher();
  }

  /** Checks that a node which has lost its data does not take part under its old id. */
  #checkStaysOut(machine: Machine): void {
    if (!this.#wiped.has(machine) || machine.node?.internals.consensus === undefined) return;
    throw new InvariantViolation(`${machine.name} takes part after its disk was replaced`);
  }

  #gone(actor: Actor, machine: Machine): void {
    this.#machineOf.delete(actor);
    if (machine.life !== actor || machine.vfs.end?.operation === undefined) return;
    const { kind } = machine.vfs.end;
    this.invariants.interrupted(machine);
    this.coverage.count(kind === 'crash' ? 'crashed in an operation' : 'killed in an operation');
    machine.noticeEnd();
    this.startLater(machine);
  }

  /** Restarts the process of a node that has stopped taking part after an error of its disk. */
  #notice(machine: Machine): void {
    const { life, node } = machine;
    const stopped = node?.internals.failure;
    if (stopped === undefined || machine.isClosing || this.#failed.has(life)) return;
    this.#failed.add(life);
    if (node!.status().role === 'removed') {
      this.coverage.count('stopped as removed');
      this.#removed.add(machine);
      return;
    }
    this.say(machine.name, `has stopped: ${stopped.code} ${stopped.message}`);
    this.#checkStop(machine, stopped);
    this.coverage.count('node stopped after an error');
    const afterMs = this.#isCalm ? 0 : this.dice.between(0, this.timeouts(4));
    this.schedule(afterMs, () => {
      if (machine.life !== life || life.gone) return;
      if (this.dice.chance(0.5)) machine.kill();
      else machine.crash();
      this.startLater(machine);
    });
  }

  #exited(machine: Machine, error: DleError): void {
    const isGone = this.#wiped.has(machine) || this.#removed.has(machine);
    if (isGone && (this.#isDamage(machine, error) || WIPED_CODES.has(error.code))) {
      this.coverage.count('stopped with an empty disk');
      return;
    }
    if (error.code === 'DLE_MEMBER_REMOVED') {
      // The node says that it must not be started again.
      this.coverage.count('stopped as removed');
      this.#removed.add(machine);
      return;
    }
    // The next start may succeed.
    const hasFailed = machine.vfs.failures.length > 0;
    if (this.#isDamage(machine, error) && !hasFailed) {
      this.coverage.count('damage not repairable');
      this.invariants.forget(machine);
      this.#wiped.add(machine);
      return;
    }
    this.#checkStop(machine, error);
    this.coverage.count('process exited after an error');
    this.startLater(machine);
  }

  /** Whether `error` is a consequence of the damage of this machine. */
  #isDamage(machine: Machine, error: DleError): boolean {
    if (!this.#damaged.has(machine) || !DAMAGE_CODES.has(error.code)) return false;
    // A planned read error may never have happened.
    const hasMissed = machine.vfs.failures.some((what) => what.startsWith('read'));
    return hasMissed || this.damagedFiles(machine).size > 0;
  }

  #checkStop(machine: Machine, error: DleError): void {
    if (this.#withDiskFaults.has(machine) && DISK_CODES.has(error.code)) return;
    if (this.#isDamage(machine, error)) return;
    const why = `${machine.name} ended without a fault: ${error.code} ${error.message}`;
    this.#broken ??= new InvariantViolation(why, { cause: error });
  }
}
