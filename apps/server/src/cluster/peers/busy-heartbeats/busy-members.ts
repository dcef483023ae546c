import type { Clock } from '@dle/common';
import type { BusySections } from '../../../base/shared/busy.js';
import type { PatientClock } from '../../../base/shared/patient-clock.js';
import type { Waits } from '../../../base/shared/waits.js';
import type { Peer } from '../peer.js';
import { type CoreView, votersOf } from './busy-heartbeats.js';

export interface BusyMembersComponents {
  readonly clock: Clock;
  readonly busy: BusySections;
  readonly patientClock: PatientClock;
  readonly peers: ReadonlyMap<number, Peer>;
  readonly core: () => CoreView | undefined;
}

/** Extends the timeouts of this node by the time of long steps, here and at other members. */
export class BusyMembers {
  readonly #components: BusyMembersComponents;
  readonly #waits: Waits;
  /** Until when the timeouts of the requests to a member have been extended. See `#awakeNow`. */
  readonly #extendedUntil = new WeakMap<Peer, number>();
  #heldUpUntil: number | undefined;
  /** Stops listening to the steps of this node. */
  readonly close: () => void;

  constructor(components: BusyMembersComponents, waits: Waits) {
    this.#components = components;
    this.#waits = waits;
    this.close = components.busy.onBlocked((ms) => {
      for (const peer of components.peers.values()) peer.extendTimeouts(ms);
    });
  }

  /** To be called for each busy heartbeat, after Raft has handled it. */
  heard(sender: Peer): void {
    const { peers, patientClock } = this.#components;
    sender.heardBusyHeartbeat();
    const now = this.#awakeNow;
    const isHeldUp = this.#holdsUpCluster(sender);
    for (const peer of isHeldUp ? peers.values() : [sender]) {
      peer.extendTimeouts(this.#busyMs(this.#extendedUntil.get(peer), now));
      this.#extendedUntil.set(peer, now);
    }
    if (!isHeldUp) return;
    patientClock.holdUp(this.#busyMs(this.#heldUpUntil, now));
    this.#heldUpUntil = now;
  }

  /** The current time minus the time of this node's own steps, which extend timeouts separately. */
  get #awakeNow(): number {
    const { clock, busy } = this.#components;
    return clock.now() - busy.blockedMs;
  }

  /**
   * Returns the busy time that one heartbeat accounts for: the time since the previous heartbeat,
   * or one interval if it is the first of a step.
   */
  #busyMs(lastAt: number | undefined, now: number): number {
    const { beatMs, busyHeartbeatValidMs } = this.#waits;
    const sinceMs = Math.max(0, now - (lastAt ?? Number.NEGATIVE_INFINITY));
    return sinceMs < busyHeartbeatValidMs ? sinceMs : beatMs;
  }

  /** Whether the member leads, or a quorum is lacking only because members are busy. */
  #holdsUpCluster({ member }: Peer): boolean {
    const { peers } = this.#components;
    const core = this.#components.core();
    if (core === undefined) return false;
    if (core.leader === member.id) return true;
    const isQuorum = (counts: (peer: Peer) => boolean): boolean =>
      votersOf(core).every((ids) => {
        const counted = ids.filter(
          (id) => id === core.id || (peers.has(id) && counts(peers.get(id)!)),
        );
        return 2 * counted.length > ids.length;
      });
    return (
      isQuorum((peer) => peer.isAnswering) && !isQuorum((peer) => peer.isAnswering && !peer.isBusy)
    );
  }
}
