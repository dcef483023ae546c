import { Dice } from '@dle/common/testing';
import { membersOf, NO_MEMBERS } from '../core/configuration.js';
import type { RaftCore } from '../core/raft-core.js';
import type { MembershipChange, NodeId, ReadLevel } from '../core/types.js';
import { InvariantViolation } from './check.js';
import { checkKnowsRemoval } from './configuration-invariants.js';
import type { Coverage } from './coverage.js';
import { drawFaultPlan, type FaultPlan } from './fault-plan.js';
import { Faults } from './faults.js';
import { NodePicker } from './node-picker.js';
import { SimCluster } from './sim-cluster.js';
import type { TestNode } from './test-node.js';

/** An undisturbed cluster must make progress within this many election timeouts. */
const TIMEOUTS_TO_PROGRESS = 30;
/**
 * An undisturbed cluster must have converged within this many election timeouts. A follower may
 * lack many entries that are sent one by one.
 */
const TIMEOUTS_TO_CONVERGE = 500;
const READ_LEVELS: readonly ReadLevel[] = ['linearizable', 'lease', 'follower', 'followerLease'];
/** Maximum number of trace lines in an error message. */
const TRACE_LINES = 120;

export interface SimulationOptions {
  /** Number of steps in the phase with faults. Default 1,500. */
  readonly steps?: number | undefined;
  /** Receives a line for each event and effect. */
  readonly trace?: ((line: string) => void) | undefined;
}

export interface SimulationResult {
  readonly seed: number;
  /** Number of steps in both phases. */
  readonly steps: number;
  /** A fingerprint of the run. */
  readonly hash: string;
  readonly committed: number;
  readonly coverage: Coverage;
}

/** A seed has failed. The message contains the end of its trace. */
export class SimulationFailure extends Error {
  override readonly name: string = 'SimulationFailure';
  readonly seed: number;

  constructor(seed: number, trace: readonly string[], cause: unknown) {
    const what = Error.isError(cause) ? cause.message : String(cause);
    super(`seed ${seed}: ${what}\n${trace.join('\n')}\nseed ${seed}: ${what}`, { cause });
    this.seed = seed;
  }
}

/**
 * Runs a cluster of cores with a seed. In the first phase there are faults, and all invariants must
 * hold. In the second phase there are none, and the cluster must converge. The same seed gives the
 * same run.
 *
 * @throws SimulationFailure for the first problem.
 */
export function simulate(seed: number, options: SimulationOptions = {}): SimulationResult {
  try {
    return new Simulation(seed, options).run();
  } catch (thrown) {
    throw new SimulationFailure(seed, traceOf(seed, options), thrown);
  }
}

/** Runs a failed seed again with a trace. A trace takes more time than the run itself. */
function traceOf(seed: number, options: SimulationOptions): readonly string[] {
  const lines: string[] = [];
  const trace = (line: string): void => {
    lines.push(line);
    if (lines.length > 2 * TRACE_LINES) lines.splice(0, TRACE_LINES);
  };
  try {
    new Simulation(seed, { ...options, trace }).run();
  } catch {
    // The run is expected to fail like the first one. Only its trace is needed.
  }
  return lines.slice(-TRACE_LINES);
}

class Simulation {
  readonly #seed: number;
  readonly #steps: number;
  readonly #dice: Dice;
  readonly #plan: FaultPlan;
  readonly #cluster: SimCluster;
  readonly #picker: NodePicker;
  readonly #faults: Faults;
  #isOver = false;

