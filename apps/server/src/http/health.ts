import { type Clock, DleError } from '@dle/common';
import type { Consensus } from '../consensus/raft-runner.js';
import { waitForReadIndex } from '../consensus/read-index.js';

/** Maximum time for a check of the cluster, in milliseconds. */
const CHECK_TIMEOUT_MS = 1_000;

export interface HealthView {
  /** Raft, if the node takes part in its cluster. */
  readonly running: Consensus | undefined;
  /** Why the node does not serve all requests. */
  readonly reason: string | undefined;
  readonly isStopping: boolean;
  /** Whether another node leads, and a step blocks it. */
  readonly isLeaderBusy: boolean;
}

/** Why a check has failed. Undefined if it has succeeded. */
type Problem = string | undefined;

/**
 * Checks whether the node is ready to serve, and whether the cluster accepts writes. Checks that
 * arrive at the same time share one request to the cluster.
 */
export class Health {
  readonly #clock: Clock;
  readonly #view: HealthView;
  /** Whether the node has caught up with a leader since its start. */
  #hasCaughtUp = false;
  #pendingCheck: Promise<Problem> | undefined;

  constructor(components: { readonly patientClock: Clock }, view: HealthView) {
    this.#clock = components.patientClock;
    this.#view = view;
  }

  /**
   * Checks whether the node has caught up with a leader since its start and takes part in the
   * cluster. The node stays ready when there is no leader. Otherwise a load balancer would remove
   * all members at once.
   */
  async ready(): Promise<Problem> {
    const localProblem = this.localProblem();
    if (localProblem !== undefined || this.#hasCaughtUp) return localProblem;
    const problem = await this.catchUp();
    if (problem !== undefined) return `it has not caught up with a leader yet: ${problem}`;
    this.#hasCaughtUp = true;
    return this.localProblem();
  }

  /** Checks whether a majority answers and the leader accepts writes. */
  async writable(): Promise<Problem> {
    // Skip the check while a long step blocks the leader. Writes only wait for it, and do not fail,
    // but a check that waited too would time out at its caller.
    if (this.#view.isLeaderBusy) return this.localProblem();
    const problem = this.localProblem() ?? (await this.catchUp());
    if (problem !== undefined) return problem;
    const { raft } = this.#view.running ?? {};
    // Only the leader knows whether the disks of the other members are full.
    if (raft?.isLeader && raft.core.isClusterFull) return 'too few nodes have free disk space';
    return raft?.isLeader ? raft.refusal?.message : undefined;
  }

  localProblem(): Problem {
    const { running, reason, isStopping } = this.#view;
    if (isStopping) return 'it is stopping';
    if (running === undefined) return reason ?? 'it does not take part in the cluster';
    return running.raft.core.lostData ? 'it is repairing its data' : undefined;
  }

  /** Checks whether a leader confirms its role and this node has applied the read index. */
  catchUp(): Promise<Problem> {
    this.#pendingCheck ??= this.#askCluster().finally(() => {
      this.#pendingCheck = undefined;
    });
    return this.#pendingCheck;
  }

  #askCluster(): Promise<Problem> {
    const { running } = this.#view;
    if (running === undefined) return Promise.resolve('it does not take part in the cluster');
    return new Promise((resolve) => {
      const cancel = this.#clock.setTimer(
        () => resolve(`the cluster has not answered within ${CHECK_TIMEOUT_MS} ms`),
        CHECK_TIMEOUT_MS,
      );
      const { raft } = running;
      waitForReadIndex(raft, raft.isLeader ? 'linearizable' : 'follower')
        .then(
          () => resolve(undefined),
          (thrown: unknown) => resolve(DleError.from(thrown).message),
        )
        .finally(cancel);
    });
  }
}
