import { type Clock, DleError } from '@dle/common';
import type { Rpc } from '@dle/net';
import { DEGRADED_NOTICE } from '@dle/protocol/internal';
import { RETRY_MS, type Waits } from '../../base/shared/waits.js';
import { waitForReadIndex } from '../leader/read-index.js';
import type { Consensus } from './raft-runner.js';

/** How long a probe over HTTP waits for the cluster, in milliseconds. */
const PROBE_MS = 1_000;

export interface NodeView {
  readonly consensus: Consensus | undefined;
  /** Raft, if the node takes part in its cluster. */
  readonly running: Consensus | undefined;
  /** Why the node does not serve all requests. */
  readonly reason: string | undefined;
  readonly isStopping: boolean;
  readonly members: readonly unknown[] | undefined;
  /** Whether another node leads, and a step blocks it. */
  readonly isLeaderBusy: boolean;
}

/** Why a check has failed. Undefined if it has passed. */
type Problem = string | undefined;

/** docs/monitor.md says what each check answers in each state. */
interface ServingState {
  readonly name: 'out' | 'starting' | 'serving' | 'cutOff' | 'catchingUp';
  /** A problem that waiting for a read index cannot end. */
  readonly problem?: string;
}

/**
 * Knows whether this node can serve clients, for the checks at all ports. An ordinary election
 * changes nothing, because requests wait for it, and neither does slowness.
 */
export class Availability {
  readonly #clock: Clock;
  readonly #waits: Waits;
  readonly #node: NodeView;
  /** The time at which this node last had a leader. */
  #ledAt: number;
  #hasServed = false;
  /**
   * The `Consensus` on which this node has caught up to a read index. It is unset after a time
   * without a leader, and outdated once the replica is replaced.
   */
  #caughtUpOn: Consensus | undefined;
  /** Checks that arrive at the same time share one request to the cluster. */
  #check: Promise<Problem> | undefined;
  #waiting: Promise<Problem> | undefined;
  /**
   * The connections that were told to prefer other nodes since the last review. Undefined while
   * this node is neither degraded nor cut off.
   */
  #notified: WeakSet<Rpc> | undefined;
  #cancelTimer: () => void = () => {};

  constructor(components: { readonly patientClock: Clock; readonly waits: Waits }, node: NodeView) {
    this.#clock = components.patientClock;
    this.#waits = components.waits;
    this.#node = node;
    this.#ledAt = this.#clock.now();
    this.#review();
  }

  get state(): ServingState {
    const { running, reason = 'it does not take part in the cluster', isStopping } = this.#node;
    if (isStopping) return { name: 'out', problem: 'it is stopping' };
    if (running === undefined) return { name: 'out', problem: reason };
    if (running.raft.core.lostData) return { name: 'out', problem: 'it is repairing its data' };
    const unraised = running.versionRaise.problem;
    if (unraised !== undefined) return { name: 'out', problem: unraised };
    if (!this.#hasServed) return { name: 'starting' };
    const problem = this.#cutOffFor(this.#waits.leaderMs);
    if (problem !== undefined) return { name: 'cutOff', problem };
    return { name: this.#caughtUpOn === running ? 'serving' : 'catchingUp' };
  }

  get hasLeader(): boolean {
    const raft = this.#node.consensus?.raft;
    return raft?.stopped === undefined && (raft?.core.leader ?? 0) !== 0;
  }

  /** Whether this node has started as one of several members, and has not heard a leader yet. */
  get isReturning(): boolean {
    return !this.#hasServed && !this.hasLeader && (this.#node.members?.length ?? 0) > 1;
  }

  /** Whether clients must go elsewhere. Their waiting commands have got their errors by then. */
  get isCutOff(): boolean {
    return this.#cutOffFor(this.#waits.cutOffMs) !== undefined;
  }

  get #isCaughtUp(): boolean {
    return this.#caughtUpOn !== undefined && this.#caughtUpOn === this.#node.consensus;
  }

  /** To be called when this node has applied the log up to a read index. */
  caughtUp(consensus: Consensus): void {
    this.#caughtUpOn = consensus;
    this.#hasServed = true;
  }

  /** A node stays ready without a leader, or a load balancer would remove all members at once. */
  async ready(): Promise<Problem> {
    const problem = this.state.name === 'starting' ? await this.catchUp() : undefined;
    if (problem !== undefined) return `it has not caught up with a leader yet: ${problem}`;
    return this.#whyOut();
  }

  async serves(): Promise<Problem> {
    return this.#whyOut() ?? this.problem();
  }

  /** Checks whether a majority answers and the leader accepts writes. */
  async writable(): Promise<Problem> {
    // Writes only wait for a busy leader, but a check that waited too would time out at its caller.
    if (this.#node.isLeaderBusy) return this.#whyOut();
    const problem = this.#whyOut() ?? (await this.catchUp());
    const raft = this.#node.running?.raft;
    if (problem !== undefined || !raft?.isLeader) return problem;
    // Only the leader knows whether the disks of the other members are full.
    return raft.core.isClusterFull ? 'too few nodes have free disk space' : raft.refusal?.message;
  }

  /** Returns why this node cannot serve. A node that may serve soon gets `answerMs` for that. */
  problem(): Problem | Promise<Problem> {
    const problem = this.#cutOffFor(this.#waits.leaderMs);
    if (problem !== undefined || this.state.name === 'serving') return problem;
    this.#waiting ??= this.#askCluster(this.#waits.answerMs, true).finally(() => {
      this.#waiting = undefined;
    });
    return this.#waiting;
  }