  constructor(seed: number, options: SimulationOptions) {
    this.#seed = seed;
    this.#steps = options.steps ?? 1_500;
    this.#dice = new Dice(seed);
    this.#plan = drawFaultPlan(this.#dice);
    this.#cluster = new SimCluster({ dice: this.#dice, trace: options.trace }, this.#plan);
    const components = { dice: this.#dice, cluster: this.#cluster };
    this.#picker = new NodePicker(components);
    this.#faults = new Faults({ ...components, picker: this.#picker }, this.#plan);
  }

  run(): SimulationResult {
    const cluster = this.#cluster;
    const { msBetweenProposals, msBetweenReads, msBetweenFaults } = this.#plan;
    const { msBetweenPurges, msBetweenChanges } = this.#plan;
    for (const node of cluster.nodes) cluster.start(node);
    this.#repeat(msBetweenProposals, () => this.#propose());
    this.#repeat(msBetweenReads, () => this.#read());
    this.#repeat(msBetweenPurges, () => this.#purge());
    if (msBetweenChanges < Number.POSITIVE_INFINITY) {
      this.#repeat(msBetweenChanges, () => this.#changeMembers());
    }
    this.#repeat(msBetweenFaults, () => this.#faults.inject(this.#dice.pick(this.#plan.faults)));
    while (cluster.steps < this.#steps) {
      cluster.runNext();
      this.#readFromAllLeaders();
    }
    this.#isOver = true;
    this.#faults.end();
    cluster.endFaults();
    this.#converge('the faults');
    this.#checkService();
    return {
      seed: this.#seed,
      steps: cluster.steps,
      hash: cluster.hash.value,
      committed: cluster.invariants.log.committed.length,
      coverage: cluster.coverage,
    };
  }

  /** A converged cluster must accept writes, reads and membership changes. */
  #checkService(): void {
    const leader = this.#cluster.nodes.find((node) => node.leads)!;
    this.#cluster.propose(leader, 2);
    for (const level of READ_LEVELS) this.#cluster.read(leader, level);
    this.#converge('a last proposal');
    this.#checkRemoval();
  }

  /**
   * A member that is removed from an undisturbed cluster must learn this, even if it is the leader.
   */
  #checkRemoval(): void {
    const cluster = this.#cluster;
    this.#waitForDelayedMessages();
    // Late messages may have deposed the leader.
    this.#converge('delayed messages');
    const leader = cluster.nodes.find((node) => node.leads)!;
    const { voters } = leader.core.configuration!.configuration;
    // The last voter cannot be removed.
    const removable = membersAccordingTo(leader, cluster).filter(
      ({ id }) => voters.join() !== `${id}`,
    );
    if (removable.length === 0) return;
    const node = this.#dice.pick(removable);
    cluster.changeMembers(leader, { remove: [node.id] });
    this.#converge('a last membership change');
    this.#waitForDelayedMessages();
    // Late messages may have deposed the leader before the change was committed.
    const after = cluster.nodes.find((other) => other.leads);
    if (after === undefined || membersAccordingTo(after, cluster).includes(node)) return;
    checkKnowsRemoval(node);
  }

  /** Waits until all delayed messages have arrived. */
  #waitForDelayedMessages(): void {
    let isDone = false;
    this.#cluster.schedule(this.#plan.options.electionTimeoutMs, () => {
      isDone = true;
    });
    while (!isDone) this.#cluster.runNext();
  }

  /** Waits until all members have committed and applied the same entries. */
  #converge(after: string): void {
    const cluster = this.#cluster;
    const { electionTimeoutMs } = this.#plan.options;
    const end = cluster.now + TIMEOUTS_TO_CONVERGE * electionTimeoutMs;
    let progress = 0;
    let due = 0;
    while (!hasConverged(cluster)) {
      const held = progressOf(cluster);
      if (held > progress) due = cluster.now + TIMEOUTS_TO_PROGRESS * electionTimeoutMs;
      progress = Math.max(progress, held);
      if (cluster.now > Math.min(due, end)) {
        throw new InvariantViolation(`the cluster does not converge after ${after}`);
      }
      cluster.runNext();
    }
    const leader = cluster.nodes.find((node) => node.leads)!;
    cluster.invariants.checkConverged(membersAccordingTo(leader, cluster));
  }

  #repeat(msBetween: number, action: () => void): void {
    this.#cluster.schedule(this.#dice.between(1, 2 * msBetween), () => {
      if (this.#isOver) return;
      action();
      this.#repeat(msBetween, action);
    });
  }

  #propose(): void {
    if (this.#cluster.now < this.#faults.noProposalsUntil) return;
    const node = this.#picker.likelyLeader();
    if (node === undefined) return;
    const isGroup = this.#plan.hasGroups && this.#dice.chance(0.5);
    this.#cluster.propose(
      node,
      isGroup ? this.#dice.between(2, 6) : this.#dice.between(1, 3),
      isGroup,
    );
  }

  #purge(): void {
    const node = this.#picker.anyNode();
    if (node !== undefined) this.#cluster.purge(node);
  }

  #changeMembers(): void {
    const node = this.#picker.likelyLeader();
    if (node === undefined) return;
    // No change begins while a node has lost data: if it became the only voter, all entries would
    // be lost.
    if (this.#cluster.nodes.some(({ log }) => log.durable.lostData)) return;
    const ids = this.#cluster.nodes.map(({ id }) => id);
    const before = node.core.configuration;
    if (this.#dice.chance(0.1)) this.#faults.isolateNextWrite(node);
    this.#cluster.changeMembers(node, drawChange(this.#dice, node.core, ids));
    if (node.core.configuration === before) return;
    // The change may reach only some members. Two halves with different configurations must not
    // both make decisions.
    if (!this.#dice.chance(0.3)) return;
    const side = ids.filter((id) => id === node.id || this.#dice.chance(0.4));
    this.#cluster.links.split(
      side,
      ids.filter((id) => !side.includes(id)),
    );
  }

  #read(): void {
    const level = this.#dice.pick(READ_LEVELS);
    const node = level.startsWith('follower')
      ? this.#picker.anyNode()
      : this.#picker.likelyLeader();
    if (node !== undefined) this.#cluster.read(node, level);
  }

  /**
   * If several nodes believe that they lead, a read from the wrong one must not return old data.
   */
  #readFromAllLeaders(): void {
    const leaders = this.#picker.running.filter((node) => node.leads);
    if (leaders.length < 2) return;
    for (const leader of leaders) if (this.#dice.chance(0.2)) this.#cluster.read(leader, 'lease');
  }
}

