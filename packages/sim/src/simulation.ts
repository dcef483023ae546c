import { Dice } from '@dle/common/testing';
import { InvariantViolation } from '@dle/raft/testing';
import type { DleNode } from '@dle/server';
import { Tally } from '@dle/server/internal';
import { audit, History } from '@dle/server/testing';
import { nativeStatus } from '@dle/storage';
import type { Vfs } from '@dle/storage/internal';
import { IndexComparison } from '@dle/storage/test-support';
import type { MemVfs } from '@dle/storage/testing';
import { isolated, type VirtualSocket } from '@dle/virtual';
import { CalmRun } from './calm/calm-run.js';
import { checkColdErrors } from './checks/cold-errors.js';
import { compressedFiles, hasDictionary } from './checks/compressed-files.js';
import { Coverage } from './checks/coverage.js';
import { RunHistory } from './checks/run-history.js';
import { contentOf } from './checks/state.js';
import { statusProblems } from './checks/status-problems.js';
import { checkTransferIds } from './checks/transfer-ids.js';
import { isOfPlainClients, writeProblems } from './checks/write-problems.js';
import { Operator } from './clients/operator.js';
import { Workload } from './clients/workload.js';
import {
  isServing,
  isSettled,
  isWhole,
  mayLoseData,
  membersOf,
  settledConfiguration,
} from './cluster/at-rest.js';
import { type Machine, REDIS_PORT } from './cluster/machine.js';
import { SimCluster } from './cluster/sim-cluster.js';
import { Nemesis } from './faults/nemesis.js';
import { OneFault } from './faults/one-fault.js';
import { LeaderChange } from './impatient/leader-change.js';
import type { SingleFault } from './plan.js';
import { Bystander } from './redis/bystander.js';
import { pageProblems } from './redis/page-problems.js';
import { planOf, type RedisChoice, type SeedPlan } from './seed-plan.js';
import { type ThresholdPlan, withThresholds } from './thresholds.js';

const OPERATOR_HOST = 509;
/** Events with faults for each node, and the largest number of nodes that count. */
const EVENTS = 1_500;
const MOST_NODES = 5;
/** Collections need more events to grow. */
const EVENTS_WITH_REDIS = 3_000;
/**
 * Longest time until an undisturbed cluster is at rest. It includes timeouts of broken connections.
 */
const SETTLE_MS = 60_000;
const TIMEOUTS_TO_SETTLE = 100;
/** Longest time until a cluster works again after the loss of one node, in election timeouts. */
const TIMEOUTS_TO_TAKE_OVER = 30;
/** Time until a client gives up a hanging node and tries another one. */
const MS_TO_FIND_ANOTHER = 10_000;
/** Earlier faults count for ten seconds, and may have made another node degraded for longer. */
const MS_TO_STEP_AROUND = 30_000;
/** This time allows for some failed transfers of the leadership, and their backoff. */
const BYSTANDER_MS = 45_000;
/** Longest time until every client operation has ended. */
const CLIENTS_END_MS = 30_000;
/** Redis clients empty their queues and read all their keys at the end. */
const REDIS_CLIENTS_END_MS = 120_000;
const CLOSE_MS = 30_000;
const VERIFY_MS = 60_000;
/** Interval between checks of the whole cluster, which take a while. */
const LOOK_EVERY_MS = 5;

export interface SimulationOptions {
  /** Events with faults for each node. Default 1,500, and 3,000 with Redis clients. */
  readonly events?: number | undefined;
  /** Gives the run Redis clients, whatever its seed is. */
  readonly redis?: RedisChoice | undefined;
  /** Ends the phase with faults after this number of events. The history before does not change. */
  readonly prefix?: number | undefined;
  /** Numbers of faults to skip. The others stay the same. */
  readonly without?: ReadonlySet<number> | undefined;
  /** The run fails after this number of events. The history before does not change. */
  readonly mostEvents?: number | undefined;
  /** Called with a line for each important event. */
  readonly trace?: ((line: string) => void) | undefined;
  /** Called with each socket that connects to the port of a node. */
  readonly onConnect?: ((socket: VirtualSocket) => void) | undefined;
  /** Replaces the disks of the nodes, to test that the simulation finds defects. */
  readonly wrapDisk?: ((vfs: MemVfs) => Vfs) | undefined;
}

export interface SimulationResult {
  readonly seed: number;
  /** Number of events in all phases. */
  readonly events: number;
  /** Number of faults. */
  readonly faults: number;
  /** Simulated time in milliseconds. */
  readonly virtualMs: number;
  /** Time from the end of the faults until all members have caught up, in milliseconds. */
  readonly servesAfterMs: number;
  readonly operations: number;
  /** Hash of the history. */
  readonly hash: string;
  readonly coverage: Coverage;
}

