import { type Clock, DleError } from '@dle/common';
import type { Rpc } from '@dle/net';
import { DEGRADED_NOTICE } from '@dle/protocol';
import type { Degradation } from '../health/node-health.js';
import type { Waits } from '../shared/waits.js';
import type { Consensus } from './raft-runner.js';
import { waitForReadIndex } from './read-index.js';

/** The backoff while a check waits for a leader, in milliseconds. */
const RETRY_MS = 25;

export interface AvailabilityComponents {
  /** See `PatientClock`. */
  readonly patientClock: Clock;
  readonly waits: Waits;
  readonly consensus: () => Consensus | undefined;
}

/** Why the node cannot serve. Undefined if it can. */
type Problem = string | undefined;

/**
 * Knows whether this node can serve clients, for the checks of load balancers at all ports. An
 * ordinary election changes nothing: requests wait for it.
 */
export class Availability {
  readonly #components: AvailabilityComponents;
  /** The time at which this node last had a leader. */
  #ledAt: number;
  /**
   * The `Consensus` on which this node has caught up to a read index. It is unset after a start or
   * a time without a leader, and outdated once the replica is replaced.
   */
  #caughtUpOn: Consensus | undefined;
  #check: Promise<Problem> | undefined;
  /**
   * The connections that were told to prefer other nodes since the last review. Undefined while
   * this node is neither degraded nor cut off.
   */
  #notified: WeakSet<Rpc> | undefined;
  #cancelTimer: () => void = () => {};

  constructor(components: AvailabilityComponents) {
    this.#components = components;
    this.#ledAt = components.patientClock.now();
    this.#review();
  }

  get hasLeader(): boolean {
    const raft = this.#components.consensus()?.raft;
    return raft?.stopped === undefined && (raft?.core.leader ?? 0) !== 0;
  }

  /** Whether this node lacks a leader or applies no entries, so its clients must go elsewhere. */
  get isCutOff(): boolean {
    const { consensus, waits } = this.#components;
    return this.#leaderlessMs() > waits.cutOffMs || consensus()?.health.isStuck === true;
  }

  /**
   * Why this node is degraded, so that clients are better off elsewhere. Undefined if it is not.
   */
  get degradation(): Degradation | undefined {
    return this.#components.consensus()?.health.degradation;
  }

  /**
   * Returns why this node cannot serve clients, or undefined if it can. If the node has not caught
   * up yet, the result is a promise that resolves within `answerMs`.
   */
  problem(): Problem | Promise<Problem> {
    const { consensus, waits } = this.#components;
    if (this.#leaderlessMs() > waits.leaderMs) return 'it has no contact with a leader';
    if (consensus()?.health.isStuck) return 'its data is behind that of the other members';
    if (this.#caughtUpOn !== undefined && this.#caughtUpOn === consensus()) return undefined;
    this.#check ??= this.#catchUp().finally(() => {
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
    const { patientClock, waits } = this.#components;
    this.#notified = this.isCutOff || this.degradation ? new WeakSet() : undefined;
    this.#cancelTimer = patientClock.setTimer(() => this.#review(), waits.leaderMs / 10);
  }

  #leaderlessMs(): number {
    const { patientClock, waits } = this.#components;
    const now = patientClock.now();
    if (this.hasLeader) this.#ledAt = now;
    if (now - this.#ledAt > waits.leaderMs) this.#caughtUpOn = undefined;
    return now - this.#ledAt;
  }

  #catchUp(): Promise<Problem> {
    const { patientClock, waits } = this.#components;
    return new Promise((resolve) => {
      let problem = 'it does not take part in its cluster yet';
      let isOver = false;
      const cancel = patientClock.setTimer(() => {
        isOver = true;
        resolve(problem);
      }, waits.answerMs);
      const attempt = async (): Promise<void> => {
        const consensus = this.#components.consensus();
        try {
          if (consensus !== undefined && !consensus.raft.core.lostData) {
            const { raft } = consensus;
            problem = 'it is catching up with its leader';
            await waitForReadIndex(raft, raft.isLeader ? 'linearizable' : 'follower');
            this.#caughtUpOn = consensus;
            cancel();
            return resolve(undefined);
          }
        } catch (thrown) {
          problem = DleError.from(thrown).message;
        }
        if (!isOver) patientClock.setTimer(attempt, RETRY_MS);
      };
      void attempt();
    });
  }
}