/** Returns the members according to `leader`. */
function membersAccordingTo(leader: TestNode, { nodes }: SimCluster): readonly TestNode[] {
  const ids = membersOf(leader.core.configuration!.configuration);
  return nodes.filter(({ id }) => ids.includes(id));
}

function hasConverged(cluster: SimCluster): boolean {
  const leader = cluster.nodes.find((node) => node.leads);
  if (leader === undefined || cluster.invariants.reads.open > 0) return false;
  const { id, lastIndex } = leader.core;
  return membersAccordingTo(leader, cluster).every(
    ({ core, applied, log }) =>
      core.leader === id &&
      core.lastIndex === lastIndex &&
      core.commit === lastIndex &&
      applied === lastIndex &&
      log.unflushed === 0,
  );
}

/** The sum of all commit indexes and log lengths. It rises while there is progress. */
function progressOf({ nodes }: SimCluster): number {
  let held = 0;
  for (const { core, log } of nodes) held += core.commit + log.durable.entries.length;
  return held;
}

/** Returns a random membership change, which is mostly valid for `core`. */
function drawChange(dice: Dice, core: RaftCore, ids: readonly NodeId[]): MembershipChange {
  const { voters, learners = [] } = core.configuration?.configuration ?? NO_MEMBERS;
  const others = ids.filter((id) => !voters.includes(id) && !learners.includes(id));
  const some = (from: readonly NodeId[], probability: number): NodeId[] =>
    from.length > 0 && dice.chance(probability) ? [dice.pick(from)] : [];
  const change = {
    add: some(others, 0.5),
    promote: some(learners, 0.6),
    demote: some(voters, 0.1),
    remove: some([...voters, ...learners], 0.4),
  };
  return dice.chance(0.02) ? { ...change, remove: voters } : change;
}