  /** Checks whether a leader confirms its role, and this node applies the log up to there. */
  catchUp(): Promise<Problem> {
    this.#check ??= this.#askCluster(PROBE_MS, false).finally(() => {
      this.#check = undefined;
    });
    return this.#check;
  }

  /**
   * To be called with each request of a native client. A node that is degraded or cut off asks the
   * client to prefer other nodes. The request is still served, because the client may know no other
   * node.
   */
  notifyIfUnfit(rpc: Rpc): void {
    if (this.#notified === undefined || this.#notified.has(rpc)) return;
    this.#notified.add(rpc);
    try {
      rpc.send({ op: DEGRADED_NOTICE });
    } catch {
      // The connection is closed or full, but a lost notice must not fail the request.
    }
  }

  close(): void {
    this.#cancelTimer();
  }

  #review(): void {
    if (this.hasLeader && !this.#isCaughtUp) void this.catchUp();
    const isUnfit = this.isCutOff || this.#node.consensus?.health.degradation;
    this.#notified = isUnfit ? new WeakSet() : undefined;
    this.#cancelTimer = this.#clock.setTimer(() => this.#review(), this.#waits.leaderMs / 10);
  }

  #whyOut(): Problem {
    const { name, problem } = this.state;
    return name === 'out' ? problem : undefined;
  }

  #cutOffFor(ms: number): Problem {
    const now = this.#clock.now();
    if (this.hasLeader) this.#ledAt = now;
    if (now - this.#ledAt > this.#waits.leaderMs) this.#caughtUpOn = undefined;
    if (now - this.#ledAt > ms) return 'it has no contact with a leader';
    const isStuck = this.#node.consensus?.health.isStuck;
    return isStuck ? 'its data is behind that of the other members' : undefined;
  }

  #askCluster(withinMs: number, retries: boolean): Promise<Problem> {
    return new Promise((resolve) => {
      let problem: Problem;
      let isOver = !retries;
      const cancel = this.#clock.setTimer(() => {
        isOver = true;
        resolve(problem ?? `the cluster has not answered within ${withinMs} ms`);
      }, withinMs);
      const attempt = async (): Promise<void> => {
        problem = this.#whyOut() ?? (await this.#readIndex(this.#node.running!));
        const waits = problem !== undefined && !isOver && !this.#node.isStopping;
        if (waits) return void this.#clock.setTimer(attempt, RETRY_MS);
        cancel();
        resolve(problem);
      };
      void attempt();
    });
  }

  #readIndex(consensus: Consensus): Promise<Problem> {
    const { raft } = consensus;
    return waitForReadIndex(raft, raft.isLeader ? 'linearizable' : 'follower').then(
      () => void this.caughtUp(consensus),
      (thrown: unknown) => DleError.from(thrown).message,
    );
  }
}
