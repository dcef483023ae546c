import type { Dice } from '@dle/common/testing';
import type { Machine } from '../cluster/machine.js';
import type { SimCluster } from '../cluster/sim-cluster.js';

/** Most leaders that one sequence removes. */
const MOST_LEADERS = 12;
/** Longest time for which a leader may work, in packet latencies. */
const MOST_WAYS = 40;

/**
 * Removes one leader after the other soon after its election, and lets the previous one return. So
 * the logs contain entries of many terms that few nodes have and none has committed. Most rules of
 * Raft are about such entries (figure 8 of the paper).
 */
export class LeaderChanges {
  readonly #cluster: SimCluster;
  #dice: Dice | undefined;
  #left = 0;
  #stopped = false;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    cluster.onLeader((machine) => this.#elected(machine));
  }

  /** Starts to remove leaders, beginning with the current one. */
  begin(dice: Dice): void {
    this.#dice = dice;
    this.#left = dice.between(2, MOST_LEADERS);
    const leading = this.#cluster.machines.find(
      ({ node }) => node?.internals.consensus?.raft.isLeader === true,
    );
    if (leading !== undefined) this.#elected(leading);
  }

  stop(): void {
    this.#left = 0;
    this.#stopped = true;
  }

  #elected(machine: Machine): void {
    const dice = this.#dice;
    if (dice === undefined || this.#left === 0) return;
    this.#left--;
    if (this.#left === 0) this.#endLater(dice);
    const { life } = machine;
    this.#cluster.schedule(this.#patience(dice), () => {
      if (this.#stopped || machine.life !== life || life.gone) return;
      this.#cluster.say(machine.name, 'is removed as leader');
      this.#takeAway(machine, dice);
    });
  }

  /**
   * Returns a time that is often too short for an entry to reach another node, or for its answer.
   */
  #patience(dice: Dice): number {
    const { maxLatencyMs } = this.#cluster.network.plan;
    const lot = dice.between(0, 9);
    if (lot < 3) return 0;
    if (lot < 8) return dice.within(0, maxLatencyMs * dice.magnitude(MOST_WAYS));
    return dice.within(0, this.#cluster.timeouts(2));
  }

  #endLater(dice: Dice): void {
    this.#cluster.schedule(dice.within(0, this.#cluster.timeouts(8)), () => {
      if (!this.#stopped) this.#cluster.network.links.heal();
    });
  }

  /** Crashes or disconnects a leader. Clients can still reach a disconnected one. */
  #takeAway(machine: Machine, dice: Dice): void {
    const { network, machines } = this.#cluster;
    const others = machines.filter((other) => other !== machine).map(({ id }) => id);
    if (dice.chance(0.9)) network.links.heal();
    if (dice.chance(0.15)) {
      machine.crash();
      this.#cluster.startLater(machine);
    } else network.links.split([machine.id], others);
  }
}