/** Returns the command that runs a seed again with a trace. */
export function commandFor(seed: number, options: SimulationOptions): string {
  const { events, redis, prefix, without } = options;
  const words = ['pnpm sim', '--seed', seed];
  if (redis) words.push(redis === true ? '--redis' : `--${redis}`);
  if (events !== undefined) words.push('--events', events);
  if (prefix !== undefined) words.push('--prefix', prefix);
  if (without !== undefined && without.size > 0) {
    words.push('--without', [...without].sort((one, other) => one - other).join(','));
  }
  return [...words, '--trace'].join(' ');
}

/** Thrown for a seed with a failure. The message ends with the last events. */
export class SimulationFailure extends Error {
  override readonly name: string = 'SimulationFailure';
  /** The broken promise, in one or more lines. */
  readonly what: string;
  /** The result until then. */
  readonly result: SimulationResult;

  constructor(
    result: SimulationResult,
    lines: readonly string[],
    options: SimulationOptions,
    cause: unknown,
  ) {
    const { seed } = result;
    const what = Error.isError(cause) ? cause.message : String(cause);
    const again = `again: ${commandFor(seed, options)}`;
    super([`seed ${seed}: ${what}`, ...lines, `seed ${seed}: ${what}`, again].join('\n'), {
      cause,
    });
    this.what = what;
    this.result = result;
  }
}

/**
 * Simulates a cluster and its clients from a seed. In the first phase, there are faults, and no
 * promise may be broken. In the second phase, there are none, and everything must come to rest. The
 * same seed always gives the same history.
 *
 * @throws SimulationFailure for the first problem
 */
export async function simulate(
  seed: number,
  options: SimulationOptions = {},
): Promise<SimulationResult> {
  const runHistory = new RunHistory(options.trace);
  const simulation = new Simulation(seed, runHistory, options);
  const { stackTraceLimit } = Error;
  // Errors are frequent in a simulation, and their stack traces are expensive.
  if (options.trace === undefined) Error.stackTraceLimit = 0;
  const undo = IndexComparison.saveAlways();
  try {
    // `INFO` and `MONITOR` label their lines with the date.
    const run = () =>
      isolated(
        () => simulation.run(),
        () => simulation.result.virtualMs,
      );
    const result = await withThresholds(simulation.thresholds, run);
    await simulation.compareIndexes();
    return result;
  } catch (thrown) {
    throw new SimulationFailure(simulation.result, runHistory.lines, options, thrown);
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
    undo();
  }
}

class Simulation {
  readonly thresholds: ThresholdPlan;
  readonly #seed: number;
  readonly #runHistory: RunHistory;
  readonly #options: SimulationOptions;
  readonly #plan: SeedPlan;
  readonly #cluster: SimCluster;
  readonly #history: History;
  readonly #coverage = new Coverage();
  #nemesis: Nemesis | undefined;
  #servesAfterMs = 0;

  constructor(seed: number, runHistory: RunHistory, options: SimulationOptions) {
    if (nativeStatus().loaded)
      throw new Error('set DLE_NATIVE=0: the native addon does not repeat runs');
    this.#seed = seed;
    this.#runHistory = runHistory;
    const dice = new Dice(seed, 0);
    this.#plan = planOf(seed, options.redis, dice);
    this.thresholds = this.#plan.thresholds;
    const hasChunkedTransfers =
      this.#plan.redis !== undefined && this.thresholds.server.transferChunkBytes !== undefined;
    this.#options = options;
    const { wrapDisk = (vfs: MemVfs) => vfs } = options;
    const components = { dice, runHistory, coverage: this.#coverage, wrapDisk };
    this.#cluster = new SimCluster(components, this.#plan);
    const { time, network, machines, coverage, fail } = this.#cluster;
    network.onConnect = (socket) => {
      if (socket.remotePort === REDIS_PORT) return;
      options.onConnect?.(socket);
      if (hasChunkedTransfers && socket.host <= machines.length)
        checkTransferIds({ coverage, fail }, socket);
      if (this.#plan.coldTimeouts !== undefined && socket.host > machines.length)
        checkColdErrors(fail, socket);
    };
    this.#history = new History({ now: () => time.now });
  }

  async run(): Promise<SimulationResult> {
    const cluster = this.#cluster;
    cluster.say('plan', JSON.stringify(this.#plan));
    if (this.#plan.calm) return this.#runCalm();
    if (this.#plan.skew > 0) cluster.coverage.count('clocks with different speeds');
    for (const machine of cluster.machines) cluster.startLater(machine);
    if (this.#plan.formsWithoutFaults) {
      await this.#eventually('form a cluster', () => isServing(cluster, 0));
    }
    const workload = new Workload(cluster, this.#history, this.#plan);
    const operator = await this.#disturb(workload);
    workload.calmDown();
    await this.#calmDown(operator);
    if (this.#cluster.damaged.size > 0) await this.#makeWhole(operator);
    const { singleFault } = this.#plan;
    if (singleFault !== undefined) await this.#injectOneFault(singleFault, workload, operator);
    operator.finish(this.#plan.operator.lastChanges);
    await this.#within(CLIENTS_END_MS, 'end its changes', () => !operator.isWorking);
    workload.becomeUndisturbed();
    await this.#within(CLIENTS_END_MS, 'finish its faults', () => !workload.isDisturbed);
    workload.stop();
    const endMs = this.#plan.redis ? REDIS_CLIENTS_END_MS : CLIENTS_END_MS;
    await this.#within(endMs, 'end its operations', () => workload.working === 0);
    await this.#eventually(
      () => `release ${JSON.stringify(workload.leftovers)}`,
      () => workload.leftovers.length === 0,
    );
    await this.#eventually('come to rest', () => isSettled(cluster));
    if (this.#plan.redis?.impatient?.change) await this.#changeLeader();
    const known = [...workload.problems, ...operator.problems];
    // The leader may not know yet that the others have everything.
    const problems = (): string[] => statusProblems(cluster, operator.retired);
    await this.#eventually(
      () => `report the true state: ${problems()[0]}`,
      () => problems().length === 0,
    );
    this.#audit(known);
    await this.#removeReplacedFiles();
    this.#noteCompactions();
    if (this.#plan.endsVerified) await this.#verify();
    await this.#close();
    if (this.#plan.opensAgain) await this.#openAgain(known);
    return this.result;
  }

  /** Repeats each start with and without its index file. This runs outside of virtual time. */
  async compareIndexes(): Promise<void> {
    for (const start of this.#cluster.machines.flatMap(({ starts }) => starts)) {
      if (await start.run(() => new Tally())) this.#coverage.count('saved index loaded');
    }
  }

  async #runCalm(): Promise<SimulationResult> {
    const cluster = this.#cluster;
    cluster.calmDown();
    await this.#eventually('form a cluster', () => isServing(cluster, 0));
    let isDone = false;
    new CalmRun(cluster).run().then(
      () => (isDone = true),
      (thrown: unknown) => cluster.fail(`${thrown}`),
    );
    await this.#eventually('end its calm run', () => isDone);
    await this.#close();
    return this.result;
  }

  /** Runs the phase with faults. */
  async #disturb(workload: Workload): Promise<Operator> {
    const cluster = this.#cluster;
    const { time } = cluster;
    const operator = new Operator(cluster, this.#plan.operator, OPERATOR_HOST);
    const mayWipe = (machine: Machine): boolean => operator.isSure && mayLoseData(cluster, machine);
    const { prefix = Number.POSITIVE_INFINITY, without = new Set() } = this.#options;
    const components = { cluster, clientHosts: [...workload.hosts, OPERATOR_HOST], mayWipe };
    this.#nemesis = new Nemesis(components, this.#plan, { without });
    const isLong = this.#plan.redis !== undefined && this.#options.redis !== 'impatient';
    const perNode = this.#options.events ?? (isLong ? EVENTS_WITH_REDIS : EVENTS);
    const end = Math.min(
      time.events + perNode * Math.min(cluster.machines.length, MOST_NODES),
      prefix,
    );
    await this.#proceedUntil(() => time.events >= end);
    this.#nemesis.stop();
    return operator;
  }

  async #calmDown(operator: Operator): Promise<void> {
    const cluster = this.#cluster;
    const { time, invariants } = cluster;
    cluster.calmDown();
    cluster.say('plan', 'the faults are over');
    // A leader allows only one member at a time to begin anew, so a new leader allows none at
    // first.
    if (cluster.damaged.size > 0) operator.hold();
    operator.skipPause();
    const since = time.now;
    const { commit } = invariants;
    await this.#eventually('serve again', () => isServing(cluster, commit));
    this.#servesAfterMs = time.now - since;
  }

  /** Scrubs all stores. Damaged nodes must repair themselves. */
  async #makeWhole(operator: Operator): Promise<void> {
    const cluster = this.#cluster;
    const reading = new Map<Machine, DleNode>();
    for (const machine of cluster.damaged) {
      const { node, isRunning } = machine;
      if (!isRunning || node === undefined) continue;
      // The node has found the damage at its start and waits for a repair.
      if (node.internals.isWaiting) continue;
      reading.set(machine, node);
      // The store may be closed meanwhile because of the damage.
      const done = (): void => void reading.delete(machine);
      node.internals.store.scrub().then(done, done);
    }
    // The process may end as well, without a result.
    const isReading = ([machine, node]: [Machine, DleNode]): boolean => machine.node === node;
    await this.#within(VERIFY_MS, 'verify its files', () => !Array.from(reading).some(isReading));
    await this.#eventually(
      'have all data repaired',
      () =>
        cluster.wiped.size === 0 &&
        isServing(cluster, cluster.invariants.commit) &&
        isWhole(cluster),
    );
    cluster.markRepaired();
    operator.goOn();
  }

  /**
   * Injects a fault into one node. A cluster of three or more must work again after a short time.
   */
  async #injectOneFault(
    single: SingleFault,
    workload: Workload,
    operator: Operator,
  ): Promise<void> {
    operator.hold();
    await this.#within(CLIENTS_END_MS, 'end its change', () => !operator.isChanging);
    await this.#eventually('come to rest', () => isServing(this.#cluster, 0));
    const voters = settledConfiguration(this.#cluster)?.voters ?? [];
    if (voters.length >= 3 && operator.isSure) await this.#outlive(single, voters, workload);
    operator.goOn();
  }

  async #outlive(
    single: SingleFault,
    voters: readonly number[],
    workload: Workload,
  ): Promise<void> {
    const cluster = this.#cluster;
    const { redis } = this.#plan;
    const bystander = redis && new Bystander(cluster, redis, voters);
    if (bystander !== undefined) {
      await this.#catchUp();
      await this.#letCheck(bystander, (one) => one.forceElection());
      await this.#catchUp();
    }
    const fault = new OneFault(cluster, single, voters);
    await this.#letCheck(bystander, (one) => one.cacheAt(fault.machine));
    fault.begin(workload.hosts);
    const since = cluster.time.now;
    const ms = cluster.timeouts(TIMEOUTS_TO_TAKE_OVER) + MS_TO_FIND_ANOTHER;
    await this.#within(ms, `continue to serve after: ${fault.what}`, () =>
      workload.isServedSince(since),
    );
    if (fault.isSlowness) {
      const what = `step around a slow node after: ${fault.what}`;
      await this.#within(MS_TO_STEP_AROUND, what, () => fault.isSteppedAround);
      const at = cluster.time.now;
      await this.#within(ms, `serve after it did ${what}`, () => workload.isServedSince(at));
      cluster.coverage.count('slow node stepped around');
    }
    await this.#letCheck(bystander, (one) => one.checkDuring(fault));
    cluster.coverage.count('single fault survived');
    fault.end();
    await this.#eventually('repair its data', () => isServing(cluster, cluster.invariants.commit));
    await this.#letCheck(bystander, (one) => one.checkAfter(fault));
  }

  async #changeLeader(): Promise<void> {
    const cluster = this.#cluster;
    const voters = settledConfiguration(cluster)?.voters ?? [];
    if (voters.length < 3) return;
    let isDone = false;
    void new LeaderChange(cluster, this.#plan, voters).check().then(() => {
      isDone = true;
    });
    await this.#eventually('change its leader', () => isDone && isSettled(cluster));
  }

  #catchUp(): Promise<void> {
    const { commit } = this.#cluster.invariants;
    return this.#eventually('catch up', () => isServing(this.#cluster, commit));
  }

  /** Runs a check of the bystander. Only runs with Redis clients have one. */
  async #letCheck(
    bystander: Bystander | undefined,
    check: (bystander: Bystander) => Promise<void>,
  ): Promise<void> {
    if (bystander === undefined) return;
    let isDone = false;
    void check(bystander).then(() => {
      isDone = true;
    });
    await this.#within(
      BYSTANDER_MS,
      () => bystander.awaited,
      () => isDone,
    );
  }

  async #removeReplacedFiles(): Promise<void> {
    for (const machine of membersOf(this.#cluster)) {
      const leftover = (): string | undefined => machine.removal.leftover(machine.store);
      await this.#eventually(
        () => `remove what compaction has replaced (${leftover()})`,
        () => leftover() === undefined,
      );
    }
  }

  #noteCompactions(): void {
    for (const { node, vfs } of membersOf(this.#cluster)) {
      const { jobs } = node!.internals.store.stats().compaction;
      this.#coverage.count('files compacted', jobs);
      for (const path of compressedFiles(vfs)) {
        this.#coverage.count('file compressed');
        if (hasDictionary(vfs, path)) this.#coverage.count('file with a dictionary');
      }
    }
  }

  /** Verifies all files. */
  async #verify(): Promise<void> {
    const damage: string[] = [];
    let left = 0;
    const cluster = this.#cluster;
    for (const machine of membersOf(cluster)) {
      left++;
      const { name, node } = machine;
      void node!.internals.store.verify().then((report) => {
        left--;
        // Flipped bits after the end of the log are overwritten later.
        const damaged = cluster.damagedFiles(machine);
        const found = report.damage.filter(
          ({ file, message }) => !damaged.has(file) || message !== 'should be zero',
        );
        damage.push(...found.map((one) => `${name}: ${JSON.stringify(one)}`));
      });
    }
    await this.#within(VERIFY_MS, 'verify its files', () => left === 0);
    if (damage.length > 0) throw new InvariantViolation(damage.join('\n'));
  }

  /** Starts the cluster again. It must have the same content. */
  async #openAgain(said: readonly string[]): Promise<void> {
    const cluster = this.#cluster;
    for (const machine of cluster.machines) {
      if (!cluster.removed.has(machine)) cluster.start(machine);
    }
    await this.#eventually('serve when it is opened again', () => isSettled(cluster));
    this.#audit(said);
    await this.#close();
  }

  /** The result so far. */
  get result(): SimulationResult {
    const { time } = this.#cluster;
    return {
      seed: this.#seed,
      events: time.events,
      faults: this.#nemesis?.count ?? 0,
      virtualMs: time.now,
      servesAfterMs: this.#servesAfterMs,
      operations: this.#history.operations.length,
      hash: this.#runHistory.hash,
      coverage: this.#coverage,
    };
  }

  /** Waits without faults until `isDone`. Fails after a time limit. */
  #eventually(what: string | (() => string), isDone: () => boolean): Promise<void> {
    const ms = SETTLE_MS + this.#cluster.timeouts(TIMEOUTS_TO_SETTLE);
    const { time } = this.#cluster;
    let lookAt = time.now;
    return this.#within(ms, what, () => {
      if (time.now < lookAt) return false;
      lookAt = time.now + LOOK_EVERY_MS;
      return isDone();
    });
  }

  async #within(ms: number, what: string | (() => string), isDone: () => boolean): Promise<void> {
    const { time } = this.#cluster;
    const end = time.now + ms;
    await time.settle();
    await this.#proceedUntil(() => {
      if (isDone()) return true;
      if (time.now <= end) return false;
      const missing = typeof what === 'string' ? what : what();
      throw new InvariantViolation(`it does not ${missing} within ${ms} ms`);
    });
  }

  #proceedUntil(isSo: () => boolean): Promise<void> {
    const { time } = this.#cluster;
    const { mostEvents = Number.POSITIVE_INFINITY } = this.#options;
    return time.proceedUntil(() => {
      if (time.events <= mostEvents) return isSo();
      throw new InvariantViolation(`it does not end within ${mostEvents} events`);
    });
  }

  #audit(said: readonly string[]): void {
    const contents = new Map<number, Map<string, Uint8Array>>();
    const ofPages: string[] = [];
    for (const machine of membersOf(this.#cluster)) {
      const { id, name, node } = machine;
      if (this.#cluster.removed.has(machine)) {
        throw new InvariantViolation(`${name} reports that it was removed, but is a member`);
      }
      const { store } = node!.internals;
      this.#cluster.invariants.compare(machine, store);
      const content = [...contentOf(store)].filter(([key]) => isOfPlainClients(key));
      contents.set(id, new Map(content));
      if (this.#plan.redis) ofPages.push(...pageProblems(name, store, this.#coverage));
    }
    const { ledger } = this.#cluster.invariants;
    const problems = [
      ...said,
      ...ofPages,
      ...writeProblems(this.#history.operations, ledger),
      ...audit(this.#history, contents),
    ];
    if (problems.length > 0) throw new InvariantViolation(problems.join('\n'));
  }

  /** Closes all processes, so that leftovers cannot affect the next run. */
  async #close(): Promise<void> {
    const machines = this.#cluster.machines.filter(({ node }) => node !== undefined);
    for (const machine of machines) machine.close(() => {});
    const isOver = (): boolean => machines.every(({ isRunning }) => !isRunning);
    await this.#within(CLOSE_MS, 'close', isOver);
  }
}
